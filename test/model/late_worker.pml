/* The fence against late workers (queues/trigger/fence.sql): one job, its first worker, a second
 * worker and a transition. The first worker is alive, but its job is requeued, as on a presumption or
 * by an operator. It may write other jobs at any time, which makes its session cache the epoch.
 *
 *   no_late_write        once the requeue has committed, the first run changes nothing
 *   job_is_not_lost      when the second worker dies, its job is still running, so it comes back
 *   no_new_take          the first worker cannot take the job again
 */
#ifdef ALONE
bit ALONE;
#else
bit no_late_write, job_is_not_lost, no_new_take;
#endif

mtype = { waiting, running, ended };

/* The database. The epoch is a sequence, so it changes before the commit. */
mtype job = running;
bit row_is_locked, fence_is_open, fence_is_committed, epoch;
bit requeued;

/* The first worker's session: the epoch at which it found no fence, or 2. */
byte unfenced = 2;
bit is_certain, seen_epoch, is_refused;

inline check_fence() {
  is_refused = 0;
  seen_epoch = epoch;
  if
  :: unfenced != seen_epoch ->
#ifdef CACHE_OPEN_EPOCH
     is_certain = 1;
#else
     is_certain = !fence_is_open;
#endif
     is_refused = fence_is_committed;
     if :: is_certain && !is_refused -> unfenced = seen_epoch :: else fi
  :: else
  fi
}

active proctype transition() {
  atomic { !row_is_locked && job == running -> row_is_locked = 1 };
#ifndef NO_FENCE
  fence_is_open = 1;
  epoch = 1;
#endif
  d_step {
    printf("MSC: ql3 requeues the job of a live worker\n");
    job = waiting; requeued = 1;
    fence_is_committed = fence_is_open; fence_is_open = 0; row_is_locked = 0 }
}

active proctype first_worker() {
  do
  :: printf("MSC: the first worker writes another job\n");
     check_fence()
  :: /* Its first run fails. */
#ifdef CHECK_BEFORE_LOCK
     check_fence();
     atomic { !row_is_locked -> row_is_locked = 1 };
#else
     atomic { !row_is_locked -> row_is_locked = 1 };
     check_fence();
#endif
     d_step {
       if
       :: is_refused -> printf("MSC: the late write is refused\n")
       :: else -> printf("MSC: the first run marks the job as failed\n");
                  assert(!requeued || no_late_write);
                  job = ended
       fi;
       row_is_locked = 0 };
     break
  od;

  atomic { !row_is_locked && job == waiting -> row_is_locked = 1 };
  printf("MSC: the first worker tries to take the job again\n");
#ifdef UNCHECKED_TAKE
  is_refused = 0;
#else
  check_fence();
#endif
  assert(is_refused || no_new_take);
  row_is_locked = 0
}

active proctype second_worker() {
  d_step { !row_is_locked && job == waiting -> printf("MSC: a second worker takes the job\n"); job = running };
  d_step { !row_is_locked -> printf("MSC: the second worker dies\n"); assert(job == running || job_is_not_lost) }
}
