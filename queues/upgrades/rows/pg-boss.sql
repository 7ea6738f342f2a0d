-- Revision 1 kept the worker's name in the job's output.
INSERT INTO ql3_home.attempts
SELECT j.id, j.started_on, j.name, w.host, w.pid
  FROM (SELECT output ->> 'worker' AS client_name, array_agg(id) AS ids,
               array_agg(started_on) AS starts, array_agg(name) AS names
          FROM ql3_queue.jobs AS j
         WHERE j.state = 'active' AND num_nonnulls(j.started_on) > 0
           AND to_regprocedure('ql3_queue.ql3_taken()') IS NOT NULL
         GROUP BY 1) AS active,
       ql3_home.find_worker(active.client_name) AS w,
       unnest(active.ids, active.starts, active.names) AS j (id, started_on, name)
    ON CONFLICT DO NOTHING;
