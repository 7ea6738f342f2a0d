-- A subscriber finds a table by its name, so a write stops it unless both servers have moved the table.
-- Wrappers and watchers write every few seconds. Their own rows show them, also on a subscriber.
-- The caller has put an array of OIDs into the setting moved_tables.
DO $$
DECLARE
  moved regclass;
  writers record;
  is_running boolean;
BEGIN
  SELECT candidate INTO moved
    FROM unnest(current_setting('ql3_preset.moved_tables')::oid[]) AS candidate
   WHERE candidate IN (SELECT * FROM ql3_inline.replicated AS replicated);
  IF NOT FOUND THEN
    RETURN;
  END IF;

  -- All queues of the owner count, because they can share tables.
  FOR writers IN
    SELECT c.oid::regclass AS list, sort.name, sort.running
      FROM (VALUES ('wrapper', '^ql3_.+_incarnations$', 'ended_at IS NULL AND renewed_at + lease >= now()'),
                   ('watcher', '^ql3_watch_presence$', 'seen_at >= now() - interval ''15 seconds'''))
           AS sort (name, pattern, running)
      JOIN pg_class AS c ON c.relname ~ sort.pattern
     WHERE c.relkind = 'r' AND pg_get_userbyid(c.relowner) = current_user
  LOOP
    EXECUTE format('SELECT EXISTS (SELECT FROM %s WHERE %s)', writers.list, writers.running) INTO is_running;
    CONTINUE WHEN NOT is_running;
    RAISE object_not_in_prerequisite_state USING
      MESSAGE = format('cannot move or replace replicated table %s while a %s runs', moved, writers.name),
      DETAIL = 'A subscriber stops replicating if a changed table does not have the same name as on the publisher.',
      HINT = 'Stop all workers, watchers and supervisors. Wait 15 seconds, and until each subscriber has caught up. '
             'Repeat the command on each subscriber, and then on the publisher with --allow-published. '
             'Before you start them again, run on each subscriber: ALTER SUBSCRIPTION name REFRESH PUBLICATION;';
  END LOOP;
  RAISE WARNING 'table % is replicated: keep all workers stopped until this command has run on the publisher and on each subscriber', moved;
END $$;
