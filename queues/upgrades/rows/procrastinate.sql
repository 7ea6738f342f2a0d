-- The records of revisions 1 and 2 are current while their trigger fires.
DO $$
BEGIN
  IF (SELECT pg_get_userbyid(relowner) = current_user
        FROM pg_class WHERE oid = to_regclass('ql3_queue.ql3_procrastinate_doing')) THEN
    INSERT INTO ql3_home.records
    SELECT d.id, d.taken_at, w.host, w.pid
      FROM ql3_queue.ql3_procrastinate_doing AS d, ql3_home.parse_name(d.worker) AS w;
  END IF;
  IF current_setting('ql3_preset.trigger_state') IN ('O', 'A') THEN
    UPDATE ql3_home.records AS a SET attempts = j.attempts, worker_id = j.worker_id
      FROM ql3_queue.jobs AS j
     WHERE j.id = a.job_id AND j.status = 'doing' AND a.attempts IS NULL;
  END IF;
  DELETE FROM ql3_home.records WHERE attempts IS NULL;
END $$;

-- Up to revision 9, an aborted or replaced job was stored as a plain failure, although it had too few deaths for one.
UPDATE ql3_home.deaths AS d SET sequel = 'withdrawn'
 WHERE ql3_given.installed_revision() < 10 AND failed AND ql3_home.settings() ->> 'on_death' <> 'fail'
   AND d.deaths < ql3_home.max_deaths()
   AND (SELECT ql3_job -> 'abort_requested' = 'true' OR ql3_job ->> 'queueing_lock' IS NOT NULL
          FROM ql3_queue.jobs AS j, to_jsonb(j.*) AS ql3_job WHERE j.id = d.job_id::bigint);
