-- What ql3_stop_worker, ql3_stop_progress and ql3_stop_overdue do, for a database without the
-- extension. It calls the source's stop function, and writes to the shared audit log.
DO $$
DECLARE
  call jsonb := @call@;
  reply jsonb;
  statement constant text := (@statement@);
  event jsonb;
BEGIN
  -- A new hold waits for this lock, so no stop is requested after the hold has committed.
  LOCK TABLE @home@.ql3_watch_holds IN ROW SHARE MODE;
  IF statement IS NULL THEN
    reply := '{"result": "unsupported"}';
  ELSIF call ->> 'action' <> 'progress' THEN
    SELECT jsonb_build_object('result', CASE id WHEN '' THEN 'paused' ELSE 'parked' END) INTO reply
      FROM @home@.ql3_watch_holds WHERE kind = @kind@ AND id IN ('', call ->> 'id')
     ORDER BY id LIMIT 1;
  END IF;

  IF reply IS NULL THEN
    EXECUTE statement INTO reply USING call;
  END IF;
  IF jsonb_typeof(reply) = 'array' THEN
    SELECT job || '{"action": "automatic"}' INTO call
      FROM jsonb_array_elements(reply) WITH ORDINALITY AS overdue (job, nth)
     WHERE job ->> 'id' NOT IN (SELECT id FROM @home@.ql3_watch_holds WHERE kind = @kind@)
     ORDER BY nth LIMIT 1;
    reply := '{"result": "stale"}';
    IF FOUND THEN
      EXECUTE statement INTO reply USING call;
    END IF;
  END IF;

  IF reply ->> 'result' = 'requested' AND call ->> 'action' <> 'progress' THEN
    event := jsonb_build_object('action', 'stop_worker', 'id', call -> 'id', 'reason', @reason@,
                                'before', jsonb_build_object('run_id', call -> 'run_id'));
  ELSIF reply ->> 'result' = 'restarted' THEN
    event := '{"action": "restart_worker", "reason": "it took no due job within --restart-stalled"}';
  END IF;
  IF event IS NOT NULL THEN
    PERFORM @home@.ql3_watch_log(@kind@, '{}', jsonb_build_array(event || jsonb_build_object(
      'at', clock_timestamp(), 'actor', session_user, 'role_set', session_user, 'kind', @kind@,
      'after', reply - '{result,other_jobs,others_fail}'::text[], 'origin', reply -> 'request')));
  END IF;
  PERFORM set_config('ql3_watch.reply', (reply || jsonb_build_object('id', call -> 'id'))::text, true);
END $$;
SELECT current_setting('ql3_watch.reply')
