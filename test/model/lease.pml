/* The lease of `ql3 run` (docs/6-reference/lease.md): one wrapped worker, a second wrapper that judges it, and
 * the database. A tick is one renewal interval. Times are stored as ages.
 *
 * Requests and replies may be delayed or lost. The keeper may be stopped or killed. The database
 * may be unreachable, step its clock, or fail over to a standby that lacks the latest renewals.
 * The model assumes that the worker's kernel and clock keep running.
 *
 *   no_overlap      once the incarnation is released, its worker never runs
 *   no_late_commit  once it is released, none of its sessions commits
 *   no_mass_expiry  (-DCOMMON) an outage that both wrappers share expires neither
 */
#ifdef ALONE
bit ALONE;
#else
bit no_overlap, no_late_commit, no_mass_expiry;
#endif

/* Scaled down to keep the search small. As in the product, EXPIRY = WATCHDOG + GAP. */
#define LEASE 2
#define WATCHDOG 3
#define GAP 1
#ifdef NO_MARGIN
#define EXPIRY LEASE
#else
#define EXPIRY 4
#endif
#define OLD 5
#define NONE 255
#define older(age) age = (age < OLD -> age + 1 : age)

mtype = { running, frozen, dead, stopped, idle, sent, granted, refused };

/* The worker's host. */
mtype worker = running, keeper = running, call = idle;
bit enforcing;
byte lease_age, call_age;

/* The database. */
bit registered, expirable, ended, released, outage, new_server;
bit session_open = 1;
byte row_age, judge_age, steady_age;
byte standby_age = NONE; /* of the row on a standby that has stopped replaying */
bit server_fault;        /* one clock step or failover per run */

inline advance_server_clock() {
  older(row_age);
  older(steady_age);
  older(standby_age);
  judge_age = (judge_age <= GAP -> judge_age + 1 : judge_age)
}

byte stepped;
inline step_clock(ticks) {
  printf("MSC: the server's clock steps forward by %d\n", ticks);
  for (stepped : 1 .. ticks) { advance_server_clock() };
  stepped = 0;
  server_fault = 1
}

inline kill_keeper() {
  keeper = dead;
  call = (call == sent -> sent : idle);
  lease_age = 0;
#ifndef NO_DEATH_PIPE
  worker = dead
#endif
}

#ifdef NO_FREEZE
#define must_freeze false
#else
#define must_freeze (enforcing && keeper == running && worker == running && lease_age >= LEASE)
#endif
#ifdef NO_WATCHDOG
#define watchdog_due false
#else
#define watchdog_due (enforcing && keeper == stopped && worker == running && lease_age >= WATCHDOG)
#endif
#ifdef COMMON
/* While the database is reachable, the wrapper renews in every tick. */
#define renewal_due (!outage && expirable && row_age > 0)
#else
#define renewal_due false
#endif

active proctype world() {
  do
  :: d_step { !must_freeze && !watchdog_due && !renewal_due ->
       printf("MSC: a renewal interval passes\n");
       advance_server_clock();
       if :: enforcing && keeper != dead -> older(lease_age) :: else fi;
       if :: call != idle -> older(call_age) :: else -> call_age = 0 fi }

  /* The wrapper. */
  :: d_step { !registered && !outage ->
       printf("MSC: the registration commits\n");
       registered = 1;
#ifdef EXPIRABLE_AT_ONCE
       expirable = 1;
#endif
       row_age = 0 }
  :: d_step { registered && !enforcing && keeper == running ->
       printf("MSC: the keeper learns that it is registered\n");
       enforcing = 1 }
  :: d_step { enforcing && keeper == running && call == idle ->
       printf("MSC: the keeper sends a renewal\n");
       call = sent;
       call_age = 0 }
  :: d_step { call == sent && !outage ->
       printf("MSC: the database receives the renewal\n");
       if
#ifndef RENEW_ENDED
       :: ended -> call = refused
#endif
       :: else -> call = granted; expirable = 1; row_age = 0
       fi }
  :: d_step { call == granted && keeper == running ->
       printf("MSC: the keeper receives the reply\n");
#ifdef LEASE_FROM_REPLY
       lease_age = 0;
#else
       lease_age = call_age;
#endif
       if :: worker == frozen && lease_age < LEASE -> worker = running :: else fi;
       call = idle;
       call_age = 0 }
  :: d_step { call == refused && keeper == running -> worker = dead; call = idle }
  :: d_step { call != idle -> printf("MSC: the call is lost\n"); call = idle; call_age = 0 }
  :: d_step { must_freeze -> printf("MSC: the keeper freezes the worker\n"); worker = frozen }
  :: d_step { watchdog_due -> printf("MSC: the watchdog fires\n"); kill_keeper() }

  /* The other wrapper. */
  :: d_step { !outage ->
       printf("MSC: the other wrapper renews\n");
#ifndef NO_STEADY_RULE
       if :: judge_age > GAP -> steady_age = 0 :: else fi;
#endif
#ifndef NO_SERVER_CHECK
       if :: new_server -> steady_age = 0 :: else fi;
#endif
       judge_age = 0;
       new_server = 0;
       if
       :: expirable && !ended && row_age > EXPIRY && steady_age > EXPIRY ->
          printf("MSC: and expires the lease\n");
#ifdef COMMON
          assert(no_mass_expiry);
#endif
          ended = 1
       :: else
       fi }
  :: d_step { ended && !released ->
       printf("MSC: the incarnation is released, and its job runs elsewhere\n");
#ifndef KEEP_SESSIONS
       session_open = 0;
#endif
       released = 1 }

  /* Faults. */
#ifdef COMMON
  :: d_step { !renewal_due -> printf("MSC: an outage begins or ends\n"); outage = !outage }
#else
  :: d_step { keeper == running -> printf("MSC: the keeper is stopped\n"); keeper = stopped }
  :: d_step { keeper == stopped -> printf("MSC: the keeper continues\n"); keeper = running }
  :: d_step { keeper != dead -> printf("MSC: both wrapper processes are killed\n"); kill_keeper() }
  :: d_step { registered && !ended && keeper == running && worker == running ->
       printf("MSC: the command exits, and the keeper records it\n");
#ifndef RECORD_BEFORE_REAPING
       worker = dead;
#endif
       ended = 1 }
#endif
#ifdef FAILOVER
  :: d_step { !server_fault && expirable ->
       printf("MSC: the standby stops replaying\n");
       server_fault = 1;
       standby_age = row_age }
  :: d_step { standby_age != NONE && !ended ->
       printf("MSC: the standby is promoted\n");
       row_age = standby_age;
       standby_age = NONE;
       new_server = 1 }
#else
  :: d_step { !server_fault -> step_clock(GAP) } /* the largest step that can go unnoticed */
  :: d_step { !server_fault -> step_clock(OLD) }
#endif

  /* What must never happen. */
  :: d_step { released && worker == running -> printf("MSC: the worker runs\n"); assert(no_overlap) }
  :: d_step { released && session_open -> printf("MSC: a session commits\n"); assert(no_late_commit) }
  od
}
