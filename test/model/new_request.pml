/* One request whose uid ql3_new_request has drawn, over three servers: 0 is the former primary, which is never halted and
 * may still accept writes. 1 and 2 are standbys that are both promoted from it. 3 is later promoted from 1, with whatever
 * replication had brought. The uid was drawn on 1, and callers may take it to any server. Claim and permit are one step,
 * because failover.pml covers what lies between them.
 */
#define SERVERS 4
#define HOME 1

bool serves[SERVERS], confirmed[SERVERS];
bool has_lineage[SERVERS];  /* it has the row of the lineage that the uid names */
bool has_attempt[SERVERS];
byte calls;                 /* ghost */

#ifdef ALONE
bit ALONE;
#else
bit one_call;
#endif

#define HALTED(s) ((s) != 0 && !confirmed[s])
#ifdef M_ANY_SERVER         /* a server that lacks the lineage treats the uid as an ordinary one */
#define KNOWS(s) true
#else
#define KNOWS(s) has_lineage[s]
#endif
#ifdef M_LATER_PROMOTION    /* the uid passes the halt of every promotion that descends from its lineage */
#define ACCEPTS(s) ((s) == HOME || KNOWS(s))
#else
#define ACCEPTS(s) ((s) == HOME || (KNOWS(s) && !HALTED(s)))
#endif

proctype Caller() {
  byte s;
  atomic {
    select (s : 0 .. SERVERS - 1);
    if
    :: serves[s] && !has_attempt[s] && ACCEPTS(s) ->
       has_lineage[s] = true; has_attempt[s] = true; calls++; printf("MSC: a caller CALLS with the permit of %d\n", s);
       /* Promise: at most one call, over every server. */
       assert(one_call || calls <= 1)
    :: else
    fi; s = 0
  }
}

/* Another request's claim stores the lineage too. */
proctype OtherRequest() { atomic { serves[HOME] -> has_lineage[HOME] = true } }

proctype Replication() {
  do
  :: atomic { !serves[3] -> has_lineage[3] = has_lineage[HOME]; has_attempt[3] = has_attempt[HOME] }
  od
}

/* The method drained: the server before it is fenced, and what that one sent is recorded. The operator of 2 knows only 0. */
proctype Operator() {
  if
  :: atomic { serves[0] = false; confirmed[2] = true; printf("MSC: 2 is confirmed\n") }
  :: skip
  fi;
  atomic { serves[3] = true; printf("MSC: 3 is promoted\n") }
  atomic { serves[HOME] = false; has_attempt[3] = has_attempt[HOME]; confirmed[3] = true; printf("MSC: 3 is confirmed\n") }
}

init {
  atomic {
    serves[0] = true; serves[1] = true; serves[2] = true;
    run Caller(); run Caller(); run OtherRequest(); run Replication(); run Operator()
  }
}
