-- What ql3_requeue does, for a batch of attempts. It returns an ID, a result and an error for each job
-- that it has reached in time.
LOCK TABLE @home@.ql3_watch_holds IN ROW EXCLUSIVE MODE;
-- As for a watcher, a locked job must not keep the other jobs locked.
SET LOCAL lock_timeout = '100ms';
DO $$
#variable_conflict use_column
DECLARE
  shown constant jsonb := @shown@;  -- the attempt and the state, by ID
  verdicts jsonb;
  refusals jsonb;
  outcomes jsonb;
  parks @home@.ql3_watch_holds[];
BEGIN
  IF EXISTS (SELECT FROM @home@.ql3_watch_holds WHERE (kind, id) = (@kind@, '')) THEN
    RAISE object_not_in_prerequisite_state USING MESSAGE = format('kind "%s" is paused', @kind@);
  END IF;

  -- The operator may have taken minutes to confirm. The attempt covers the state of its wrapper, but
  -- not the result of a watcher that has seen the worker since.
  WITH job AS MATERIALIZED (@attempts@)
  SELECT jsonb_object_agg(wanted.id, ARRAY[refusal]) FILTER (WHERE refusal IS NOT NULL),
         jsonb_agg(jsonb_build_object(
           'id', job.id, 'run_id', job.run_id, 'lost_at', job.lost_at, 'verdict', 'not_running', 'supervisor', 'operator',
           'evidence', jsonb_build_object('operator', session_user, 'forced', @force@,
                                          'summary', 'requeued by operator ' || session_user),
           'event', @event@ || jsonb_build_object(
             'action', 'requeue', 'id', job.id,
             'before', jsonb_build_object('state', seen -> 'state', 'run_id', job.run_id, 'worker', job.worker::jsonb),
             'after', jsonb_build_object('state', 'requeued', 'forced', @force@))) ORDER BY job.id)
           FILTER (WHERE refusal IS NULL)
    INTO refusals, verdicts
    FROM jsonb_each(shown) AS wanted (id, seen)
    LEFT JOIN job ON (job.id, job.attempt) = (wanted.id, seen ->> 'attempt'),
         LATERAL (SELECT CASE WHEN job.id IS NULL THEN 'stale'
                              WHEN @by_watchers@ AND NOT @force@ AND job.result IN ('alive', 'unchecked')
                              THEN job.result END) AS decision (refusal);

  -- ql3_watch_apply skips a parked job. The park ends with the requeue, or not at all.
  WITH ended AS (
    DELETE FROM @home@.ql3_watch_holds AS h
     WHERE kind = @kind@ AND id IN (SELECT jsonb_array_elements(verdicts) ->> 'id') RETURNING h)
  SELECT array_agg(h) INTO parks FROM ended;
  SELECT jsonb_object_agg(job_id, CASE result
           WHEN 'applied' THEN ARRAY[coalesce(error, 'requeued')]
           ELSE ARRAY['failed', coalesce(error, 'the transition declined to requeue the job')] END)
    INTO outcomes FROM @home@.ql3_watch_apply(@kind@, coalesce(verdicts, '[]'), @transition@::text);
  INSERT INTO @home@.ql3_watch_holds
  SELECT * FROM unnest(parks) WHERE coalesce(outcomes -> id ->> 0, 'failed') = 'failed';

  PERFORM set_config('ql3_watch.reply', (coalesce(refusals, '{}') || coalesce(outcomes, '{}'))::text, true);
END $$;
SELECT key, value ->> 0, value ->> 1 FROM jsonb_each(current_setting('ql3_watch.reply')::jsonb)
