-- Up to revision 9, a replaced or removed job was stored as a plain failure. It has no key, the application
-- has changed it, and it has too few deaths to have failed for them.
UPDATE ql3_home.deaths AS d SET sequel = 'withdrawn'
 WHERE ql3_given.installed_revision() < 10 AND failed AND ql3_home.settings() ->> 'on_death' <> 'fail'
   AND (SELECT ql3_job ->> 'key' IS NULL AND ql3_job -> 'updated_at' <> ql3_job -> 'created_at'
               AND jsonb_typeof(ql3_job -> 'payload') IS DISTINCT FROM 'array'
               AND d.deaths + d.shutdowns < least(j.max_attempts, ql3_home.max_deaths())
          FROM ql3_queue.jobs AS j, to_jsonb(j.*) AS ql3_job WHERE j.id = d.job_id::bigint);
