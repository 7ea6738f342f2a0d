
-- Descriptions of the objects of 1.0.0. Newer objects are described where they are created.
-- `make pages` copies the descriptions of functions into docs/sql.md.

COMMENT ON FUNCTION ql3.ql3_attach_source IS
  'Registers a view or table as the source of a kind. The caller must own the relation and the transition. A job is '
  'parked after max_failures failures. max_hold limits how long one claim can be renewed. NULL disables either limit. '
  'allow_slow accepts a relation without an index on lost_at, which every claim then reads in full. To change a '
  'source, detach it and attach it again in one transaction.';
COMMENT ON FUNCTION ql3.ql3_detach_source IS
  'Unregisters a source. The state of its jobs is kept, so attaching it again never reuses a version.';
COMMENT ON FUNCTION ql3.ql3_run_as_owner IS
  'Runs SQL as the relation''s owner, for presets, and writes an audit event. The caller must be allowed to SET ROLE '
  'to the owner. Triggers and functions that the SQL invokes cannot regain the caller''s privileges. Temporary '
  'objects, SET ROLE and deferred triggers are rejected.';
COMMENT ON FUNCTION ql3.ql3_pause IS
  'Stops claims and conclusions for a kind, or for all attached kinds if kind is NULL. Returns paused or unchanged.';
COMMENT ON FUNCTION ql3.ql3_resume IS
  'Ends the pause of a kind, or of all kinds if kind is NULL. Returns resumed or unchanged.';
COMMENT ON FUNCTION ql3.ql3_import IS
  'Imports the recovery state of jobs from another system. The states are available, retry, manual, claimed and '
  'resolved. Returns imported, known (nothing changed) or not_listed for each job, in input order.';
COMMENT ON FUNCTION ql3.ql3_claim IS
  'Claims up to page_size jobs for the duration of the lease, oldest lost_at first. If kinds is NULL, it covers every '
  'kind granted to the caller. Pass a token to make the call safe to repeat: a repeat returns the claims still held '
  'and takes no new ones. An empty result means that nothing is claimable now. An unreadable source raises a WARNING.';
COMMENT ON FUNCTION ql3.ql3_renew IS
  'Renews a claim, at most until max_hold. Returns renewed, fenced, or stale if the incident has ended. Renew after '
  'each third of the lease.';
COMMENT ON FUNCTION ql3.ql3_renew_page IS
  'Renews several claims of one batch. Returns renewed, fenced or stale for each, in input order.';
COMMENT ON FUNCTION ql3.ql3_settle IS
  'Ends a claim without calling the transition. The disposition is resolved (done, unless the source still lists the '
  'job or lists it again), retry (check again after delay) or manual (park the job until an operator releases it). '
  'Returns settled or fenced.';
COMMENT ON FUNCTION ql3.ql3_give_back IS
  'Releases claims on jobs that were not checked. They are claimable at once, and no failure is counted. Returns '
  'released or fenced for each.';
COMMENT ON FUNCTION ql3.ql3_conclude IS
  'Calls the source''s transition for the claimed incident and ends the claim, in one transaction. Returns concluded, '
  'fenced, or stale if the incident has ended or the transition declined. If the transition raises an error, nothing '
  'changes.';
COMMENT ON FUNCTION ql3.ql3_conclude_page IS
  'Concludes several claims of one batch independently, in one commit. Returns concluded, stale, fenced or failed '
  '(the transition raised an error and will be retried) for each. With later, paused, blind (unreadable source) or '
  'no_transition, nothing changed and the claim is still held. Repeat the call for the jobs that returned later.';
COMMENT ON FUNCTION ql3.ql3_require_fence IS
  'Protects a change in the caller''s transaction. Raises an error if the claim is not held or its incident has '
  'ended. Otherwise it locks the claim until the transaction ends. Compare the returned run_id and lost_at in your '
  'UPDATE.';
COMMENT ON FUNCTION ql3.ql3_observe IS
  'Lists the jobs in the sources, oldest first, and whether each is claimable. The state blind marks an unreadable '
  'source or an invalid row. It is read-only and works on a standby. On a primary, an empty result means that no '
  'source lists a job.';
COMMENT ON FUNCTION ql3.ql3_observe_one IS
  'Returns the state of one job. After a lost response, held shows whether the token holds the claim.';
COMMENT ON FUNCTION ql3.ql3_explain IS
  'Explains the state of a job or dispatch and lists the commands that change it. Works on a standby.';
COMMENT ON FUNCTION ql3.ql3_release IS
  'Makes a parked or waiting job claimable now and resets its failure count. Returns released, or stale if its '
  'version has changed.';
COMMENT ON FUNCTION ql3.ql3_release_page IS
  'Makes several parked or waiting jobs claimable now. Returns released or stale for each, in input order.';
COMMENT ON FUNCTION ql3.ql3_park IS
  'Excludes a job from claims until it is released. The holder of an active claim is fenced. Returns parked or stale.';
COMMENT ON FUNCTION ql3.ql3_prune IS
  'Deletes up to batch rows that ended more than older_than ago. A decided dispatch leaves a tombstone. Repeat the '
  'call until it returns 0.';
COMMENT ON FUNCTION ql3.ql3_forget IS
  'Deletes the tombstones of a request, so that its items can be dispatched again. Repeat the call until it returns '
  '0.';
COMMENT ON FUNCTION ql3.ql3_grant IS
  'Grants the runtime, observer, operator or backup profile for the given kinds, or for all kinds if kinds is NULL. '
  'Only the extension''s owner can call it.';
COMMENT ON FUNCTION ql3.ql3_revoke IS
  'Revokes a profile for the given kinds, or entirely if kinds is NULL. Only the extension''s owner can call it.';
COMMENT ON FUNCTION ql3.ql3_dispatch_claim IS
  'Durably records the intent to perform an action. The verdict is recorded (request the permit next), '
  'identity_conflict (the item has another action or other arguments; detail includes its stored outcome), concluded '
  '(it has an outcome), unknown (it may have run), foreign (another caller has it), released (use a new token) or '
  'halted.';
COMMENT ON FUNCTION ql3.ql3_dispatch_permit IS
  'Returns true at most once per attempt, and only then may the caller act. It must be a separate statement in '
  'autocommit mode. After error 55P03, repeat it with the same permit ID. If the response is lost, do not act, and '
  'settle as not_sent with that ID.';
COMMENT ON FUNCTION ql3.ql3_dispatch_extend IS
  'Reports that the action is still running. Returns extended, foreign, concluded or absent.';
COMMENT ON FUNCTION ql3.ql3_dispatch_settle IS
  'Stores the caller''s outcome, however late: succeeded, failed, unknown (a probe may check it at once) or not_sent '
  '(after a permit, only with its ID). Returns recorded, foreign, concluded or absent.';
COMMENT ON FUNCTION ql3.ql3_dispatch_reassert IS
  'Stores the outcome of an action whose attempt was lost, for example in a failover. Returns recorded, foreign or '
  'concluded.';
COMMENT ON FUNCTION ql3.ql3_dispatch_observe IS
  'Returns the state of an item, or of the attempt with the given token.';
COMMENT ON FUNCTION ql3.ql3_dispatch_override IS
  'Stores an operator''s outcome for an attempt that is in expected_state. Returns recorded or stale. It never allows '
  'the action to run again.';
COMMENT ON FUNCTION ql3.ql3_dispatch_record IS
  'Records an action that was found in the external system and has no attempt here. Returns recorded or concluded.';
COMMENT ON FUNCTION ql3.ql3_confirm_promotion IS
  'Ends the halt that follows a promotion or restore. The method is synchronous (no commit was lost) or drained (all '
  'earlier callers have stopped and their actions are recorded). Returns confirmed or stale.';
COMMENT ON FUNCTION ql3.ql3_halt_dispatch IS
  'Stops all new permits, regardless of open transactions. Returns the ID to pass to ql3_unhalt_dispatch.';
COMMENT ON FUNCTION ql3.ql3_unhalt_dispatch IS 'Ends one manual halt. Returns confirmed or stale.';
COMMENT ON FUNCTION ql3.ql3_live_lineage IS
  'Identifies the database history that this server is writing. Returns NULL on a standby.';
COMMENT ON FUNCTION ql3.ql3_horizon IS
  'Lists the sessions, prepared transactions and replication slots that keep VACUUM from removing dead rows, oldest '
  'first.';
COMMENT ON FUNCTION ql3.ql3_ready IS
  'Checks the installation and the server settings that ql3''s guarantees depend on. Returns one row per check.';
COMMENT ON FUNCTION ql3.ql3_verify IS
  'Lists stored rows that violate an invariant. Reads at most 100,000 rows of each table. Works on a standby.';
COMMENT ON FUNCTION ql3.may_see IS
  'Returns whether the caller has a profile for the kind, or for all kinds if kind is NULL.';
COMMENT ON FUNCTION ql3.ql3_catalog_form IS
  'Describes the catalog of ql3 or ql3_ledger in a form that is the same on every PostgreSQL version. Only the '
  'extension''s owner can call it.';
COMMENT ON FUNCTION ql3.broken_promises IS 'Internal: the rules of ql3_verify, for all kinds.';
COMMENT ON FUNCTION ql3.keep_to_owner IS
  'Internal: revokes all privileges in a schema except the owner''s. For installation scripts.';
COMMENT ON FUNCTION ql3.permit_support IS 'Internal: loads the library when a permit is planned.';
COMMENT ON FUNCTION ql3.role_called IS 'Internal: returns the OID of the role with this name, or 0.';
COMMENT ON FUNCTION ql3.ql3_keep_own_rows IS
  'Trigger: ignores replicated changes to rows that are specific to one server.';
COMMENT ON FUNCTION ql3.ql3_refuse_change IS 'Trigger: keeps a table append-only.';

COMMENT ON VIEW ql3.backlog IS
  'Known jobs by kind and state, with the age of the oldest. The state expired means that a claim was abandoned. At '
  'most 10,000 due and 10,000 parked jobs are counted per kind, and more is true beyond that. ql3_observe also lists '
  'jobs that were never claimed.';
COMMENT ON VIEW ql3.claims IS
  'Active claims, and claims that expired within at least the last 2 minutes. ql3.backlog counts older ones as '
  'expired.';
COMMENT ON VIEW ql3.parked IS
  'Jobs that are not claimed until ql3_release is called. parked_at is NULL if their history was pruned.';
COMMENT ON VIEW ql3.failing IS
  'For each kind, the 20 jobs with the most failures among the 10,000 that are due first, with the limits of their '
  'source.';
COMMENT ON VIEW ql3.dispatch_halted IS
  'Reasons why dispatch is halted: manual halts, and unconfirmed promotions or restores. A standby shows only manual '
  'halts.';
COMMENT ON VIEW ql3.dispatches_open IS
  'Attempts that are undecided or have conflicting outcomes, including pruned ones. standing is claimed, in flight, '
  'overdue, unknown or conflict. halted is true while no new dispatch can start.';
COMMENT ON VIEW ql3.dispatch_candidates IS 'The source of the built-in kind dispatch: overdue attempts.';
COMMENT ON VIEW ql3.history IS 'How claims ended, newest first. Old rows are pruned.';
COMMENT ON VIEW ql3.audit IS
  'Operator actions with actor, time, reason and change. sound is false where the hash chain is broken.';

COMMENT ON TABLE ql3.schema_capabilities IS
  'Capabilities of this schema, by contract. Only extension scripts write it.';
COMMENT ON TABLE ql3.recovery_sources IS 'One row per kind that was ever attached.';
COMMENT ON TABLE ql3.recovery_kinds IS 'One row per kind that was ever paused or pruned.';
COMMENT ON TABLE ql3.run_recovery_controls IS 'One row per claimed job: its incident, state, claim and failure count.';
COMMENT ON TABLE ql3.recovery_pages IS
  'One row per claimed batch, kept until 10 minutes after it expires, so that a token claims only once.';
COMMENT ON TABLE ql3.sweep_places IS 'Scan positions, used only if shared memory is unavailable.';
COMMENT ON TABLE ql3.judgements IS 'How claims ended. Old rows are pruned.';
COMMENT ON TABLE ql3.audit_events IS 'Operator actions. Append-only and hash-chained.';
COMMENT ON TABLE ql3.granted_profiles IS 'Profiles granted with ql3_grant.';
COMMENT ON TABLE ql3.installation IS 'The ID of this installation, which is part of its lineage.';
COMMENT ON TABLE ql3.dispatch_lineage IS
  'Database histories that wrote dispatches. One that is neither current nor confirmed halts dispatch.';
COMMENT ON TABLE ql3.dispatch_confirmations IS 'Operator confirmations after a promotion or restore. Append-only.';
COMMENT ON TABLE ql3.dispatch_halts IS 'Manual halts. Each needs its own call of ql3_unhalt_dispatch.';
COMMENT ON TABLE ql3.dispatches IS 'One row per attempt to dispatch an item, including released attempts.';
COMMENT ON TABLE ql3.dispatch_tombstones IS
  'Remains of pruned attempts, which prevent a repeat. Only ql3_forget deletes them.';

COMMENT ON COLUMN ql3.recovery_sources.generation IS
  'Changes with each attach, which invalidates cached scan positions.';
COMMENT ON COLUMN ql3.recovery_sources.max_hold IS 'In microseconds. NULL means no limit.';
COMMENT ON COLUMN ql3.recovery_sources.of_extension IS
  'Attached by an extension script, which attaches it again during a restore.';
COMMENT ON COLUMN ql3.recovery_kinds.version_floor IS 'New claims of this kind get a higher version.';
COMMENT ON COLUMN ql3.recovery_kinds.pruned_to IS 'The job ID at which ql3_prune resumes. NULL means the start.';
COMMENT ON COLUMN ql3.run_recovery_controls.owner IS 'The holder of a claim, or the preferred supervisor of a retry.';
COMMENT ON COLUMN ql3.run_recovery_controls.due_at IS
  'When a claim next considers the job. NULL means only when its source lists it again.';
COMMENT ON COLUMN ql3.run_recovery_controls.claim_mark IS
  'Digest of the claiming transaction, which may not settle its own claim.';
COMMENT ON COLUMN ql3.run_recovery_controls.ended_digest IS
  'Digest of the call that ended the last claim, to recognize a repeat.';
COMMENT ON COLUMN ql3.recovery_pages.cursor_kinds IS 'Scan position to resume from after a restart. Only a hint.';
COMMENT ON COLUMN ql3.judgements.times IS
  'Number of consecutive identical results for this incident. judged_at is the time of the last.';
COMMENT ON COLUMN ql3.granted_profiles.role_name IS 'The role''s name at the time of the grant.';
COMMENT ON COLUMN ql3.granted_profiles.kinds IS 'NULL means all kinds.';
COMMENT ON COLUMN ql3.dispatch_halts.role_set IS
  'The current role of the actor. Empty for halts written by the first release.';
COMMENT ON COLUMN ql3.dispatches.observe_after IS 'In microseconds.';
COMMENT ON COLUMN ql3.dispatches.disagrees IS 'The stored outcomes conflict.';
COMMENT ON COLUMN ql3.dispatches.contradicted IS 'The caller of a released attempt later reported that it had acted.';
COMMENT ON COLUMN ql3.dispatch_tombstones.item_digest IS 'Digest of request uid and item.';
COMMENT ON COLUMN ql3.dispatch_tombstones.identity_digest IS
  'Digest of action and arguments. NULL if the attempt had none.';
COMMENT ON COLUMN ql3.dispatch_tombstones.disagrees IS
  'The caller reported a conflicting outcome after the attempt was pruned.';
COMMENT ON COLUMN ql3.dispatch_tombstones.request_uid IS
  'Stored with item only if the outcomes conflict, so that an operator can investigate.';

COMMENT ON TYPE ql3.lineage IS 'Identifies one history of a database.';
COMMENT ON TYPE ql3.incident IS 'A row of ql3_require_fence: the run of a job that a claim refers to.';
COMMENT ON TYPE ql3.target_result IS 'The result for one input position of a batch function.';
