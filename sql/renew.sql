-- Renewing: only the live owner, never shorter, never beyond the source's max_hold.
\a \t \pset null (null)
SELECT FROM topic_with_jobs('renew');
\set VERBOSITY sqlstate
SELECT FROM ql3_attach_source('renew', 'lost');
SELECT FROM list('a', 'b');
CREATE FUNCTION expiry(target text) RETURNS timestamptz LANGUAGE sql VOLATILE
AS $$ SELECT expires_at FROM ql3.run_recovery_controls WHERE kind = 'renew' AND id = target $$;

SELECT id, version FROM ql3_claim('A', 1, '30 s', tok(1));
SELECT expiry('a') AS first, clock_timestamp() AS before \gset
SELECT ql3_renew('renew', 'a', 'A', tok(1), 1, '1 min');
SELECT expiry('a') BETWEEN :'before'::timestamptz + '1 min' AND clock_timestamp() + '1 min';
-- A renewal never shortens (promise 3), and the default is 30 s.
SELECT expiry('a') AS long \gset
SELECT ql3_renew('renew', 'a', 'A', tok(1), 1, '1 s'), ql3_renew('renew', 'a', 'A', tok(1), 1);
SELECT expiry('a') = :'long';
SELECT id, state, owner, version, failure_count FROM control;
-- The claim's own repeat shows the renewed lease.
SELECT id, expires_at = :'long' FROM ql3_claim('A', 1, '30 s', tok(1));

-- Every stale mix is fenced and leaves the lease as it was, to the microsecond.
SELECT code(q), q FROM (VALUES
  ($q$SELECT ql3_renew('renew', 'a', 'B', tok(1), 1, '5 min')$q$),
  ($q$SELECT ql3_renew('renew', 'a', 'a', tok(1), 1, '5 min')$q$),
  ($q$SELECT ql3_renew('renew', 'a', 'A', tok(2), 1, '5 min')$q$),
  ($q$SELECT ql3_renew('renew', 'a', 'A', tok(1), 2, '5 min')$q$),
  ($q$SELECT ql3_renew('renew', 'a', 'A', tok(1), 0, '5 min')$q$),
  ($q$SELECT ql3_renew('renew', 'b', 'A', tok(1), 1, '5 min')$q$),
  ($q$SELECT ql3_renew('renew', 'nobody', 'A', tok(1), 1, '5 min')$q$)
) AS v (q);
SELECT expiry('a') = :'long';

-- After expiry nobody renews, though nobody took over; after a takeover neither.
SELECT id FROM ql3_claim('A', 1, '1 s', tok(3));
SELECT FROM pass_time('b');
SELECT expiry('b') AS gone \gset
SELECT ql3_renew('renew', 'b', 'A', tok(3), 1, '5 min');
SELECT expiry('b') = :'gone';
SELECT id, version FROM ql3_claim('A', 1, '5 min', tok(4));
SELECT expiry('b') AS held \gset
SELECT code(q), q FROM (VALUES
  ($q$SELECT ql3_renew('renew', 'b', 'A', tok(3), 1, '5 min')$q$),
  ($q$SELECT ql3_renew('renew', 'b', 'A', tok(3), 2, '5 min')$q$),
  ($q$SELECT ql3_renew('renew', 'b', 'A', tok(4), 1, '5 min')$q$)
) AS v (q);
SELECT expiry('b') = :'held';
-- Nor after the claim ended.
SELECT ql3_settle('renew', 'b', 'A', tok(4), 2, 'retry', '5 min'), ql3_renew('renew', 'b', 'A', tok(4), 2);

-- A page of renewals: one answer per position, one expiry for the page.
SELECT FROM list('c');
SELECT id FROM ql3_claim('A', 1, '30 s', tok(5));
SELECT FROM list('d', 'e');
SELECT count(*) FROM ql3_claim('A', 2, '30 s', tok(6));
SELECT ordinal, kind, id, result FROM ql3_renew_page('A', tok(6), '{renew,renew,renew,renew,renew}',
  '{e,c,d,nobody,e}', '{1,1,1,1,2}', '5 min');
SELECT count(DISTINCT expires_at), min(expires_at) > clock_timestamp() + '4 min' FROM ql3.run_recovery_controls
WHERE kind = 'renew' AND id IN ('d', 'e');
SELECT ordinal, result FROM ql3_renew_page('A', tok(6), '{renew,renew}', '{d,d}', '{1,1}');
-- Renew and settle in one later transaction: only the claiming one is refused (promise 9).
SELECT FROM list('f');
SELECT id FROM ql3_claim('A', 1, '1 min', tok(9));
BEGIN;
SELECT ql3_renew('renew', 'f', 'A', tok(9), 1, '2 min');
SAVEPOINT s;
SELECT ql3_renew('renew', 'f', 'A', tok(9), 1, '3 min');
RELEASE s;
SELECT ql3_settle('renew', 'f', 'A', tok(9), 1, 'manual');
COMMIT;
SELECT FROM ql3_detach_source('renew');

-- All renewals of one claim end at max_hold; one that gains nothing is fenced, the claim stays good.
SELECT FROM ql3_attach_source('short', 'lost', max_hold => '2 min');
SELECT id, version FROM ql3_claim('A', 2, '1 min', tok(7), '{short}') ORDER BY lost_at;
SELECT ql3_renew('short', 'a', 'A', tok(7), 1, '5 min');
SELECT expires_at - claimed_at FROM ql3.run_recovery_controls WHERE kind = 'short' AND id = 'a';
SELECT ql3_renew('short', 'a', 'A', tok(7), 1, '5 min'), ql3_renew('short', 'b', 'A', tok(7), 1, '5 min');
SELECT expires_at - claimed_at FROM ql3.run_recovery_controls WHERE kind = 'short' AND id = 'a';
SELECT ql3_settle('short', 'a', 'A', tok(7), 1, 'retry', '5 min');
SELECT result FROM ql3_renew_page('A', tok(7), '{short,short}', '{b,a}', '{1,1}', '5 min') ORDER BY ordinal;
SELECT FROM ql3_detach_source('short');
-- NULL: no such end.
SELECT FROM ql3_attach_source('open', 'lost', max_hold => NULL);
SELECT id FROM ql3_claim('A', 1, '1 min', tok(8), '{open}');
SELECT ql3_renew('open', 'a', 'A', tok(8), 1, '5 min');
