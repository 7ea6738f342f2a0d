-- A migration that rewrites the job table, as a new column with a volatile default does, gives every
-- row a new xmin and fires no trigger. That also erases the trace of any write that the triggers missed.
-- So a record survives a rewrite only if they cannot have missed one, and the row still has its key.

-- When a write may last have gone unrecorded, in microseconds. Setting a sequence waits for no other
-- writer, and is not replicated to subscribers.
CREATE SEQUENCE IF NOT EXISTS ql3_home.missed_at OWNED BY ql3_home.records.row_xmin;

-- The error handlers of the triggers repeat this statement, because ql3's functions may then be unusable.
CREATE OR REPLACE FUNCTION ql3_home.note_missed_write() RETURNS void
LANGUAGE plpgsql SET search_path = pg_catalog, pg_temp AS $$
BEGIN
  PERFORM setval(to_regclass('ql3_home.missed_at'), (1e6 * date_part('epoch', clock_timestamp()))::bigint);
EXCEPTION WHEN OTHERS THEN
  NULL;
END $$;

-- ENABLE TRIGGER ALL, as in Rails' fixtures, makes its trigger fire in ordinary sessions instead.
CREATE OR REPLACE FUNCTION ql3_home.bypassed() RETURNS trigger
LANGUAGE plpgsql SECURITY DEFINER SET search_path = pg_catalog, pg_temp AS $$
BEGIN
  IF current_setting('session_replication_role') = 'replica' AND NOT ql3_home.is_clone(TG_TABLE_SCHEMA, TG_TABLE_NAME, TG_RELID) THEN
    PERFORM setval(to_regclass('ql3_home.missed_at'), (1e6 * date_part('epoch', clock_timestamp()))::bigint);
  END IF;
  RETURN NULL;
EXCEPTION WHEN OTHERS THEN
  RETURN NULL;
END $$;

-- Whether this version of a row was written by a transaction that altered the table. A later migration
-- changes the catalog rows of the table and its columns again, but rarely those of its rebuilt indexes.
CREATE OR REPLACE FUNCTION ql3_home.is_rewritten(row_xmin xid) RETURNS boolean
LANGUAGE plpgsql STABLE SET search_path = pg_catalog, pg_temp AS $$
DECLARE
  jobs constant regclass := to_regclass('ql3_queue.jobs');
BEGIN
  RETURN EXISTS (SELECT FROM pg_class WHERE oid = jobs AND relfilenode <> oid) AND row_xmin IN (
    SELECT xmin FROM pg_class
     WHERE oid = ANY (jobs::oid || ARRAY(SELECT indexrelid FROM pg_index WHERE indrelid = jobs))
     UNION ALL SELECT xmin FROM pg_attribute WHERE attrelid = jobs);
END $$;

-- Whether a rewrite is all that has happened to a row since the triggers last saw it.
CREATE OR REPLACE FUNCTION ql3_home.is_only_rewritten(row_xmin xid, seen_xmin xid, seen_at timestamptz)
RETURNS boolean LANGUAGE plpgsql STABLE SET search_path = pg_catalog, pg_temp AS $$
DECLARE
  jobs regclass;
  triggers_are_untouched boolean;
  setup_age integer;
  has_unseen_writers boolean;
  schema_was_changed boolean;
  key_was_altered boolean;
BEGIN
  IF NOT ql3_home.is_rewritten(row_xmin) THEN
    RETURN false;
  END IF;
  jobs := to_regclass('ql3_queue.jobs');
  -- One transaction created them. Disabling one gives it another xmin.
  SELECT count(DISTINCT xmin::text) = 1 AND bool_or(tgname = 'ql3_bypassed' AND tgenabled = 'R'), max(age(xmin))
    INTO triggers_are_untouched, setup_age
    FROM pg_trigger WHERE tgrelid = jobs AND tgname IN ('ql3_taken', 'ql3_written', 'ql3_inserted', 'ql3_bypassed');
  -- Neither a subscription nor a write through a parent or a partition fires the statement trigger.
  has_unseen_writers := EXISTS (SELECT FROM pg_subscription_rel WHERE srrelid = jobs)
                        OR EXISTS (SELECT FROM pg_inherits WHERE jobs IN (inhrelid, inhparent));
  -- While the schema has another name, the triggers can note nothing.
  schema_was_changed := age(xmin) BETWEEN 0 AND age(seen_xmin) FROM pg_namespace WHERE nspname = ql3_given.home();
  -- A new identity column can give a live job the ID of a dead worker's record, and a wider type looks
  -- the same. A migration may have got its transaction ID long before the job was taken, so any change
  -- since the setup counts.
  key_was_altered := bool_or(xmin = row_xmin OR age(xmin) BETWEEN 0 AND greatest(age(seen_xmin), setup_age - 1))
    FROM pg_attribute WHERE attrelid = jobs AND attname = ANY (ql3_home.key_names());
  RETURN (triggers_are_untouched AND NOT has_unseen_writers AND NOT schema_was_changed AND NOT key_was_altered
          AND pg_sequence_last_value(to_regclass('ql3_home.missed_at')) < 1e6 * extract(epoch FROM seen_at)) IS TRUE;
EXCEPTION WHEN OTHERS THEN
  RETURN false;  -- A worker's write calls this too, and must not fail.
END $$;
