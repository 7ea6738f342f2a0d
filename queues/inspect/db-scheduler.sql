-- Define: is_waiting
(NOT picked)

-- Define: due_at
execution_time::timestamptz

-- Define: own_columns
picked_by::text, NULL::timestamptz, last_heartbeat::timestamptz

-- Define: deletes_finished
true
