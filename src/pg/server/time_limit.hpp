// A time limit for code of users: a source or a transition that sleeps, runs away or waits for another server must not
// hold the pages of other kinds.
#pragma once

#include "pg/server/boundary.hpp"

namespace ql3::pg {

// Armed as long as the object lives. When it fires, the running statement is cancelled as by pg_cancel_backend(), and
// again each time its code catches that; caused() says whether an error was that cancel. A cancel of the user that
// comes before the limit, or after the cancel of the limit was served, is not mistaken for it; one that comes in
// between is. Limits may be nested: the outer one waits for the end of the inner one, and no longer.
class time_limit {
 public:
  // What is left of an armed limit.
  struct remainder {
    TimestampTz end;         // 0 if none is armed
    std::int64_t lock_wait;  // 0 if lock waits are not measured
    TimestampTz sampled_at;
  };

  // 0 = no limit. `lock_wait_ms` limits the sum of all lock waits, which then do not count toward `milliseconds`.
  // lock_timeout cannot do that: it starts again for each new holder of a busy row.
  explicit time_limit(int milliseconds, int lock_wait_ms = 0);
  ~time_limit() noexcept { disarm(); }
  time_limit(const time_limit&) = delete;
  time_limit& operator=(const time_limit&) = delete;

  // Takes the limit away; a cancel of ours that was not served yet is taken back.
  void disarm() noexcept;
  // Did it run out, whether its cancel was heeded or caught?
  bool ran_out() const noexcept;
  // Whether it was the limit on lock waits that ran out.
  bool ran_out_waiting() const noexcept;
  // Is this error the cancel that the limit sent? REQUIRES: a subtransaction has been rolled back for the error.
  bool caused(const ErrorData* raised) const noexcept;

 private:
  bool is_armed_ = false;
  int fired_ = 0;  // once it is not armed any more
  int outer_fired_ = 0;
  remainder outer_{};
};

}  // namespace ql3::pg
