#include "pg/dispatch/attempt_row.hpp"

#include "core/dispatch_result.hpp"
#include "pg/server/long_text.hpp"

namespace ql3::pg {

bool is_interrupted(const attempt_row& row) {
  return row.facts.writer == fact(outcome::unknown) && row.detail && row.detail->starts_with(interrupted_mark);
}

bool may_still_run(const attempt_row& row) { return is_interrupted(row) && row.observe_at > clock_now(); }

bool is_left_running(const attempt_row& row) {
  return is_interrupted(row) && was_left_running(row.detail.value_or(""));
}

std::optional<instant> awaited_check(const attempt_row& row, instant clock) {
  if (row.facts.writer != fact(outcome::unknown) || row.is_tombstone) return std::nullopt;
  instant const due = is_interrupted(row) ? row.observe_at : later(row.observe_at, row.observe_after);
  if (due <= clock) return std::nullopt;
  return due;
}

void set_detail(attempt_row& row, std::string_view detail) {
  std::string_view const before = row.detail.value_or("");
  if (!is_interrupted(row)) row.detail = detail;
  else if (was_left_running(before)) row.detail = kept_note((long_text() << before << "; " << detail).view());
  else row.detail = marked_as_interrupted(detail);
}

std::string_view marked_as_interrupted(std::optional<std::string_view> detail) {
  if (!detail) return interrupted_mark;
  if (detail->starts_with(interrupted_mark)) return *detail;
  return kept_note((long_text() << interrupted_mark << ": " << *detail).view());
}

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

outcome read_outcome(std::string_view word, bool not_sent_allowed, bool is_by_caller) {
  std::optional<outcome> const known = parse_outcome(word);
  if (known && (not_sent_allowed || *known != outcome::not_sent)) return *known;
  throw error(
      sqlstate::invalid_parameter, (message_text<256>() << "unknown outcome " << quoted{word}).view(),
      (message_text<128>() << "The outcomes here are succeeded, failed" << (not_sent_allowed ? ", not_sent" : "")
                           << (is_by_caller ? ", interrupted" : "") << " and unknown.")
          .view());
}

}  // namespace ql3::pg
