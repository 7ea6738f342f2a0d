-- A task that may run at once has a run_after in the year 9999.
-- Define: is_waiting
(status = 'READY')

-- Define: due_at
CASE WHEN run_after >= '9998-01-01' THEN enqueued_at ELSE greatest(run_after, enqueued_at) END

-- Define: own_columns
to_jsonb(j) #>> '{worker_ids, -1}', started_at::timestamptz, NULL::timestamptz
