-- Adds to table.sql.

-- A requeued message waits until the locks of its dead worker have expired.
CREATE VIEW ql3_inline.next_start AS
SELECT available_at AT TIME ZONE 'UTC' FROM ql3_queue.jobs WHERE id = ANY (ql3_given.ids()::bigint[]) AND delivered_at IS NULL;
