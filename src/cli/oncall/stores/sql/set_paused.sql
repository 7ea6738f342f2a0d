-- What ql3_pause and ql3_resume do. It returns a row if that has changed anything. The lock waits for
-- the verdicts that are being applied.
LOCK TABLE @home@.ql3_watch_holds IN EXCLUSIVE MODE;
@wake_wrappers@
WITH paused AS (
  INSERT INTO @home@.ql3_watch_holds SELECT @kind@, '', @reason@ WHERE @is_paused@
      ON CONFLICT DO NOTHING RETURNING 'pause' AS action
), resumed AS (
  DELETE FROM @home@.ql3_watch_holds WHERE (kind, id) = (@kind@, '') AND NOT @is_paused@ AND @is_shown_hold@
  RETURNING 'resume' AS action)
SELECT @home@.ql3_watch_log(@kind@, '{}', jsonb_build_array(@event@ || jsonb_build_object(
         'action', action, 'before', jsonb_build_object('paused', NOT @is_paused@),
         'after', jsonb_build_object('paused', @is_paused@))))
  FROM (TABLE paused UNION ALL TABLE resumed) AS changed
