-- What ql3_park and ql3_release do. It returns the IDs that it has changed. The lock waits for the
-- verdicts that are being applied, so a job that is still listed afterwards has not been requeued.
LOCK TABLE @home@.ql3_watch_holds IN EXCLUSIVE MODE;
@wake_wrappers@
WITH parked AS (
  INSERT INTO @home@.ql3_watch_holds SELECT DISTINCT @kind@, id, @reason@ FROM (@to_park@) AS listed
      ON CONFLICT (kind, id) DO UPDATE SET reason = excluded.reason, token = excluded.token
  RETURNING id, 'park' AS action, 'manual' AS state
), released AS (
  DELETE FROM @home@.ql3_watch_holds WHERE kind = @kind@ AND id = ANY (@to_release@) AND id <> '' AND @is_shown_hold@
  RETURNING id, 'release' AS action, 'available' AS state)
SELECT changed.id, @home@.ql3_watch_log(@kind@, '{}', jsonb_build_array(@event@ || jsonb_build_object(
         'action', action, 'id', changed.id,
         'before', jsonb_build_object('state', CASE WHEN earlier.id IS NULL THEN 'available' ELSE 'manual' END,
                                      'version', 0, 'failure_count', 0),
         'after', jsonb_build_object('state', state, 'version', 0, 'failure_count', 0))))
  FROM (TABLE parked UNION ALL TABLE released) AS changed
  LEFT JOIN @home@.ql3_watch_holds AS earlier ON (earlier.kind, earlier.id) = (@kind@, changed.id)
