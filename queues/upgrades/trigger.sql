ALTER TABLE IF EXISTS ql3_home.fences
  ADD COLUMN IF NOT EXISTS ends_worker boolean NOT NULL DEFAULT false;

-- Functions whose arguments or results have changed.
DROP FUNCTION IF EXISTS ql3_home.is_clone(name, oid);
DROP FUNCTION IF EXISTS ql3_home.running_job(text);
DROP FUNCTION IF EXISTS ql3_home.fence_attempt(text, text, timestamptz, text, jsonb);
DROP FUNCTION IF EXISTS ql3_home.check_fence(text, record, record, xid),
                        ql3_home.check_fence(text, record, record);
DROP FUNCTION IF EXISTS ql3_home.delete_finished(),
                        ql3_home.delete_finished(integer);
DROP FUNCTION IF EXISTS ql3_home.note_queue(record, text);
