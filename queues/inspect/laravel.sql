-- Adds to table.sql.

-- A requeued job waits until the locks of its dead worker have expired.
CREATE VIEW ql3_inline.next_start AS
SELECT to_timestamp(available_at) FROM ql3_queue.jobs WHERE id = ANY (ql3_given.ids()::bigint[]) AND reserved_at IS NULL;

-- SQL cannot read the worker's --tries.
CREATE VIEW ql3_inline.own_limit AS
SELECT WHERE true;
