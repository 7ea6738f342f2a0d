
-- observe_at is observe_after later than the caller's last heartbeat or interruption. A plain unknown sets it to the time
-- of that report, so that a probe can find a success at once.
CREATE OR REPLACE VIEW ql3.dispatch_candidates AS
  SELECT d.attempt AS id, d.request_uid AS run_id, d.state AS status, d.claimed_at AS created_at, d.observe_at AS lost_at,
         d.request_uid, d.item, d.action, d.arguments, d.writer,
         d.permit_digest IS NOT NULL OR d.writer_outcome IS NOT NULL AS permitted,
         l.system_identifier IS NOT DISTINCT FROM live.system_identifier AND l.timeline IS NOT DISTINCT FROM live.timeline
           AND l.database IS NOT DISTINCT FROM live.database
           AND l.installation IS NOT DISTINCT FROM live.installation AS own_lineage,
         statement_timestamp() - CASE WHEN d.writer_outcome = 'unknown' AND starts_with(d.detail, 'ql3:interrupted') IS NOT TRUE
                                      THEN d.observe_at
                                      ELSE d.observe_at - d.observe_after * interval '1 microsecond' END AS age
    FROM ql3.dispatches AS d
    JOIN ql3.dispatch_lineage AS l ON l.lineage = d.lineage
   CROSS JOIN ql3.ql3_live_lineage() AS live
   WHERE d.state = 'claimed' AND d.observe_at <= statement_timestamp();
