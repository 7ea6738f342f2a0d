-- Some jobs with their last checks. `attempt` is attempt_key() of src/pg/operate/job_state.cpp, so that
-- a command that was printed on a watcher's host works on every other.
WITH listed AS MATERIALIZED (SELECT * FROM @view@ AS s WHERE @selection@),
@checks@,
-- The planner expects one row, and would compute one side of the join again for each row of the other.
c AS MATERIALIZED (TABLE checks),
job AS MATERIALIZED (SELECT id, run_id, status, lost_at, source, row_number() OVER () AS nth FROM (@jobs@) AS in_order)
SELECT c.id, c.worker, c.result, c.reason, c.is_fresh, c.hold, c.note, c.check_age,
       @age@ AS age, job.run_id, to_jsonb(c.lost_at) #>> '{}' AS lost_at, job.source,
       left(encode(sha256(
         int8send(length(bytes.id)) || bytes.id || int8send(length(bytes.run_id)) || bytes.run_id
         || coalesce(int8send(1) || int8send(length(bytes.status)) || bytes.status, int8send(0))
         || timestamptz_send(c.lost_at) || int8send(length(bytes.worker)) || bytes.worker
         || int8send((c.hold IS NOT NULL)::integer)), 'hex'), 16) AS attempt
  FROM c JOIN job ON (job.id COLLATE "default", job.lost_at) = (c.id, c.lost_at),
       LATERAL (SELECT convert_to(c.id, 'UTF8'), convert_to(job.run_id, 'UTF8'), convert_to(job.status, 'UTF8'),
                       convert_to(c.worker, 'UTF8')) AS bytes (id, run_id, status, worker)
 WHERE length(bytes.run_id) BETWEEN 1 AND 255
 ORDER BY job.nth
