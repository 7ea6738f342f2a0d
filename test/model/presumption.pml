/* ql3 run --presume-dead (queues/common/presume.sql): one wrapped worker with one job, a witness,
 * a supervisor and the database. A tick is one renewal interval. Times are stored as ages.
 *
 * The wrapper may be cut off, and its sessions may close. Replies and verdicts may be delayed. The
 * database may step its clock, or fail over to a standby that lacks the latest commits.
 *
 * Silence is measured on the route's clock (routes.sql), so any wrapper may take the next turn. Test
 * connections only hold a presumption back, and are left out.
 *
 *   only_after_silence  the job is requeued only while the wrapper has really been silent for as
 *                       long as a rule demands
 *   overlap_ends        once the wrapper has renewed after a requeue, its worker does not run
 *   no_needless_kill    a worker is killed only if its job was requeued
 *   later_job_stays     a job that was taken after the presumption is not requeued on it
 *   no_mass_presumption (-DCOMMON) an outage that the witness shares presumes nothing
 */
#ifdef ALONE
bit ALONE;
#else
bit only_after_silence, overlap_ends, no_needless_kill, later_job_stays, no_mass_presumption;
#endif

/* Scaled down to keep the search small. A step of the clock by GAP can go unnoticed. */
#define GAP 1
#define CLOSED 2
#define SILENT 4
#define OLD 5
#define least(a, b) (a < b -> a : b)
#define older(age) age = (age < OLD -> age + 1 : age)

mtype = { idle, granted, forfeit };

/* What is true. */
bit killed, requeued, outage;
bit has_session = 1;
byte silence;      /* real time since the last renewal that any server committed */
mtype reply = idle;
bit renewed_after_requeue;

/* The database. */
bit presumed, forfeited, job_is_later, other_server;
byte row_age, turn_age, running_age; /* since the renewal, the last turn and the last standstill */
bit noted, closed;                   /* a witness has stored a reading of the route's clock */
byte silent_for, closed_for;         /* how far that clock has advanced since */
bit standby_lags, standby_presumed, shared_break, server_fault;

/* The supervisor. */
bit has_verdict;

inline advance_server_clock() {
  older(row_age);
  older(running_age);
  turn_age = (turn_age <= GAP -> turn_age + 1 : turn_age)
}

inline erase_readings() {
  noted = 0; silent_for = 0; closed = 0; closed_for = 0
}

byte stepped;
inline step_clock(ticks) {
  printf("MSC: the server's clock steps forward by %d\n", ticks);
  for (stepped : 1 .. ticks) { advance_server_clock() };
  stepped = 0;
  server_fault = 1
}

#ifdef KEEP_ACROSS_FAILOVER
#define in_force presumed
#else
#define in_force (presumed && (forfeited || !other_server))
#endif
#ifdef COVER_LATER_JOBS
#define covered in_force
#else
#define covered (in_force && !job_is_later)
#endif
#ifdef COMMON
#define renewal_due (!outage && row_age > 0)
#else
#define renewal_due false
#endif

active proctype world() {
  do
  :: d_step { !renewal_due ->
       printf("MSC: a renewal interval passes\n");
       advance_server_clock();
       older(silence) }

  /* The wrapper. */
  :: d_step { !outage && !killed ->
       printf("MSC: the database commits a renewal\n");
       has_session = 1;
       silence = 0; row_age = 0; shared_break = 0;
#ifndef KEEP_READINGS
       erase_readings();
#endif
#ifdef KILL_WHEN_PRESUMED
       reply = (presumed || forfeited -> forfeit : granted);
#else
       reply = (forfeited -> forfeit : granted);
#endif
#ifndef NO_REVOCATION
       presumed = 0; job_is_later = 0;
#endif
       renewed_after_requeue = requeued }
  :: d_step { reply != idle ->
       printf("MSC: the wrapper receives the reply\n");
       if :: reply == forfeit -> killed = 1; assert(requeued || no_needless_kill) :: else fi;
       if :: renewed_after_requeue && !killed -> assert(overlap_ends) :: else fi;
       reply = idle }
  :: d_step { reply != idle -> printf("MSC: the reply is lost\n"); reply = idle }
  :: d_step { presumed && !requeued && !has_verdict && !job_is_later ->
       printf("MSC: the worker is back before its wrapper, and takes a new job\n");
       job_is_later = 1 }

  /* The witness. */
  :: d_step { !outage ->
       printf("MSC: the witness renews, and takes its turn\n");
#ifndef NO_STANDSTILL
       if :: turn_age > GAP -> turn_age = 0; running_age = 0 :: else fi;
#endif
       silent_for = (noted -> least(silent_for + turn_age, OLD) : least(row_age, running_age));
       closed_for = (closed -> least(closed_for + turn_age, OLD) : 0);
       noted = 1;
       turn_age = 0;
#ifdef CLOSED_WITH_SESSION
       closed = row_age > 0;
#else
       closed = !has_session && !shared_break;
#endif
       if
       :: !in_force && (silent_for >= SILENT || closed_for >= CLOSED) ->
          printf("MSC: and presumes the wrapper dead\n");
#ifdef COMMON
          assert(no_mass_presumption);
#endif
          presumed = 1; other_server = 0; job_is_later = 0
       :: else
       fi }

  /* The supervisor. */
  :: d_step { covered && !requeued && !has_verdict ->
       printf("MSC: a supervisor reads the presumption\n");
       has_verdict = 1 }
  :: d_step { has_verdict && !outage ->
       printf("MSC: the transition runs\n");
       has_verdict = 0;
       if
#ifndef NO_SECOND_CHECK
       :: !covered
#endif
       :: else ->
          requeued = 1;
          standby_lags = 0; /* a failover that loses a requeue is outside the model */
#ifndef NO_FORFEIT
          forfeited = 1;
#endif
          assert(!job_is_later || later_job_stays);
          assert(silence >= (has_session -> SILENT : CLOSED) - GAP || only_after_silence)
       fi }

  /* Faults. */
#ifdef COMMON
  :: d_step { !renewal_due ->
       printf("MSC: an outage begins or ends\n");
       outage = !outage;
       shared_break = 1;
       has_session = has_session && !outage }
#else
  :: d_step { has_session -> printf("MSC: all sessions close\n"); has_session = 0 }
#endif
#ifdef FAILOVER
  :: d_step { !server_fault && !requeued ->
       printf("MSC: the standby stops replaying\n");
       server_fault = 1; standby_lags = 1; standby_presumed = presumed }
  :: d_step { standby_lags ->
       printf("MSC: the standby is promoted\n");
       standby_lags = 0; presumed = standby_presumed; other_server = 1; shared_break = 1;
       has_session = 0; row_age = OLD; turn_age = GAP + 1; erase_readings() }
#else
  :: d_step { !server_fault -> step_clock(GAP) }
  :: d_step { !server_fault -> step_clock(OLD) }
#endif
  od
}
