// ql3.judgements: the history of how claims ended.
#pragma once

#include "pg/recovery/controls.hpp"

namespace ql3::pg {

// A row of ql3.judgements.
struct judgement {
  std::string_view kind;
  std::string_view id;
  std::int64_t version;
  std::optional<std::string_view> owner;
  std::string_view run_id;
  std::optional<std::string_view> status;
  instant lost_at;
  std::string_view disposition;
  std::optional<std::string_view> verdict;
  std::optional<std::string_view> note;
  std::optional<Datum> evidence;  // jsonb
  std::string_view result;
  std::int32_t failure_count;
  instant judged_at;
};
// The row for the end of this claim, without verdict, note or evidence.
judgement judgement_of(const locked_control& claim, std::string_view disposition, std::string_view result,
                       std::int32_t failure_count, instant clock);
void write_judgement(const judgement& what);
// Counts it on the last judgement of this target, when that said the same of the same incident. False: it did not.
// Repeated handovers keep the time and the note of the first.
bool repeat_judgement(const judgement& what);
// Whether the job's previous claim met a lock, or was a handover, which can follow one. It runs no statement.
bool may_have_met_lock(const locked_control& job);
// Whether the history has a verdict for the claim that made this row a retry.
bool ended_with_verdict(const locked_control& job);

// Judgements of one call, written together at its end: fewer records of WAL.
class judgement_page {
 public:
  explicit judgement_page(int most);
  void add(const judgement& what);
  void write();

 private:
  changes* rows_;
  int most_;
  int count_ = 0;
};

}  // namespace ql3::pg
