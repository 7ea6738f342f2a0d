
COMMENT ON FUNCTION ql3.ql3_settle_page(varchar, uuid, text[], text[], bigint[], text[], interval[], text[], text[]) IS
  'Ends several claims of one batch as ql3_settle does, in one commit. Returns a result for each, in input order. For a verdict or a retry, next_owners can name the supervisor that checks the job next: an owner, or its part before a colon, such as a host. Other supervisors may claim the job 10 s after it is due, which counts as a failure. A retry, or an unknown that names another supervisor, counts none by itself.';

COMMENT ON FUNCTION ql3.ql3_observe IS
  'Lists the jobs in the sources, oldest first, and whether each is claimable. The state blind marks an unreadable source, or one with an invalid row. It is read-only and works on a standby. On a primary, an empty result means that no source lists a job.';

COMMENT ON FUNCTION ql3.ql3_job_groups IS
  'Counts the oldest 250,000 jobs of each kind by state, worker and reason; a group can span several rows. The last row of a kind has no state and fills the columns from supervised on. Its reason describes an invalid row of the source, if there is one. Writes nothing';

CREATE VIEW ql3.sources WITH (security_barrier) AS
  SELECT s.kind, format('%I.%I', s.relation_schema, s.relation_name) AS relation, s.relation_owner AS owner,
         quote_ident(s.transition_schema) || '.' || quote_ident(s.transition_name) AS transition,
         s.max_failures, justify_hours(s.max_hold * interval '1 microsecond') AS max_hold, s.attached_at,
         k.paused_reason AS paused
    FROM ql3.recovery_sources AS s LEFT JOIN ql3.recovery_kinds AS k ON k.kind = s.kind
   WHERE s.attached AND s.kind <> 'dispatch' AND ql3.may_see(s.kind);
COMMENT ON VIEW ql3.sources IS
  'The attached sources, with the arguments of ql3_attach_source. A NULL limit is disabled. paused is the reason for a pause.';
