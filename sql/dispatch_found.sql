-- ql3_dispatch_found and ql3_dispatch_result. On an earlier catalog, the update gives them to the roles that exist.
\a \t \pset null (null)
SELECT FROM topic('found');
CREATE ROLE regress_ql3_till;
CREATE ROLE regress_ql3_jobs;
CREATE ROLE regress_ql3_viewer;
SELECT FROM ql3_grant('regress_ql3_till', 'runtime', '{dispatch}');
SELECT FROM ql3_grant('regress_ql3_jobs', 'runtime', '{job}');
SELECT FROM ql3_grant('regress_ql3_viewer', 'observer');
GRANT USAGE ON SCHEMA t_found TO PUBLIC;
SET client_min_messages = error;  -- most callers here request no permit
ALTER EXTENSION ql3 UPDATE;
CREATE FUNCTION claim(item text, n int DEFAULT 1) RETURNS text LANGUAGE sql AS $$
SELECT verdict FROM ql3_dispatch_claim('found', item, 'act', '{}', 'w', tok(n)) $$;
CREATE FUNCTION settle(item text, outcome text, detail text DEFAULT NULL, n int DEFAULT 1, permit int DEFAULT NULL) RETURNS text LANGUAGE sql AS $$
SELECT ql3_dispatch_settle('found', item, 'w', tok(n), outcome, detail, tok(permit)) $$;
CREATE FUNCTION lose(item text, n int DEFAULT 1) RETURNS text LANGUAGE sql AS $$ SELECT claim(item, n); SELECT settle(item, 'unknown', 'timeout', n) $$;
CREATE FUNCTION found(item text) RETURNS text LANGUAGE sql AS $$ SELECT ql3_dispatch_found('found', item) $$;
CREATE FUNCTION result(item text) RETURNS text LANGUAGE sql AS $$ SELECT ql3_dispatch_result('found', item) $$;
CREATE FUNCTION id(item text) RETURNS uuid LANGUAGE sql AS $$ SELECT attempt FROM ql3_dispatch_observe('found', item) $$;
CREATE FUNCTION look(item text) RETURNS text LANGUAGE sql AS $$
SELECT concat_ws(' ', state, 'judged=' || judged_outcome, CASE WHEN conflict THEN 'CONFLICT' END) FROM ql3_dispatch_observe('found', item) $$;
CREATE FUNCTION age(item text) RETURNS void LANGUAGE sql AS $$
UPDATE ql3.dispatches AS d SET observe_at = claimed_at - interval '1 h' WHERE request_uid = 'found' AND d.item = age.item $$;

-- A finding counts exactly where a claim says unknown. It can be repeated, and ql3_explain says who recorded it.
SELECT lose('lost'), claim('lost', 2), found('lost'), found('lost'), look('lost'), claim('lost', 2), result('lost');
SELECT substring(detail FROM 'a check.*') FROM ql3_explain('dispatch', id('lost')::text) AS e (topic, detail) WHERE topic = 'dispatch';
SELECT claim('killed');
SELECT ql3_dispatch_permit('found', 'killed', 'w', tok(1), tok(9));
SELECT found('killed'), age('killed'), found('killed');
SELECT claim('unpermitted'), age('unpermitted'), found('unpermitted'), look('unpermitted');
SELECT claim('cancelled'), settle('cancelled', 'interrupted'), found('cancelled'), age('cancelled'), found('cancelled');
SELECT found('nothing'), claim('unsent'), settle('unsent', 'not_sent'), found('unsent'), lose('unsent', 2), found('unsent');
SELECT ql3_dispatch_reassert('found', 'reasserted', 'act', '{}', 'w', tok(1), 'unknown'), found('reasserted');
-- The caller's late outcome is still stored, and nobody releases a found success.
SELECT settle('killed', 'succeeded', 'ch_1'), result('killed'), look('killed');
SELECT settle('cancelled', 'failed'), look('cancelled'), found('cancelled');
SELECT ql3_dispatch_release(id('lost'), 'a guess');

-- What someone else has decided stays.
SELECT word, lose(word), ql3_dispatch_override(id(word), 'claimed', word, 'a reason'), found(word), look(word), result(word)
  FROM unnest('{succeeded,failed,not_sent,unknown}'::text[]) AS word;
-- After a release, or beside a second attempt, the effect could belong to either.
SELECT lose('freed'), ql3_dispatch_release(id('freed'), 'a guess'), found('freed'), lose('freed', 2), found('freed'), look('freed');
SELECT lose('twice'), ql3_dispatch_reassert('found', 'twice', 'act', '{}', 'w', tok(2), 'unknown'), found('twice'), look('twice');

-- A pause stops it. A halt, a supervisor's claim and parking do not.
SELECT lose('paused'), lose('halted'), lose('claimed'), lose('parked');
SELECT FROM ql3_pause('dispatch', 'a wrong check');
SELECT found('paused'), look('paused');
SELECT FROM ql3_resume('dispatch', 'corrected');
SELECT ql3_halt_dispatch('a test') AS halt \gset
SELECT found('halted'), found('paused');
SELECT FROM ql3_unhalt_dispatch(:'halt', 'a test');
SELECT version FROM ql3_claim_jobs('probe', 1, '5 min', tok(7), '{dispatch}', NULL, '{dispatch}', ARRAY[id('claimed')::text], '{epoch}') \gset
SELECT found('claimed'), ql3_conclude('dispatch', id('claimed')::text, 'probe', tok(7), :version, 'failed'), look('claimed');
SELECT ql3_park('dispatch', id('parked')::text, 0, 'a test'), found('parked');

-- A result is the detail of the caller's success, and never a note.
SELECT claim('paid'), result('paid'), settle('paid', 'succeeded', 'ch_2'), settle('paid', 'succeeded'), result('paid');
SELECT lose('noted'), result('noted'), settle('noted', 'succeeded'), result('noted');
SELECT claim('declined'), settle('declined', 'failed', 'no funds'), result('declined'), result('nothing');
SELECT ql3_dispatch_override(id('killed'), 'succeeded', 'succeeded', 'a reason'), result('killed');
SELECT ql3_dispatch_record('found', 'recorded', 'act', '{}', 'succeeded', 'a reason'), result('recorded');

-- A limited role decides and reads only its own attempts, and learns no state of the others.
SELECT lose('theirs');
SET ROLE regress_ql3_till;
SELECT lose('own'), found('own'), settle('own', 'succeeded', 'ch_3'), result('own');
SELECT code($$SELECT found('theirs')$$), code($$SELECT found('paid')$$), result('paid');
SET ROLE regress_ql3_jobs;
SELECT code($$SELECT found('theirs')$$), code($$SELECT result('paid')$$);
SET ROLE regress_ql3_viewer;
SELECT code($$SELECT found('theirs')$$), code($$SELECT result('paid')$$);
RESET ROLE;
SELECT look('theirs');

SELECT code('SELECT found(NULL)'), code($$SELECT found('')$$), code('SELECT result(NULL)');
BEGIN ISOLATION LEVEL REPEATABLE READ;
SELECT code($$SELECT found('theirs')$$);
ROLLBACK;
-- Only the item with two attempts breaks a rule.
SELECT rule FROM ql3_verify() WHERE id IN (SELECT attempt::text FROM ql3.dispatches WHERE request_uid = 'found');

-- Pruning keeps the outcome and the release, but no result.
SELECT count(*) > 0 FROM ql3_prune('1 us');
SELECT found('paid'), result('paid'), found('freed');
SET ROLE regress_ql3_till;
SELECT found('own'), result('own');
RESET ROLE;

DELETE FROM ql3.dispatches WHERE request_uid = 'found';
SELECT FROM ql3_revoke('regress_ql3_till', 'runtime');
SELECT FROM ql3_revoke('regress_ql3_jobs', 'runtime');
SELECT FROM ql3_revoke('regress_ql3_viewer', 'observer');
DROP ROLE regress_ql3_till, regress_ql3_jobs, regress_ql3_viewer;
