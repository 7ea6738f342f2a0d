-- The story of KubeBlocks issue 10649: a controller must request each switchover once (docs/5-extend/origins.md).
SELECT FROM topic('kubeblocks') \gset
-- Stands in for the database's agent, which counts the requests that it receives.
CREATE TABLE calls (request text);
CREATE FUNCTION claim(request text, controller text, token int, candidate text DEFAULT 'b') RETURNS text LANGUAGE sql AS $$
SELECT concat_ws(' ', verdict, state)
  FROM ql3_dispatch_claim(request, 'db-main', 'switchover', jsonb_build_object('source', 'a', 'candidate', candidate), controller, tok(token)) $$;
\set VERBOSITY terse

-- Without a request UID, or without a server that takes writes, nothing is recorded and nothing may be sent.
SELECT claim('', 'ctl-1', 1);
BEGIN READ ONLY;
SELECT claim('ops-1', 'ctl-1', 1);
ROLLBACK;
SELECT count(*) AS recorded FROM dispatches WHERE request_uid IN ('', 'ops-1');

-- The intent is stored before the call. The response is lost, so the controller repeats its claim.
SELECT claim('ops-1', 'ctl-1', 1);
SELECT claim('ops-1', 'ctl-1', 1);

-- A stale controller finds a foreign token. It gets no permit, and cannot overwrite the record.
SELECT claim('ops-1', 'ctl-2', 2);
SELECT ql3_dispatch_permit('ops-1', 'db-main', 'ctl-2', tok(2), tok(102));
SELECT ql3_dispatch_settle('ops-1', 'db-main', 'ctl-2', tok(2), 'failed');

-- Only the committed token is permitted, and only once.
SELECT ql3_dispatch_permit('ops-1', 'db-main', 'ctl-1', tok(1), tok(101)) AS permitted \gset
\echo permitted: :permitted
INSERT INTO calls SELECT 'ops-1' WHERE :'permitted';

-- The agent answers HTTP 204, and the write of that result fails. This is where the incident sent the request again.
BEGIN;
SELECT ql3_dispatch_settle('ops-1', 'db-main', 'ctl-1', tok(1), 'succeeded', 'HTTP 204');
ROLLBACK;
SELECT claim('ops-1', 'ctl-1', 3);
SELECT ql3_dispatch_permit('ops-1', 'db-main', 'ctl-1', tok(1), tok(103)) AS permitted \gset
\echo permitted: :permitted
INSERT INTO calls SELECT 'ops-1' WHERE :'permitted';

-- The controller keeps its result, and repeats the write. A repeat after a lost response is recognized.
SELECT ql3_dispatch_settle('ops-1', 'db-main', 'ctl-1', tok(1), 'succeeded', 'HTTP 204');
SELECT ql3_dispatch_settle('ops-1', 'db-main', 'ctl-1', tok(1), 'succeeded', 'HTTP 204');
SELECT claim('ops-1', 'ctl-2', 4);

-- The same request with another candidate is refused.
SELECT claim('ops-1', 'ctl-2', 5, 'c');

-- A definite failure is kept in the same way.
SELECT claim('ops-2', 'ctl-1', 6);
SELECT ql3_dispatch_permit('ops-2', 'db-main', 'ctl-1', tok(6), tok(106)) AS permitted \gset
\echo permitted: :permitted
INSERT INTO calls SELECT 'ops-2' WHERE :'permitted';
BEGIN;
SELECT ql3_dispatch_settle('ops-2', 'db-main', 'ctl-1', tok(6), 'failed', 'HTTP 400');
ROLLBACK;
SELECT ql3_dispatch_settle('ops-2', 'db-main', 'ctl-1', tok(6), 'failed', 'HTTP 400');
SELECT claim('ops-2', 'ctl-2', 7);

-- The controller dies during its call. Once it is overdue, its successor finds an unknown outcome, and sends nothing.
SELECT verdict FROM ql3_dispatch_claim('ops-3', 'db-main', 'switchover', '{"source": "a", "candidate": "b"}', 'ctl-1', tok(8), '1 s');
SELECT ql3_dispatch_permit('ops-3', 'db-main', 'ctl-1', tok(8), tok(108)) AS permitted \gset
\echo permitted: :permitted
INSERT INTO calls SELECT 'ops-3' WHERE :'permitted';
SELECT FROM pg_sleep(1.1) \gset
SELECT claim('ops-3', 'ctl-2', 9);
SELECT ql3_dispatch_permit('ops-3', 'db-main', 'ctl-2', tok(9), tok(109)) AS permitted \gset
\echo permitted: :permitted
INSERT INTO calls SELECT 'ops-3' WHERE :'permitted';

-- The survivor claims the attempt, sees that the candidate is the primary, and records that.
SELECT id, version, source -> 'arguments' ->> 'candidate' AS candidate
  FROM ql3_claim('ctl-2', 128, '5 min', tok(10), '{dispatch}') WHERE run_id = 'ops-3' \gset
\echo :candidate
SELECT ql3_settle('dispatch', :'id', 'ctl-2', tok(10), :version, 'succeeded');
SELECT ql3_conclude('dispatch', :'id', 'ctl-2', tok(10), :version, 'succeeded', '{"primary": "b"}');
SELECT state, writer_outcome, judged_outcome FROM ql3_dispatch_observe('ops-3', 'db-main');

-- Each switchover was requested once.
SELECT request, count(*) AS calls FROM calls GROUP BY 1 ORDER BY 1;
