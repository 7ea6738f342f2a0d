-- Define: is_waiting
(reserved_at IS NULL)

-- Define: due_at
to_timestamp(available_at)

-- Define: own_columns
NULL::text, to_timestamp(reserved_at), NULL::timestamptz
