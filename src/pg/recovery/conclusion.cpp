#include "pg/recovery/conclusion.hpp"

#include "pg/session/session.hpp"

namespace ql3::pg {

Datum object_with(const char* key, std::string_view value) {
  return call([&] {
    auto const string = [](std::string_view text) {
      JsonbValue made{};
      made.type = jbvString;
      made.val.string.val = const_cast<char*>(text.data());
      made.val.string.len = static_cast<int>(text.size());
      return made;
    };
    JsonbPair pair{string(key), string(value), 0};
    JsonbValue object{};
    object.type = jbvObject;
    object.val.object.nPairs = 1;
    object.val.object.pairs = &pair;
    return PointerGetDatum(JsonbValueToJsonb(&object));
  });
}

evidence_given read_evidence(Datum document) {
  evidence_given evidence{};
  char* const text = call([&] {
    Jsonb* value = DatumGetJsonbP(document);
    return JsonbToCString(nullptr, &value->root, static_cast<int>(VARSIZE(value)));
  });
  evidence.text = std::string_view(text);
  check_evidence_size(evidence.text->size());
  evidence.whole = document;
  evidence.kept = document;
  if (evidence.text->size() > evidence_kept)
    evidence.kept = object_with("cut", kept_note(*evidence.text, evidence_kept));
  return evidence;
}

evidence_given evidence_from_note(std::string_view note) { return read_evidence(object_with("summary", note)); }

request_bytes conclusion_of(const claim_name& name, std::string_view verdict, const evidence_given& evidence) {
  request_bytes bytes = request_of("conclude", name);
  bytes.add(verdict).add(evidence.text);
  return bytes;
}

locked_control still_held(const claim_name& name) {
  std::optional<locked_control> const row = read_control(name.kind, name.id);
  if (!row || row->control.st != state::claimed || row->control.version != name.version ||
      !same_digest(row->token_digest, name.token_digest))
    throw error(sqlstate::not_in_prerequisite_state, "the transition ended the claim that it was called under",
                "A transition must change only the job. ql3_conclude settles the claim.");
  return *row;
}

}  // namespace ql3::pg
