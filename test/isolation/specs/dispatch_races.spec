# One item, several sessions: writers that race for it, a permit beside a judgement, an override and its own not_sent, an
# outcome beside a judgement. Whoever comes second waits for the first and decides on what it left.
setup
{
  CALL fresh();
  CREATE FUNCTION claim(item text, n int) RETURNS text LANGUAGE sql AS $$
  SELECT concat_ws(' ', verdict, state) FROM ql3.ql3_dispatch_claim('q', item, 'act', jsonb_build_object(), 'w', tok(n)) $$;
  CREATE FUNCTION settle(n int, outcome text, permit int DEFAULT NULL) RETURNS text LANGUAGE sql
  AS $$ SELECT ql3.ql3_dispatch_settle('q', 'old', 'w', tok(n), outcome, NULL, tok(permit)) $$;
  CREATE FUNCTION look(item text) RETURNS text LANGUAGE sql AS $$
  SELECT concat_ws(' ', state, CASE WHEN permitted THEN 'permitted' END, 'writer=' || writer_outcome, 'judged=' || judged_outcome,
                   'override=' || override_outcome, CASE WHEN conflict THEN 'CONFLICT' END) FROM ql3.ql3_dispatch_observe('q', item) $$;
  CREATE FUNCTION attempt() RETURNS text LANGUAGE sql AS $$ SELECT attempt::text FROM ql3.ql3_dispatch_observe('q', 'old', tok(1)) $$;
  -- An attempt whose time is over, claimed for judgement.
  DO $$ BEGIN PERFORM claim('old', 1); END $$;
  UPDATE ql3.dispatches SET observe_at = clock_timestamp() - interval '1 s';
}
setup { DO $$ BEGIN PERFORM ql3.ql3_claim('R', 1, '5 min', tok(100), ARRAY['dispatch']); END $$; }

session a
step a_begin { BEGIN; }
step a_claim { SELECT claim('new', 11); }
step a_not_sent { SELECT settle(1, 'not_sent'); }
step a_settle { SELECT settle(1, 'failed'); }
step a_claim_old { SELECT claim('old', 14); }
step a_unknown { SELECT settle(1, 'unknown'); }
step a_succeeded { SELECT settle(1, 'succeeded'); }
step a_permit_new { SELECT ql3.ql3_dispatch_permit('q', 'old', 'w', tok(14), tok(91)); }
step a_found { SELECT ql3.ql3_dispatch_found('q', 'old'); }
step a_commit { COMMIT; }
step a_rollback { ROLLBACK; }

session b
step b_claim { SELECT claim('new', 12); }
step b_claim_other { SELECT claim('other', 12); }
step b_claim_old { SELECT claim('old', 13); }
step b_permit { SELECT ql3.ql3_dispatch_permit('q', 'old', 'w', tok(1), tok(90)); }
step b_settle { SELECT settle(1, 'failed'); }
step b_found { SELECT ql3.ql3_dispatch_found('q', 'old'); }
step b_look { SELECT look('old') AS old, look('new') AS new; }

session r
step r_begin { BEGIN; }
step r_not_sent { SELECT ql3.ql3_conclude('dispatch', attempt(), 'R', tok(100), 1, 'not_sent'); }
step r_succeeded { SELECT ql3.ql3_conclude('dispatch', attempt(), 'R', tok(100), 1, 'succeeded'); }
step r_prune { SELECT ql3.ql3_prune('1 us') > 0 AS pruned; }
step r_commit { COMMIT; }
step r_rollback { ROLLBACK; }

session o
step o_begin { BEGIN; }
step o_override { SELECT ql3.ql3_dispatch_override(attempt()::uuid, 'claimed', 'failed', 'known'); }
step o_halt { SELECT ql3.ql3_halt_dispatch('stop') IS NOT NULL AS halted; }
step o_release { SELECT ql3.ql3_dispatch_release(attempt()::uuid, 'checked'); }
step o_overdue { UPDATE ql3.dispatches SET observe_at = clock_timestamp() - interval '1 s'; }
step o_commit { COMMIT; }
step o_rollback { ROLLBACK; }

# Two writers.
permutation a_begin a_claim b_claim a_commit b_look
permutation a_begin a_claim b_claim a_rollback b_look
permutation a_begin a_claim b_claim_other b_look a_commit
# Nobody waits longer than a second: 55P03, nothing changed.
permutation a_begin a_claim b_claim b_look a_commit b_claim
# A permit beside a judgement, both ways out.
permutation r_begin r_not_sent b_permit r_commit b_look b_claim_old
permutation r_begin r_not_sent b_permit r_rollback b_look r_not_sent
# Beside an override.
permutation o_begin o_override b_permit o_commit b_look
permutation o_begin o_override b_permit o_rollback b_look o_override
# Beside its own not_sent, whichever comes first.
permutation a_begin a_not_sent b_permit a_commit b_look b_claim_old
permutation a_begin a_not_sent b_permit a_rollback b_look a_not_sent b_look b_claim_old
permutation a_begin a_not_sent b_claim_old a_commit b_look
# An outcome beside a judgement: both are kept, the writer's goes first.
permutation r_begin r_succeeded b_settle r_commit b_look
permutation a_begin a_settle r_succeeded a_commit b_look
permutation a_begin a_settle r_succeeded a_rollback b_look b_settle b_look
# A permit beside the claim that frees its attempt: exactly one of the two tokens is permitted.
permutation a_begin a_claim_old b_permit a_commit a_permit_new
permutation a_begin a_claim_old b_permit a_rollback o_overdue a_claim_old a_permit_new
permutation a_begin a_claim_old b_claim_old a_commit
# A delayed permit beside an operator's release, and a release after the permit of a silent caller.
permutation a_unknown o_begin o_release b_permit o_commit a_claim_old a_permit_new
permutation b_permit o_overdue o_release a_claim_old a_permit_new
# A success beside a release, in both orders: no second permit.
permutation b_permit a_unknown a_begin a_succeeded o_release a_commit a_claim_old a_permit_new
permutation b_permit a_unknown o_begin o_release a_succeeded o_commit b_look a_claim_old a_permit_new
# Two retries find the effect at once, while a supervisor has the claim. A finding beside a release, in both orders.
permutation b_permit a_unknown a_begin a_found b_found a_commit b_look
permutation b_permit a_unknown a_begin a_found o_release a_commit b_claim_old
permutation b_permit a_unknown o_begin o_release b_found o_commit b_look
# A halt counts from its commit.
permutation o_begin o_halt b_look o_commit b_permit b_claim b_look
# A release that has waited for a prune finds no attempt.
permutation a_settle r_begin r_prune o_release r_commit b_claim_old
