#include "pg/recovery/conclusion.hpp"

#include "pg/session/session.hpp"

extern "C" {
#include "utils/fmgrprotos.h"
#include "utils/json.h"
}

namespace ql3::pg {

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
  if (evidence.text->size() > evidence_kept) {
    std::string_view const cut = keep_text(kept_note(*evidence.text, evidence_kept));
    evidence.kept = call([&] {
      StringInfoData document_text;
      initStringInfo(&document_text);
      appendStringInfoString(&document_text, "{\"cut\": ");
      escape_json(&document_text, cut.data());
      appendStringInfoChar(&document_text, '}');
      return DirectFunctionCall1(jsonb_in, CStringGetDatum(document_text.data));
    });
  }
  return evidence;
}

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
