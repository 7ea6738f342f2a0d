# ql3_settle with the verdict not_running, beside a worker, an operator and its own repeat.
setup { CALL fresh('a,b,c'); }
setup { SELECT count(*) FROM ql3.ql3_claim('A', 16, '5 min', tok(1)); }

session other
step o_begin { BEGIN; }
step o_lock { UPDATE jobs SET lost_at = lost_at WHERE id = 'a'; }
step o_restart { UPDATE jobs SET run_id = 'next' WHERE id = 'a'; }
step o_park { SELECT ql3.ql3_park('job', 'a', 1, 'test'); }
step o_same { SELECT ql3.ql3_settle('job', 'a', 'A', tok(1), 1, 'not_running', '0'); }
step o_commit { COMMIT; }

session supervisor
step s_snapshot { BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT count(*) FROM jobs; }
step s_commit { COMMIT; }
step s_one { SELECT ql3.ql3_settle('job', 'a', 'A', tok(1), 1, 'not_running', '0'); }
step s_batch { SELECT id, result FROM ql3.ql3_settle_page('A', tok(1), ARRAY['job','job','job'], ARRAY['a','b','c'], ARRAY[1,1,1]::bigint[], ARRAY['not_running','not_running','running']); }
step s_claim { SELECT id FROM ql3.ql3_claim('A', 16, '5 min', tok(2)); }
step s_again { SELECT ql3.ql3_settle('job', 'a', 'A', tok(2), 2, 'not_running'); }
step s_show { SELECT id, j.status, state, failure_count FROM jobs AS j JOIN ql3.run_recovery_controls USING (id) ORDER BY id; }

# A locked row ends its claim without a failure, delays no other job, and is retried.
permutation o_begin o_lock s_batch(*) s_show o_commit
permutation o_begin o_lock s_one(*) s_show o_commit s_one s_claim s_again
# A new attempt is left alone, also if the caller's snapshot does not show it.
permutation s_snapshot o_restart s_one s_commit s_show
permutation s_snapshot o_lock s_one s_commit s_show
# An operator's park fences the verdict.
permutation o_begin o_park s_one o_commit s_show
# A repeat that overtakes the commit gets the same result.
permutation o_begin o_same s_one o_commit s_show
