
-- Rules that no constraint can express.

CREATE FUNCTION ql3_ledger.guard_attempt()
RETURNS trigger LANGUAGE plpgsql
SET search_path = pg_catalog, pg_temp AS $$
BEGIN
  IF (NEW.attempt_id, NEW.run_id) <> (OLD.attempt_id, OLD.run_id) THEN
    RAISE EXCEPTION 'attempt % cannot change its id or its run', OLD.attempt_id
      USING ERRCODE = '55000';
  ELSIF OLD.ended_at IS NOT NULL AND NEW.status <> OLD.status THEN
    RAISE EXCEPTION 'attempt % ended as % and cannot become %', OLD.attempt_id, OLD.status,
      NEW.status USING ERRCODE = '55000', HINT = 'A further try is a new attempt.';
  END IF;
  NEW.revision := OLD.revision + 1;
  RETURN NEW;
END $$;
COMMENT ON FUNCTION ql3_ledger.guard_attempt IS
  'Trigger: increments the revision of an attempt, and rejects a status change after the attempt has ended.';
CREATE TRIGGER guard_attempt BEFORE UPDATE ON ql3_ledger.run_attempts
  FOR EACH ROW EXECUTE FUNCTION ql3_ledger.guard_attempt();

CREATE FUNCTION ql3_ledger.guard_event()
RETURNS trigger LANGUAGE plpgsql
SET search_path = pg_catalog, pg_temp AS $$
BEGIN
  -- the cascade from a removed run comes after the run is gone
  IF TG_OP = 'DELETE' THEN
    PERFORM FROM ql3_ledger.runs AS r WHERE r.run_id = OLD.run_id;
    IF NOT FOUND THEN
      RETURN OLD;
    END IF;
  END IF;
  RAISE EXCEPTION 'events of run "%" are append-only', OLD.run_id USING ERRCODE = '55000';
END $$;
COMMENT ON FUNCTION ql3_ledger.guard_event IS 'events are never changed, and removed only with their run';
CREATE TRIGGER guard_event BEFORE UPDATE OR DELETE ON ql3_ledger.run_events
  FOR EACH ROW EXECUTE FUNCTION ql3_ledger.guard_event();

-- The foreign key from ql3.run_recovery_controls, kept on the side of the ledger: a trigger on the
-- control table would run in every claim of every kind. SECURITY DEFINER because who may delete a run
-- need not be able to read the control table.
CREATE FUNCTION ql3_ledger.guard_judged()
RETURNS trigger LANGUAGE plpgsql SECURITY DEFINER
SET search_path = pg_catalog, pg_temp AS $$
DECLARE
  target_kind text := TG_ARGV[0];
  target_id text := to_jsonb(OLD) ->> TG_ARGV[1];
  control_state text;
BEGIN
  IF OLD.status IN ('starting', 'running') THEN
    RAISE EXCEPTION '% "%" is % and cannot be removed', target_kind, target_id, OLD.status
      USING ERRCODE = '55006';
  END IF;
  SELECT c.state INTO control_state FROM ql3.run_recovery_controls AS c
    WHERE c.kind = target_kind AND c.id = target_id
      AND (c.state = 'manual' OR c.state = 'claimed' AND c.expires_at > clock_timestamp());
  IF FOUND THEN
    RAISE EXCEPTION '% "%" is % in ql3.run_recovery_controls and cannot be removed', target_kind,
      target_id, control_state USING ERRCODE = '23503',
      HINT = CASE control_state WHEN 'manual' THEN 'Release it with ql3.ql3_release first.'
             ELSE 'Try again when it has been judged.' END;
  END IF;
  RETURN OLD;
END $$;
COMMENT ON FUNCTION ql3_ledger.guard_judged IS
  'Trigger: rejects deleting a run or attempt that is executing, claimed or parked.';
CREATE TRIGGER guard_judged BEFORE DELETE ON ql3_ledger.runs
  FOR EACH ROW EXECUTE FUNCTION ql3_ledger.guard_judged('run', 'run_id');
CREATE TRIGGER guard_judged BEFORE DELETE ON ql3_ledger.run_attempts
  FOR EACH ROW EXECUTE FUNCTION ql3_ledger.guard_judged('attempt', 'attempt_id');
