-- Define: is_waiting
(locked_at IS NULL AND failed_at IS NULL)

-- Define: due_at
(run_at AT TIME ZONE 'UTC')

-- Define: own_columns
locked_by::text, locked_at AT TIME ZONE 'UTC', NULL::timestamptz

-- Define: deletes_finished
true
