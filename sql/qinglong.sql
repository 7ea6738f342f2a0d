-- The story of Qinglong's ADR-0054: two replicas of a control plane recover the same lost runs (docs/5-extend/origins.md).
SELECT FROM topic_with_jobs('qinglong') \gset
CREATE ROLE regress_ql3_replica;
CREATE ROLE regress_ql3_owner;
GRANT USAGE ON SCHEMA t_qinglong TO regress_ql3_owner;
ALTER TABLE jobs OWNER TO regress_ql3_owner;
ALTER VIEW lost OWNER TO regress_ql3_owner;
SELECT FROM ql3_attach_source('qinglong', 'lost') \gset
CREATE ROLE regress_ql3_admin;
SELECT FROM ql3_grant('regress_ql3_replica', 'runtime') \gset
\set VERBOSITY terse

-- The schema declares its version and its capabilities.
SELECT version, capabilities FROM schema_capabilities WHERE contract = 'control-core';

-- Before it starts, a replica checks that schema and its own privileges.
SET ROLE regress_ql3_replica;
SELECT check_name, ok FROM ql3_ready() WHERE check_name IN ('capabilities', 'catalog', 'rights') ORDER BY 1;

-- It may claim, but cannot write the control table itself. An administrator cannot even read that table.
SELECT count(*) AS claimed FROM ql3.ql3_claim('pod-a', kinds => '{qinglong}');
DELETE FROM ql3.run_recovery_controls;
SET ROLE regress_ql3_admin;
SELECT FROM ql3.run_recovery_controls;
RESET ROLE;

-- Three runs have lost their workers. A batch, a lease and the isolation level have fixed limits.
SELECT FROM list('first', 'second', 'third') \gset
CREATE TABLE jobs_before AS TABLE jobs;
SELECT FROM ql3_claim('pod-a', 129);
SELECT FROM ql3_claim('pod-a', 1, '301 s');
BEGIN ISOLATION LEVEL REPEATABLE READ;
SELECT FROM ql3_claim('pod-a');
ROLLBACK;

-- The evidence is gathered after the claim has committed, so no lock outlasts the claim.
BEGIN;
SELECT ql3_settle(kind, id, owner, token, version, 'resolved') FROM ql3_claim('pod-a', 1, kinds => '{qinglong}');
ROLLBACK;

-- Each run gets one winner, and a valid claim cannot be taken away.
SELECT id, version FROM ql3_claim('pod-a', 2, '5 min', tok(1), '{qinglong}');
SELECT id, version FROM ql3_claim('pod-b', 16, '1 s', tok(2), '{qinglong}');

-- A settle needs the whole fence: another kind, ID, owner, token or version changes nothing.
SELECT *, ql3_settle(kind, id, owner, tok(token), version, 'resolved')
  FROM (VALUES ('other', 'first', 'pod-a', 1, 1), ('qinglong', 'third', 'pod-a', 1, 1), ('qinglong', 'first', 'pod-b', 1, 1),
               ('qinglong', 'first', 'pod-a', 2, 1), ('qinglong', 'first', 'pod-a', 1, 2)) AS wrong (kind, id, owner, token, version);

-- pod-b stalls. By the database's clock its claim ends, and pod-a takes over only that run. The late result is fenced.
SELECT FROM pass_time('third') \gset
SELECT ql3_settle('qinglong', 'third', 'pod-b', tok(2), 1, 'manual');
SELECT id, version FROM ql3_claim('pod-a', 16, '5 min', tok(3), '{qinglong}');
SELECT ql3_settle('qinglong', 'third', 'pod-b', tok(2), 1, 'manual');

-- The three dispositions. A retry's delay is bounded.
SELECT ql3_settle('qinglong', 'first', 'pod-a', tok(1), 1, 'retry', '301 s');
SELECT ql3_settle('qinglong', 'first', 'pod-a', tok(1), 1, 'retry', '5 min');
SELECT ql3_settle('qinglong', 'second', 'pod-a', tok(1), 1, 'manual');
SELECT ql3_settle('qinglong', 'third', 'pod-a', tok(3), 2, 'resolved');
SELECT id, state FROM control ORDER BY id;

-- The retry is not due, and the manual run waits for a person. The resolved one is still lost, so it is claimed again.
SELECT FROM pass_time('third') \gset
SELECT id, version FROM ql3_claim('pod-b', 16, '5 min', tok(4), '{qinglong}');

-- No claim, expiry or disposition has touched a run, or started it again.
SELECT count(*) AS changed_runs FROM (TABLE jobs EXCEPT TABLE jobs_before) AS changed;

-- Whether recovery has converged is observed apart from the claims.
SELECT id, claimable FROM ql3_observe(16, '{qinglong}');
UPDATE jobs SET status = 'lost';
SELECT count(*) AS still_lost FROM ql3_observe(16, '{qinglong}');

SELECT FROM ql3_revoke('regress_ql3_replica', 'runtime') \gset
SELECT FROM ql3_detach_source('qinglong') \gset
DROP OWNED BY regress_ql3_owner CASCADE;
DROP ROLE regress_ql3_replica, regress_ql3_admin, regress_ql3_owner;
