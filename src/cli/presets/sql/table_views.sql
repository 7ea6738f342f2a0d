-- The views of queues/inspect/table*.sql that contain the user's SQL or the table's key.
CREATE VIEW ql3_inline.table_facts AS SELECT @has_queue@ AS has_queue, @deletes_finished@ AS deletes_finished;

CREATE VIEW ql3_inline.start_facts AS SELECT @start_zone@::text AS start_zone;

CREATE VIEW ql3_inline.waiting_rows AS
SELECT @queue:@ AS queue, @due_at@ AS due FROM ql3_queue.jobs WHERE @is_waiting@;

CREATE VIEW ql3_inline.running_rows AS SELECT @queue:@ AS queue FROM ql3_queue.jobs WHERE @running:@;

-- The queue's own worker, start time and last heartbeat of each running job.
CREATE VIEW ql3_inline.worker_rows AS
SELECT * FROM (SELECT @own_worker@ FROM ql3_queue.jobs AS j WHERE @running:@) AS own (worker, started, seen);

-- A record without holders is that of a requeued job. The same xmin shows that nothing has written
-- the job since, as a cancellation would.
CREATE VIEW ql3_inline.recorded_rows AS
SELECT a.id, a.taken_at, a.cause, own.*
  FROM ql3_home.records AS a,
       LATERAL (SELECT @running:j@, a.holders IS NULL AND j.xmin = a.xmin, @own_worker@
                  FROM ql3_queue.jobs AS j WHERE @matches:j@ OFFSET 0) AS own (is_running, is_requeued, worker, started, seen);

CREATE VIEW ql3_inline.requeued_rows AS
SELECT a.id, (SELECT j.xmin = a.xmin AND @is_waiting@ IS NOT TRUE FROM ql3_queue.jobs AS j WHERE @matches:j@) AS is_stranded
  FROM ql3_home.records AS a WHERE a.holders IS NULL;

-- When each running job was due.
CREATE VIEW ql3_inline.due_rows AS
WITH job AS MATERIALIZED (SELECT @key_columns@, @due_at@ AS ql3_due FROM ql3_queue.jobs AS j WHERE @running:j@)
SELECT (@id:job@)::text AS id, ql3_due AS due FROM job;

-- Takes the place of the view `failed` for a preset that declares its failed state.
CREATE VIEW ql3_inline.failed_rows AS
SELECT id::text FROM ql3_queue.jobs WHERE id = ANY (ql3_given.ids()::ql3_queue.id_type[]) AND (@is_failed@);

-- Only a key of one column is looked up, because no index has the ID of any other. Without --waiting, the
-- columns of --running tell the reader more than ql3 knows.
CREATE VIEW ql3_inline.state AS
SELECT job.state
  FROM (SELECT id, ARRAY[id] AS keys FROM unnest(ql3_given.ids()::text[]) AS id
         WHERE id ~ CASE pg_typeof(NULL::ql3_queue.id_type)::text WHEN 'bigint' THEN '^-?[0-9]{1,18}$'
                         WHEN 'uuid' THEN '^[0-9a-fA-F]{8}(-?[0-9a-fA-F]{4}){6}$' ELSE '' END OFFSET 0) AS a,
       LATERAL (SELECT CASE WHEN @running:j@ THEN 'running' WHEN @is_waiting@ THEN 'waiting'
                            WHEN @is_failed@ THEN 'failed'
                            ELSE concat_ws(': ', 'not running', (
                              SELECT string_agg(ql3_name || ' is ' || coalesce(ql3_value, 'NULL'), ', ')
                                FROM jsonb_each_text(to_jsonb(j.*)) AS ql3_columns (ql3_name, ql3_value)
                               WHERE ql3_name = ANY (@lock_columns@::text[]))) END
                  FROM ql3_queue.jobs AS j WHERE @matches:j@ OFFSET 0) AS job (state);
