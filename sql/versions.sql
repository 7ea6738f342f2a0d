-- A version at the end of its numbers, written there by hand, costs its own target, or its kind, and no other one.
\a \t \pset null (null)
SELECT FROM topic('versions');
CREATE TABLE items (id text PRIMARY KEY, run_id text, status text, created_at timestamptz, lost_at timestamptz);
CREATE INDEX ON items (lost_at, id);
CREATE VIEW other AS SELECT * FROM items;
SET client_min_messages = error;
SELECT FROM ql3_attach_source('versions', 'items');
SELECT FROM ql3_attach_source('versions2', 'other');
RESET client_min_messages;
INSERT INTO items SELECT i, 'r', 's', '2026-01-01', '2026-01-01' FROM unnest('{a,b}'::text[]) AS i;
-- Each target is claimed and at once claimable again. These expiries must not get it handed out alone.
SET ql3.max_vanished_owners = 0;
CREATE FUNCTION round() RETURNS text LANGUAGE plpgsql AS $$
DECLARE t uuid := gen_random_uuid(); got text;
BEGIN
  SELECT string_agg(kind || ' ' || id, ', ' ORDER BY kind, id)
    INTO got FROM ql3_claim('A', 16, '1 min', t, '{versions,versions2}');
  UPDATE ql3.run_recovery_controls SET expires_at = claimed_at WHERE state = 'claimed' AND kind LIKE 'versions%';
  RETURN got;
END $$;
CREATE FUNCTION follow_remedy() RETURNS SETOF text LANGUAGE plpgsql AS $$
DECLARE found record;
BEGIN
  FOR found IN SELECT detail, remedy FROM ql3_ready() WHERE check_name = 'versions' AND NOT ok LOOP
    RETURN NEXT found.detail;
    EXECUTE regexp_replace(found.remedy, '^[^:]*: ', '');
  END LOOP;
END $$;
SELECT round();
UPDATE ql3.run_recovery_controls SET version = 9223372036854775807 WHERE kind = 'versions' AND id = 'a';
SELECT round();
SELECT id, version, reason FROM parked WHERE kind = 'versions';
SELECT follow_remedy();
SELECT round();
SELECT follow_remedy();
-- Such a version does not become the floor of the kind when its target left and is pruned.
UPDATE ql3.run_recovery_controls SET version = 9223372036854775806, state = 'resolved', owner = NULL, token_digest = NULL,
  claimed_at = NULL, expires_at = NULL, claim_mark = NULL, due_at = NULL, next_claim_at = '2026-01-01'
  WHERE kind = 'versions' AND id = 'b';
DELETE FROM items WHERE id = 'b';
SELECT ql3_prune('1 us') > 0;
SELECT kind, version_floor FROM ql3.recovery_kinds WHERE kind LIKE 'versions%' AND version_floor > 100;
-- A floor there makes its kind blind, and says so.
INSERT INTO ql3.recovery_kinds (kind, version_floor) VALUES ('versions', 9223372036854775807)
  ON CONFLICT (kind) DO UPDATE SET version_floor = EXCLUDED.version_floor;
SELECT round();
SELECT follow_remedy();
SELECT round();
