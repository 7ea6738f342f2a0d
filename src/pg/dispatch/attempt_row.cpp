#include "pg/dispatch/attempt_row.hpp"

namespace ql3::pg {

void digest_request(std::string_view request_uid, unsigned char (&digest)[digest_size]) {
  request_bytes().add(request_uid).digest(digest);
}

const item_digests& digests_of(const item_name& name) {
  if (name.digests != nullptr) return *name.digests;
  auto* const made = call([] { return static_cast<item_digests*>(palloc(sizeof(item_digests))); });
  digest_request(name.request_uid, made->request);
  request_bytes().add(name.request_uid).add(name.item).digest(made->item);
  name.digests = made;
  return *made;
}

void identity_digest(const identity& what, unsigned char (&digest)[digest_size]) {
  request_bytes().add(what.action).add(json_bytes(what.arguments)).digest(digest);
}

fact fact_of(const std::optional<std::string_view>& word) {
  if (!word) return std::nullopt;
  std::optional<outcome> const known = parse_outcome(*word);
  if (!known) throw error(sqlstate::internal_error, "unknown outcome in a table of dispatches");
  return known;
}

std::optional<std::string_view> word_of(const fact& value) {
  if (!value) return std::nullopt;
  return to_text(*value);
}

item_name read_item(const arguments& given) {
  item_name name{given.text(0, "request_uid"), given.text(1, "item")};
  check_id(name.request_uid, "request_uid");
  check_id(name.item, "item");
  return name;
}

identity read_identity(const arguments& given, int action_position, int arguments_position) {
  identity what{given.text(action_position, "action"), given.datum(arguments_position, "arguments", JSONBOID)};
  check_kind(what.action, "action");
  struct measured {
    bool object;
    int size;
  };
  measured const found = call([&] {
    Jsonb* document = DatumGetJsonbP(what.arguments);
    char* const text = JsonbToCString(nullptr, &document->root, static_cast<int>(VARSIZE(document)));
    return measured{JB_ROOT_IS_OBJECT(document) != 0, static_cast<int>(strlen(text))};
  });
  if (!found.object)
    throw error(sqlstate::invalid_parameter, "arguments must be a JSON object", "For example '{\"source\": \"a\"}'.");
  check_arguments_size(static_cast<std::size_t>(found.size));
  return what;
}

outcome read_outcome(std::string_view word, bool not_sent_allowed) {
  std::optional<outcome> const known = parse_outcome(word);
  if (known && (not_sent_allowed || *known != outcome::not_sent)) return *known;
  throw error(sqlstate::invalid_parameter, (message_text<256>() << "unknown outcome " << quoted{word}).view(),
              not_sent_allowed ? "The outcomes are succeeded, failed, unknown and not_sent."
                               : "The outcomes here are succeeded, failed and unknown.");
}

}  // namespace ql3::pg
