# A batch skips a job whose row is locked and returns `later` for it. Only a call that has changed nothing waits for the
# lock (docs/promises.md 8).
setup { CALL fresh('a,b,c'); }
setup { SELECT count(*) FROM ql3.ql3_claim('A', 16, '5 min', tok(1)); }

session holder
step h_begin { BEGIN; }
step h_b { UPDATE jobs SET lost_at = lost_at WHERE id = 'b'; }
step h_a { UPDATE jobs SET lost_at = lost_at WHERE id = 'a'; }
step h_commit { COMMIT; }

session page
step p_conclude { SELECT id, result FROM ql3.ql3_conclude_page('A', tok(1), ARRAY['job','job','job'], ARRAY['a','b','c'], ARRAY[1,1,1]::bigint[], ARRAY['lost','lost','lost']); }
step p_jobs { SELECT id, status FROM jobs ORDER BY id; }

# In the middle, and before anything was done.
permutation h_begin h_b p_conclude(*) p_jobs h_commit p_conclude p_jobs
permutation h_begin h_a p_conclude(*) p_jobs p_conclude(*) h_commit p_conclude
