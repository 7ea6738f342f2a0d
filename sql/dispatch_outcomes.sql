-- A retry is never told that an item had no effect, if a success was reported after that was recorded.
\a \t \pset null (null)
SELECT FROM topic('outcomes');
CREATE FUNCTION claim(item text, n int) RETURNS text LANGUAGE sql AS $$
SELECT concat_ws(' ', verdict, state) FROM ql3_dispatch_claim('outcomes', item, 'act', '{}', 'w', tok(n)) $$;
CREATE FUNCTION settle(item text, n int, outcome text) RETURNS text LANGUAGE sql AS $$
SELECT ql3_dispatch_settle('outcomes', item, 'w', tok(n), outcome, 'receipt') $$;
CREATE FUNCTION reassert(item text, n int, outcome text) RETURNS text LANGUAGE sql AS $$
SELECT ql3_dispatch_reassert('outcomes', item, 'act', '{}', 'w', tok(n), outcome) $$;
CREATE FUNCTION over(item text, word text) RETURNS text LANGUAGE sql AS $$
SELECT ql3_dispatch_override(attempt, state, word, 'a guess') FROM ql3_dispatch_observe('outcomes', item) $$;
CREATE FUNCTION look(item text) RETURNS text LANGUAGE sql AS $$
SELECT concat_ws(' ', state, 'override=' || override_outcome, detail, CASE WHEN conflict THEN 'CONFLICT' END)
FROM ql3_dispatch_observe('outcomes', item) $$;
SET client_min_messages = error;  -- no permits are requested here
-- The caller's success withdraws an earlier denial, and is a conflict.
SELECT claim('late', 1), over('late', 'not_sent'), settle('late', 1, 'succeeded'), look('late'), claim('late', 2);
SELECT claim('freed', 1), settle('freed', 1, 'unknown'), over('freed', 'failed');
SELECT ql3_dispatch_release(attempt, 'a guess') FROM ql3_dispatch_observe('outcomes', 'freed');
SELECT settle('freed', 1, 'succeeded'), look('freed'), claim('freed', 2);
-- An operator corrects a denial, but not a success.
SELECT claim('found', 1), over('found', 'failed'), over('found', 'not_sent'), over('found', 'succeeded'), over('found', 'failed'), claim('found', 2);
-- These overrides stay: one of a stored success, and one that the caller's failure does not refute.
SELECT claim('bounced', 1), settle('bounced', 1, 'succeeded'), over('bounced', 'failed'), settle('bounced', 1, 'succeeded'), claim('bounced', 2);
SELECT claim('agreed', 1), over('agreed', 'not_sent'), settle('agreed', 1, 'failed'), look('agreed');
-- A failover has lost a release, and the second attempt is stored again.
SELECT outcome, claim(outcome, 1), settle(outcome, 1, 'failed'), reassert(outcome, 2, outcome), claim(outcome, 3)
  FROM unnest('{succeeded,unknown,failed}'::text[]) AS outcome;
-- Without a token, the attempt that is shown is the one that a claim answers with.
SELECT item, look(item) FROM unnest('{succeeded,unknown,failed}'::text[]) AS item;
DELETE FROM ql3.dispatches WHERE request_uid = 'outcomes';
