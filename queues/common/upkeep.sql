-- What a supervisor asks of requeue_stop every few seconds; see stops.sql. That ends recovery
-- by the wrappers, and prunes. The result lists calls of requeue_stop, and the caller makes the first one
-- whose job is not parked.
CREATE OR REPLACE FUNCTION ql3_home.upkeep() RETURNS jsonb
LANGUAGE plpgsql SET search_path = pg_catalog, pg_temp AS $$
DECLARE
  -- Other callers of ql3_stop_overdue expect NULL unless a stop is due.
  repeats constant boolean := (current_setting('ql3_preset.repeats_pruning', true) = 'on') IS TRUE;
  overdue jsonb := '[]';
  has_more boolean := false;
BEGIN
  DELETE FROM ql3_home.recovery;
  -- A backlog could make the search for overdue jobs time out, and would then never be pruned.
  IF ql3_home.settings() ? 'max_runtime_ms' AND ql3_home.has_backlog() THEN
    has_more := ql3_home.prune_supervised(repeats);
  END IF;
  IF NOT has_more THEN
    overdue := ql3_home.stop_overdue();  -- first, because a worker can wait for the pruning
    has_more := ql3_home.prune_supervised(repeats);
  END IF;
  IF random() < 0.01 THEN
    PERFORM ql3_home.prune_takes();
  END IF;
  RETURN overdue || CASE WHEN has_more AND repeats THEN '[{"id": "", "prune_more": true}]'::jsonb
                         WHEN ql3_home.stall_limit() IS NOT NULL THEN '[{"id": "", "time_stalls": true}]' ELSE '[]' END;
END $$;
