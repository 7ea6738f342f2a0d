-- What ql3_start_postponed does, for a database without the extension.
DO $$
DECLARE
  call constant jsonb := @call@;
  statement constant text := (@statement@);
  reply jsonb := '{"result": "unsupported"}';
BEGIN
  -- A new pause waits for this lock.
  LOCK TABLE @home@.ql3_watch_holds IN ROW SHARE MODE;
  IF EXISTS (SELECT FROM @home@.ql3_watch_holds WHERE (kind, id) = (@kind@, '')) THEN
    RAISE object_not_in_prerequisite_state USING
      MESSAGE = format('kind "%s" is paused', @kind@), HINT = 'End the pause first, with ql3 resume.';
  END IF;
  IF statement IS NOT NULL THEN
    EXECUTE statement INTO reply USING call;
  END IF;
  IF (reply ->> 'moved')::bigint > 0 THEN
    PERFORM @home@.ql3_watch_log(@kind@, '{}', jsonb_build_array(jsonb_build_object(
      'action', 'start_postponed', 'kind', @kind@, 'reason', @reason@, 'after', reply - '{result,jobs}'::text[],
      'id', CASE jsonb_array_length(reply -> 'jobs') WHEN 1 THEN reply #> '{jobs,0,id}' END,
      'at', clock_timestamp(), 'actor', session_user, 'role_set', session_user, 'origin', gen_random_uuid())));
  END IF;
  PERFORM set_config('ql3_watch.reply', reply::text, true);
END $$;
SELECT current_setting('ql3_watch.reply')
