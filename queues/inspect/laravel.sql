-- Adds to table.sql.

-- A requeued job may wait for a lock, or for the delay of the user's --requeue.
CREATE VIEW ql3_inline.next_start AS
SELECT to_timestamp(available_at) FROM ql3_queue.jobs WHERE id = ANY (ql3_given.ids()::bigint[]) AND reserved_at IS NULL;
