-- ql3 preset for a job table, revision 8
--
-- Start each worker with: ql3 run --presume-dead 60s -- COMMAND
-- Wrap only the process that executes jobs.
-- Limitation: ql3 assumes that the process that marks a job as running also executes it. A job that is
-- handed to another process without a write to its row can be requeued while it runs. If an API server
-- or a launcher writes the rows for your workers, do not wrap it. Use --worker and --started instead.
BEGIN ISOLATION LEVEL READ COMMITTED;
SET LOCAL search_path = pg_catalog, pg_temp;
SET LOCAL client_min_messages = warning;
-- With Citus, ql3's objects exist only on the coordinator.
SET LOCAL citus.enable_ddl_propagation = off;
SET LOCAL citus.use_citus_managed_tables = off;
SET LOCAL citus.enable_schema_based_sharding = off;
SET LOCAL lock_timeout = '3s';
DO $$ BEGIN
  PERFORM set_config('role', pg_get_userbyid(relowner), true)
     FROM pg_class AS c JOIN pg_namespace AS n ON n.oid = c.relnamespace
    WHERE nspname = 'public'::name AND relname = 'jobs'
      AND pg_get_userbyid(relowner) <> current_user;
END $$;
DO $run$ BEGIN EXECUTE $preset$
DO $$
DECLARE
  jobs constant regclass := '"public"."jobs"';
BEGIN
  IF EXISTS (SELECT FROM pg_inherits JOIN pg_class AS child ON child.oid = inhrelid
              WHERE inhparent = jobs AND NOT child.relispartition) THEN
    RAISE object_not_in_prerequisite_state USING
      MESSAGE = format('other tables inherit from %s, and its key does not cover them', jobs),
      HINT = 'Attach each of those tables, or use declarative partitioning.';
  END IF;
  IF EXISTS (SELECT FROM pg_trigger JOIN pg_proc AS f ON f.oid = tgfoid
              WHERE tgrelid IN (SELECT jobs UNION SELECT relid FROM pg_partition_tree(jobs))
                AND tgname = 'ql3_taken' AND f.proname <> 'ql3_jobs_taken') THEN
    RAISE object_not_in_prerequisite_state USING
      MESSAGE = format('%s already has a trigger ql3_taken, of another source', jobs),
      HINT = 'Detach that source first. A table can be attached only once.';
  END IF;
END $$;

DO $$
BEGIN
  IF to_regclass('pg_dist_partition') IS NULL THEN
    RETURN;
  END IF;
  -- A trigger on a worker node sees Citus's session. A table that has a foreign key to a reference
  -- table stays on the coordinator, but Citus cannot join it with the trigger's records.
  IF EXISTS (SELECT FROM pg_dist_partition WHERE logicalrelid = '"public"."jobs"'::regclass) THEN
    RAISE object_not_in_prerequisite_state USING
      MESSAGE = format('ql3''s triggers do not work on %s, because Citus manages it', '"public"."jobs"'::regclass),
      HINT = 'Have each worker write QL3_WORKER into a column, and add --worker COLUMN --started COLUMN.';
  END IF;
END $$;

DO $$
DECLARE
  missing constant text := (SELECT columns FROM (SELECT string_agg(replace(replace(wanted, ':', ' of type '), '|', ' or '), ', ') AS columns
  FROM unnest('{}'::text[]) AS wanted
 WHERE NOT EXISTS (
         SELECT FROM pg_attribute AS a JOIN pg_type AS t ON t.oid = a.atttypid
          WHERE a.attrelid = (
                  SELECT oid FROM pg_class
                   WHERE relname = split_part(wanted, '.', 1)::name AND relkind IN ('r', 'p')
                     AND relnamespace = (SELECT oid FROM pg_namespace
                                          WHERE nspname = 'public'::name))
            AND a.attname = split_part(split_part(wanted, ':', 1), '.', 2)::name
            AND coalesce(nullif(t.typbasetype, 0), t.oid) = ANY (
                  CASE split_part(wanted, ':', 2)
                    WHEN '' THEN ARRAY[t.typbasetype, t.oid]
                    WHEN 'integer' THEN '{int2, int4, int8}'::regtype[]::oid[]
                    WHEN 'text' THEN '{text, varchar}'::regtype[]::oid[]
                    WHEN 'text[]' THEN '{text[], varchar[]}'::regtype[]::oid[]
                    ELSE ARRAY(SELECT to_regtype(name)::oid
                                 FROM unnest(string_to_array(split_part(wanted, ':', 2), '|')) AS name)
                  END)
         OFFSET 0)) AS m);
BEGIN
  IF missing IS NOT NULL THEN
    RAISE 'this is not a release that this preset knows (%)', 'a job table'
      USING DETAIL = format('Missing columns: %s.', missing);
  END IF;
END $$;

-- A subscriber stops at the first change to a table that it lacks.
DO $$
DECLARE
  publication name := (SELECT min(pubname::text) FROM pg_publication WHERE puballtables);
BEGIN
  IF publication IS NULL AND to_regclass('pg_publication_namespace') IS NOT NULL THEN
    SELECT p.pubname INTO publication
      FROM pg_publication AS p
      JOIN pg_publication_namespace AS s ON s.pnpubid = p.oid
      JOIN pg_namespace AS n ON n.oid = s.pnnspid
     WHERE n.nspname = 'ql3_queue_jobs'::name;
  END IF;
  IF publication IS NOT NULL THEN
    RAISE object_not_in_prerequisite_state USING
      MESSAGE = format('publication %I would include ql3''s tables', publication),
      DETAIL = 'A subscriber that lacks these tables stops replicating.',
      HINT = 'Limit the publication to the application''s tables. Or run the same command on each '
             'subscriber first, and then repeat it here with --allow-published.';
  END IF;
END $$;
$preset$; END $run$;
COMMIT;

BEGIN ISOLATION LEVEL READ COMMITTED;
SET LOCAL search_path = pg_catalog, pg_temp;
SET LOCAL client_min_messages = warning;
-- With Citus, ql3's objects exist only on the coordinator.
SET LOCAL citus.enable_ddl_propagation = off;
SET LOCAL citus.use_citus_managed_tables = off;
SET LOCAL citus.enable_schema_based_sharding = off;

-- This lock blocks no reads or writes. The wait is long enough to make autovacuum yield.
SET LOCAL lock_timeout = '3s';
LOCK TABLE "public"."jobs" IN SHARE UPDATE EXCLUSIVE MODE;

-- Writes are blocked for at most 800 ms. A first attach blocks them only to create the triggers.
-- Repeat the transaction if it times out.
SET LOCAL lock_timeout = '200ms';
DO $$ BEGIN
  PERFORM set_config('ql3_preset.locked_at', '', true);
  IF EXISTS (SELECT FROM pg_trigger
              WHERE tgrelid = '"public"."jobs"'::regclass AND starts_with(tgname, 'ql3_'))
     OR EXISTS (SELECT FROM pg_class JOIN pg_namespace AS n ON n.oid = relnamespace
                 WHERE relname = 'ql3_jobs_incarnations' AND nspname = ANY (ARRAY['public'::name, 'ql3_queue_jobs'::name]))
     OR 0 > 0 THEN
    PERFORM set_config('statement_timeout', '800', true),
            set_config('ql3_preset.locked_at', extract(epoch FROM clock_timestamp())::text, true);
  END IF;
END $$;

-- Creates ql3's schema, and follows a change of the job table's owner. This needs the privileges
-- of the caller, and runs no code of the owner.
DO $$
DECLARE
  owner constant name := (SELECT pg_get_userbyid(relowner) FROM pg_class
                           WHERE oid = '"public"."jobs"'::regclass);
  home record;
  object record;
  statement text;
BEGIN
  IF 'ql3_queue_jobs'::name <> 'public'::name THEN
    SELECT pg_get_userbyid(nspowner) AS owner INTO home
      FROM pg_namespace WHERE nspname = 'ql3_queue_jobs'::name;
    IF NOT FOUND THEN
      EXECUTE format('CREATE SCHEMA %I AUTHORIZATION %I', 'ql3_queue_jobs'::name, owner);
      -- Undo default privileges.
      FOR statement IN
        SELECT DISTINCT format('REVOKE ALL ON SCHEMA %I FROM %s', nspname,
                               coalesce(nullif(grantee, 0)::regrole::text, 'PUBLIC'))
          FROM pg_namespace, aclexplode(nspacl)
         WHERE nspname = 'ql3_queue_jobs'::name AND grantee <> nspowner
      LOOP
        EXECUTE statement;
      END LOOP;
    ELSIF home.owner NOT IN (owner, ''::name) THEN
      RAISE 'schema % belongs to another role', 'ql3_queue_jobs'::name
        USING HINT = format('Drop it, or change its owner to %I.', owner);
    END IF;
  END IF;

  BEGIN
    IF 'ql3_queue_jobs'::name <> 'public'::name AND NOT EXISTS (
         SELECT FROM pg_namespace
          WHERE nspname = 'ql3_queue_jobs'::name AND pg_get_userbyid(nspowner) = owner) THEN
      EXECUTE format('ALTER SCHEMA %I OWNER TO %I', 'ql3_queue_jobs'::name, owner);
    END IF;
    FOR object IN SELECT * FROM (SELECT o.*, n.nspname AS place,
       -- Only triggers go with their function. A view of the application stops a removal.
       format('DROP %s IF EXISTS %s %s', o.type, o.identity,
              CASE WHEN o.is_trigger THEN 'CASCADE' END) AS drop_statement
  FROM (SELECT CASE relkind WHEN 'r' THEN 'TABLE' WHEN 'v' THEN 'VIEW' ELSE 'INDEX' END,
               oid, oid::regclass::text, relname, relnamespace, relowner, relacl, false
          FROM pg_class
         WHERE relkind IN ('r', 'v', 'i', 'I')
           AND (relname = ANY ('{ql3_jobs_advance_check, ql3_jobs_advance_clocks, ql3_jobs_advice, ql3_jobs_after_requeue, ql3_jobs_apply_verdicts, ql3_jobs_attached_at, ql3_jobs_attempt_holders, ql3_jobs_attempt_takers, ql3_jobs_attempts, ql3_jobs_awaits_result, ql3_jobs_before_requeue, ql3_jobs_breaks_limit, ql3_jobs_busy_queues, ql3_jobs_busy_workers, ql3_jobs_bypassed, ql3_jobs_cached_worker, ql3_jobs_caller_may_recover, ql3_jobs_can_fail, ql3_jobs_can_requeue, ql3_jobs_change_job, ql3_jobs_changed_columns, ql3_jobs_check_fence, ql3_jobs_check_pause, ql3_jobs_check_progress, ql3_jobs_child_exits, ql3_jobs_child_state, ql3_jobs_closed_window, ql3_jobs_count_death, ql3_jobs_count_record, ql3_jobs_count_shutdown, ql3_jobs_counted_columns, ql3_jobs_counter_limits, ql3_jobs_counts_as_overrun, ql3_jobs_crash_delay, ql3_jobs_dead_jobs, ql3_jobs_death_evidence, ql3_jobs_deaths, ql3_jobs_deciding_holder, ql3_jobs_delete_finished, ql3_jobs_deleting, ql3_jobs_dismiss_takers, ql3_jobs_doubt, ql3_jobs_due_queues, ql3_jobs_endings, ql3_jobs_enforce_limit, ql3_jobs_enter_owner_path, ql3_jobs_enter_time_zone, ql3_jobs_event_key, ql3_jobs_excuses_shutdown, ql3_jobs_fence, ql3_jobs_fence_attempt, ql3_jobs_fence_epoch, ql3_jobs_fence_holders, ql3_jobs_fenced_worker, ql3_jobs_fences, ql3_jobs_few_jobs, ql3_jobs_find_attempt, ql3_jobs_find_row, ql3_jobs_forget_deleted, ql3_jobs_has_fail_when, ql3_jobs_has_fence, ql3_jobs_has_key, ql3_jobs_has_stops, ql3_jobs_has_tag, ql3_jobs_has_type, ql3_jobs_host_and_pid, ql3_jobs_id_of, ql3_jobs_ignored_columns, ql3_jobs_incarnation, ql3_jobs_incarnation_attend, ql3_jobs_incarnation_awaited, ql3_jobs_incarnation_candidates, ql3_jobs_incarnation_catalog, ql3_jobs_incarnation_children, ql3_jobs_incarnation_crowding, ql3_jobs_incarnation_doomed, ql3_jobs_incarnation_due, ql3_jobs_incarnation_ended, ql3_jobs_incarnation_entry, ql3_jobs_incarnation_evict, ql3_jobs_incarnation_evicted, ql3_jobs_incarnation_exit, ql3_jobs_incarnation_failed, ql3_jobs_incarnation_fenced, ql3_jobs_incarnation_guard, ql3_jobs_incarnation_has_job, ql3_jobs_incarnation_idle, ql3_jobs_incarnation_offer, ql3_jobs_incarnation_presume, ql3_jobs_incarnation_prune, ql3_jobs_incarnation_quiet, ql3_jobs_incarnation_recover, ql3_jobs_incarnation_register, ql3_jobs_incarnation_release, ql3_jobs_incarnation_released, ql3_jobs_incarnation_renew, ql3_jobs_incarnation_restarter, ql3_jobs_incarnation_shutdown, ql3_jobs_incarnation_states, ql3_jobs_incarnation_stop, ql3_jobs_incarnation_turn, ql3_jobs_incarnation_witness, ql3_jobs_incarnations, ql3_jobs_inferred_ending, ql3_jobs_inserted, ql3_jobs_inserter_runs, ql3_jobs_intact, ql3_jobs_intact_when_planned, ql3_jobs_is_attached, ql3_jobs_is_check_due, ql3_jobs_is_job, ql3_jobs_is_known_dead, ql3_jobs_is_nested_write, ql3_jobs_is_only_rewritten, ql3_jobs_is_presumed, ql3_jobs_is_queued, ql3_jobs_is_rewritten, ql3_jobs_is_running, ql3_jobs_is_serializable, ql3_jobs_is_sole_holder, ql3_jobs_is_vacant, ql3_jobs_job_pid, ql3_jobs_job_state, ql3_jobs_job_status, ql3_jobs_job_takers, ql3_jobs_job_type, ql3_jobs_jobs_of, ql3_jobs_judge_silence, ql3_jobs_judge_suspect, ql3_jobs_key_is_id, ql3_jobs_key_names, ql3_jobs_key_text, ql3_jobs_key_values, ql3_jobs_known_jobs, ql3_jobs_knows_endings, ql3_jobs_late_workers, ql3_jobs_limit_advice, ql3_jobs_limit_doubt, ql3_jobs_list_jobs, ql3_jobs_lock_attempt, ql3_jobs_lock_columns, ql3_jobs_lock_records, ql3_jobs_lock_row, ql3_jobs_lockers, ql3_jobs_log_failure, ql3_jobs_login_time_zone, ql3_jobs_lost_candidate, ql3_jobs_lost_candidates, ql3_jobs_matches_fail_when, ql3_jobs_max_deaths, ql3_jobs_may_be_fenced, ql3_jobs_may_note, ql3_jobs_may_prune, ql3_jobs_may_scan, ql3_jobs_missed_at, ql3_jobs_named_incarnations, ql3_jobs_names_pids, ql3_jobs_names_sessions, ql3_jobs_needs_turn, ql3_jobs_neglected, ql3_jobs_note_event, ql3_jobs_note_inserter, ql3_jobs_note_is_due, ql3_jobs_note_missed_write, ql3_jobs_note_outcome, ql3_jobs_note_own_ending, ql3_jobs_note_queue, ql3_jobs_note_take, ql3_jobs_note_taker, ql3_jobs_note_writer, ql3_jobs_noted_queue, ql3_jobs_other_jobs_fate, ql3_jobs_owner_path, ql3_jobs_owner_schemas, ql3_jobs_place_in_line, ql3_jobs_presumption_holds, ql3_jobs_presumption_is_final, ql3_jobs_presumption_used, ql3_jobs_prune, ql3_jobs_prune_batch, ql3_jobs_prune_children, ql3_jobs_prune_deaths, ql3_jobs_prune_for_check, ql3_jobs_prune_takes, ql3_jobs_pulse, ql3_jobs_queue_of, ql3_jobs_queue_origin, ql3_jobs_queue_takes, ql3_jobs_read_ahead, ql3_jobs_record_batch, ql3_jobs_record_change, ql3_jobs_record_inserted, ql3_jobs_records_are_plain, ql3_jobs_records_fit, ql3_jobs_records_meaning, ql3_jobs_recover_batch, ql3_jobs_recoverer, ql3_jobs_recovery, ql3_jobs_recovery_tries, ql3_jobs_registry, ql3_jobs_repair_command, ql3_jobs_replace_records, ql3_jobs_replicated, ql3_jobs_reports_endings, ql3_jobs_requeue, ql3_jobs_requeue_columns, ql3_jobs_requeue_key, ql3_jobs_requeue_stop, ql3_jobs_require_attempt, ql3_jobs_resembles_take, ql3_jobs_restore_tag, ql3_jobs_result_wait, ql3_jobs_run_then, ql3_jobs_running_columns, ql3_jobs_running_job, ql3_jobs_running_jobs, ql3_jobs_sample_takes, ql3_jobs_scan_cost_max, ql3_jobs_scan_is_cheap, ql3_jobs_seen_step, ql3_jobs_sees_fences, ql3_jobs_settings, ql3_jobs_shared_doubt, ql3_jobs_short_id, ql3_jobs_shut_down, ql3_jobs_silence, ql3_jobs_source, ql3_jobs_stall_limit, ql3_jobs_stalls, ql3_jobs_starts_batch, ql3_jobs_stop_attempt, ql3_jobs_stop_effect, ql3_jobs_stop_effect_on, ql3_jobs_stop_is_futile, ql3_jobs_stop_overdue, ql3_jobs_stop_plan, ql3_jobs_stop_progress, ql3_jobs_stop_request, ql3_jobs_stops, ql3_jobs_suspect_jobs, ql3_jobs_table_or_none, ql3_jobs_take_turn, ql3_jobs_taken, ql3_jobs_takers, ql3_jobs_takers_finish, ql3_jobs_takes, ql3_jobs_takes_fit, ql3_jobs_takes_job, ql3_jobs_time_stalls, ql3_jobs_truncated, ql3_jobs_turn_facts, ql3_jobs_turn_lasts, ql3_jobs_turns, ql3_jobs_update_row, ql3_jobs_upkeep_pause, ql3_jobs_used_up, ql3_jobs_vain_restarts, ql3_jobs_verdicts_for, ql3_jobs_version_entry, ql3_jobs_waiting_queries, ql3_jobs_with_lost_candidates, ql3_jobs_with_turns, ql3_jobs_witness_turns, ql3_jobs_worker, ql3_jobs_written, ql3_jobs_written_job, ql3_jobs_job_holders, ql3_jobs_names_the_dead, ql3_jobs_next_verdicts, ql3_jobs_deleted_rows, ql3_jobs_deletions, ql3_jobs_is_delayed, ql3_jobs_is_local, ql3_jobs_job_rows, ql3_jobs_key_size, ql3_jobs_keys_of, ql3_jobs_latest_deletion, ql3_jobs_latest_start, ql3_jobs_latest_take, ql3_jobs_listed_jobs, ql3_jobs_may_take_jobs, ql3_jobs_note_deletions, ql3_jobs_note_takeovers, ql3_jobs_recent_workers, ql3_jobs_requeued, ql3_jobs_resting_row, ql3_jobs_row_xmin, ql3_jobs_running_plan, ql3_jobs_sampled_rows, ql3_jobs_start_is_exact, ql3_jobs_start_zone, ql3_jobs_tag_holders, ql3_jobs_tag_in, ql3_jobs_takeovers, ql3_jobs_valid_tag_in, ql3_jobs_wanted_ids, ql3_jobs_worker_column, ql3_jobs_exchange_events, ql3_jobs_outbox}'::name[]) OR starts_with(relname, 'ql3_jobs'::name || '_replaced_'))
        UNION ALL
        SELECT 'FUNCTION', oid, oid::regprocedure::text, proname, pronamespace, proowner,
               coalesce(proacl, acldefault('f', proowner)), prorettype = 'trigger'::regtype
          FROM pg_proc
         WHERE proname = ANY ('{ql3_jobs_advance_check, ql3_jobs_advance_clocks, ql3_jobs_advice, ql3_jobs_after_requeue, ql3_jobs_apply_verdicts, ql3_jobs_attached_at, ql3_jobs_attempt_holders, ql3_jobs_attempt_takers, ql3_jobs_attempts, ql3_jobs_awaits_result, ql3_jobs_before_requeue, ql3_jobs_breaks_limit, ql3_jobs_busy_queues, ql3_jobs_busy_workers, ql3_jobs_bypassed, ql3_jobs_cached_worker, ql3_jobs_caller_may_recover, ql3_jobs_can_fail, ql3_jobs_can_requeue, ql3_jobs_change_job, ql3_jobs_changed_columns, ql3_jobs_check_fence, ql3_jobs_check_pause, ql3_jobs_check_progress, ql3_jobs_child_exits, ql3_jobs_child_state, ql3_jobs_closed_window, ql3_jobs_count_death, ql3_jobs_count_record, ql3_jobs_count_shutdown, ql3_jobs_counted_columns, ql3_jobs_counter_limits, ql3_jobs_counts_as_overrun, ql3_jobs_crash_delay, ql3_jobs_dead_jobs, ql3_jobs_death_evidence, ql3_jobs_deaths, ql3_jobs_deciding_holder, ql3_jobs_delete_finished, ql3_jobs_deleting, ql3_jobs_dismiss_takers, ql3_jobs_doubt, ql3_jobs_due_queues, ql3_jobs_endings, ql3_jobs_enforce_limit, ql3_jobs_enter_owner_path, ql3_jobs_enter_time_zone, ql3_jobs_event_key, ql3_jobs_excuses_shutdown, ql3_jobs_fence, ql3_jobs_fence_attempt, ql3_jobs_fence_epoch, ql3_jobs_fence_holders, ql3_jobs_fenced_worker, ql3_jobs_fences, ql3_jobs_few_jobs, ql3_jobs_find_attempt, ql3_jobs_find_row, ql3_jobs_forget_deleted, ql3_jobs_has_fail_when, ql3_jobs_has_fence, ql3_jobs_has_key, ql3_jobs_has_stops, ql3_jobs_has_tag, ql3_jobs_has_type, ql3_jobs_host_and_pid, ql3_jobs_id_of, ql3_jobs_ignored_columns, ql3_jobs_incarnation, ql3_jobs_incarnation_attend, ql3_jobs_incarnation_awaited, ql3_jobs_incarnation_candidates, ql3_jobs_incarnation_catalog, ql3_jobs_incarnation_children, ql3_jobs_incarnation_crowding, ql3_jobs_incarnation_doomed, ql3_jobs_incarnation_due, ql3_jobs_incarnation_ended, ql3_jobs_incarnation_entry, ql3_jobs_incarnation_evict, ql3_jobs_incarnation_evicted, ql3_jobs_incarnation_exit, ql3_jobs_incarnation_failed, ql3_jobs_incarnation_fenced, ql3_jobs_incarnation_guard, ql3_jobs_incarnation_has_job, ql3_jobs_incarnation_idle, ql3_jobs_incarnation_offer, ql3_jobs_incarnation_presume, ql3_jobs_incarnation_prune, ql3_jobs_incarnation_quiet, ql3_jobs_incarnation_recover, ql3_jobs_incarnation_register, ql3_jobs_incarnation_release, ql3_jobs_incarnation_released, ql3_jobs_incarnation_renew, ql3_jobs_incarnation_restarter, ql3_jobs_incarnation_shutdown, ql3_jobs_incarnation_states, ql3_jobs_incarnation_stop, ql3_jobs_incarnation_turn, ql3_jobs_incarnation_witness, ql3_jobs_incarnations, ql3_jobs_inferred_ending, ql3_jobs_inserted, ql3_jobs_inserter_runs, ql3_jobs_intact, ql3_jobs_intact_when_planned, ql3_jobs_is_attached, ql3_jobs_is_check_due, ql3_jobs_is_job, ql3_jobs_is_known_dead, ql3_jobs_is_nested_write, ql3_jobs_is_only_rewritten, ql3_jobs_is_presumed, ql3_jobs_is_queued, ql3_jobs_is_rewritten, ql3_jobs_is_running, ql3_jobs_is_serializable, ql3_jobs_is_sole_holder, ql3_jobs_is_vacant, ql3_jobs_job_pid, ql3_jobs_job_state, ql3_jobs_job_status, ql3_jobs_job_takers, ql3_jobs_job_type, ql3_jobs_jobs_of, ql3_jobs_judge_silence, ql3_jobs_judge_suspect, ql3_jobs_key_is_id, ql3_jobs_key_names, ql3_jobs_key_text, ql3_jobs_key_values, ql3_jobs_known_jobs, ql3_jobs_knows_endings, ql3_jobs_late_workers, ql3_jobs_limit_advice, ql3_jobs_limit_doubt, ql3_jobs_list_jobs, ql3_jobs_lock_attempt, ql3_jobs_lock_columns, ql3_jobs_lock_records, ql3_jobs_lock_row, ql3_jobs_lockers, ql3_jobs_log_failure, ql3_jobs_login_time_zone, ql3_jobs_lost_candidate, ql3_jobs_lost_candidates, ql3_jobs_matches_fail_when, ql3_jobs_max_deaths, ql3_jobs_may_be_fenced, ql3_jobs_may_note, ql3_jobs_may_prune, ql3_jobs_may_scan, ql3_jobs_missed_at, ql3_jobs_named_incarnations, ql3_jobs_names_pids, ql3_jobs_names_sessions, ql3_jobs_needs_turn, ql3_jobs_neglected, ql3_jobs_note_event, ql3_jobs_note_inserter, ql3_jobs_note_is_due, ql3_jobs_note_missed_write, ql3_jobs_note_outcome, ql3_jobs_note_own_ending, ql3_jobs_note_queue, ql3_jobs_note_take, ql3_jobs_note_taker, ql3_jobs_note_writer, ql3_jobs_noted_queue, ql3_jobs_other_jobs_fate, ql3_jobs_owner_path, ql3_jobs_owner_schemas, ql3_jobs_place_in_line, ql3_jobs_presumption_holds, ql3_jobs_presumption_is_final, ql3_jobs_presumption_used, ql3_jobs_prune, ql3_jobs_prune_batch, ql3_jobs_prune_children, ql3_jobs_prune_deaths, ql3_jobs_prune_for_check, ql3_jobs_prune_takes, ql3_jobs_pulse, ql3_jobs_queue_of, ql3_jobs_queue_origin, ql3_jobs_queue_takes, ql3_jobs_read_ahead, ql3_jobs_record_batch, ql3_jobs_record_change, ql3_jobs_record_inserted, ql3_jobs_records_are_plain, ql3_jobs_records_fit, ql3_jobs_records_meaning, ql3_jobs_recover_batch, ql3_jobs_recoverer, ql3_jobs_recovery, ql3_jobs_recovery_tries, ql3_jobs_registry, ql3_jobs_repair_command, ql3_jobs_replace_records, ql3_jobs_replicated, ql3_jobs_reports_endings, ql3_jobs_requeue, ql3_jobs_requeue_columns, ql3_jobs_requeue_key, ql3_jobs_requeue_stop, ql3_jobs_require_attempt, ql3_jobs_resembles_take, ql3_jobs_restore_tag, ql3_jobs_result_wait, ql3_jobs_run_then, ql3_jobs_running_columns, ql3_jobs_running_job, ql3_jobs_running_jobs, ql3_jobs_sample_takes, ql3_jobs_scan_cost_max, ql3_jobs_scan_is_cheap, ql3_jobs_seen_step, ql3_jobs_sees_fences, ql3_jobs_settings, ql3_jobs_shared_doubt, ql3_jobs_short_id, ql3_jobs_shut_down, ql3_jobs_silence, ql3_jobs_source, ql3_jobs_stall_limit, ql3_jobs_stalls, ql3_jobs_starts_batch, ql3_jobs_stop_attempt, ql3_jobs_stop_effect, ql3_jobs_stop_effect_on, ql3_jobs_stop_is_futile, ql3_jobs_stop_overdue, ql3_jobs_stop_plan, ql3_jobs_stop_progress, ql3_jobs_stop_request, ql3_jobs_stops, ql3_jobs_suspect_jobs, ql3_jobs_table_or_none, ql3_jobs_take_turn, ql3_jobs_taken, ql3_jobs_takers, ql3_jobs_takers_finish, ql3_jobs_takes, ql3_jobs_takes_fit, ql3_jobs_takes_job, ql3_jobs_time_stalls, ql3_jobs_truncated, ql3_jobs_turn_facts, ql3_jobs_turn_lasts, ql3_jobs_turns, ql3_jobs_update_row, ql3_jobs_upkeep_pause, ql3_jobs_used_up, ql3_jobs_vain_restarts, ql3_jobs_verdicts_for, ql3_jobs_version_entry, ql3_jobs_waiting_queries, ql3_jobs_with_lost_candidates, ql3_jobs_with_turns, ql3_jobs_witness_turns, ql3_jobs_worker, ql3_jobs_written, ql3_jobs_written_job, ql3_jobs_job_holders, ql3_jobs_names_the_dead, ql3_jobs_next_verdicts, ql3_jobs_deleted_rows, ql3_jobs_deletions, ql3_jobs_is_delayed, ql3_jobs_is_local, ql3_jobs_job_rows, ql3_jobs_key_size, ql3_jobs_keys_of, ql3_jobs_latest_deletion, ql3_jobs_latest_start, ql3_jobs_latest_take, ql3_jobs_listed_jobs, ql3_jobs_may_take_jobs, ql3_jobs_note_deletions, ql3_jobs_note_takeovers, ql3_jobs_recent_workers, ql3_jobs_requeued, ql3_jobs_resting_row, ql3_jobs_row_xmin, ql3_jobs_running_plan, ql3_jobs_sampled_rows, ql3_jobs_start_is_exact, ql3_jobs_start_zone, ql3_jobs_tag_holders, ql3_jobs_tag_in, ql3_jobs_takeovers, ql3_jobs_valid_tag_in, ql3_jobs_wanted_ids, ql3_jobs_worker_column, ql3_jobs_exchange_events, ql3_jobs_outbox}'::name[]) OR starts_with(proname, 'ql3_jobs_incarnation_')
       ) AS o (type, oid, identity, name, namespace, owner, acl, is_trigger)
  JOIN pg_namespace AS n ON n.oid = o.namespace
 CROSS JOIN LATERAL (
         SELECT ARRAY(SELECT oid FROM pg_roles WHERE rolname = ''::name)
                || (SELECT relowner FROM pg_class
                     WHERE relname = 'jobs'::name AND relnamespace = (
                             SELECT oid FROM pg_namespace WHERE nspname = 'public'::name))
       ) AS trusted (owners)
 WHERE n.nspname = ANY (ARRAY['public'::name, 'ql3_queue_jobs'::name])
   AND (o.owner = ANY (owners) OR n.nspname = 'ql3_queue_jobs'::name AND n.nspowner = ANY (owners))
 -- Each object precedes those that it depends on.
 ORDER BY o.name <> ''::name, o.name <> 'ql3_jobs_alias_rows',
          array_position('{VIEW, FUNCTION, TABLE, INDEX}', o.type)) AS own LOOP
      CONTINUE WHEN pg_get_userbyid(object.owner) = owner OR object.type = 'INDEX';
      EXECUTE format('ALTER %s %s OWNER TO %I', object.type, object.identity, owner);
    END LOOP;
  EXCEPTION WHEN insufficient_privilege THEN
    RAISE insufficient_privilege USING
      MESSAGE = format('cannot transfer ql3''s objects to role %I, which owns the job table', owner),
      DETAIL = SQLERRM,
      HINT = 'Repeat the command as a superuser or as a member of both roles, or use REASSIGN OWNED.';
  END;
END $$;
DO $$ BEGIN
  PERFORM set_config('role', pg_get_userbyid(relowner), true)
     FROM pg_class AS c JOIN pg_namespace AS n ON n.oid = c.relnamespace
    WHERE nspname = 'public'::name AND relname = 'jobs'
      AND pg_get_userbyid(relowner) <> current_user;
END $$;
DO $run$ BEGIN EXECUTE $preset$
DO $$ BEGIN
  IF current_setting('ql3_preset.locked_at') <> '' THEN
    LOCK TABLE "public"."jobs" IN SHARE ROW EXCLUSIVE MODE;
  END IF;
END $$;


-- Gathers the objects of an earlier attach where this one expects them. It notes them and their
-- grants for close.sql, and the former trigger's state (tgenabled, or empty) for the preset.
DO $$
DECLARE
  object record;
  target name;
  grants jsonb := '[]';
  tables oid[] := '{}';
  trigger record;
BEGIN
  PERFORM set_config('ql3_preset.trigger_state', '', true);
  FOR object IN SELECT * FROM (SELECT o.*, n.nspname AS place,
       -- Only triggers go with their function. A view of the application stops a removal.
       format('DROP %s IF EXISTS %s %s', o.type, o.identity,
              CASE WHEN o.is_trigger THEN 'CASCADE' END) AS drop_statement
  FROM (SELECT CASE relkind WHEN 'r' THEN 'TABLE' WHEN 'v' THEN 'VIEW' ELSE 'INDEX' END,
               oid, oid::regclass::text, relname, relnamespace, relowner, relacl, false
          FROM pg_class
         WHERE relkind IN ('r', 'v', 'i', 'I')
           AND (relname = ANY ('{ql3_jobs_advance_check, ql3_jobs_advance_clocks, ql3_jobs_advice, ql3_jobs_after_requeue, ql3_jobs_apply_verdicts, ql3_jobs_attached_at, ql3_jobs_attempt_holders, ql3_jobs_attempt_takers, ql3_jobs_attempts, ql3_jobs_awaits_result, ql3_jobs_before_requeue, ql3_jobs_breaks_limit, ql3_jobs_busy_queues, ql3_jobs_busy_workers, ql3_jobs_bypassed, ql3_jobs_cached_worker, ql3_jobs_caller_may_recover, ql3_jobs_can_fail, ql3_jobs_can_requeue, ql3_jobs_change_job, ql3_jobs_changed_columns, ql3_jobs_check_fence, ql3_jobs_check_pause, ql3_jobs_check_progress, ql3_jobs_child_exits, ql3_jobs_child_state, ql3_jobs_closed_window, ql3_jobs_count_death, ql3_jobs_count_record, ql3_jobs_count_shutdown, ql3_jobs_counted_columns, ql3_jobs_counter_limits, ql3_jobs_counts_as_overrun, ql3_jobs_crash_delay, ql3_jobs_dead_jobs, ql3_jobs_death_evidence, ql3_jobs_deaths, ql3_jobs_deciding_holder, ql3_jobs_delete_finished, ql3_jobs_deleting, ql3_jobs_dismiss_takers, ql3_jobs_doubt, ql3_jobs_due_queues, ql3_jobs_endings, ql3_jobs_enforce_limit, ql3_jobs_enter_owner_path, ql3_jobs_enter_time_zone, ql3_jobs_event_key, ql3_jobs_excuses_shutdown, ql3_jobs_fence, ql3_jobs_fence_attempt, ql3_jobs_fence_epoch, ql3_jobs_fence_holders, ql3_jobs_fenced_worker, ql3_jobs_fences, ql3_jobs_few_jobs, ql3_jobs_find_attempt, ql3_jobs_find_row, ql3_jobs_forget_deleted, ql3_jobs_has_fail_when, ql3_jobs_has_fence, ql3_jobs_has_key, ql3_jobs_has_stops, ql3_jobs_has_tag, ql3_jobs_has_type, ql3_jobs_host_and_pid, ql3_jobs_id_of, ql3_jobs_ignored_columns, ql3_jobs_incarnation, ql3_jobs_incarnation_attend, ql3_jobs_incarnation_awaited, ql3_jobs_incarnation_candidates, ql3_jobs_incarnation_catalog, ql3_jobs_incarnation_children, ql3_jobs_incarnation_crowding, ql3_jobs_incarnation_doomed, ql3_jobs_incarnation_due, ql3_jobs_incarnation_ended, ql3_jobs_incarnation_entry, ql3_jobs_incarnation_evict, ql3_jobs_incarnation_evicted, ql3_jobs_incarnation_exit, ql3_jobs_incarnation_failed, ql3_jobs_incarnation_fenced, ql3_jobs_incarnation_guard, ql3_jobs_incarnation_has_job, ql3_jobs_incarnation_idle, ql3_jobs_incarnation_offer, ql3_jobs_incarnation_presume, ql3_jobs_incarnation_prune, ql3_jobs_incarnation_quiet, ql3_jobs_incarnation_recover, ql3_jobs_incarnation_register, ql3_jobs_incarnation_release, ql3_jobs_incarnation_released, ql3_jobs_incarnation_renew, ql3_jobs_incarnation_restarter, ql3_jobs_incarnation_shutdown, ql3_jobs_incarnation_states, ql3_jobs_incarnation_stop, ql3_jobs_incarnation_turn, ql3_jobs_incarnation_witness, ql3_jobs_incarnations, ql3_jobs_inferred_ending, ql3_jobs_inserted, ql3_jobs_inserter_runs, ql3_jobs_intact, ql3_jobs_intact_when_planned, ql3_jobs_is_attached, ql3_jobs_is_check_due, ql3_jobs_is_job, ql3_jobs_is_known_dead, ql3_jobs_is_nested_write, ql3_jobs_is_only_rewritten, ql3_jobs_is_presumed, ql3_jobs_is_queued, ql3_jobs_is_rewritten, ql3_jobs_is_running, ql3_jobs_is_serializable, ql3_jobs_is_sole_holder, ql3_jobs_is_vacant, ql3_jobs_job_pid, ql3_jobs_job_state, ql3_jobs_job_status, ql3_jobs_job_takers, ql3_jobs_job_type, ql3_jobs_jobs_of, ql3_jobs_judge_silence, ql3_jobs_judge_suspect, ql3_jobs_key_is_id, ql3_jobs_key_names, ql3_jobs_key_text, ql3_jobs_key_values, ql3_jobs_known_jobs, ql3_jobs_knows_endings, ql3_jobs_late_workers, ql3_jobs_limit_advice, ql3_jobs_limit_doubt, ql3_jobs_list_jobs, ql3_jobs_lock_attempt, ql3_jobs_lock_columns, ql3_jobs_lock_records, ql3_jobs_lock_row, ql3_jobs_lockers, ql3_jobs_log_failure, ql3_jobs_login_time_zone, ql3_jobs_lost_candidate, ql3_jobs_lost_candidates, ql3_jobs_matches_fail_when, ql3_jobs_max_deaths, ql3_jobs_may_be_fenced, ql3_jobs_may_note, ql3_jobs_may_prune, ql3_jobs_may_scan, ql3_jobs_missed_at, ql3_jobs_named_incarnations, ql3_jobs_names_pids, ql3_jobs_names_sessions, ql3_jobs_needs_turn, ql3_jobs_neglected, ql3_jobs_note_event, ql3_jobs_note_inserter, ql3_jobs_note_is_due, ql3_jobs_note_missed_write, ql3_jobs_note_outcome, ql3_jobs_note_own_ending, ql3_jobs_note_queue, ql3_jobs_note_take, ql3_jobs_note_taker, ql3_jobs_note_writer, ql3_jobs_noted_queue, ql3_jobs_other_jobs_fate, ql3_jobs_owner_path, ql3_jobs_owner_schemas, ql3_jobs_place_in_line, ql3_jobs_presumption_holds, ql3_jobs_presumption_is_final, ql3_jobs_presumption_used, ql3_jobs_prune, ql3_jobs_prune_batch, ql3_jobs_prune_children, ql3_jobs_prune_deaths, ql3_jobs_prune_for_check, ql3_jobs_prune_takes, ql3_jobs_pulse, ql3_jobs_queue_of, ql3_jobs_queue_origin, ql3_jobs_queue_takes, ql3_jobs_read_ahead, ql3_jobs_record_batch, ql3_jobs_record_change, ql3_jobs_record_inserted, ql3_jobs_records_are_plain, ql3_jobs_records_fit, ql3_jobs_records_meaning, ql3_jobs_recover_batch, ql3_jobs_recoverer, ql3_jobs_recovery, ql3_jobs_recovery_tries, ql3_jobs_registry, ql3_jobs_repair_command, ql3_jobs_replace_records, ql3_jobs_replicated, ql3_jobs_reports_endings, ql3_jobs_requeue, ql3_jobs_requeue_columns, ql3_jobs_requeue_key, ql3_jobs_requeue_stop, ql3_jobs_require_attempt, ql3_jobs_resembles_take, ql3_jobs_restore_tag, ql3_jobs_result_wait, ql3_jobs_run_then, ql3_jobs_running_columns, ql3_jobs_running_job, ql3_jobs_running_jobs, ql3_jobs_sample_takes, ql3_jobs_scan_cost_max, ql3_jobs_scan_is_cheap, ql3_jobs_seen_step, ql3_jobs_sees_fences, ql3_jobs_settings, ql3_jobs_shared_doubt, ql3_jobs_short_id, ql3_jobs_shut_down, ql3_jobs_silence, ql3_jobs_source, ql3_jobs_stall_limit, ql3_jobs_stalls, ql3_jobs_starts_batch, ql3_jobs_stop_attempt, ql3_jobs_stop_effect, ql3_jobs_stop_effect_on, ql3_jobs_stop_is_futile, ql3_jobs_stop_overdue, ql3_jobs_stop_plan, ql3_jobs_stop_progress, ql3_jobs_stop_request, ql3_jobs_stops, ql3_jobs_suspect_jobs, ql3_jobs_table_or_none, ql3_jobs_take_turn, ql3_jobs_taken, ql3_jobs_takers, ql3_jobs_takers_finish, ql3_jobs_takes, ql3_jobs_takes_fit, ql3_jobs_takes_job, ql3_jobs_time_stalls, ql3_jobs_truncated, ql3_jobs_turn_facts, ql3_jobs_turn_lasts, ql3_jobs_turns, ql3_jobs_update_row, ql3_jobs_upkeep_pause, ql3_jobs_used_up, ql3_jobs_vain_restarts, ql3_jobs_verdicts_for, ql3_jobs_version_entry, ql3_jobs_waiting_queries, ql3_jobs_with_lost_candidates, ql3_jobs_with_turns, ql3_jobs_witness_turns, ql3_jobs_worker, ql3_jobs_written, ql3_jobs_written_job, ql3_jobs_job_holders, ql3_jobs_names_the_dead, ql3_jobs_next_verdicts, ql3_jobs_deleted_rows, ql3_jobs_deletions, ql3_jobs_is_delayed, ql3_jobs_is_local, ql3_jobs_job_rows, ql3_jobs_key_size, ql3_jobs_keys_of, ql3_jobs_latest_deletion, ql3_jobs_latest_start, ql3_jobs_latest_take, ql3_jobs_listed_jobs, ql3_jobs_may_take_jobs, ql3_jobs_note_deletions, ql3_jobs_note_takeovers, ql3_jobs_recent_workers, ql3_jobs_requeued, ql3_jobs_resting_row, ql3_jobs_row_xmin, ql3_jobs_running_plan, ql3_jobs_sampled_rows, ql3_jobs_start_is_exact, ql3_jobs_start_zone, ql3_jobs_tag_holders, ql3_jobs_tag_in, ql3_jobs_takeovers, ql3_jobs_valid_tag_in, ql3_jobs_wanted_ids, ql3_jobs_worker_column, ql3_jobs_exchange_events, ql3_jobs_outbox}'::name[]) OR starts_with(relname, 'ql3_jobs'::name || '_replaced_'))
        UNION ALL
        SELECT 'FUNCTION', oid, oid::regprocedure::text, proname, pronamespace, proowner,
               coalesce(proacl, acldefault('f', proowner)), prorettype = 'trigger'::regtype
          FROM pg_proc
         WHERE proname = ANY ('{ql3_jobs_advance_check, ql3_jobs_advance_clocks, ql3_jobs_advice, ql3_jobs_after_requeue, ql3_jobs_apply_verdicts, ql3_jobs_attached_at, ql3_jobs_attempt_holders, ql3_jobs_attempt_takers, ql3_jobs_attempts, ql3_jobs_awaits_result, ql3_jobs_before_requeue, ql3_jobs_breaks_limit, ql3_jobs_busy_queues, ql3_jobs_busy_workers, ql3_jobs_bypassed, ql3_jobs_cached_worker, ql3_jobs_caller_may_recover, ql3_jobs_can_fail, ql3_jobs_can_requeue, ql3_jobs_change_job, ql3_jobs_changed_columns, ql3_jobs_check_fence, ql3_jobs_check_pause, ql3_jobs_check_progress, ql3_jobs_child_exits, ql3_jobs_child_state, ql3_jobs_closed_window, ql3_jobs_count_death, ql3_jobs_count_record, ql3_jobs_count_shutdown, ql3_jobs_counted_columns, ql3_jobs_counter_limits, ql3_jobs_counts_as_overrun, ql3_jobs_crash_delay, ql3_jobs_dead_jobs, ql3_jobs_death_evidence, ql3_jobs_deaths, ql3_jobs_deciding_holder, ql3_jobs_delete_finished, ql3_jobs_deleting, ql3_jobs_dismiss_takers, ql3_jobs_doubt, ql3_jobs_due_queues, ql3_jobs_endings, ql3_jobs_enforce_limit, ql3_jobs_enter_owner_path, ql3_jobs_enter_time_zone, ql3_jobs_event_key, ql3_jobs_excuses_shutdown, ql3_jobs_fence, ql3_jobs_fence_attempt, ql3_jobs_fence_epoch, ql3_jobs_fence_holders, ql3_jobs_fenced_worker, ql3_jobs_fences, ql3_jobs_few_jobs, ql3_jobs_find_attempt, ql3_jobs_find_row, ql3_jobs_forget_deleted, ql3_jobs_has_fail_when, ql3_jobs_has_fence, ql3_jobs_has_key, ql3_jobs_has_stops, ql3_jobs_has_tag, ql3_jobs_has_type, ql3_jobs_host_and_pid, ql3_jobs_id_of, ql3_jobs_ignored_columns, ql3_jobs_incarnation, ql3_jobs_incarnation_attend, ql3_jobs_incarnation_awaited, ql3_jobs_incarnation_candidates, ql3_jobs_incarnation_catalog, ql3_jobs_incarnation_children, ql3_jobs_incarnation_crowding, ql3_jobs_incarnation_doomed, ql3_jobs_incarnation_due, ql3_jobs_incarnation_ended, ql3_jobs_incarnation_entry, ql3_jobs_incarnation_evict, ql3_jobs_incarnation_evicted, ql3_jobs_incarnation_exit, ql3_jobs_incarnation_failed, ql3_jobs_incarnation_fenced, ql3_jobs_incarnation_guard, ql3_jobs_incarnation_has_job, ql3_jobs_incarnation_idle, ql3_jobs_incarnation_offer, ql3_jobs_incarnation_presume, ql3_jobs_incarnation_prune, ql3_jobs_incarnation_quiet, ql3_jobs_incarnation_recover, ql3_jobs_incarnation_register, ql3_jobs_incarnation_release, ql3_jobs_incarnation_released, ql3_jobs_incarnation_renew, ql3_jobs_incarnation_restarter, ql3_jobs_incarnation_shutdown, ql3_jobs_incarnation_states, ql3_jobs_incarnation_stop, ql3_jobs_incarnation_turn, ql3_jobs_incarnation_witness, ql3_jobs_incarnations, ql3_jobs_inferred_ending, ql3_jobs_inserted, ql3_jobs_inserter_runs, ql3_jobs_intact, ql3_jobs_intact_when_planned, ql3_jobs_is_attached, ql3_jobs_is_check_due, ql3_jobs_is_job, ql3_jobs_is_known_dead, ql3_jobs_is_nested_write, ql3_jobs_is_only_rewritten, ql3_jobs_is_presumed, ql3_jobs_is_queued, ql3_jobs_is_rewritten, ql3_jobs_is_running, ql3_jobs_is_serializable, ql3_jobs_is_sole_holder, ql3_jobs_is_vacant, ql3_jobs_job_pid, ql3_jobs_job_state, ql3_jobs_job_status, ql3_jobs_job_takers, ql3_jobs_job_type, ql3_jobs_jobs_of, ql3_jobs_judge_silence, ql3_jobs_judge_suspect, ql3_jobs_key_is_id, ql3_jobs_key_names, ql3_jobs_key_text, ql3_jobs_key_values, ql3_jobs_known_jobs, ql3_jobs_knows_endings, ql3_jobs_late_workers, ql3_jobs_limit_advice, ql3_jobs_limit_doubt, ql3_jobs_list_jobs, ql3_jobs_lock_attempt, ql3_jobs_lock_columns, ql3_jobs_lock_records, ql3_jobs_lock_row, ql3_jobs_lockers, ql3_jobs_log_failure, ql3_jobs_login_time_zone, ql3_jobs_lost_candidate, ql3_jobs_lost_candidates, ql3_jobs_matches_fail_when, ql3_jobs_max_deaths, ql3_jobs_may_be_fenced, ql3_jobs_may_note, ql3_jobs_may_prune, ql3_jobs_may_scan, ql3_jobs_missed_at, ql3_jobs_named_incarnations, ql3_jobs_names_pids, ql3_jobs_names_sessions, ql3_jobs_needs_turn, ql3_jobs_neglected, ql3_jobs_note_event, ql3_jobs_note_inserter, ql3_jobs_note_is_due, ql3_jobs_note_missed_write, ql3_jobs_note_outcome, ql3_jobs_note_own_ending, ql3_jobs_note_queue, ql3_jobs_note_take, ql3_jobs_note_taker, ql3_jobs_note_writer, ql3_jobs_noted_queue, ql3_jobs_other_jobs_fate, ql3_jobs_owner_path, ql3_jobs_owner_schemas, ql3_jobs_place_in_line, ql3_jobs_presumption_holds, ql3_jobs_presumption_is_final, ql3_jobs_presumption_used, ql3_jobs_prune, ql3_jobs_prune_batch, ql3_jobs_prune_children, ql3_jobs_prune_deaths, ql3_jobs_prune_for_check, ql3_jobs_prune_takes, ql3_jobs_pulse, ql3_jobs_queue_of, ql3_jobs_queue_origin, ql3_jobs_queue_takes, ql3_jobs_read_ahead, ql3_jobs_record_batch, ql3_jobs_record_change, ql3_jobs_record_inserted, ql3_jobs_records_are_plain, ql3_jobs_records_fit, ql3_jobs_records_meaning, ql3_jobs_recover_batch, ql3_jobs_recoverer, ql3_jobs_recovery, ql3_jobs_recovery_tries, ql3_jobs_registry, ql3_jobs_repair_command, ql3_jobs_replace_records, ql3_jobs_replicated, ql3_jobs_reports_endings, ql3_jobs_requeue, ql3_jobs_requeue_columns, ql3_jobs_requeue_key, ql3_jobs_requeue_stop, ql3_jobs_require_attempt, ql3_jobs_resembles_take, ql3_jobs_restore_tag, ql3_jobs_result_wait, ql3_jobs_run_then, ql3_jobs_running_columns, ql3_jobs_running_job, ql3_jobs_running_jobs, ql3_jobs_sample_takes, ql3_jobs_scan_cost_max, ql3_jobs_scan_is_cheap, ql3_jobs_seen_step, ql3_jobs_sees_fences, ql3_jobs_settings, ql3_jobs_shared_doubt, ql3_jobs_short_id, ql3_jobs_shut_down, ql3_jobs_silence, ql3_jobs_source, ql3_jobs_stall_limit, ql3_jobs_stalls, ql3_jobs_starts_batch, ql3_jobs_stop_attempt, ql3_jobs_stop_effect, ql3_jobs_stop_effect_on, ql3_jobs_stop_is_futile, ql3_jobs_stop_overdue, ql3_jobs_stop_plan, ql3_jobs_stop_progress, ql3_jobs_stop_request, ql3_jobs_stops, ql3_jobs_suspect_jobs, ql3_jobs_table_or_none, ql3_jobs_take_turn, ql3_jobs_taken, ql3_jobs_takers, ql3_jobs_takers_finish, ql3_jobs_takes, ql3_jobs_takes_fit, ql3_jobs_takes_job, ql3_jobs_time_stalls, ql3_jobs_truncated, ql3_jobs_turn_facts, ql3_jobs_turn_lasts, ql3_jobs_turns, ql3_jobs_update_row, ql3_jobs_upkeep_pause, ql3_jobs_used_up, ql3_jobs_vain_restarts, ql3_jobs_verdicts_for, ql3_jobs_version_entry, ql3_jobs_waiting_queries, ql3_jobs_with_lost_candidates, ql3_jobs_with_turns, ql3_jobs_witness_turns, ql3_jobs_worker, ql3_jobs_written, ql3_jobs_written_job, ql3_jobs_job_holders, ql3_jobs_names_the_dead, ql3_jobs_next_verdicts, ql3_jobs_deleted_rows, ql3_jobs_deletions, ql3_jobs_is_delayed, ql3_jobs_is_local, ql3_jobs_job_rows, ql3_jobs_key_size, ql3_jobs_keys_of, ql3_jobs_latest_deletion, ql3_jobs_latest_start, ql3_jobs_latest_take, ql3_jobs_listed_jobs, ql3_jobs_may_take_jobs, ql3_jobs_note_deletions, ql3_jobs_note_takeovers, ql3_jobs_recent_workers, ql3_jobs_requeued, ql3_jobs_resting_row, ql3_jobs_row_xmin, ql3_jobs_running_plan, ql3_jobs_sampled_rows, ql3_jobs_start_is_exact, ql3_jobs_start_zone, ql3_jobs_tag_holders, ql3_jobs_tag_in, ql3_jobs_takeovers, ql3_jobs_valid_tag_in, ql3_jobs_wanted_ids, ql3_jobs_worker_column, ql3_jobs_exchange_events, ql3_jobs_outbox}'::name[]) OR starts_with(proname, 'ql3_jobs_incarnation_')
       ) AS o (type, oid, identity, name, namespace, owner, acl, is_trigger)
  JOIN pg_namespace AS n ON n.oid = o.namespace
 CROSS JOIN LATERAL (
         SELECT ARRAY(SELECT oid FROM pg_roles WHERE rolname = ''::name)
                || (SELECT relowner FROM pg_class
                     WHERE relname = 'jobs'::name AND relnamespace = (
                             SELECT oid FROM pg_namespace WHERE nspname = 'public'::name))
       ) AS trusted (owners)
 WHERE n.nspname = ANY (ARRAY['public'::name, 'ql3_queue_jobs'::name])
   AND (o.owner = ANY (owners) OR n.nspname = 'ql3_queue_jobs'::name AND n.nspowner = ANY (owners))
 -- Each object precedes those that it depends on.
 ORDER BY o.name <> ''::name, o.name <> 'ql3_jobs_alias_rows',
          array_position('{VIEW, FUNCTION, TABLE, INDEX}', o.type)) AS own LOOP
    -- Revisions 1 and 2 left default privileges in place. Those are not kept.
    grants := grants || to_jsonb(ARRAY(
      SELECT jsonb_build_object('name', object.name, 'privilege', a.privilege_type,
                                'grantee', a.grantee, 'grantable', a.is_grantable)
        FROM aclexplode(object.acl) AS a
       WHERE a.grantee <> object.owner AND (a.grantee <> 0 OR object.type <> 'FUNCTION')
         AND (0 >= 3 OR NOT EXISTS (
                SELECT FROM pg_default_acl AS d, aclexplode(d.defaclacl) AS given
                 WHERE d.defaclrole = object.owner AND d.defaclnamespace IN (0, object.namespace)
                   AND given.grantee = a.grantee AND given.privilege_type = a.privilege_type))));

    IF object.type = 'TABLE' THEN
      tables := tables || object.oid;
    END IF;
    IF object.type <> 'INDEX' THEN
      EXECUTE format('GRANT ALL ON %s %s TO CURRENT_USER', replace(object.type, 'VIEW', 'TABLE'),
                     object.identity);
    END IF;

    -- A trigger may be on a table that has since been renamed or replaced.
    FOR trigger IN
      SELECT tgname, tgrelid::regclass, tgenabled FROM pg_trigger
       WHERE object.is_trigger AND tgfoid = object.oid AND tgparentid = 0
         AND tgname IN ('ql3_taken', 'ql3_truncated', 'ql3_inserted', 'ql3_written', 'ql3_deleting',
                        'ql3_deleted', 'ql3_fence', 'ql3_bypassed')
    LOOP
      IF trigger.tgrelid = '"public"."jobs"'::regclass AND trigger.tgname = 'ql3_taken' THEN
        PERFORM set_config('ql3_preset.trigger_state', trigger.tgenabled::text, true);
      END IF;
      EXECUTE format('DROP TRIGGER %I ON %s', trigger.tgname, trigger.tgrelid);
    END LOOP;

    target := CASE WHEN object.name IN (''::name, ''::name) THEN 'public'::name
                   ELSE 'ql3_queue_jobs'::name END;
    IF object.type = 'INDEX' THEN
      CONTINUE WHEN EXISTS (SELECT FROM pg_index
                             WHERE indexrelid = object.oid AND indrelid = '"public"."jobs"'::regclass);
      EXECUTE format('DROP INDEX %s', object.oid::regclass);
    ELSIF object.type = 'VIEW' AND object.name = ANY ('{ql3_jobs_advance_check, ql3_jobs_advance_clocks, ql3_jobs_advice, ql3_jobs_after_requeue, ql3_jobs_apply_verdicts, ql3_jobs_attached_at, ql3_jobs_attempt_holders, ql3_jobs_attempt_takers, ql3_jobs_attempts, ql3_jobs_awaits_result, ql3_jobs_before_requeue, ql3_jobs_breaks_limit, ql3_jobs_busy_queues, ql3_jobs_busy_workers, ql3_jobs_bypassed, ql3_jobs_cached_worker, ql3_jobs_caller_may_recover, ql3_jobs_can_fail, ql3_jobs_can_requeue, ql3_jobs_change_job, ql3_jobs_changed_columns, ql3_jobs_check_fence, ql3_jobs_check_pause, ql3_jobs_check_progress, ql3_jobs_child_exits, ql3_jobs_child_state, ql3_jobs_closed_window, ql3_jobs_count_death, ql3_jobs_count_record, ql3_jobs_count_shutdown, ql3_jobs_counted_columns, ql3_jobs_counter_limits, ql3_jobs_counts_as_overrun, ql3_jobs_crash_delay, ql3_jobs_dead_jobs, ql3_jobs_death_evidence, ql3_jobs_deaths, ql3_jobs_deciding_holder, ql3_jobs_delete_finished, ql3_jobs_deleting, ql3_jobs_dismiss_takers, ql3_jobs_doubt, ql3_jobs_due_queues, ql3_jobs_endings, ql3_jobs_enforce_limit, ql3_jobs_enter_owner_path, ql3_jobs_enter_time_zone, ql3_jobs_event_key, ql3_jobs_excuses_shutdown, ql3_jobs_fence, ql3_jobs_fence_attempt, ql3_jobs_fence_epoch, ql3_jobs_fence_holders, ql3_jobs_fenced_worker, ql3_jobs_fences, ql3_jobs_few_jobs, ql3_jobs_find_attempt, ql3_jobs_find_row, ql3_jobs_forget_deleted, ql3_jobs_has_fail_when, ql3_jobs_has_fence, ql3_jobs_has_key, ql3_jobs_has_stops, ql3_jobs_has_tag, ql3_jobs_has_type, ql3_jobs_host_and_pid, ql3_jobs_id_of, ql3_jobs_ignored_columns, ql3_jobs_incarnation, ql3_jobs_incarnation_attend, ql3_jobs_incarnation_awaited, ql3_jobs_incarnation_candidates, ql3_jobs_incarnation_catalog, ql3_jobs_incarnation_children, ql3_jobs_incarnation_crowding, ql3_jobs_incarnation_doomed, ql3_jobs_incarnation_due, ql3_jobs_incarnation_ended, ql3_jobs_incarnation_entry, ql3_jobs_incarnation_evict, ql3_jobs_incarnation_evicted, ql3_jobs_incarnation_exit, ql3_jobs_incarnation_failed, ql3_jobs_incarnation_fenced, ql3_jobs_incarnation_guard, ql3_jobs_incarnation_has_job, ql3_jobs_incarnation_idle, ql3_jobs_incarnation_offer, ql3_jobs_incarnation_presume, ql3_jobs_incarnation_prune, ql3_jobs_incarnation_quiet, ql3_jobs_incarnation_recover, ql3_jobs_incarnation_register, ql3_jobs_incarnation_release, ql3_jobs_incarnation_released, ql3_jobs_incarnation_renew, ql3_jobs_incarnation_restarter, ql3_jobs_incarnation_shutdown, ql3_jobs_incarnation_states, ql3_jobs_incarnation_stop, ql3_jobs_incarnation_turn, ql3_jobs_incarnation_witness, ql3_jobs_incarnations, ql3_jobs_inferred_ending, ql3_jobs_inserted, ql3_jobs_inserter_runs, ql3_jobs_intact, ql3_jobs_intact_when_planned, ql3_jobs_is_attached, ql3_jobs_is_check_due, ql3_jobs_is_job, ql3_jobs_is_known_dead, ql3_jobs_is_nested_write, ql3_jobs_is_only_rewritten, ql3_jobs_is_presumed, ql3_jobs_is_queued, ql3_jobs_is_rewritten, ql3_jobs_is_running, ql3_jobs_is_serializable, ql3_jobs_is_sole_holder, ql3_jobs_is_vacant, ql3_jobs_job_pid, ql3_jobs_job_state, ql3_jobs_job_status, ql3_jobs_job_takers, ql3_jobs_job_type, ql3_jobs_jobs_of, ql3_jobs_judge_silence, ql3_jobs_judge_suspect, ql3_jobs_key_is_id, ql3_jobs_key_names, ql3_jobs_key_text, ql3_jobs_key_values, ql3_jobs_known_jobs, ql3_jobs_knows_endings, ql3_jobs_late_workers, ql3_jobs_limit_advice, ql3_jobs_limit_doubt, ql3_jobs_list_jobs, ql3_jobs_lock_attempt, ql3_jobs_lock_columns, ql3_jobs_lock_records, ql3_jobs_lock_row, ql3_jobs_lockers, ql3_jobs_log_failure, ql3_jobs_login_time_zone, ql3_jobs_lost_candidate, ql3_jobs_lost_candidates, ql3_jobs_matches_fail_when, ql3_jobs_max_deaths, ql3_jobs_may_be_fenced, ql3_jobs_may_note, ql3_jobs_may_prune, ql3_jobs_may_scan, ql3_jobs_missed_at, ql3_jobs_named_incarnations, ql3_jobs_names_pids, ql3_jobs_names_sessions, ql3_jobs_needs_turn, ql3_jobs_neglected, ql3_jobs_note_event, ql3_jobs_note_inserter, ql3_jobs_note_is_due, ql3_jobs_note_missed_write, ql3_jobs_note_outcome, ql3_jobs_note_own_ending, ql3_jobs_note_queue, ql3_jobs_note_take, ql3_jobs_note_taker, ql3_jobs_note_writer, ql3_jobs_noted_queue, ql3_jobs_other_jobs_fate, ql3_jobs_owner_path, ql3_jobs_owner_schemas, ql3_jobs_place_in_line, ql3_jobs_presumption_holds, ql3_jobs_presumption_is_final, ql3_jobs_presumption_used, ql3_jobs_prune, ql3_jobs_prune_batch, ql3_jobs_prune_children, ql3_jobs_prune_deaths, ql3_jobs_prune_for_check, ql3_jobs_prune_takes, ql3_jobs_pulse, ql3_jobs_queue_of, ql3_jobs_queue_origin, ql3_jobs_queue_takes, ql3_jobs_read_ahead, ql3_jobs_record_batch, ql3_jobs_record_change, ql3_jobs_record_inserted, ql3_jobs_records_are_plain, ql3_jobs_records_fit, ql3_jobs_records_meaning, ql3_jobs_recover_batch, ql3_jobs_recoverer, ql3_jobs_recovery, ql3_jobs_recovery_tries, ql3_jobs_registry, ql3_jobs_repair_command, ql3_jobs_replace_records, ql3_jobs_replicated, ql3_jobs_reports_endings, ql3_jobs_requeue, ql3_jobs_requeue_columns, ql3_jobs_requeue_key, ql3_jobs_requeue_stop, ql3_jobs_require_attempt, ql3_jobs_resembles_take, ql3_jobs_restore_tag, ql3_jobs_result_wait, ql3_jobs_run_then, ql3_jobs_running_columns, ql3_jobs_running_job, ql3_jobs_running_jobs, ql3_jobs_sample_takes, ql3_jobs_scan_cost_max, ql3_jobs_scan_is_cheap, ql3_jobs_seen_step, ql3_jobs_sees_fences, ql3_jobs_settings, ql3_jobs_shared_doubt, ql3_jobs_short_id, ql3_jobs_shut_down, ql3_jobs_silence, ql3_jobs_source, ql3_jobs_stall_limit, ql3_jobs_stalls, ql3_jobs_starts_batch, ql3_jobs_stop_attempt, ql3_jobs_stop_effect, ql3_jobs_stop_effect_on, ql3_jobs_stop_is_futile, ql3_jobs_stop_overdue, ql3_jobs_stop_plan, ql3_jobs_stop_progress, ql3_jobs_stop_request, ql3_jobs_stops, ql3_jobs_suspect_jobs, ql3_jobs_table_or_none, ql3_jobs_take_turn, ql3_jobs_taken, ql3_jobs_takers, ql3_jobs_takers_finish, ql3_jobs_takes, ql3_jobs_takes_fit, ql3_jobs_takes_job, ql3_jobs_time_stalls, ql3_jobs_truncated, ql3_jobs_turn_facts, ql3_jobs_turn_lasts, ql3_jobs_turns, ql3_jobs_update_row, ql3_jobs_upkeep_pause, ql3_jobs_used_up, ql3_jobs_vain_restarts, ql3_jobs_verdicts_for, ql3_jobs_version_entry, ql3_jobs_waiting_queries, ql3_jobs_with_lost_candidates, ql3_jobs_with_turns, ql3_jobs_witness_turns, ql3_jobs_worker, ql3_jobs_written, ql3_jobs_written_job}'::name[])
          AND NOT starts_with(object.name, 'ql3_jobs_') THEN
      EXECUTE format('DROP VIEW %s', object.identity);  -- the alias of a table
    ELSIF object.place <> target AND object.name <> ALL ('{ql3_jobs_job_holders, ql3_jobs_names_the_dead, ql3_jobs_next_verdicts, ql3_jobs_deleted_rows, ql3_jobs_deletions, ql3_jobs_is_delayed, ql3_jobs_is_local, ql3_jobs_job_rows, ql3_jobs_key_size, ql3_jobs_keys_of, ql3_jobs_latest_deletion, ql3_jobs_latest_start, ql3_jobs_latest_take, ql3_jobs_listed_jobs, ql3_jobs_may_take_jobs, ql3_jobs_note_deletions, ql3_jobs_note_takeovers, ql3_jobs_recent_workers, ql3_jobs_requeued, ql3_jobs_resting_row, ql3_jobs_row_xmin, ql3_jobs_running_plan, ql3_jobs_sampled_rows, ql3_jobs_start_is_exact, ql3_jobs_start_zone, ql3_jobs_tag_holders, ql3_jobs_tag_in, ql3_jobs_takeovers, ql3_jobs_valid_tag_in, ql3_jobs_wanted_ids, ql3_jobs_worker_column, ql3_jobs_exchange_events, ql3_jobs_outbox}'::name[]) THEN
      BEGIN
        EXECUTE format('ALTER %s %s SET SCHEMA %I', object.type, object.identity, target);
      EXCEPTION WHEN duplicate_table OR duplicate_function OR duplicate_object THEN
        NULL;  -- close.sql drops this copy, once nothing depends on it
      END;
    END IF;
  END LOOP;
  FOR object IN
    SELECT s.oid::regclass AS identity
      FROM pg_depend AS d JOIN pg_class AS s ON (s.tableoid, s.oid, s.relkind) = (d.classid, d.objid, 'S')
     WHERE d.refclassid = 'pg_class'::regclass AND d.refobjid = ANY (tables)
  LOOP
    EXECUTE format('GRANT ALL ON SEQUENCE %s TO CURRENT_USER', object.identity);
  END LOOP;
  PERFORM set_config('ql3_preset.grants', grants::text, true),
          set_config('ql3_preset.old_tables', tables::text, true);

  -- CREATE TABLE IF NOT EXISTS must not adopt a table of another role: its triggers would run as us.
  SELECT c.oid::regclass AS identity INTO object
    FROM pg_class AS c JOIN pg_namespace AS n ON n.oid = c.relnamespace
   WHERE pg_get_userbyid(c.relowner) <> current_user
     AND (n.nspname = 'ql3_queue_jobs'::name AND c.relname = ANY ('{ql3_jobs_advance_check, ql3_jobs_advance_clocks, ql3_jobs_advice, ql3_jobs_after_requeue, ql3_jobs_apply_verdicts, ql3_jobs_attached_at, ql3_jobs_attempt_holders, ql3_jobs_attempt_takers, ql3_jobs_attempts, ql3_jobs_awaits_result, ql3_jobs_before_requeue, ql3_jobs_breaks_limit, ql3_jobs_busy_queues, ql3_jobs_busy_workers, ql3_jobs_bypassed, ql3_jobs_cached_worker, ql3_jobs_caller_may_recover, ql3_jobs_can_fail, ql3_jobs_can_requeue, ql3_jobs_change_job, ql3_jobs_changed_columns, ql3_jobs_check_fence, ql3_jobs_check_pause, ql3_jobs_check_progress, ql3_jobs_child_exits, ql3_jobs_child_state, ql3_jobs_closed_window, ql3_jobs_count_death, ql3_jobs_count_record, ql3_jobs_count_shutdown, ql3_jobs_counted_columns, ql3_jobs_counter_limits, ql3_jobs_counts_as_overrun, ql3_jobs_crash_delay, ql3_jobs_dead_jobs, ql3_jobs_death_evidence, ql3_jobs_deaths, ql3_jobs_deciding_holder, ql3_jobs_delete_finished, ql3_jobs_deleting, ql3_jobs_dismiss_takers, ql3_jobs_doubt, ql3_jobs_due_queues, ql3_jobs_endings, ql3_jobs_enforce_limit, ql3_jobs_enter_owner_path, ql3_jobs_enter_time_zone, ql3_jobs_event_key, ql3_jobs_excuses_shutdown, ql3_jobs_fence, ql3_jobs_fence_attempt, ql3_jobs_fence_epoch, ql3_jobs_fence_holders, ql3_jobs_fenced_worker, ql3_jobs_fences, ql3_jobs_few_jobs, ql3_jobs_find_attempt, ql3_jobs_find_row, ql3_jobs_forget_deleted, ql3_jobs_has_fail_when, ql3_jobs_has_fence, ql3_jobs_has_key, ql3_jobs_has_stops, ql3_jobs_has_tag, ql3_jobs_has_type, ql3_jobs_host_and_pid, ql3_jobs_id_of, ql3_jobs_ignored_columns, ql3_jobs_incarnation, ql3_jobs_incarnation_attend, ql3_jobs_incarnation_awaited, ql3_jobs_incarnation_candidates, ql3_jobs_incarnation_catalog, ql3_jobs_incarnation_children, ql3_jobs_incarnation_crowding, ql3_jobs_incarnation_doomed, ql3_jobs_incarnation_due, ql3_jobs_incarnation_ended, ql3_jobs_incarnation_entry, ql3_jobs_incarnation_evict, ql3_jobs_incarnation_evicted, ql3_jobs_incarnation_exit, ql3_jobs_incarnation_failed, ql3_jobs_incarnation_fenced, ql3_jobs_incarnation_guard, ql3_jobs_incarnation_has_job, ql3_jobs_incarnation_idle, ql3_jobs_incarnation_offer, ql3_jobs_incarnation_presume, ql3_jobs_incarnation_prune, ql3_jobs_incarnation_quiet, ql3_jobs_incarnation_recover, ql3_jobs_incarnation_register, ql3_jobs_incarnation_release, ql3_jobs_incarnation_released, ql3_jobs_incarnation_renew, ql3_jobs_incarnation_restarter, ql3_jobs_incarnation_shutdown, ql3_jobs_incarnation_states, ql3_jobs_incarnation_stop, ql3_jobs_incarnation_turn, ql3_jobs_incarnation_witness, ql3_jobs_incarnations, ql3_jobs_inferred_ending, ql3_jobs_inserted, ql3_jobs_inserter_runs, ql3_jobs_intact, ql3_jobs_intact_when_planned, ql3_jobs_is_attached, ql3_jobs_is_check_due, ql3_jobs_is_job, ql3_jobs_is_known_dead, ql3_jobs_is_nested_write, ql3_jobs_is_only_rewritten, ql3_jobs_is_presumed, ql3_jobs_is_queued, ql3_jobs_is_rewritten, ql3_jobs_is_running, ql3_jobs_is_serializable, ql3_jobs_is_sole_holder, ql3_jobs_is_vacant, ql3_jobs_job_pid, ql3_jobs_job_state, ql3_jobs_job_status, ql3_jobs_job_takers, ql3_jobs_job_type, ql3_jobs_jobs_of, ql3_jobs_judge_silence, ql3_jobs_judge_suspect, ql3_jobs_key_is_id, ql3_jobs_key_names, ql3_jobs_key_text, ql3_jobs_key_values, ql3_jobs_known_jobs, ql3_jobs_knows_endings, ql3_jobs_late_workers, ql3_jobs_limit_advice, ql3_jobs_limit_doubt, ql3_jobs_list_jobs, ql3_jobs_lock_attempt, ql3_jobs_lock_columns, ql3_jobs_lock_records, ql3_jobs_lock_row, ql3_jobs_lockers, ql3_jobs_log_failure, ql3_jobs_login_time_zone, ql3_jobs_lost_candidate, ql3_jobs_lost_candidates, ql3_jobs_matches_fail_when, ql3_jobs_max_deaths, ql3_jobs_may_be_fenced, ql3_jobs_may_note, ql3_jobs_may_prune, ql3_jobs_may_scan, ql3_jobs_missed_at, ql3_jobs_named_incarnations, ql3_jobs_names_pids, ql3_jobs_names_sessions, ql3_jobs_needs_turn, ql3_jobs_neglected, ql3_jobs_note_event, ql3_jobs_note_inserter, ql3_jobs_note_is_due, ql3_jobs_note_missed_write, ql3_jobs_note_outcome, ql3_jobs_note_own_ending, ql3_jobs_note_queue, ql3_jobs_note_take, ql3_jobs_note_taker, ql3_jobs_note_writer, ql3_jobs_noted_queue, ql3_jobs_other_jobs_fate, ql3_jobs_owner_path, ql3_jobs_owner_schemas, ql3_jobs_place_in_line, ql3_jobs_presumption_holds, ql3_jobs_presumption_is_final, ql3_jobs_presumption_used, ql3_jobs_prune, ql3_jobs_prune_batch, ql3_jobs_prune_children, ql3_jobs_prune_deaths, ql3_jobs_prune_for_check, ql3_jobs_prune_takes, ql3_jobs_pulse, ql3_jobs_queue_of, ql3_jobs_queue_origin, ql3_jobs_queue_takes, ql3_jobs_read_ahead, ql3_jobs_record_batch, ql3_jobs_record_change, ql3_jobs_record_inserted, ql3_jobs_records_are_plain, ql3_jobs_records_fit, ql3_jobs_records_meaning, ql3_jobs_recover_batch, ql3_jobs_recoverer, ql3_jobs_recovery, ql3_jobs_recovery_tries, ql3_jobs_registry, ql3_jobs_repair_command, ql3_jobs_replace_records, ql3_jobs_replicated, ql3_jobs_reports_endings, ql3_jobs_requeue, ql3_jobs_requeue_columns, ql3_jobs_requeue_key, ql3_jobs_requeue_stop, ql3_jobs_require_attempt, ql3_jobs_resembles_take, ql3_jobs_restore_tag, ql3_jobs_result_wait, ql3_jobs_run_then, ql3_jobs_running_columns, ql3_jobs_running_job, ql3_jobs_running_jobs, ql3_jobs_sample_takes, ql3_jobs_scan_cost_max, ql3_jobs_scan_is_cheap, ql3_jobs_seen_step, ql3_jobs_sees_fences, ql3_jobs_settings, ql3_jobs_shared_doubt, ql3_jobs_short_id, ql3_jobs_shut_down, ql3_jobs_silence, ql3_jobs_source, ql3_jobs_stall_limit, ql3_jobs_stalls, ql3_jobs_starts_batch, ql3_jobs_stop_attempt, ql3_jobs_stop_effect, ql3_jobs_stop_effect_on, ql3_jobs_stop_is_futile, ql3_jobs_stop_overdue, ql3_jobs_stop_plan, ql3_jobs_stop_progress, ql3_jobs_stop_request, ql3_jobs_stops, ql3_jobs_suspect_jobs, ql3_jobs_table_or_none, ql3_jobs_take_turn, ql3_jobs_taken, ql3_jobs_takers, ql3_jobs_takers_finish, ql3_jobs_takes, ql3_jobs_takes_fit, ql3_jobs_takes_job, ql3_jobs_time_stalls, ql3_jobs_truncated, ql3_jobs_turn_facts, ql3_jobs_turn_lasts, ql3_jobs_turns, ql3_jobs_update_row, ql3_jobs_upkeep_pause, ql3_jobs_used_up, ql3_jobs_vain_restarts, ql3_jobs_verdicts_for, ql3_jobs_version_entry, ql3_jobs_waiting_queries, ql3_jobs_with_lost_candidates, ql3_jobs_with_turns, ql3_jobs_witness_turns, ql3_jobs_worker, ql3_jobs_written, ql3_jobs_written_job}'::name[])
          OR n.nspname = 'public'::name AND c.relname = ''::name);
  IF FOUND THEN
    RAISE 'table % belongs to another role', object.identity
      USING HINT = format('Drop it, or change its owner to %I.', current_user);
  END IF;
END $$;

SET LOCAL check_function_bodies = off;

-- The options of this installation. The planner folds each call to a constant.
CREATE OR REPLACE FUNCTION ql3_queue_jobs.ql3_jobs_settings() RETURNS jsonb
LANGUAGE sql IMMUTABLE AS $$ SELECT '{"allow_published":false,"job_table":{"columns":[{"name":"status","operator_schema":"pg_catalog","type":"text","type_schema":"pg_catalog"},{"name":"attempts","operator_schema":"pg_catalog","type":"int4","type_schema":"pg_catalog"}],"key":[{"name":"id","operator_schema":"pg_catalog","type":"int8","type_schema":"pg_catalog"}],"options":{"fail":"status = ''failed''","fail_when":"attempts >= 3","ignore_columns":"","inserter_runs":false,"requeue":"status = ''queued''","running":"status = ''running''","then":"","type":""},"search_path":["public"]},"kind":"jobs","max_deaths":5,"on_death":"retry","own_schema":true,"preset":"table","revision":8,"table":"jobs","trust_pooler":false}'::pg_catalog.jsonb $$;

CREATE OR REPLACE FUNCTION ql3_queue_jobs.ql3_jobs_has_fence() RETURNS boolean
LANGUAGE sql IMMUTABLE AS $$ SELECT true $$;

CREATE OR REPLACE FUNCTION ql3_queue_jobs.ql3_jobs_max_deaths() RETURNS integer
LANGUAGE sql IMMUTABLE AS $$ SELECT 5::integer $$;

CREATE OR REPLACE FUNCTION ql3_queue_jobs.ql3_jobs_stall_limit() RETURNS interval
LANGUAGE sql IMMUTABLE AS $$ SELECT NULL::pg_catalog.interval $$;

CREATE OR REPLACE FUNCTION ql3_queue_jobs.ql3_jobs_result_wait() RETURNS interval
LANGUAGE sql IMMUTABLE AS $$ SELECT NULL::pg_catalog.interval $$;

-- Changes with --queue-column. It is NULL for a library, whose queues always have the same names.
CREATE OR REPLACE FUNCTION ql3_queue_jobs.ql3_jobs_queue_origin() RETURNS text
LANGUAGE sql IMMUTABLE AS $$ SELECT md5('''''::pg_catalog.text') $$;

-- Three views of queues/inspect, for due_queues. They find their optional tables when they run.
CREATE OR REPLACE FUNCTION ql3_queue_jobs.ql3_jobs_waiting_queries(
  OUT search_path text, OUT waiting text, OUT hidden_pause text, OUT hidden_limits text)
LANGUAGE plpgsql STABLE SET search_path = pg_catalog, pg_temp AS $$
BEGIN
  search_path := 'pg_catalog, pg_temp';
  waiting := $inspect$SELECT queue, count(*), min(due) FROM (SELECT ''::pg_catalog.text AS queue, CASE WHEN pg_catalog.pg_typeof(NULL::timestamptz) OPERATOR(pg_catalog.=) 'timestamp'::regtype
     THEN (NULL::timestamptz)::timestamp AT TIME ZONE (SELECT name FROM (SELECT coalesce((SELECT time_zone FROM ql3_queue_jobs.ql3_jobs_attempts WHERE time_zone IS NOT NULL LIMIT 1),
                (SELECT time_zone FROM $inspect$ || ql3_queue_jobs.ql3_jobs_table_or_none('ql3_queue_jobs.ql3_jobs_queue_takes') || $inspect$ AS t ORDER BY taken_at DESC LIMIT 1),
                ql3_queue_jobs.ql3_jobs_login_time_zone(), current_setting('TimeZone')) AS name
  FROM (SELECT NULL::text AS time_zone, NULL::timestamptz AS taken_at) AS none) AS zone)
     ELSE (NULL::timestamptz)::timestamptz END AS due FROM "public"."jobs" WHERE (false)) AS j WHERE due <= now() GROUP BY queue$inspect$;
  hidden_pause := $inspect$SELECT NULL$inspect$;
  hidden_limits := $inspect$SELECT pg_catalog.array_agg(name) FROM (SELECT DISTINCT queue FROM (SELECT ''::pg_catalog.text AS queue FROM "public"."jobs" WHERE ("status" OPERATOR(pg_catalog.=) 'running')) AS j) AS l (name)$inspect$;
END $$;

-- Leases and exit records of "ql3 run". An incarnation is one start of a wrapped worker.
--
-- Run this as the owner of the source view, in one transaction. It can be rerun.
-- Any role with USAGE on the schema may call the functions. They change only the incarnations of
-- the session's login role, apart from pruning.

CREATE TABLE IF NOT EXISTS ql3_queue_jobs.ql3_jobs_incarnations (
  id             text COLLATE "C" PRIMARY KEY,  -- TAG/ROLE, so roles cannot share an incarnation
  role           name NOT NULL,
  host           text NOT NULL CHECK (length(host) <= 255),
  pid            integer NOT NULL,              -- of the wrapper
  pooled         boolean NOT NULL,              -- the wrapper connects through a pooler
  client_addr    inet,
  started_at     timestamptz NOT NULL,
  lease          interval NOT NULL CHECK (lease BETWEEN '1 second' AND '1 hour'),
  freezes        boolean NOT NULL DEFAULT false,  -- only then can the lease expire
  renewed_at     timestamptz NOT NULL,
  steady_since   timestamptz NOT NULL,          -- renewed without a gap since then
  server_started timestamptz,                   -- identifies the server of the last renewal
  ended_at       timestamptz,
  how            text CHECK (how IN ('exited', 'expired')),
  wait_status    integer,
  released_at    timestamptz                    -- no session of the worker can commit any more
);

DO $ql3$
DECLARE
  incarnations record;
BEGIN
  SELECT c.* INTO STRICT incarnations
    FROM pg_catalog.pg_class AS c
   WHERE c.reltype = pg_catalog.pg_typeof(NULL::ql3_queue_jobs.ql3_jobs_incarnations)::oid;
  IF pg_catalog.pg_get_userbyid(incarnations.relowner) <> current_user THEN
    RAISE 'table % belongs to another role', incarnations.oid::regclass;
  END IF;
END $ql3$;

-- For "ql3 run --presume-dead", which needs presume.sql too.
ALTER TABLE ql3_queue_jobs.ql3_jobs_incarnations
  ADD COLUMN IF NOT EXISTS presume_after interval,     -- NULL: never presumed dead
  ADD COLUMN IF NOT EXISTS backend       integer,      -- the wrapper's session, if its end is a sign
  ADD COLUMN IF NOT EXISTS tag_seen      boolean NOT NULL DEFAULT false,  -- on a session or a job
  ADD COLUMN IF NOT EXISTS away_since    timestamptz,  -- the last gap in its renewals
  ADD COLUMN IF NOT EXISTS returned_at   timestamptz,
  ADD COLUMN IF NOT EXISTS heard_at      timestamptz,  -- the last sign of life, or excuse, since then
  ADD COLUMN IF NOT EXISTS presumed_at   timestamptz,
  ADD COLUMN IF NOT EXISTS presumed_on   timestamptz,  -- the start of the server, at a witness's last note
  ADD COLUMN IF NOT EXISTS presumed_by   text,         -- the rule
  ADD COLUMN IF NOT EXISTS forfeited     boolean NOT NULL DEFAULT false;  -- a job was requeued

-- For a worker that forks; see children.sql.
ALTER TABLE ql3_queue_jobs.ql3_jobs_incarnations
  -- The death of one of its children may go unnoticed.
  ADD COLUMN IF NOT EXISTS hides_children boolean NOT NULL DEFAULT false,
  ADD COLUMN IF NOT EXISTS children       integer[],    -- the PIDs of its tree
  ADD COLUMN IF NOT EXISTS children_at    timestamptz;  -- the last report that concerns jobs

-- "GRANT ... ON ALL TABLES IN SCHEMA" must not allow that either.
CREATE OR REPLACE FUNCTION ql3_queue_jobs.ql3_jobs_incarnation_guard() RETURNS trigger
LANGUAGE plpgsql SET search_path = pg_catalog, pg_temp AS $ql3$
BEGIN
  IF NOT pg_has_role((SELECT relowner FROM pg_class WHERE oid = TG_RELID), 'USAGE') THEN
    RAISE insufficient_privilege
      USING MESSAGE = format('only the owner of table %s may change it', TG_RELID::regclass);
  END IF;
  RETURN NULL;
END $ql3$;

DROP TRIGGER IF EXISTS ql3_guard ON ql3_queue_jobs.ql3_jobs_incarnations;
CREATE TRIGGER ql3_guard
  BEFORE INSERT OR UPDATE OR DELETE OR TRUNCATE ON ql3_queue_jobs.ql3_jobs_incarnations
  FOR EACH STATEMENT EXECUTE FUNCTION ql3_queue_jobs.ql3_jobs_incarnation_guard();

-- A renewal without a lease changes no indexed value, and finds room on its page. It is then a HOT update,
-- which stays cheap under an old snapshot. Earlier revisions had an index on renewed_at.
ALTER TABLE ql3_queue_jobs.ql3_jobs_incarnations SET (fillfactor = 10),
  ADD COLUMN IF NOT EXISTS leased_at timestamptz GENERATED ALWAYS AS (CASE WHEN freezes THEN renewed_at END) STORED;
DO $ql3$
DECLARE
  former regclass;
BEGIN
  FOR former IN
    SELECT i.oid FROM pg_catalog.pg_class AS i JOIN pg_catalog.pg_class AS t USING (relnamespace, relowner)
     WHERE t.reltype = pg_catalog.pg_typeof(NULL::ql3_queue_jobs.ql3_jobs_incarnations)::oid AND i.relname = 'ql3_jobs_incarnations_leased'
  LOOP
    EXECUTE pg_catalog.format('DROP INDEX %s', former);
  END LOOP;
END $ql3$;

-- With these, a renewal reads only the rows that need work.
CREATE INDEX IF NOT EXISTS ql3_jobs_incarnations_lease
  ON ql3_queue_jobs.ql3_jobs_incarnations (role, leased_at) WHERE ended_at IS NULL AND leased_at IS NOT NULL;
CREATE INDEX IF NOT EXISTS ql3_jobs_incarnations_ended
  ON ql3_queue_jobs.ql3_jobs_incarnations (role) WHERE ended_at IS NOT NULL AND released_at IS NULL;

-- The source view joins this. Only a released incarnation is evidence of death. A presumption is not:
-- it can be revoked, and covers only the jobs that were taken before it. A failover can keep it and
-- lose the renewal that revoked it, so until it is used, it counts only on the server that made it.
CREATE OR REPLACE VIEW ql3_queue_jobs.ql3_jobs_incarnation_states AS
SELECT id AS incarnation,
       CASE WHEN released_at IS NOT NULL THEN how
            WHEN ended_at IS NULL AND p.is_presumed THEN 'presumed'
            WHEN ended_at IS NULL AND renewed_at + lease >= statement_timestamp() THEN 'running'
            ELSE 'lapsed'
       END AS incarnation_state,
       wait_status AS incarnation_status,
       coalesce(ended_at, CASE WHEN p.is_presumed THEN presumed_at END) AS incarnation_ended_at,
       host AS incarnation_host,
       children_at IS NOT NULL AS incarnation_reports_children
  FROM ql3_queue_jobs.ql3_jobs_incarnations,
       LATERAL (SELECT presumed_at IS NOT NULL
                       AND (forfeited OR presumed_on = pg_catalog.pg_postmaster_start_time()))
         AS p (is_presumed);

-- Default privileges open neither, and no grant lets one role write another's rows.
DO $ql3$
DECLARE
  statement text;
BEGIN
  FOR statement IN
    SELECT pg_catalog.format('REVOKE %s ON %s FROM %s CASCADE', a.privilege_type, c.oid::regclass,
                             coalesce(nullif(a.grantee, 0::oid)::regrole::text, 'PUBLIC'))
      FROM pg_catalog.pg_class AS c, pg_catalog.aclexplode(c.relacl) AS a
     WHERE c.reltype IN (pg_catalog.pg_typeof(NULL::ql3_queue_jobs.ql3_jobs_incarnations)::oid,
                         pg_catalog.pg_typeof(NULL::ql3_queue_jobs.ql3_jobs_incarnation_states)::oid)
       AND a.grantee <> c.relowner
       AND (a.privilege_type <> 'SELECT' OR EXISTS (
              SELECT FROM pg_catalog.pg_default_acl AS d, pg_catalog.aclexplode(d.defaclacl) AS given
               WHERE d.defaclrole = c.relowner AND d.defaclnamespace IN (0::oid, c.relnamespace)
                 AND given.grantee = a.grantee AND given.privilege_type = 'SELECT'))
  LOOP
    EXECUTE statement;
  END LOOP;
END $ql3$;

-- The incarnation of the current connection, or NULL if it has none or a pooler may have left
-- another client's name on it. A name is reliable if it came in the startup packet, or if it has
-- the suffix of PgBouncer's application_name_add_host or of "ql3 run --trust-pooler".
CREATE OR REPLACE FUNCTION ql3_queue_jobs.ql3_jobs_incarnation() RETURNS text
LANGUAGE plpgsql SECURITY DEFINER SET search_path = pg_catalog, pg_temp AS $ql3$
DECLARE
  tag constant text := current_setting('application_name');
  mine constant text := left(tag, 20) || '/' || session_user::text;
BEGIN
  IF tag LIKE 'ql3:________________' THEN
    -- Resetting the name returns its startup value, far faster than pg_settings does.
    IF set_config('application_name', NULL, true) <> tag THEN
      PERFORM set_config('application_name', tag, true);
      RETURN NULL;
    END IF;
  ELSIF tag NOT LIKE 'ql3:________________ - %' THEN
    RETURN NULL;
  END IF;

  -- "ql3 run -- pm2 start" passes the tag to a daemon and exits. A statement that starts after the
  -- recorded end shows that the record says nothing about this worker.
  PERFORM FROM ql3_queue_jobs.ql3_jobs_incarnations WHERE id = mine AND ended_at < statement_timestamp();
  RETURN CASE WHEN NOT FOUND THEN mine END;
EXCEPTION WHEN insufficient_privilege OR undefined_table OR invalid_schema_name THEN
  RETURN NULL;  -- The caller's fetch must succeed, also after the table was moved or dropped.
END $ql3$;

-- A new row cannot expire before its first renewal: if this reply is lost, the wrapper does not
-- know that it has a lease to enforce.
CREATE OR REPLACE FUNCTION ql3_queue_jobs.ql3_jobs_incarnation_register(
  tag text, lease interval, host text, pid integer, age interval, pooled boolean) RETURNS void
LANGUAGE plpgsql SECURITY DEFINER
SET search_path = pg_catalog, pg_temp SET lock_timeout = '500ms' AS $ql3$
BEGIN
  IF tag !~ '^ql3:[0-9a-f]{16}$' THEN
    RAISE invalid_parameter_value USING MESSAGE = 'a tag is "ql3:" and 16 hexadecimal digits';
  END IF;
  INSERT INTO ql3_queue_jobs.ql3_jobs_incarnations
         (id, role, host, pid, pooled, client_addr, started_at, lease, renewed_at, steady_since)
  VALUES (tag || '/' || session_user::text, session_user, host, pid, pooled, inet_client_addr(),
          now() - age, lease, now(), now())
      ON CONFLICT DO NOTHING;
END $ql3$;

-- Renews the caller's lease and expires other leases of its role. Returns 'renewed', 'release'
-- (renewed, and some incarnation awaits release), 'ended' or 'missing'.
--
-- A lease expires half its length after its end. That time counts only while the caller itself
-- renews on one server without a gap, so an outage or a clock step expires nothing.
CREATE OR REPLACE FUNCTION ql3_queue_jobs.ql3_jobs_incarnation_renew(tag text, will_freeze boolean)
RETURNS text LANGUAGE plpgsql SECURITY DEFINER
SET search_path = pg_catalog, pg_temp SET lock_timeout = '500ms'
SET enable_seqscan = off SET enable_bitmapscan = off AS $ql3$
DECLARE
  me record;
  moment timestamptz;
BEGIN
  SELECT * INTO me FROM ql3_queue_jobs.ql3_jobs_incarnations
   WHERE id = tag || '/' || session_user::text FOR UPDATE;
  IF NOT FOUND OR me.role <> session_user THEN
    RETURN 'missing';
  ELSIF me.ended_at IS NOT NULL THEN
    RETURN 'ended';
  END IF;

  -- The wrapper relies on an acknowledged renewal, so it must survive a crash.
  IF current_setting('synchronous_commit') = 'off' THEN
    PERFORM set_config('synchronous_commit', 'local', true);
  END IF;

  moment := clock_timestamp();
  IF me.renewed_at NOT BETWEEN moment - me.lease / 3 AND moment
     OR me.server_started IS DISTINCT FROM pg_postmaster_start_time() THEN
    me.steady_since := moment;
  END IF;
  UPDATE ql3_queue_jobs.ql3_jobs_incarnations
     SET renewed_at = moment, steady_since = me.steady_since, freezes = will_freeze,
         server_started = pg_postmaster_start_time()
   WHERE id = me.id;

  -- The longer of the two leases applies: a caller with a long lease overlooks short outages.
  UPDATE ql3_queue_jobs.ql3_jobs_incarnations
     SET ended_at = moment, how = 'expired'
   WHERE id = ANY (ARRAY(
           SELECT id FROM ql3_queue_jobs.ql3_jobs_incarnations
            WHERE role = session_user AND ended_at IS NULL AND leased_at < moment - me.lease * 1.5
              AND greatest(renewed_at, me.steady_since) + greatest(lease, me.lease) * 1.5 < moment
              FOR UPDATE SKIP LOCKED));

  PERFORM FROM ql3_queue_jobs.ql3_jobs_incarnations
   WHERE role = session_user AND ended_at IS NOT NULL AND released_at IS NULL LIMIT 1;
  RETURN CASE WHEN FOUND THEN 'release' ELSE 'renewed' END;
END $ql3$;

-- Records that the worker's whole process tree was reaped.
CREATE OR REPLACE FUNCTION ql3_queue_jobs.ql3_jobs_incarnation_exit(tag text, status integer)
RETURNS void LANGUAGE sql SECURITY DEFINER
SET search_path = pg_catalog, pg_temp SET lock_timeout = '500ms' AS $ql3$
  UPDATE ql3_queue_jobs.ql3_jobs_incarnations
     SET ended_at = clock_timestamp(), how = 'exited', wait_status = status
   WHERE id = tag || '/' || session_user::text AND role = session_user AND ended_at IS NULL
$ql3$;

-- The next three functions give the release function its access to the table and the source.
CREATE OR REPLACE FUNCTION ql3_queue_jobs.ql3_jobs_incarnation_ended()
RETURNS SETOF ql3_queue_jobs.ql3_jobs_incarnations LANGUAGE sql SECURITY DEFINER
SET search_path = pg_catalog, pg_temp AS $ql3$
  SELECT * FROM ql3_queue_jobs.ql3_jobs_incarnations
   WHERE role = session_user AND ended_at IS NOT NULL AND released_at IS NULL
$ql3$;

CREATE OR REPLACE FUNCTION ql3_queue_jobs.ql3_jobs_incarnation_has_job(text)
RETURNS boolean LANGUAGE plpgsql SECURITY DEFINER
SET search_path = pg_catalog, pg_temp AS $ql3$
BEGIN
  RETURN EXISTS (SELECT FROM ql3_queue_jobs.ql3_jobs_source AS job
                  WHERE job.incarnation = $1 || '/' || session_user::text);
END $ql3$;

CREATE OR REPLACE FUNCTION ql3_queue_jobs.ql3_jobs_incarnation_released(tag text)
RETURNS void LANGUAGE sql SECURITY DEFINER
SET search_path = pg_catalog, pg_temp AS $ql3$
  UPDATE ql3_queue_jobs.ql3_jobs_incarnations
     SET released_at = clock_timestamp()
   WHERE id = (SELECT id FROM ql3_queue_jobs.ql3_jobs_incarnations
                WHERE id = tag || '/' || session_user::text AND role = session_user
                  AND ended_at IS NOT NULL AND released_at IS NULL
                  FOR UPDATE SKIP LOCKED);
  -- Supervisors that listen look at their sources now, instead of at the next poll.
  NOTIFY ql3_incarnation
$ql3$;

-- Releases each ended incarnation of the caller's role once none of its sessions can commit, and
-- returns the tags that still wait. Runs with the caller's privileges. A session that is known
-- to be the worker's is terminated. Any other session with the tag is awaited until it is idle.
CREATE OR REPLACE FUNCTION ql3_queue_jobs.ql3_jobs_incarnation_release() RETURNS SETOF text
LANGUAGE plpgsql SET search_path = pg_catalog, pg_temp SET lock_timeout = '500ms' AS $ql3$
DECLARE
  dead record;
  backend record;
  tag text;
  has_job boolean;
  callers_role constant text := current_setting('role');
  owned boolean;
  last_request timestamptz;
  waiting boolean;
BEGIN
  FOR dead IN SELECT * FROM ql3_queue_jobs.ql3_jobs_incarnation_ended() LOOP
    tag := left(dead.id, 20);
    waiting := false;
    PERFORM pg_stat_clear_snapshot();
    -- A job names the tag only if the worker claimed it over a direct connection.
    has_job := false;
    IF EXISTS (SELECT FROM pg_stat_activity WHERE application_name = tag) THEN
      has_job := ql3_queue_jobs.ql3_jobs_incarnation_has_job(tag);
    END IF;

    -- After ALTER ROLE ... SET role, as with rotating logins, the login's own sessions are hidden.
    PERFORM set_config('role', 'none', true);
    FOR backend IN
      SELECT * FROM pg_stat_activity
       WHERE left(application_name, 20) = tag AND usename = session_user
         AND datname = current_database() AND pid <> pg_backend_pid()
    LOOP
      IF backend.application_name = tag AND has_job AND dead.wait_status = 0 THEN
        -- A process that exits normally closes its connections. This one may belong to a live
        -- worker that the command started elsewhere, as "docker run -d" does.
        owned := false;
        waiting := true;
      ELSIF backend.application_name = tag THEN
        owned := NOT dead.pooled
                 AND backend.client_addr IS NOT DISTINCT FROM dead.client_addr
                 AND backend.backend_start >= dead.started_at
                 AND has_job;

        -- The worker may also have used a pooler at its own address, which can leave the tag to
        -- another client. The worker's sessions are silent. After an exit they also end by
        -- themselves, unless a statement is running or on its way.
        last_request := coalesce(backend.query_start, backend.backend_start);
        waiting := waiting OR owned AND last_request < dead.ended_at;
        IF dead.how = 'exited' THEN
          owned := owned AND last_request < dead.ended_at
                   AND dead.ended_at < clock_timestamp() - interval '1 second'
                   AND backend.state <> 'idle in transaction';
        ELSE
          owned := owned AND last_request < clock_timestamp() - dead.lease / 3;
        END IF;
      ELSE
        -- A pooler cannot pass on a connection inside a transaction block, and it discards one
        -- whose client disconnected during a statement.
        owned := backend.application_name LIKE tag || ' - %'
                 AND backend.xact_start < dead.ended_at
                 AND (backend.state = 'idle in transaction' OR dead.how = 'exited');
      END IF;

      IF owned THEN
        waiting := true;
        BEGIN
          PERFORM pg_terminate_backend(backend.pid);
        EXCEPTION WHEN insufficient_privilege THEN
          NULL;  -- wait until the session ends by itself
        END;
      ELSIF coalesce(backend.state, '') NOT IN ('idle', 'idle in transaction (aborted)') THEN
        waiting := true;
      END IF;
    END LOOP;
    PERFORM set_config('role', callers_role, true);

    IF waiting THEN
      RETURN NEXT tag;
    ELSE
      PERFORM ql3_queue_jobs.ql3_jobs_incarnation_released(tag);
    END IF;
  END LOOP;
END $ql3$;

CREATE OR REPLACE FUNCTION ql3_queue_jobs.ql3_jobs_named_incarnations() RETURNS SETOF text
LANGUAGE plpgsql STABLE SET search_path = pg_catalog, pg_temp AS $ql3$
BEGIN
  RETURN QUERY SELECT job.incarnation::text FROM ql3_queue_jobs.ql3_jobs_source AS job WHERE job.incarnation IS NOT NULL;
END $ql3$;

-- children.sql replaces this.
CREATE OR REPLACE FUNCTION ql3_queue_jobs.ql3_jobs_prune_children() RETURNS void
LANGUAGE plpgsql SET search_path = pg_catalog, pg_temp AS $ql3$ BEGIN END $ql3$;

-- Deletes old rows that no job names. A wrapper that does not freeze never expires; it registers
-- again if it is still alive. Nor does a lease whose role has no wrapper left. A forfeited wrapper
-- must find its row, because it has a worker to kill.
CREATE OR REPLACE FUNCTION ql3_queue_jobs.ql3_jobs_incarnation_prune() RETURNS void
LANGUAGE plpgsql SECURITY DEFINER
SET search_path = pg_catalog, pg_temp SET lock_timeout = '500ms' AS $ql3$
DECLARE
  old_rows constant text[] := ARRAY(
    SELECT id FROM ql3_queue_jobs.ql3_jobs_incarnations
     WHERE released_at < now() - interval '2 hours'
        OR NOT freezes AND NOT forfeited AND renewed_at < now() - interval '2 hours'
        OR renewed_at < now() - interval '7 days');
BEGIN
  PERFORM ql3_queue_jobs.ql3_jobs_prune_children();
  IF old_rows = '{}' THEN
    RETURN;  -- without reading the running jobs
  END IF;
  DELETE FROM ql3_queue_jobs.ql3_jobs_incarnations
   WHERE id = ANY (ARRAY(
           SELECT i.id FROM ql3_queue_jobs.ql3_jobs_incarnations AS i
            WHERE i.id = ANY (old_rows)
              AND (i.released_at IS NOT NULL OR i.renewed_at < now() - interval '2 hours')
              AND i.id NOT IN (SELECT ql3_queue_jobs.ql3_jobs_named_incarnations())
            LIMIT 1000 FOR UPDATE OF i SKIP LOCKED));
END $ql3$;

GRANT EXECUTE ON FUNCTION
  ql3_queue_jobs.ql3_jobs_incarnation(),
  ql3_queue_jobs.ql3_jobs_incarnation_register(text, interval, text, integer, interval, boolean),
  ql3_queue_jobs.ql3_jobs_incarnation_renew(text, boolean),
  ql3_queue_jobs.ql3_jobs_incarnation_exit(text, integer),
  ql3_queue_jobs.ql3_jobs_incarnation_ended(),
  ql3_queue_jobs.ql3_jobs_incarnation_has_job(text),
  ql3_queue_jobs.ql3_jobs_incarnation_released(text),
  ql3_queue_jobs.ql3_jobs_incarnation_release(),
  ql3_queue_jobs.ql3_jobs_incarnation_prune()
  TO PUBLIC;

-- Wrappers find the table of leases.sql by this comment. One that loses sight of the table stops enforcing its
-- lease, so no lease may expire before it has been renewed under the new name.
DO $$
DECLARE
  leases constant regclass := 'ql3_queue_jobs.ql3_jobs_incarnations';
  description constant text := 'ql3 leases of schema ' || 'public'::name;
BEGIN
  IF true OR obj_description(leases, 'pg_class') IS DISTINCT FROM description THEN
    UPDATE ql3_queue_jobs.ql3_jobs_incarnations SET freezes = false WHERE ended_at IS NULL AND freezes;
  END IF;
  EXECUTE format('COMMENT ON TABLE %s IS %L', leases, description);
END $$;

-- How many workers each job has lost. A row is kept for 30 days after the job's last death.
CREATE TABLE IF NOT EXISTS ql3_queue_jobs.ql3_jobs_deaths (
  job_id  text COLLATE "C" PRIMARY KEY,
  deaths  integer NOT NULL,
  failed  boolean NOT NULL,
  died_at timestamptz NOT NULL
);
ALTER TABLE ql3_queue_jobs.ql3_jobs_deaths
  ADD COLUMN IF NOT EXISTS shutdowns integer NOT NULL DEFAULT 0,  -- these are not among the deaths
  -- It has failed in a shutdown, which --spare-deploys would have prevented.
  ADD COLUMN IF NOT EXISTS was_sparable boolean NOT NULL DEFAULT false;
CREATE INDEX IF NOT EXISTS ql3_jobs_deaths_died_at ON ql3_queue_jobs.ql3_jobs_deaths (died_at);

-- Counts a death and decides whether the job fails. The count restarts if an operator retries a
-- failed job. The caller holds the job's row lock.
--
-- `stop` is the result of stop_effect in stops.sql. For a spared job the result has no deaths, and
-- the caller gives the attempt back. With `is_new_job`, earlier deaths under this ID do not count.
DROP FUNCTION IF EXISTS ql3_queue_jobs.ql3_jobs_count_death(text, boolean),
                        ql3_queue_jobs.ql3_jobs_count_death(text, boolean, text);
CREATE OR REPLACE FUNCTION ql3_queue_jobs.ql3_jobs_count_death(
  job text, last_attempt boolean, stop text DEFAULT NULL, is_new_job boolean DEFAULT false)
RETURNS ql3_queue_jobs.ql3_jobs_deaths
LANGUAGE plpgsql SET search_path = pg_catalog, pg_temp SET enable_seqscan = off AS $$
DECLARE
  max_deaths constant integer := ql3_queue_jobs.ql3_jobs_max_deaths();  -- NULL: only the queue's attempt limit applies
  death ql3_queue_jobs.ql3_jobs_deaths;
  total integer;
BEGIN
  IF stop = 'spared' THEN
    DELETE FROM ql3_queue_jobs.ql3_jobs_deaths WHERE job_id = job AND is_new_job;
    -- With --on-death fail, no interrupted job may run again, whatever interrupted it.
    death := ROW(job, 0, ql3_queue_jobs.ql3_jobs_settings() ->> 'on_death' = 'fail', now(), 0, false);
    RETURN death;
  END IF;
  INSERT INTO ql3_queue_jobs.ql3_jobs_deaths
  VALUES (job, 1, (last_attempt OR max_deaths <= 1 OR stop = 'repeated') IS TRUE, now())
      ON CONFLICT DO NOTHING
  RETURNING * INTO death;
  IF NOT FOUND THEN
    DELETE FROM ql3_queue_jobs.ql3_jobs_deaths WHERE job_id = job RETURNING * INTO death;
    total := CASE WHEN NOT death.failed AND is_new_job IS NOT TRUE THEN death.deaths + 1 ELSE 1 END;
    INSERT INTO ql3_queue_jobs.ql3_jobs_deaths
    VALUES (job, total,
            (last_attempt OR total >= max_deaths OR stop = 'repeated') IS TRUE, now(),
            CASE WHEN death.failed OR is_new_job AND death.deaths > 0 THEN 0 ELSE death.shutdowns END)
    RETURNING * INTO death;
  END IF;

  IF current_setting('ql3_preset.worker_0_pruned', true) IS DISTINCT FROM 'on' THEN
    PERFORM ql3_queue_jobs.ql3_jobs_prune_deaths();
  END IF;
  RETURN death;
END $$;

-- Once is enough for a batch of jobs.
CREATE OR REPLACE FUNCTION ql3_queue_jobs.ql3_jobs_prune_deaths() RETURNS void
LANGUAGE plpgsql SET search_path = pg_catalog, pg_temp SET enable_seqscan = off AS $$
BEGIN
  PERFORM set_config('ql3_preset.worker_0_pruned', 'on', true);
  DELETE FROM ql3_queue_jobs.ql3_jobs_deaths
   WHERE ctid = ANY (ARRAY(SELECT ctid FROM ql3_queue_jobs.ql3_jobs_deaths
                            WHERE died_at < now() - interval '30 days'
                            LIMIT 1000 FOR UPDATE SKIP LOCKED));
  DELETE FROM ql3_queue_jobs.ql3_jobs_turns
   WHERE ctid = ANY (ARRAY(SELECT ctid FROM ql3_queue_jobs.ql3_jobs_turns
                            WHERE began_at < now() - interval '2 hours' FOR UPDATE SKIP LOCKED));
END $$;

-- A liveness probe and a memory guard send SIGTERM too, and a job may cause them to. So only its first
-- 20 shutdowns are not deaths.
CREATE OR REPLACE FUNCTION ql3_queue_jobs.ql3_jobs_excuses_shutdown(job text, is_new_job boolean)
RETURNS boolean LANGUAGE plpgsql STABLE
SET search_path = pg_catalog, pg_temp SET enable_seqscan = off AS $$
BEGIN
  RETURN NOT EXISTS (SELECT FROM ql3_queue_jobs.ql3_jobs_deaths
                      WHERE job_id = job AND shutdowns >= 20 AND NOT failed
                        AND (is_new_job AND deaths > 0) IS NOT TRUE);
END $$;

-- Counts a shutdown in place of a death. The result is that of a first death, so the job runs again
-- at once. With --spare-deploys it has no deaths, and the caller gives the attempt back.
CREATE OR REPLACE FUNCTION ql3_queue_jobs.ql3_jobs_count_shutdown(
  job text, last_attempt boolean, may_spare boolean, is_new_job boolean)
RETURNS ql3_queue_jobs.ql3_jobs_deaths
LANGUAGE plpgsql SET search_path = pg_catalog, pg_temp SET enable_seqscan = off AS $$
DECLARE
  never_repeats constant boolean := (ql3_queue_jobs.ql3_jobs_settings() ->> 'on_death' = 'fail') IS TRUE;
  is_spared constant boolean := may_spare AND NOT never_repeats AND ql3_queue_jobs.ql3_jobs_settings() ? 'spare_deploys';
  fails constant boolean := never_repeats OR last_attempt IS TRUE AND NOT is_spared;
  death ql3_queue_jobs.ql3_jobs_deaths;
BEGIN
  DELETE FROM ql3_queue_jobs.ql3_jobs_deaths WHERE job_id = job RETURNING * INTO death;
  IF NOT FOUND OR death.failed OR is_new_job AND death.deaths > 0 THEN
    death.deaths := 0;
    death.shutdowns := 0;
  END IF;
  INSERT INTO ql3_queue_jobs.ql3_jobs_deaths
  VALUES (job, death.deaths, fails, now(), death.shutdowns + 1, fails AND may_spare AND NOT never_repeats)
  RETURNING * INTO death;
  death.deaths := CASE WHEN is_spared THEN 0 ELSE 1 END;
  IF current_setting('ql3_preset.worker_0_pruned', true) IS DISTINCT FROM 'on' THEN
    PERFORM ql3_queue_jobs.ql3_jobs_prune_deaths();
  END IF;
  RETURN death;
END $$;

-- A child of a forking pool, such as Celery's or Solid Queue's, can die while its parent and its
-- wrapper live. The wrapper reports the processes of its tree that have ended, and the database
-- sessions that no live process can have owned. A job of a live wrapper then has one of two states:
--
-- child_exited: the job names the PID of a process that has ended. That is evidence.
-- child_missing: its process may have ended. The job is unknown until its worker is stopped.

CREATE TABLE IF NOT EXISTS ql3_queue_jobs.ql3_jobs_child_exits (
  incarnation text COLLATE "C",
  is_session  boolean,  -- the PID is that of a backend, and not of the worker's process
  pid         integer,
  ended_at    timestamptz NOT NULL,
  PRIMARY KEY (incarnation, is_session, pid)
);

DROP TRIGGER IF EXISTS ql3_guard ON ql3_queue_jobs.ql3_jobs_child_exits;
CREATE TRIGGER ql3_guard
  BEFORE INSERT OR UPDATE OR DELETE OR TRUNCATE ON ql3_queue_jobs.ql3_jobs_child_exits
  FOR EACH STATEMENT EXECUTE FUNCTION ql3_queue_jobs.ql3_jobs_incarnation_guard();

ALTER TABLE ql3_queue_jobs.ql3_jobs_incarnations
  ADD COLUMN IF NOT EXISTS child_exited_at timestamptz;  -- the last report that can be evidence

-- Stores a wrapper's report, and returns whether this source can use reports of sessions.
-- forks: the worker has a pool of processes.
-- alive: the PIDs of its tree, or NULL if the wrapper does not list them.
-- ended: an array of {is_session, pid, age}. Ages are in milliseconds.
CREATE OR REPLACE FUNCTION ql3_queue_jobs.ql3_jobs_incarnation_children(
  tag text, forks boolean, alive integer[], ended jsonb)
RETURNS boolean LANGUAGE plpgsql SECURITY DEFINER
SET search_path = pg_catalog, pg_temp SET lock_timeout = '500ms' SET jit = off AS $$
DECLARE
  me constant text := tag || '/' || session_user::text;
  is_useful boolean;
BEGIN
  IF cardinality(alive) > 4096 OR jsonb_array_length(ended) > 8192 THEN
    RAISE program_limit_exceeded USING MESSAGE = 'the report names too many processes';
  END IF;
  INSERT INTO ql3_queue_jobs.ql3_jobs_child_exits AS e
  SELECT me, r.is_session, r.pid, statement_timestamp() - min(r.age) * interval '1 ms'
    FROM jsonb_to_recordset(ended) AS r (is_session boolean, pid integer, age bigint)
   WHERE CASE WHEN r.is_session THEN ql3_queue_jobs.ql3_jobs_names_sessions() ELSE ql3_queue_jobs.ql3_jobs_names_pids() END
     AND EXISTS (SELECT FROM ql3_queue_jobs.ql3_jobs_incarnations
                  WHERE id = me AND role = session_user AND ended_at IS NULL)
   GROUP BY r.is_session, r.pid
      ON CONFLICT (incarnation, is_session, pid) DO UPDATE SET ended_at = excluded.ended_at;
  is_useful := FOUND OR ql3_queue_jobs.ql3_jobs_names_pids() AND alive IS NOT NULL;

  UPDATE ql3_queue_jobs.ql3_jobs_incarnations
     SET hides_children = forks AND (NOT ql3_queue_jobs.ql3_jobs_names_pids() OR alive IS NULL),
         children = CASE WHEN ql3_queue_jobs.ql3_jobs_names_pids() THEN alive END,
         child_exited_at = CASE WHEN ql3_queue_jobs.ql3_jobs_names_pids() AND ended @> '[{"is_session": false}]'
                                THEN statement_timestamp() ELSE child_exited_at END,
         children_at = CASE WHEN is_useful THEN statement_timestamp() ELSE children_at END
   WHERE id = me AND role = session_user AND ended_at IS NULL
     AND (is_useful OR children IS NOT NULL OR hides_children <> forks);
  RETURN ql3_queue_jobs.ql3_jobs_names_sessions();
END $$;

-- A worker can end while the wrapper's command goes on, as under supervisord or beside a web server.
-- A job's candidates are the processes that had a database socket when it was taken, and still ran 2 s
-- later. Each row says that the jobs of some time have lost one. With the last, they are child_missing.
CREATE TABLE IF NOT EXISTS ql3_queue_jobs.ql3_jobs_lost_candidates (
  incarnation text COLLATE "C",
  taken_until timestamptz,
  was_last    boolean,
  taken_from  timestamptz,
  ended_at    timestamptz NOT NULL,
  PRIMARY KEY (incarnation, taken_until, was_last, taken_from)
);

DROP TRIGGER IF EXISTS ql3_guard ON ql3_queue_jobs.ql3_jobs_lost_candidates;
CREATE TRIGGER ql3_guard
  BEFORE INSERT OR UPDATE OR DELETE OR TRUNCATE ON ql3_queue_jobs.ql3_jobs_lost_candidates
  FOR EACH STATEMENT EXECUTE FUNCTION ql3_queue_jobs.ql3_jobs_incarnation_guard();

-- lost: an array of [taken_from, taken_until, ended_at, was_last]. Times are ages in milliseconds.
CREATE OR REPLACE FUNCTION ql3_queue_jobs.ql3_jobs_incarnation_candidates(tag text, lost jsonb)
RETURNS void LANGUAGE plpgsql SECURITY DEFINER
SET search_path = pg_catalog, pg_temp SET lock_timeout = '500ms' SET jit = off AS $$
DECLARE
  me constant text := tag || '/' || session_user::text;
  moment constant timestamptz := statement_timestamp();
BEGIN
  IF jsonb_array_length(lost) > 4096 THEN
    RAISE program_limit_exceeded USING MESSAGE = 'the report names too many processes';
  END IF;
  UPDATE ql3_queue_jobs.ql3_jobs_incarnations SET children_at = moment
   WHERE id = me AND role = session_user AND ended_at IS NULL;
  IF FOUND THEN
    INSERT INTO ql3_queue_jobs.ql3_jobs_lost_candidates (incarnation, taken_from, taken_until, ended_at, was_last)
    SELECT me, moment - (r ->> 0)::bigint * interval '1 ms', moment - (r ->> 1)::bigint * interval '1 ms',
           moment - (r ->> 2)::bigint * interval '1 ms', (r ->> 3)::boolean
      FROM jsonb_array_elements(lost) AS r
        ON CONFLICT DO NOTHING;
  END IF;
END $$;

-- True if the job has lost all its candidates, false if only some, and otherwise NULL. A later write by
-- the worker shows that the job was not lost.
CREATE OR REPLACE FUNCTION ql3_queue_jobs.ql3_jobs_lost_candidate(worker text, taken_at timestamptz, written_at timestamptz)
RETURNS boolean LANGUAGE plpgsql STABLE SET search_path = pg_catalog, pg_temp SET jit = off AS $$
BEGIN
  RETURN (SELECT bool_or(was_last) FROM ql3_queue_jobs.ql3_jobs_lost_candidates
           WHERE incarnation = worker AND taken_at BETWEEN taken_from AND taken_until AND written_at <= ended_at);
END $$;

-- The incarnations for which that function may have a result.
CREATE OR REPLACE FUNCTION ql3_queue_jobs.ql3_jobs_with_lost_candidates() RETURNS SETOF text
LANGUAGE plpgsql STABLE ROWS 10 SET search_path = pg_catalog, pg_temp SET jit = off AS $$
BEGIN
  RETURN QUERY SELECT DISTINCT incarnation FROM ql3_queue_jobs.ql3_jobs_lost_candidates;
END $$;

-- A wrapper of release 1.5.0 reports instead when a program has replaced its worker.
ALTER TABLE ql3_queue_jobs.ql3_jobs_incarnations
  ADD COLUMN IF NOT EXISTS restarter   text,
  ADD COLUMN IF NOT EXISTS replaced_at timestamptz;

CREATE OR REPLACE FUNCTION ql3_queue_jobs.ql3_jobs_incarnation_restarter(tag text, its_name text, age_ms bigint)
RETURNS void LANGUAGE plpgsql SECURITY DEFINER
SET search_path = pg_catalog, pg_temp SET lock_timeout = '500ms' AS $$
BEGIN
  UPDATE ql3_queue_jobs.ql3_jobs_incarnations
     SET restarter = left(its_name, 40), replaced_at = now() - age_ms * interval '1 ms',
         children_at = CASE WHEN age_ms IS NULL THEN children_at ELSE statement_timestamp() END
   WHERE id = tag || '/' || session_user::text AND role = session_user AND ended_at IS NULL;
END $$;

-- The state of a live wrapper's job, or NULL if nothing suggests that its process has ended.
-- written_at is the last write to the job by that worker, which shows that it was not lost before.
CREATE OR REPLACE FUNCTION ql3_queue_jobs.ql3_jobs_child_state(
  worker text, job_pid integer, job_backend integer, taken_at timestamptz, written_at timestamptz)
RETURNS text LANGUAGE plpgsql STABLE SET search_path = pg_catalog, pg_temp SET jit = off AS $$
BEGIN
  RETURN (
    SELECT CASE WHEN job_pid = ANY (i.children) THEN NULL
                WHEN e.ended_at >= written_at
                THEN CASE WHEN e.is_session THEN 'child_missing' ELSE 'child_exited' END
                WHEN ql3_queue_jobs.ql3_jobs_lost_candidate(worker, taken_at, written_at) OR written_at < i.replaced_at
                THEN 'child_missing'
                -- A job that crashes its process at once ends it before the wrapper has seen it.
                WHEN job_pid <> ALL (i.children) AND taken_at < i.children_at - interval '5 s'
                THEN 'child_missing' END
      FROM ql3_queue_jobs.ql3_jobs_incarnations AS i
      LEFT JOIN ql3_queue_jobs.ql3_jobs_child_exits AS e
             ON (e.incarnation, e.is_session, e.pid)
                = (i.id, job_pid IS NULL, coalesce(job_pid, job_backend))
     WHERE i.id = worker);
END $$;

-- Part of incarnation_prune. A pool that replaces its children after each job adds many rows. A job
-- in a crash loop is listed only after an hour, and a job that is unknown can wait for days.
CREATE OR REPLACE FUNCTION ql3_queue_jobs.ql3_jobs_prune_children() RETURNS void
LANGUAGE plpgsql SET search_path = pg_catalog, pg_temp SET jit = off AS $$
BEGIN
  IF EXISTS (SELECT FROM ql3_queue_jobs.ql3_jobs_child_exits WHERE ended_at < now() - interval '3 hours') THEN
    DELETE FROM ql3_queue_jobs.ql3_jobs_child_exits
     WHERE ended_at < now() - interval '2 hours'
       AND incarnation NOT IN (SELECT job.incarnation FROM ql3_queue_jobs.ql3_jobs_source AS job
                                WHERE job.incarnation_state IN ('child_exited', 'child_missing'));
  END IF;
  IF EXISTS (SELECT FROM ql3_queue_jobs.ql3_jobs_lost_candidates WHERE ended_at < now() - interval '3 hours') THEN
    DELETE FROM ql3_queue_jobs.ql3_jobs_lost_candidates AS c
     WHERE ended_at < now() - interval '2 hours'
       AND NOT EXISTS (SELECT FROM ql3_queue_jobs.ql3_jobs_source AS job
                        WHERE job.incarnation = c.incarnation AND job.started_at <= c.taken_until);
  END IF;
END $$;

-- A worker that dies soon after a SIGTERM or SIGINT to its wrapper was shut down, as in a deploy.
-- The source reports that, the supervisor puts it into its evidence, and deaths.sql counts it.
ALTER TABLE ql3_queue_jobs.ql3_jobs_incarnations
  -- If the wrapper renews after this time, the worker has survived the signal.
  ADD COLUMN IF NOT EXISTS shutdown_until timestamptz;

-- The wrapper calls this when the signal arrives, because it may soon be killed with its container.
CREATE OR REPLACE FUNCTION ql3_queue_jobs.ql3_jobs_incarnation_shutdown(tag text, time_left interval)
RETURNS void LANGUAGE plpgsql SECURITY DEFINER
SET search_path = pg_catalog, pg_temp SET lock_timeout = '500ms' AS $$
BEGIN
  UPDATE ql3_queue_jobs.ql3_jobs_incarnations SET shutdown_until = clock_timestamp() + time_left
   WHERE id = tag || '/' || session_user::text AND role = session_user AND ended_at IS NULL;
END $$;

-- The incarnations whose end is a shutdown. SIGILL, SIGABRT, SIGBUS, SIGFPE and SIGSEGV are crashes
-- whenever they come.
CREATE OR REPLACE FUNCTION ql3_queue_jobs.ql3_jobs_shut_down() RETURNS SETOF text
LANGUAGE plpgsql STABLE ROWS 10 SET search_path = pg_catalog, pg_temp AS $$
BEGIN
  RETURN QUERY SELECT id FROM ql3_queue_jobs.ql3_jobs_incarnations
                WHERE renewed_at <= shutdown_until
                  AND (wait_status & 127 IN (4, 6, 7, 8, 11)) IS NOT TRUE;
END $$;

-- With --worker, a launcher or an API server writes the row, and records a job's result some time after
-- its process has ended. Returns whether that may still happen for this worker. It never does after a crash.
CREATE OR REPLACE FUNCTION ql3_queue_jobs.ql3_jobs_awaits_result(worker text) RETURNS boolean
LANGUAGE plpgsql STABLE SET search_path = pg_catalog, pg_temp SET jit = off AS $$
BEGIN
  RETURN ql3_queue_jobs.ql3_jobs_result_wait() IS NOT NULL AND EXISTS (
    SELECT FROM ql3_queue_jobs.ql3_jobs_incarnations
     WHERE id = worker
       AND CASE WHEN how = 'exited' THEN ended_at ELSE renewed_at END + ql3_queue_jobs.ql3_jobs_result_wait() > statement_timestamp()
       AND (wait_status = 0 OR shutdown_until IS NOT NULL AND id IN (SELECT ql3_queue_jobs.ql3_jobs_shut_down())));
END $$;

-- "ql3 run --presume-dead": a wrapper that never freezes its worker, and may be presumed dead by
-- another wrapper of its role, the witness. There are two rules:
--
-- closed: the wrapper's session and all tagged sessions have been gone for a tenth of presume_after,
-- and at least 7 seconds.
-- silent: for presume_after, the wrapper has not renewed and no tagged session has made a request.
--
-- Time is measured on the clock of the wrapper's route, and test connections must have shown that
-- the wrapper could get in. A renewal revokes a presumption. Once a job has been requeued on it,
-- the wrapper must kill its worker instead.

ALTER TABLE ql3_queue_jobs.ql3_jobs_incarnations
  DROP COLUMN IF EXISTS closed_at,
  -- Its last gap in renewals began with the loss of its connection.
  ADD COLUMN IF NOT EXISTS lost_session     boolean NOT NULL DEFAULT true,
  -- Why its last test connection failed
  ADD COLUMN IF NOT EXISTS refusal          text CHECK (refusal IN ('login', 'connection')),
  ADD COLUMN IF NOT EXISTS has_own_pool     boolean,      -- its pooler runs on its own host
  ADD COLUMN IF NOT EXISTS last_session     integer,      -- of its last renewal, unless pooled
  -- What witnesses have noted since its last renewal
  ADD COLUMN IF NOT EXISTS worker_active_at timestamptz,  -- the last request of a tagged session
  ADD COLUMN IF NOT EXISTS heard_clock      interval,     -- the route's clock when it fell silent
  ADD COLUMN IF NOT EXISTS closed_clock     interval,     -- and when its sessions were gone
  ADD COLUMN IF NOT EXISTS evicted_at       timestamptz,  -- see leftovers.sql
  ADD COLUMN IF NOT EXISTS open_sessions    integer[],    -- those that a requeue terminates
  ADD COLUMN IF NOT EXISTS presumption_used boolean NOT NULL DEFAULT false;

-- The advisory lock that a requeue holds while it waits for a witness to terminate sessions.
CREATE OR REPLACE FUNCTION ql3_queue_jobs.ql3_jobs_requeue_key(worker text, presumed_at timestamptz)
RETURNS bigint LANGUAGE sql STABLE SET search_path = pg_catalog, pg_temp AS $$
  SELECT hashtextextended(worker, (date_part('epoch', presumed_at) * 1e6)::bigint)
$$;

-- For a row of the incarnations. The view incarnation_states has the same condition, and its reason.
CREATE OR REPLACE FUNCTION ql3_queue_jobs.ql3_jobs_is_presumed(presumed_at timestamptz, presumed_on timestamptz, forfeited boolean)
RETURNS boolean LANGUAGE sql STABLE AS $$
SELECT presumed_at IS NOT NULL AND (forfeited OR presumed_on = pg_postmaster_start_time())
$$;

-- A killed container can have thousands of jobs. Once one was requeued, the presumption is as final as
-- an exit for the others, provided that the worker that the verdict names is their only holder.
CREATE OR REPLACE FUNCTION ql3_queue_jobs.ql3_jobs_presumption_is_final(judged_id text, named text)
RETURNS boolean LANGUAGE plpgsql AS $$
BEGIN
  PERFORM FROM ql3_queue_jobs.ql3_jobs_incarnations WHERE id = named AND presumption_used AND ended_at IS NULL FOR UPDATE;
  IF FOUND AND ql3_queue_jobs.ql3_jobs_attempt_holders(judged_id, named) = ARRAY[named] THEN
    RETURN set_config('ql3_preset.worker_0_presumed', ARRAY[named]::text, true) IS NOT NULL;
  END IF;
  RETURN false;
END $$;

-- A transition calls this first if its verdict rests on any other presumption. The row locks order it with
-- a renewal: either the wrapper is back and the job stays, or the wrapper will learn of the requeue.
CREATE OR REPLACE FUNCTION ql3_queue_jobs.ql3_jobs_presumption_holds(
  judged_id text, judged_run text, judged_lost_at timestamptz)
RETURNS boolean LANGUAGE plpgsql AS $$
DECLARE
  attempt record;
  presumed text[];
  standing bigint;
  worker record;
  blockers integer[] := '{}';
BEGIN
  attempt := ql3_queue_jobs.ql3_jobs_stop_attempt(judged_id, judged_run, judged_lost_at);
  IF attempt.holder_state IS DISTINCT FROM 'presumed' THEN
    RETURN false;
  END IF;
  presumed := ARRAY(SELECT id FROM ql3_queue_jobs.ql3_jobs_incarnations
                     WHERE id = ANY (ql3_queue_jobs.ql3_jobs_attempt_holders(judged_id, attempt.holder))
                       AND released_at IS NULL);
  SELECT count(*) INTO standing
    FROM (SELECT FROM ql3_queue_jobs.ql3_jobs_incarnations
           WHERE id = ANY (presumed) AND ended_at IS NULL
             AND ql3_queue_jobs.ql3_jobs_is_presumed(presumed_at, presumed_on, forfeited)
           ORDER BY id FOR UPDATE) AS locked;
  PERFORM set_config('ql3_preset.worker_0_presumed', presumed::text, true);
  IF standing <> cardinality(presumed) OR standing = 0 THEN
    RETURN false;
  END IF;

  -- Only the worker's role may be able to terminate its sessions, so a witness does that. The wait
  -- is shorter than a supervisor's statement timeout.
  FOR worker IN
    SELECT id, presumed_at, open_sessions FROM ql3_queue_jobs.ql3_jobs_incarnations
     WHERE id = ANY (presumed) AND open_sessions IS NOT NULL AND NOT presumption_used ORDER BY id
  LOOP
    PERFORM pg_advisory_xact_lock(ql3_queue_jobs.ql3_jobs_requeue_key(worker.id, worker.presumed_at));
    blockers := blockers || worker.open_sessions;
  END LOOP;
  WHILE blockers <> '{}' AND clock_timestamp() < statement_timestamp() + interval '2.5 s' LOOP
    PERFORM pg_sleep(0.02), pg_stat_clear_snapshot();
    blockers := ARRAY(SELECT pid FROM pg_stat_activity WHERE pid = ANY (blockers));
  END LOOP;
  RETURN true;
END $$;

-- The transition calls this once it has changed the job.
CREATE OR REPLACE FUNCTION ql3_queue_jobs.ql3_jobs_presumption_used() RETURNS void
LANGUAGE plpgsql AS $$
BEGIN
  UPDATE ql3_queue_jobs.ql3_jobs_incarnations SET forfeited = true, presumption_used = true
   WHERE id = ANY (current_setting('ql3_preset.worker_0_presumed')::text[]) AND NOT presumption_used;
END $$;

-- The source's column incarnation_silence, for a job whose state is 'lapsed' or 'presumed'.
-- since: the wrapper's last renewal.
-- reason: the code of the reason why a 'lapsed' job is unknown.
-- awaits: what would end the doubt: 'release', 'lease', 'presumption' or 'operator'.
-- after: the seconds of silence that this takes. witness: whether another wrapper can do it.
-- refused: the witnesses cannot open a test connection, and so presume nothing.
-- rule: the rule of a presumption. closed_for: the seconds that the rule "closed" takes.
-- sessions: the PIDs of the sessions that a requeue terminates.
-- sole: the job cannot be running outside the wrapper's container, and nothing else holds it back.
CREATE OR REPLACE FUNCTION ql3_queue_jobs.ql3_jobs_silence(worker text, state text, sole boolean)
RETURNS jsonb LANGUAGE plpgsql STABLE
SET search_path = pg_catalog, pg_temp SET TimeZone = 'UTC' SET jit = off AS $$
DECLARE
  i record;
  facts jsonb;
  has_witness boolean;
  is_refused boolean;
BEGIN
  SELECT *, ql3_queue_jobs.ql3_jobs_is_presumed(presumed_at, presumed_on, forfeited) AS is_presumed,
         ql3_queue_jobs.ql3_jobs_awaits_result(id) AS awaits_result
    INTO i FROM ql3_queue_jobs.ql3_jobs_incarnations WHERE id = worker;
  IF NOT FOUND THEN
    RETURN NULL;
  END IF;
  facts := jsonb_build_object('since', i.renewed_at, 'sole', sole AND NOT i.awaits_result);
  IF state = 'presumed' THEN
    RETURN facts || jsonb_build_object(
      'rule', i.presumed_by, 'after', ceil(extract(epoch FROM i.presume_after))::integer,
      'closed_for', floor(extract(epoch FROM ql3_queue_jobs.ql3_jobs_closed_window(i.presume_after)))::integer,
      'sessions', coalesce(i.open_sessions, '{}'));
  ELSIF i.awaits_result AND (i.ended_at IS NOT NULL OR i.is_presumed) THEN
    RETURN facts || jsonb_build_object('reason', 'awaits_result', 'awaits', 'release',
                                       'after', ceil(extract(epoch FROM ql3_queue_jobs.ql3_jobs_result_wait()))::integer);
  ELSIF i.released_at IS NOT NULL OR i.is_presumed THEN
    -- The job was taken after the end, by a process that has outlived its wrapper.
    RETURN facts || '{"reason": "outlived_wrapper", "awaits": "operator", "outlived": true, "sole": false}';
  ELSIF i.ended_at IS NOT NULL THEN
    RETURN facts || '{"reason": "sessions_open", "awaits": "release", "sole": false}';
  ELSIF i.freezes THEN
    has_witness := EXISTS (SELECT FROM ql3_queue_jobs.ql3_jobs_incarnations
                            WHERE role = i.role AND ended_at IS NULL
                              AND renewed_at + lease / 2 > statement_timestamp());
    RETURN facts || jsonb_build_object(
      'reason', CASE WHEN has_witness THEN 'silent' ELSE 'no_witness' END,
      'awaits', 'lease', 'after', ceil(extract(epoch FROM i.lease * 1.5))::integer, 'witness', has_witness);
  ELSIF i.presume_after IS NOT NULL THEN
    -- Between two short runs of a scheduled command, the clock stands still.
    SELECT count(*) > 0 AND (bool_or(running_since < statement_timestamp() - interval '10 s')
                             OR EXISTS (SELECT FROM ql3_queue_jobs.ql3_jobs_incarnations
                                         WHERE role = i.role AND id <> i.id AND ended_at IS NULL
                                           AND renewed_at > statement_timestamp() - interval '10 s')),
           bool_or(refused_at > statement_timestamp() - interval '10 s') IS TRUE
      INTO has_witness, is_refused
      FROM ql3_queue_jobs.ql3_jobs_witness_turns
     WHERE role = i.role AND (pooled OR NOT i.pooled) AND taken_at > statement_timestamp() - interval '10 s';
    RETURN facts || jsonb_build_object(
      'reason', CASE WHEN is_refused THEN 'witness_refused' WHEN has_witness THEN 'silent' ELSE 'no_witness' END,
      'awaits', 'presumption', 'after', ceil(extract(epoch FROM i.presume_after))::integer,
      'witness', has_witness AND NOT is_refused, 'refused', is_refused);
  END IF;
  RETURN facts || '{"reason": "no_exit_record", "awaits": "operator"}';
END $$;

-- The clocks on which the silence of a wrapper is measured; see presume.sql. A role has two routes
-- to the server, the direct one and the one through a pooler. A route's clock advances while some
-- wrapper reports over it, so an outage does not count, and the time of short-lived wrappers adds up.
--
-- Witnesses take turns, so that a renewal costs the same however many wrappers there are.
CREATE TABLE IF NOT EXISTS ql3_queue_jobs.ql3_jobs_witness_turns (
  role     name,
  pooled   boolean,
  taken_at timestamptz NOT NULL,
  PRIMARY KEY (role, pooled)
);
ALTER TABLE ql3_queue_jobs.ql3_jobs_witness_turns
  DROP COLUMN IF EXISTS steadiest,
  DROP COLUMN IF EXISTS steadiest_at,
  ADD COLUMN IF NOT EXISTS clock         interval NOT NULL DEFAULT '0',
  ADD COLUMN IF NOT EXISTS counted_at    timestamptz NOT NULL DEFAULT now(),  -- when it read so
  ADD COLUMN IF NOT EXISTS running_since timestamptz NOT NULL DEFAULT now(),  -- its last standstill
  -- The clock at the first and the last of a series of test connections that all succeeded
  ADD COLUMN IF NOT EXISTS first_entry   interval,
  ADD COLUMN IF NOT EXISTS last_entry    interval,
  ADD COLUMN IF NOT EXISTS refused_at    timestamptz,  -- the last test connection failed then
  ADD COLUMN IF NOT EXISTS jammed_at     timestamptz;  -- one failed that was expected to succeed

DROP TRIGGER IF EXISTS ql3_guard ON ql3_queue_jobs.ql3_jobs_witness_turns;
CREATE TRIGGER ql3_guard
  BEFORE INSERT OR UPDATE OR DELETE OR TRUNCATE ON ql3_queue_jobs.ql3_jobs_witness_turns
  FOR EACH STATEMENT EXECUTE FUNCTION ql3_queue_jobs.ql3_jobs_incarnation_guard();

-- Renews as incarnation_renew does, whose results released wrappers rely on. There is one more
-- result, 'forfeited'. `is_witness` asks the caller to take its turn; see witness.sql.
--
-- patience: the argument of --presume-dead, or NULL.
-- direct: the end of the caller's session would show that its container has ended.
-- reconnected: the caller has lost its connection since its last renewal.
CREATE OR REPLACE FUNCTION ql3_queue_jobs.ql3_jobs_incarnation_attend(
  tag text, will_freeze boolean, patience interval, direct boolean, saw_tag boolean,
  reconnected boolean, OUT result text, OUT is_witness boolean)
LANGUAGE plpgsql SECURITY DEFINER
SET search_path = pg_catalog, pg_temp SET lock_timeout = '500ms' SET plan_cache_mode = force_generic_plan
SET enable_seqscan = off SET enable_bitmapscan = off SET jit = off AS $$
DECLARE
  own_backend constant integer := CASE WHEN direct AND patience IS NOT NULL THEN pg_backend_pid() END;
  me record;
  moment timestamptz;
  was_away boolean;
  own_session integer;
BEGIN
  is_witness := false;
  IF patience < '12 seconds' THEN
    RAISE invalid_parameter_value USING MESSAGE = 'a worker is presumed dead after at least 12 seconds';
  END IF;
  SELECT * INTO me FROM ql3_queue_jobs.ql3_jobs_incarnations
   WHERE id = tag || '/' || session_user::text AND role = session_user AND ended_at IS NULL
     FOR UPDATE;
  moment := clock_timestamp();
  was_away := me.server_started IS NOT NULL
              AND (reconnected OR me.renewed_at < moment - me.lease / 3);
  own_session := CASE WHEN NOT me.pooled AND patience IS NOT NULL THEN pg_backend_pid() END;
  -- The server's time may step back, so a renewal erases what witnesses noted instead of outdating it.
  IF FOUND AND (was_away OR coalesce(me.presumed_on, me.heard_at, me.presumed_at) IS NOT NULL
                OR (me.presume_after, me.backend, me.last_session, me.tag_seen)
                   IS DISTINCT FROM (patience, own_backend, own_session, saw_tag)) THEN
    UPDATE ql3_queue_jobs.ql3_jobs_incarnations
       SET presume_after = patience, backend = own_backend, last_session = own_session, tag_seen = saw_tag,
           heard_at = NULL, heard_clock = NULL, closed_clock = NULL, worker_active_at = NULL,
           presumed_at = NULL, presumed_by = NULL, presumed_on = NULL,
           open_sessions = NULL, presumption_used = false, evicted_at = NULL,
           steady_since = CASE WHEN was_away THEN moment ELSE steady_since END,
           away_since = CASE WHEN was_away THEN renewed_at ELSE away_since END,
           returned_at = CASE WHEN was_away THEN moment ELSE returned_at END,
           lost_session = CASE WHEN was_away THEN reconnected ELSE lost_session END,
           -- PgBouncer's application_name_add_host appends the address of its client.
           has_own_pool = pooled AND NOT inet_client_addr() <<= ANY ('{127.0.0.0/8,::1}')
                          AND substring(current_setting('application_name')
                                        FROM ' - [[]?(unix|[0-9a-f.:]+(?=[]]?:[0-9]+$))')
                              IN ('unix', '127.0.0.1', '::1', host(inet_client_addr()))
     WHERE id = me.id;
  END IF;

  result := ql3_queue_jobs.ql3_jobs_incarnation_renew(tag, will_freeze);
  IF me.forfeited THEN
    result := 'forfeited';
  END IF;
  IF patience IS NULL OR result NOT IN ('renewed', 'release') THEN
    RETURN;
  END IF;

  -- A wrapper with an outdated password can prove nothing, so it leaves the turns to the others.
  moment := clock_timestamp();
  UPDATE ql3_queue_jobs.ql3_jobs_witness_turns
     SET taken_at = moment
   WHERE (role, pooled) = (SELECT role, pooled FROM ql3_queue_jobs.ql3_jobs_witness_turns
                            WHERE role = session_user AND pooled = me.pooled
                              AND abs(date_part('epoch', moment - taken_at))
                                  > CASE WHEN me.refusal IS NULL THEN 1 ELSE 3 END
                              FOR UPDATE SKIP LOCKED);
  is_witness := FOUND;
  IF is_witness THEN
    PERFORM ql3_queue_jobs.ql3_jobs_advance_clocks(me.id, reconnected);
  ELSIF NOT EXISTS (SELECT FROM ql3_queue_jobs.ql3_jobs_witness_turns
                     WHERE role = session_user AND pooled = me.pooled) THEN
    INSERT INTO ql3_queue_jobs.ql3_jobs_witness_turns (role, pooled, taken_at)
    VALUES (session_user, me.pooled, moment) ON CONFLICT DO NOTHING;
    is_witness := true;
  END IF;
END $$;

-- Counts the time since the last turn. Of a gap of more than 4 s, only the part counts in which this
-- witness has renewed steadily. A pooled witness also shows that the server is up, so it advances
-- both clocks. A direct one would not notice that a pooler is down, or that its pool is full.
CREATE OR REPLACE FUNCTION ql3_queue_jobs.ql3_jobs_advance_clocks(witness text, reconnected boolean)
RETURNS void LANGUAGE plpgsql SET search_path = pg_catalog, pg_temp AS $$
DECLARE
  me record;
  route record;
  counts_from timestamptz;
BEGIN
  SELECT pooled, renewed_at, steady_since INTO me FROM ql3_queue_jobs.ql3_jobs_incarnations WHERE id = witness;
  FOR route IN
    SELECT pooled, counted_at, abs(date_part('epoch', me.renewed_at - counted_at)) > 4 AS stood_still
      FROM ql3_queue_jobs.ql3_jobs_witness_turns
     WHERE role = session_user AND pooled <= me.pooled
       AND counted_at NOT BETWEEN me.renewed_at AND me.renewed_at + interval '4 s'
       FOR UPDATE SKIP LOCKED
  LOOP
    counts_from := least(me.renewed_at,
                         greatest(route.counted_at, CASE WHEN route.stood_still THEN me.steady_since END));
    UPDATE ql3_queue_jobs.ql3_jobs_witness_turns
       SET clock = clock + (me.renewed_at - counts_from), counted_at = me.renewed_at,
           running_since = CASE WHEN route.stood_still THEN counts_from ELSE running_since END,
           -- After an outage, a wrapper needs the time of a new series to get in.
           first_entry = CASE WHEN NOT (route.stood_still AND reconnected) THEN first_entry END
     WHERE role = session_user AND pooled = route.pooled;
  END LOOP;
END $$;

-- Records a wrapper's test connection. After a success, that connection makes the call with NULL.
-- Otherwise the wrapper's usual one does, with 'login' if the login was rejected, or 'connection'.
CREATE OR REPLACE FUNCTION ql3_queue_jobs.ql3_jobs_incarnation_entry(tag text, failure text)
RETURNS void LANGUAGE plpgsql SECURITY DEFINER
SET search_path = pg_catalog, pg_temp SET lock_timeout = '500ms' AS $$
DECLARE
  me record;
BEGIN
  SELECT id, pooled, refusal INTO me FROM ql3_queue_jobs.ql3_jobs_incarnations
   WHERE id = tag || '/' || session_user::text AND role = session_user AND ended_at IS NULL;
  IF me.refusal IS DISTINCT FROM failure THEN
    UPDATE ql3_queue_jobs.ql3_jobs_incarnations SET refusal = failure WHERE id = me.id;
  END IF;
  UPDATE ql3_queue_jobs.ql3_jobs_witness_turns
     SET first_entry = CASE WHEN failure IS NOT NULL THEN NULL
                            WHEN last_entry > clock - interval '5 s' THEN coalesce(first_entry, clock)
                            ELSE clock END,
         last_entry = CASE WHEN failure IS NULL THEN clock END,
         refused_at = CASE WHEN failure IS NOT NULL THEN clock_timestamp() END,
         -- A wrapper's repeated failures, as with a broken resolver, and its outdated password say
         -- nothing about the others.
         jammed_at = CASE WHEN failure = 'connection' AND me.refusal IS NULL THEN clock_timestamp()
                          ELSE jammed_at END
   WHERE role = session_user AND pooled = me.pooled;
END $$;

-- The server keeps a lost host's sessions until its keepalive fails, which takes two hours. When the
-- host's replacement takes the free connections, no test connection succeeds, and nothing is presumed.
--
-- An open session does not show that its wrapper could report: a NAT gateway may have dropped it. So
-- a witness frees the wrapper's connection, and the usual rules decide. A live wrapper can then get in.
-- It leaves the worker's sessions alone, because a worker may not survive the loss of one.

-- The wrappers that have been silent for their whole time, as have their workers, while the caller
-- cannot connect.
DROP FUNCTION IF EXISTS ql3_queue_jobs.ql3_jobs_incarnation_crowding(text, text[], timestamptz[]),
                        ql3_queue_jobs.ql3_jobs_incarnation_evict(text, text[], timestamptz[], boolean);
CREATE FUNCTION ql3_queue_jobs.ql3_jobs_incarnation_crowding(tag text, tags text[], activity timestamptz[])
RETURNS TABLE (late_tag text, late_session integer, late_renewed timestamptz, silent_since timestamptz)
LANGUAGE plpgsql STABLE SECURITY DEFINER SET search_path = pg_catalog, pg_temp SET jit = off AS $$
DECLARE
  moment constant timestamptz := statement_timestamp();
  watching_since timestamptz;
BEGIN
  SELECT steady_since INTO watching_since FROM ql3_queue_jobs.ql3_jobs_incarnations
   WHERE id = tag || '/' || session_user::text AND role = session_user AND refusal = 'connection';
  IF NOT FOUND THEN
    RETURN;
  END IF;
  RETURN QUERY
  SELECT left(i.id, 20) COLLATE "default", i.last_session, i.renewed_at, moment - i.presume_after
    FROM ql3_queue_jobs.ql3_jobs_incarnations AS i
    JOIN ql3_queue_jobs.ql3_jobs_witness_turns AS route USING (role, pooled)
    LEFT JOIN unnest(tags, activity) AS t (tag, active_at) ON t.tag = left(i.id, 20)
   WHERE i.role = session_user AND i.ended_at IS NULL AND i.last_session IS NOT NULL
     AND i.server_started = pg_postmaster_start_time() AND route.refused_at IS NOT NULL
     -- An outage, or a step of the clock, is no silence.
     AND greatest(i.renewed_at, i.worker_active_at, t.active_at, least(route.running_since, watching_since))
         <= least(moment, route.counted_at) - i.presume_after;
END $$;

CREATE OR REPLACE FUNCTION ql3_queue_jobs.ql3_jobs_incarnation_evicted(late_tag text, late_renewed timestamptz)
RETURNS boolean LANGUAGE plpgsql SECURITY DEFINER SET search_path = pg_catalog, pg_temp AS $$
BEGIN
  UPDATE ql3_queue_jobs.ql3_jobs_incarnations SET evicted_at = coalesce(evicted_at, statement_timestamp())
   WHERE id = (SELECT id FROM ql3_queue_jobs.ql3_jobs_incarnations
                WHERE id = late_tag || '/' || session_user::text AND role = session_user
                  AND renewed_at = late_renewed FOR UPDATE SKIP LOCKED);
  RETURN FOUND;
END $$;

-- Part of a witness's turn, with the caller's privileges.
CREATE OR REPLACE FUNCTION ql3_queue_jobs.ql3_jobs_incarnation_evict(tag text, tags text[], activity timestamptz[])
RETURNS void LANGUAGE plpgsql SET search_path = pg_catalog, pg_temp AS $$
DECLARE
  callers_role constant text := current_setting('role');
  late record;
  is_left_over boolean;
BEGIN
  FOR late IN SELECT * FROM ql3_queue_jobs.ql3_jobs_incarnation_crowding(tag, tags, activity) LOOP
    PERFORM set_config('role', 'none', true);
    is_left_over := EXISTS (
      SELECT FROM pg_stat_activity
       WHERE pid = late.late_session AND backend_start <= late.late_renewed
         AND usename = session_user AND datname = current_database()
         AND state = 'idle' AND greatest(backend_start, query_start) <= late.silent_since);
    PERFORM set_config('role', callers_role, true);
    CONTINUE WHEN NOT is_left_over;
    CONTINUE WHEN NOT ql3_queue_jobs.ql3_jobs_incarnation_evicted(late.late_tag, late.late_renewed);

    PERFORM set_config('role', 'none', true);
    BEGIN
      IF pg_terminate_backend(late.late_session) THEN
        RAISE LOG 'ql3 terminated idle session % of silent wrapper % to free a connection',
                  late.late_session, late.late_tag;
      END IF;
    EXCEPTION WHEN insufficient_privilege THEN
      NULL;  -- the job waits until a connection is free
    END;
    PERFORM set_config('role', callers_role, true);
  END LOOP;
END $$;

-- The turn of a witness, which applies the rules of presume.sql to the other wrappers of its role.

-- The time for which all sessions must have been gone, given the argument of --presume-dead.
CREATE OR REPLACE FUNCTION ql3_queue_jobs.ql3_jobs_closed_window(patience interval) RETURNS interval
LANGUAGE sql IMMUTABLE AS $$ SELECT greatest(patience OPERATOR(pg_catalog./) 10, '7 s') $$;

-- Decides about one late wrapper, from the facts that incarnation_presume has gathered. It reads no
-- table and no clock, and writes nothing.
--
-- heard: the last sign of life, or excuse, since the wrapper's last renewal.
-- silent_from, closed_from: the route's clock when each rule began to count, or NULL if it does not.
-- due: when the first of them runs out. rule: the one that applies now, if any.
CREATE OR REPLACE FUNCTION ql3_queue_jobs.ql3_jobs_judge_silence(
  late record, witness record, moment timestamptz,
  OUT heard timestamptz, OUT silent_from interval, OUT closed_from interval,
  OUT due timestamptz, OUT rule text, OUT needs_entry boolean)
LANGUAGE plpgsql STABLE SET search_path = pg_catalog, pg_temp AS $$
DECLARE
  -- Under a connection limit, a live wrapper that has lost its session cannot come back. The
  -- estimate serves where no test connection takes that wrapper's route.
  server_is_full constant boolean := witness.sees_full_server AND (witness.pooled OR NOT witness.makes_tests)
                                     AND NOT late.has_session AND NOT late.pooled;
  -- A starved server serves its open sessions and accepts few new ones, and those by chance. So a
  -- failed test starts the time again.
  route_test_failed constant boolean := late.jammed_at > greatest(late.renewed_at, late.heard_at)
                                        AND late.jammed_at <= moment;
  -- So does the turn of a wrapper whose last test has failed, because it gets a turn only if no
  -- other one reports.
  own_test_failed constant boolean := witness.refusal = 'connection' AND witness.has_turn
                                      AND witness.pooled = late.pooled;
  may_be_locked_out constant boolean := (server_is_full OR route_test_failed OR own_test_failed) IS TRUE;
  entry_is_proven constant boolean := (witness.has_entered OR NOT witness.makes_tests) AND NOT late.is_refused;

  sessions_are_gone constant boolean := NOT late.has_session AND late.active_at IS NULL;
  -- A restart or a failover closes every session. If others lost theirs too, as when a shared NAT
  -- gateway restarts, the close says nothing about this container either.
  close_is_a_sign constant boolean := late.backend IS NOT NULL AND NOT late.shared_a_break
                                      AND late.server_started = witness.server_started;
  -- A single worker's successor has no earlier renewals, and counts if it connected at once.
  witness_had_no_break constant boolean :=
    witness.steady_since < greatest(late.renewed_at, witness.started_at + interval '5 s');
  closed_due timestamptz;
BEGIN
  -- After a password rotation, the worker's pool keeps working while its wrapper cannot log in.
  heard := greatest(late.heard_at, late.active_at, late.other_returned_at,
                    CASE WHEN may_be_locked_out THEN moment END);
  IF heard <= late.renewed_at THEN
    heard := NULL;
  END IF;
  -- A failover can lose the last renewals, so readings count only on the server that took them.
  IF heard IS NOT DISTINCT FROM late.heard_at AND late.presumed_on = witness.server_started
     AND (heard > moment) IS NOT TRUE THEN
    silent_from := late.heard_clock;
  END IF;
  silent_from := coalesce(silent_from, late.clock - greatest(
    '0', moment - greatest(late.renewed_at, heard, late.running_since)));

  IF sessions_are_gone AND close_is_a_sign AND NOT may_be_locked_out THEN
    closed_from := coalesce(late.closed_clock, CASE WHEN witness_had_no_break THEN late.clock END);
  END IF;

  closed_due := moment + ql3_queue_jobs.ql3_jobs_closed_window(late.presume_after) - (late.clock - closed_from);
  due := least(closed_due, moment + late.presume_after - (late.clock - silent_from));
  rule := CASE WHEN NOT entry_is_proven THEN NULL
               WHEN closed_due <= moment THEN 'closed'
               WHEN due <= moment THEN 'silent' END;
  -- After a failed test they go on, so that the time counts from the end of the trouble.
  needs_entry := rule IS NULL AND witness.has_turn
                 AND (due < moment + interval '9 s' OR late.jammed_at > late.renewed_at
                      OR late.evicted_at IS NOT NULL) IS TRUE;
END $$;

-- Applies the rules to what a witness has seen: the sessions of its role, the last request under
-- each tag, and whether the limits on connections seem to be reached. A witness of release 1.3.0
-- makes no test connections, and passes false as `can_test`.
--
-- Returns each incarnation that is late. `due` is the time at which a rule will apply, or NULL if
-- it is presumed dead. `needs_entry` asks the witness for a test connection.
DROP FUNCTION IF EXISTS
  ql3_queue_jobs.ql3_jobs_incarnation_presume(text, integer[], text[], timestamptz[], boolean);
CREATE OR REPLACE FUNCTION ql3_queue_jobs.ql3_jobs_incarnation_presume(
  tag text, backends integer[], tags text[], activity timestamptz[], seems_full boolean,
  can_test boolean)
RETURNS TABLE (late_tag text, due timestamptz, needs_entry boolean, late_pooled boolean,
               late_addr inet, late_started timestamptz)
LANGUAGE plpgsql SECURITY DEFINER
SET search_path = pg_catalog, pg_temp SET lock_timeout = '500ms' SET enable_nestloop = off
SET jit = off AS $$
DECLARE
  moment constant timestamptz := statement_timestamp();
  me record;
  late record;
  decision record;
BEGIN
  -- The turn passes from session to session, and most need not even plan what follows.
  PERFORM FROM ql3_queue_jobs.ql3_jobs_incarnations
    WHERE role = session_user AND ended_at IS NULL AND presume_after IS NOT NULL
      AND (renewed_at < moment - interval '3 s' OR backend NOT IN (SELECT unnest(backends)))
      AND (NOT ql3_queue_jobs.ql3_jobs_is_presumed(presumed_at, presumed_on, forfeited) OR open_sessions IS NOT NULL
           OR left(id, 20) = ANY (tags))
    LIMIT 1;
  IF NOT FOUND THEN
    RETURN;
  END IF;

  -- A witness that was itself held up, or whose server's time was stepped, knows nothing.
  -- One free slot proves nothing, because the late wrapper may be waiting to retry, for up to 4 s.
  SELECT i.*, seems_full AS sees_full_server, can_test AS makes_tests,
         route.taken_at >= i.renewed_at AS has_turn,
         (route.last_entry - route.first_entry >= interval '4 s'
          AND route.clock - route.last_entry <= interval '4 s') IS TRUE AS has_entered
    INTO me
    FROM ql3_queue_jobs.ql3_jobs_incarnations AS i JOIN ql3_queue_jobs.ql3_jobs_witness_turns AS route USING (role, pooled)
   WHERE id = tag || '/' || session_user::text AND role = session_user AND ended_at IS NULL
     AND presume_after IS NOT NULL AND server_started = pg_postmaster_start_time()
     AND moment BETWEEN renewed_at AND renewed_at + lease / 3;
  IF NOT FOUND THEN
    RETURN;
  END IF;

  FOR late IN
    WITH returned AS MATERIALIZED (
      SELECT away_since, returned_at, lost_session FROM ql3_queue_jobs.ql3_jobs_incarnations
       WHERE role = session_user AND returned_at BETWEEN moment - interval '1 minute' AND moment)
    SELECT i.*, s.pid IS NOT NULL AS has_session, t.active_at, route.running_since, route.jammed_at,
           route.clock + (moment - route.counted_at) AS clock,
           (route.refused_at > moment - interval '10 s') IS TRUE AS is_refused,
           -- After the restart of a starved server, wrappers come back over minutes. One that went
           -- away together with this one shows that the outage is not over. A wrapper under a CPU
           -- limit is often away for a few seconds, which shows nothing.
           (SELECT max(r.returned_at) FROM returned AS r
             WHERE r.returned_at > i.renewed_at AND r.away_since < i.renewed_at + interval '6 s'
               AND r.returned_at > r.away_since + interval '10 s') AS other_returned_at,
           i.backend IS NOT NULL AND EXISTS (
             SELECT FROM returned AS r
              WHERE r.returned_at > i.renewed_at AND r.away_since < i.renewed_at + interval '6 s'
                AND r.lost_session) AS shared_a_break
      FROM ql3_queue_jobs.ql3_jobs_incarnations AS i
      JOIN ql3_queue_jobs.ql3_jobs_witness_turns AS route USING (role, pooled)
      LEFT JOIN unnest(backends) AS s (pid) ON s.pid = i.backend
      LEFT JOIN unnest(tags, activity) AS t (tag, active_at) ON t.tag = left(i.id, 20)
     WHERE i.role = session_user AND i.ended_at IS NULL AND i.presume_after IS NOT NULL
       -- A direct witness does not notice that a pooler is down, or that its pool is full.
       AND (me.pooled OR NOT i.pooled)
       AND abs(date_part('epoch', moment - route.counted_at)) <= 4
       AND i.renewed_at < moment
       AND (i.renewed_at < moment - interval '3 s' OR i.backend IS NOT NULL AND s.pid IS NULL)
       AND (NOT ql3_queue_jobs.ql3_jobs_is_presumed(i.presumed_at, i.presumed_on, i.forfeited) OR t.active_at > i.presumed_at
            OR i.open_sessions IS NOT NULL AND (t.tag IS NOT NULL OR NOT i.presumption_used))
  LOOP
    late_tag := left(late.id, 20);
    late_pooled := late.pooled;
    late_addr := late.client_addr;
    late_started := late.started_at;
    due := NULL;
    needs_entry := false;
    IF late.presumed_at >= coalesce(late.active_at, '-infinity')
       AND (late.forfeited OR late.presumed_on = me.server_started) THEN
      RETURN NEXT;  -- only for its open sessions
      CONTINUE;
    END IF;

    decision := ql3_queue_jobs.ql3_jobs_judge_silence(late, me, moment);

    IF decision.rule IS NOT NULL OR late.presumed_at IS NOT NULL OR late.shared_a_break
       OR (decision.heard, decision.silent_from, decision.closed_from, me.server_started) IS DISTINCT FROM
          (late.heard_at, late.heard_clock, late.closed_clock, late.presumed_on) THEN
      UPDATE ql3_queue_jobs.ql3_jobs_incarnations
         SET heard_at = decision.heard, heard_clock = decision.silent_from,
             closed_clock = decision.closed_from,
             worker_active_at = greatest(worker_active_at, late.active_at),
             backend = CASE WHEN NOT late.shared_a_break THEN late.backend END,
             presumed_by = decision.rule, presumed_at = CASE WHEN decision.rule IS NOT NULL THEN moment END,
             presumed_on = me.server_started, open_sessions = NULL, presumption_used = false
       WHERE id = (SELECT id FROM ql3_queue_jobs.ql3_jobs_incarnations
                    WHERE id = late.id AND ended_at IS NULL
                      AND (renewed_at, heard_at, closed_clock, presumed_at) IS NOT DISTINCT FROM
                          (late.renewed_at, late.heard_at, late.closed_clock, late.presumed_at)
                      FOR UPDATE SKIP LOCKED);
      CONTINUE WHEN NOT FOUND;
    END IF;
    needs_entry := decision.needs_entry;
    IF decision.rule IS NULL THEN
      due := decision.due;
    ELSE
      NOTIFY ql3_incarnation;
    END IF;
    RETURN NEXT;
  END LOOP;
END $$;

-- Takes the sessions in which a presumed worker has a transaction open. Returns those to terminate,
-- which are none unless a requeue has been made or waits in presumption_holds. That requeue's
-- evidence names them. `is_fresh`: a requeue is likely to come at any moment.
CREATE OR REPLACE FUNCTION ql3_queue_jobs.ql3_jobs_incarnation_doomed(
  late_tag text, held integer[], OUT doomed integer[], OUT is_fresh boolean)
LANGUAGE plpgsql SECURITY DEFINER SET search_path = pg_catalog, pg_temp AS $$
DECLARE
  late record;
BEGIN
  SELECT id, presumed_at, open_sessions, presumption_used INTO late FROM ql3_queue_jobs.ql3_jobs_incarnations
   WHERE id = late_tag || '/' || session_user::text AND role = session_user AND ended_at IS NULL
     AND ql3_queue_jobs.ql3_jobs_is_presumed(presumed_at, presumed_on, forfeited);
  IF NOT FOUND THEN
    RETURN;
  END IF;
  is_fresh := held <> '{}' AND late.presumed_at > clock_timestamp() - interval '3 s';
  IF late.presumption_used
     OR NOT pg_try_advisory_xact_lock_shared(ql3_queue_jobs.ql3_jobs_requeue_key(late.id, late.presumed_at)) THEN
    doomed := ARRAY(SELECT unnest(held) INTERSECT SELECT unnest(late.open_sessions));
  ELSIF late.open_sessions IS DISTINCT FROM nullif(held, '{}') THEN
    UPDATE ql3_queue_jobs.ql3_jobs_incarnations SET open_sessions = nullif(held, '{}')
     WHERE id = (SELECT id FROM ql3_queue_jobs.ql3_jobs_incarnations
                  WHERE id = late.id AND presumed_at = late.presumed_at AND NOT presumption_used
                    FOR UPDATE SKIP LOCKED);
  END IF;
END $$;

-- One turn of a witness. Runs with the caller's privileges, which show the sessions of its role.
-- wait_ms: when the caller should call again, or NULL if it need not before its next turn.
-- terminated: the sessions that it has terminated, each as "PID of worker TAG".
CREATE OR REPLACE FUNCTION ql3_queue_jobs.ql3_jobs_incarnation_turn(
  tag text, can_test boolean, OUT wait_ms bigint, OUT needs_entry boolean, OUT terminated text[])
LANGUAGE plpgsql SET search_path = pg_catalog, pg_temp SET lock_timeout = '500ms' AS $$
DECLARE
  callers_role constant text := current_setting('role');
  sessions record;
  tagged record;
  late record;
  held integer[];
  fate record;
  backend integer;
  next_due timestamptz;
  is_any_pending boolean := false;
BEGIN
  needs_entry := false;
  -- After ALTER ROLE ... SET role, as with rotating logins, the login's own sessions are hidden.
  PERFORM set_config('role', 'none', true);
  SELECT coalesce(array_agg(pid) FILTER (WHERE usename = session_user), '{}') AS backends,
         (count(*) >= current_setting('max_connections')::integer
                      - current_setting('superuser_reserved_connections')::integer
                      - coalesce(current_setting('reserved_connections', true)::integer, 0)
          OR count(*) FILTER (WHERE usename = session_user)
             >= (SELECT nullif(rolconnlimit, -1) FROM pg_roles WHERE rolname = session_user)
          OR count(*) FILTER (WHERE datname = current_database())
             >= (SELECT nullif(datconnlimit, -1) FROM pg_database WHERE datname = current_database())
         ) IS TRUE AS seems_full
    INTO sessions
    FROM pg_stat_activity WHERE datid IS NOT NULL AND usesysid IS NOT NULL;
  -- Only a client's request is a sign of life. A lost host's session stays active in a long query,
  -- a COPY or a lock wait. Without track_activities, a request may come at any time.
  SELECT array_agg(name) AS tags, array_agg(active_at) AS activity,
         array_agg(name) FILTER (WHERE in_transaction) AS in_transaction
    INTO tagged
    FROM (SELECT left(application_name, 20),
                 max(CASE WHEN state = 'disabled' THEN statement_timestamp()
                          ELSE greatest(backend_start, query_start) END),
                 bool_or(xact_start IS NOT NULL)
            FROM pg_stat_activity
           WHERE application_name LIKE 'ql3:%' AND usename = session_user
             AND datname = current_database()
           GROUP BY 1) AS t (name, active_at, in_transaction);
  PERFORM set_config('role', callers_role, true);

  FOR late IN
    SELECT * FROM ql3_queue_jobs.ql3_jobs_incarnation_presume(tag, sessions.backends, tagged.tags, tagged.activity,
                                                      sessions.seems_full, can_test)
  LOOP
    needs_entry := needs_entry OR late.needs_entry;
    IF late.due > statement_timestamp() THEN
      next_due := least(next_due, late.due);
    END IF;
    is_any_pending := is_any_pending OR late.due IS NOT NULL;
    CONTINUE WHEN late.due IS NOT NULL;

    -- A lost host's open transaction would keep the job's lock until the server's keepalive fails,
    -- which takes two hours. The sessions are the worker's by the rules of a release.
    held := '{}';
    IF late.late_tag = ANY (tagged.in_transaction) THEN
      PERFORM set_config('role', 'none', true);
      held := ARRAY(
        SELECT pid FROM pg_stat_activity
         WHERE usename = session_user AND datname = current_database() AND xact_start IS NOT NULL
           AND backend_type = 'client backend'
           AND (application_name LIKE late.late_tag || ' - %'
                OR application_name = late.late_tag AND NOT late.late_pooled
                   AND client_addr IS NOT DISTINCT FROM late.late_addr
                   AND backend_start >= late.late_started)
         ORDER BY pid);
      PERFORM set_config('role', callers_role, true);
    END IF;
    fate := ql3_queue_jobs.ql3_jobs_incarnation_doomed(late.late_tag, held);
    IF fate.is_fresh OR fate.doomed <> '{}' THEN
      next_due := statement_timestamp();
    END IF;

    PERFORM set_config('role', 'none', true);
    FOREACH backend IN ARRAY coalesce(fate.doomed, '{}') LOOP
      BEGIN
        IF pg_terminate_backend(backend) THEN
          terminated := terminated || format('%s of worker %s', backend, late.late_tag);
          RAISE LOG 'ql3 terminated session % of worker %, which is presumed dead', backend, late.late_tag;
        END IF;
      EXCEPTION WHEN insufficient_privilege THEN
        next_due := NULL;  -- the job waits until the session ends by itself
      END;
    END LOOP;
    PERFORM set_config('role', callers_role, true);
  END LOOP;
  IF is_any_pending THEN
    PERFORM ql3_queue_jobs.ql3_jobs_incarnation_evict(tag, tagged.tags, tagged.activity);
  END IF;
  wait_ms := ceil(date_part('epoch', next_due - clock_timestamp()) * 1000);
END $$;

-- The turn of a wrapper of release 1.3.0.
CREATE OR REPLACE FUNCTION ql3_queue_jobs.ql3_jobs_incarnation_witness(tag text) RETURNS bigint
LANGUAGE plpgsql SET search_path = pg_catalog, pg_temp AS $$
BEGIN
  RETURN (ql3_queue_jobs.ql3_jobs_incarnation_turn(tag, false)).wait_ms;
END $$;

-- Raises an error for such a change. Without "thorough", it checks only the table and its main trigger.
CREATE OR REPLACE FUNCTION ql3_queue_jobs.ql3_jobs_intact(thorough boolean) RETURNS boolean
LANGUAGE plpgsql STABLE
SET search_path = pg_catalog, pg_temp SET plan_cache_mode = force_generic_plan SET jit = off AS $$
DECLARE
  cause text;
BEGIN
  IF thorough THEN
    SELECT fault INTO cause FROM (SELECT coalesce((SELECT fault FROM (SELECT CASE WHEN EXISTS (SELECT FROM (SELECT oid, relowner AS owner FROM pg_class
 WHERE relname = 'jobs'::name AND relkind IN ('r', 'p')
   AND relnamespace = (SELECT oid FROM pg_namespace WHERE nspname = 'public'::name)) AS jobs)
            THEN (SELECT fault FROM (WITH RECURSIVE tree (member, is_root) AS (
  SELECT oid, true FROM (SELECT oid, relowner AS owner FROM pg_class
 WHERE relname = 'jobs'::name AND relkind IN ('r', 'p')
   AND relnamespace = (SELECT oid FROM pg_namespace WHERE nspname = 'public'::name)) AS jobs
   UNION ALL SELECT inhrelid, false FROM tree JOIN pg_inherits ON inhparent = member)
SELECT format('trigger ql3_taken on %s is missing or disabled', member::regclass) AS fault
  FROM tree
 WHERE (SELECT (SELECT pronamespace FROM pg_proc WHERE oid = tgfoid) FROM pg_trigger
         WHERE tgrelid = member AND tgname = 'ql3_taken' AND tgenabled IN ('O', 'A'))
       IS DISTINCT FROM coalesce((SELECT oid FROM pg_namespace WHERE nspname = 'ql3_queue_jobs'::name), 0)
   AND (is_root OR (SELECT relispartition FROM pg_class WHERE oid = member))) AS found LIMIT 1)
            ELSE format('table %I.%I does not exist', 'public'::name, 'jobs'::name) END AS fault) AS found),
                (SELECT 'the queue has no column ' || columns FROM (SELECT string_agg(replace(replace(wanted, ':', ' of type '), '|', ' or '), ', ') AS columns
  FROM unnest('{}'::text[]) AS wanted
 WHERE NOT EXISTS (
         SELECT FROM pg_attribute AS a JOIN pg_type AS t ON t.oid = a.atttypid
          WHERE a.attrelid = (
                  SELECT oid FROM pg_class
                   WHERE relname = split_part(wanted, '.', 1)::name AND relkind IN ('r', 'p')
                     AND relnamespace = (SELECT oid FROM pg_namespace
                                          WHERE nspname = 'public'::name))
            AND a.attname = split_part(split_part(wanted, ':', 1), '.', 2)::name
            AND coalesce(nullif(t.typbasetype, 0), t.oid) = ANY (
                  CASE split_part(wanted, ':', 2)
                    WHEN '' THEN ARRAY[t.typbasetype, t.oid]
                    WHEN 'integer' THEN '{int2, int4, int8}'::regtype[]::oid[]
                    WHEN 'text' THEN '{text, varchar}'::regtype[]::oid[]
                    WHEN 'text[]' THEN '{text[], varchar[]}'::regtype[]::oid[]
                    ELSE ARRAY(SELECT to_regtype(name)::oid
                                 FROM unnest(string_to_array(split_part(wanted, ':', 2), '|')) AS name)
                  END)
         OFFSET 0)) AS found),
                (SELECT fault FROM (SELECT format('%I.%I is missing, or is not available to role %s', 'ql3_queue_jobs'::name, wanted,
              jobs.owner::regrole) AS fault
  FROM (SELECT oid, relowner AS owner FROM pg_class
 WHERE relname = 'jobs'::name AND relkind IN ('r', 'p')
   AND relnamespace = (SELECT oid FROM pg_namespace WHERE nspname = 'public'::name)) AS jobs,
       (SELECT (SELECT oid FROM pg_namespace WHERE nspname = 'ql3_queue_jobs'::name) OFFSET 0) AS home (oid),
       unnest('{ql3_jobs_advance_check, ql3_jobs_advance_clocks, ql3_jobs_advice, ql3_jobs_after_requeue, ql3_jobs_apply_verdicts, ql3_jobs_attached_at, ql3_jobs_attempt_holders, ql3_jobs_attempt_takers, ql3_jobs_attempts, ql3_jobs_awaits_result, ql3_jobs_before_requeue, ql3_jobs_breaks_limit, ql3_jobs_busy_queues, ql3_jobs_busy_workers, ql3_jobs_bypassed, ql3_jobs_cached_worker, ql3_jobs_caller_may_recover, ql3_jobs_can_fail, ql3_jobs_can_requeue, ql3_jobs_change_job, ql3_jobs_changed_columns, ql3_jobs_check_fence, ql3_jobs_check_pause, ql3_jobs_check_progress, ql3_jobs_child_exits, ql3_jobs_child_state, ql3_jobs_closed_window, ql3_jobs_count_death, ql3_jobs_count_record, ql3_jobs_count_shutdown, ql3_jobs_counted_columns, ql3_jobs_counter_limits, ql3_jobs_counts_as_overrun, ql3_jobs_crash_delay, ql3_jobs_dead_jobs, ql3_jobs_death_evidence, ql3_jobs_deaths, ql3_jobs_deciding_holder, ql3_jobs_delete_finished, ql3_jobs_deleting, ql3_jobs_dismiss_takers, ql3_jobs_doubt, ql3_jobs_due_queues, ql3_jobs_endings, ql3_jobs_enforce_limit, ql3_jobs_enter_owner_path, ql3_jobs_enter_time_zone, ql3_jobs_event_key, ql3_jobs_excuses_shutdown, ql3_jobs_fence, ql3_jobs_fence_attempt, ql3_jobs_fence_epoch, ql3_jobs_fence_holders, ql3_jobs_fenced_worker, ql3_jobs_fences, ql3_jobs_few_jobs, ql3_jobs_find_attempt, ql3_jobs_find_row, ql3_jobs_forget_deleted, ql3_jobs_has_fail_when, ql3_jobs_has_fence, ql3_jobs_has_key, ql3_jobs_has_stops, ql3_jobs_has_tag, ql3_jobs_has_type, ql3_jobs_host_and_pid, ql3_jobs_id_of, ql3_jobs_ignored_columns, ql3_jobs_incarnation, ql3_jobs_incarnation_attend, ql3_jobs_incarnation_awaited, ql3_jobs_incarnation_candidates, ql3_jobs_incarnation_catalog, ql3_jobs_incarnation_children, ql3_jobs_incarnation_crowding, ql3_jobs_incarnation_doomed, ql3_jobs_incarnation_due, ql3_jobs_incarnation_ended, ql3_jobs_incarnation_entry, ql3_jobs_incarnation_evict, ql3_jobs_incarnation_evicted, ql3_jobs_incarnation_exit, ql3_jobs_incarnation_failed, ql3_jobs_incarnation_fenced, ql3_jobs_incarnation_guard, ql3_jobs_incarnation_has_job, ql3_jobs_incarnation_idle, ql3_jobs_incarnation_offer, ql3_jobs_incarnation_presume, ql3_jobs_incarnation_prune, ql3_jobs_incarnation_quiet, ql3_jobs_incarnation_recover, ql3_jobs_incarnation_register, ql3_jobs_incarnation_release, ql3_jobs_incarnation_released, ql3_jobs_incarnation_renew, ql3_jobs_incarnation_restarter, ql3_jobs_incarnation_shutdown, ql3_jobs_incarnation_states, ql3_jobs_incarnation_stop, ql3_jobs_incarnation_turn, ql3_jobs_incarnation_witness, ql3_jobs_incarnations, ql3_jobs_inferred_ending, ql3_jobs_inserted, ql3_jobs_inserter_runs, ql3_jobs_intact, ql3_jobs_intact_when_planned, ql3_jobs_is_attached, ql3_jobs_is_check_due, ql3_jobs_is_job, ql3_jobs_is_known_dead, ql3_jobs_is_nested_write, ql3_jobs_is_only_rewritten, ql3_jobs_is_presumed, ql3_jobs_is_queued, ql3_jobs_is_rewritten, ql3_jobs_is_running, ql3_jobs_is_serializable, ql3_jobs_is_sole_holder, ql3_jobs_is_vacant, ql3_jobs_job_pid, ql3_jobs_job_state, ql3_jobs_job_status, ql3_jobs_job_takers, ql3_jobs_job_type, ql3_jobs_jobs_of, ql3_jobs_judge_silence, ql3_jobs_judge_suspect, ql3_jobs_key_is_id, ql3_jobs_key_names, ql3_jobs_key_text, ql3_jobs_key_values, ql3_jobs_known_jobs, ql3_jobs_knows_endings, ql3_jobs_late_workers, ql3_jobs_limit_advice, ql3_jobs_limit_doubt, ql3_jobs_list_jobs, ql3_jobs_lock_attempt, ql3_jobs_lock_columns, ql3_jobs_lock_records, ql3_jobs_lock_row, ql3_jobs_lockers, ql3_jobs_log_failure, ql3_jobs_login_time_zone, ql3_jobs_lost_candidate, ql3_jobs_lost_candidates, ql3_jobs_matches_fail_when, ql3_jobs_max_deaths, ql3_jobs_may_be_fenced, ql3_jobs_may_note, ql3_jobs_may_prune, ql3_jobs_may_scan, ql3_jobs_missed_at, ql3_jobs_named_incarnations, ql3_jobs_names_pids, ql3_jobs_names_sessions, ql3_jobs_needs_turn, ql3_jobs_neglected, ql3_jobs_note_event, ql3_jobs_note_inserter, ql3_jobs_note_is_due, ql3_jobs_note_missed_write, ql3_jobs_note_outcome, ql3_jobs_note_own_ending, ql3_jobs_note_queue, ql3_jobs_note_take, ql3_jobs_note_taker, ql3_jobs_note_writer, ql3_jobs_noted_queue, ql3_jobs_other_jobs_fate, ql3_jobs_owner_path, ql3_jobs_owner_schemas, ql3_jobs_place_in_line, ql3_jobs_presumption_holds, ql3_jobs_presumption_is_final, ql3_jobs_presumption_used, ql3_jobs_prune, ql3_jobs_prune_batch, ql3_jobs_prune_children, ql3_jobs_prune_deaths, ql3_jobs_prune_for_check, ql3_jobs_prune_takes, ql3_jobs_pulse, ql3_jobs_queue_of, ql3_jobs_queue_origin, ql3_jobs_queue_takes, ql3_jobs_read_ahead, ql3_jobs_record_batch, ql3_jobs_record_change, ql3_jobs_record_inserted, ql3_jobs_records_are_plain, ql3_jobs_records_fit, ql3_jobs_records_meaning, ql3_jobs_recover_batch, ql3_jobs_recoverer, ql3_jobs_recovery, ql3_jobs_recovery_tries, ql3_jobs_registry, ql3_jobs_repair_command, ql3_jobs_replace_records, ql3_jobs_replicated, ql3_jobs_reports_endings, ql3_jobs_requeue, ql3_jobs_requeue_columns, ql3_jobs_requeue_key, ql3_jobs_requeue_stop, ql3_jobs_require_attempt, ql3_jobs_resembles_take, ql3_jobs_restore_tag, ql3_jobs_result_wait, ql3_jobs_run_then, ql3_jobs_running_columns, ql3_jobs_running_job, ql3_jobs_running_jobs, ql3_jobs_sample_takes, ql3_jobs_scan_cost_max, ql3_jobs_scan_is_cheap, ql3_jobs_seen_step, ql3_jobs_sees_fences, ql3_jobs_settings, ql3_jobs_shared_doubt, ql3_jobs_short_id, ql3_jobs_shut_down, ql3_jobs_silence, ql3_jobs_source, ql3_jobs_stall_limit, ql3_jobs_stalls, ql3_jobs_starts_batch, ql3_jobs_stop_attempt, ql3_jobs_stop_effect, ql3_jobs_stop_effect_on, ql3_jobs_stop_is_futile, ql3_jobs_stop_overdue, ql3_jobs_stop_plan, ql3_jobs_stop_progress, ql3_jobs_stop_request, ql3_jobs_stops, ql3_jobs_suspect_jobs, ql3_jobs_table_or_none, ql3_jobs_take_turn, ql3_jobs_taken, ql3_jobs_takers, ql3_jobs_takers_finish, ql3_jobs_takes, ql3_jobs_takes_fit, ql3_jobs_takes_job, ql3_jobs_time_stalls, ql3_jobs_truncated, ql3_jobs_turn_facts, ql3_jobs_turn_lasts, ql3_jobs_turns, ql3_jobs_update_row, ql3_jobs_upkeep_pause, ql3_jobs_used_up, ql3_jobs_vain_restarts, ql3_jobs_verdicts_for, ql3_jobs_version_entry, ql3_jobs_waiting_queries, ql3_jobs_with_lost_candidates, ql3_jobs_with_turns, ql3_jobs_witness_turns, ql3_jobs_worker, ql3_jobs_written, ql3_jobs_written_job}'::name[]) AS wanted
 WHERE jobs.owner IS DISTINCT FROM coalesce(
         (SELECT proowner FROM pg_proc
           WHERE proname = wanted AND pronamespace = home.oid AND proowner = jobs.owner
             -- NULL if an attach has replaced the function since our snapshot was taken.
             AND has_function_privilege(proowner, oid, 'EXECUTE') IS NOT FALSE LIMIT 1),
         (SELECT relowner FROM pg_class
           WHERE relname = wanted AND relnamespace = home.oid
             AND has_table_privilege(relowner, oid, 'SELECT')
             AND has_table_privilege(relowner, oid, 'UPDATE')
             AND (relkind = 'S' OR has_table_privilege(relowner, oid, 'INSERT')
                                   AND has_table_privilege(relowner, oid, 'DELETE'))))) AS found LIMIT 1),
                (SELECT fault FROM (SELECT coalesce(
         (SELECT 'Citus now manages the table, which then needs --no-trigger or --worker'
            FROM pg_trigger
           WHERE tgrelid = jobs.oid AND (SELECT proname FROM pg_proc WHERE oid = tgfoid) = 'citus_truncate_trigger'
           LIMIT 1),
         (SELECT format('trigger %s on %s is missing or disabled', wanted.name, jobs.oid::regclass)
            FROM (SELECT unnest('{ql3_truncated, ql3_deleted, ql3_deleting, ql3_written}'::name[]) AS name
 UNION ALL
SELECT 'ql3_inserted' FROM pg_trigger, (SELECT oid, relowner AS owner FROM pg_class
 WHERE relname = 'jobs'::name AND relkind IN ('r', 'p')
   AND relnamespace = (SELECT oid FROM pg_namespace WHERE nspname = 'public'::name)) AS jobs
 WHERE tgrelid = jobs.oid AND tgname = 'ql3_taken' AND tgtype & 4 = 0) AS wanted
           WHERE NOT EXISTS (SELECT FROM pg_trigger
                              WHERE tgrelid = jobs.oid AND tgname = wanted.name AND tgenabled IN ('O', 'A'))
           LIMIT 1)) AS fault
  FROM (SELECT oid, relowner AS owner FROM pg_class
 WHERE relname = 'jobs'::name AND relkind IN ('r', 'p')
   AND relnamespace = (SELECT oid FROM pg_namespace WHERE nspname = 'public'::name)) AS jobs) AS found LIMIT 1),
                (SELECT fault FROM (SELECT coalesce((SELECT 'the table has become a partition or a child of another'
                   FROM (SELECT oid, relowner AS owner FROM pg_class
 WHERE relname = 'jobs'::name AND relkind IN ('r', 'p')
   AND relnamespace = (SELECT oid FROM pg_namespace WHERE nspname = 'public'::name)) AS jobs, pg_trigger JOIN pg_inherits ON inhrelid = tgrelid
                  WHERE tgrelid = jobs.oid AND tgname = 'ql3_inserted' LIMIT 1),
                (SELECT fault FROM (SELECT coalesce(
         (SELECT format(CASE WHEN a.attname IS NULL THEN 'the table has no column %I'
                             WHEN a.attname = ANY ('{"id"}'::name[]) THEN 'key column %I has another type'
                             ELSE 'column %I has another type' END, wanted.name)
            FROM jsonb_to_recordset('[{"name":"id","types":["int2","int4","int8"]},{"name":"status"},{"name":"attempts"}]'::jsonb) AS wanted (name name, types text[])
            LEFT JOIN pg_attribute AS a ON a.attrelid = jobs.oid AND a.attname = wanted.name
           WHERE a.attname IS NULL OR wanted.types IS NOT NULL AND NOT EXISTS (
                   WITH RECURSIVE bases (type) AS (
                     SELECT a.atttypid UNION SELECT typbasetype FROM bases JOIN pg_type ON oid = type)
                   SELECT FROM bases JOIN pg_type AS t ON t.oid = bases.type
                    WHERE t.typname::text = ANY (wanted.types))
           LIMIT 1),
         (SELECT 'the key of the table is no longer unique'
           WHERE NOT EXISTS (
                   SELECT FROM pg_index AS i
                    WHERE indrelid = jobs.oid AND indisunique AND indisvalid AND indpred IS NULL AND indexprs IS NULL
                      AND ARRAY(SELECT attname FROM pg_attribute
                                 WHERE attrelid = jobs.oid AND attnum = ANY (indkey[0:indnkeyatts - 1]))
                          <@ '{"id"}'::name[]))) AS fault
  FROM (SELECT oid, relowner AS owner FROM pg_class
 WHERE relname = 'jobs'::name AND relkind IN ('r', 'p')
   AND relnamespace = (SELECT oid FROM pg_namespace WHERE nspname = 'public'::name)) AS jobs) AS found)) AS fault) AS found LIMIT 1)) AS fault) AS found;
  ELSE
    SELECT fault INTO cause FROM (SELECT CASE WHEN EXISTS (SELECT FROM (SELECT oid, relowner AS owner FROM pg_class
 WHERE relname = 'jobs'::name AND relkind IN ('r', 'p')
   AND relnamespace = (SELECT oid FROM pg_namespace WHERE nspname = 'public'::name)) AS jobs)
            THEN (SELECT fault FROM (WITH RECURSIVE tree (member, is_root) AS (
  SELECT oid, true FROM (SELECT oid, relowner AS owner FROM pg_class
 WHERE relname = 'jobs'::name AND relkind IN ('r', 'p')
   AND relnamespace = (SELECT oid FROM pg_namespace WHERE nspname = 'public'::name)) AS jobs
   UNION ALL SELECT inhrelid, false FROM tree JOIN pg_inherits ON inhparent = member)
SELECT format('trigger ql3_taken on %s is missing or disabled', member::regclass) AS fault
  FROM tree
 WHERE (SELECT (SELECT pronamespace FROM pg_proc WHERE oid = tgfoid) FROM pg_trigger
         WHERE tgrelid = member AND tgname = 'ql3_taken' AND tgenabled IN ('O', 'A'))
       IS DISTINCT FROM coalesce((SELECT oid FROM pg_namespace WHERE nspname = 'ql3_queue_jobs'::name), 0)
   AND (is_root OR (SELECT relispartition FROM pg_class WHERE oid = member))) AS found LIMIT 1)
            ELSE format('table %I.%I does not exist', 'public'::name, 'jobs'::name) END AS fault) AS found;
  END IF;
  IF cause IS NOT NULL THEN
    -- The extension keeps 255 bytes of a message.
    RAISE object_not_in_prerequisite_state
      USING MESSAGE = left(cause, 130) || '; repair it with: ' || 'ql3 attach --kind jobs';
  END IF;
  RETURN true;
END $$;

-- IMMUTABLE makes the planner call this before it inlines running_jobs, where a missing column would
-- raise an error without a remedy. The result is never false.
CREATE OR REPLACE FUNCTION ql3_queue_jobs.ql3_jobs_intact_when_planned() RETURNS boolean
LANGUAGE plpgsql IMMUTABLE SET search_path = pg_catalog, pg_temp AS $$
BEGIN
  RETURN ql3_queue_jobs.ql3_jobs_intact(true);
END $$;

-- An application's trigger may name its tables without their schema, and a requeue fires it too.

-- The schemas that the table's owner searches after a login. In one that is shared, another role could
-- create a function that ql3 would run as the owner. A superuser, the database's owner and the owner's
-- members are not other roles.
CREATE OR REPLACE FUNCTION ql3_queue_jobs.ql3_jobs_owner_schemas() RETURNS TABLE (schema name, is_shared boolean)
LANGUAGE plpgsql STABLE SET search_path = pg_catalog, pg_temp SET jit = off AS $$
DECLARE
  owner constant oid := (SELECT relowner FROM pg_class WHERE oid = '"public"."jobs"'::regclass);
  here record;
  path text;
BEGIN
  SELECT oid, datdba INTO here FROM pg_database WHERE datname = current_catalog;
  SELECT substr(setting, length('search_path=') + 1) INTO path FROM pg_db_role_setting, unnest(setconfig) AS setting
   WHERE setrole IN (0, owner) AND setdatabase IN (0, here.oid) AND starts_with(setting, 'search_path=')
   ORDER BY setrole DESC, setdatabase DESC LIMIT 1;
  IF NOT FOUND THEN
    -- Another login must not choose the owner's path with the options of its connection.
    SELECT CASE WHEN pg_has_role(session_user, owner, 'MEMBER') THEN reset_val ELSE boot_val END INTO path
      FROM pg_settings WHERE name = 'search_path';
  END IF;
  RETURN QUERY
  SELECT n.nspname, EXISTS (
           SELECT FROM pg_roles AS other
            WHERE (has_schema_privilege(other.oid, n.oid, 'CREATE') OR other.oid = n.nspowner)
              AND NOT pg_has_role(other.oid, owner, 'MEMBER') AND NOT pg_has_role(other.oid, here.datdba, 'MEMBER')
              AND NOT starts_with(other.rolname, 'pg_'))
    FROM regexp_matches(path, '"((?:[^"]|"")*)"|([^,[:space:]]+)', 'g') WITH ORDINALITY AS parts (part, nth)
   CROSS JOIN coalesce(replace(part[1], '""', '"'), lower(part[2] COLLATE "C")) AS spelled
    JOIN pg_namespace AS n ON n.nspname = CASE spelled WHEN '$user' THEN pg_get_userbyid(owner) ELSE spelled::name END
   WHERE NOT starts_with(n.nspname, 'pg_')
   ORDER BY nth;
END $$;

-- The end of the search path for a write. IMMUTABLE makes the planner call this once for a batch of jobs.
-- A change to any schema's privileges discards that plan.
CREATE OR REPLACE FUNCTION ql3_queue_jobs.ql3_jobs_owner_path() RETURNS text
LANGUAGE plpgsql IMMUTABLE SET search_path = pg_catalog, pg_temp AS $$
BEGIN
  RETURN (SELECT concat(string_agg(quote_ident(schema) || ', ', ''), 'pg_temp')
            FROM ql3_queue_jobs.ql3_jobs_owner_schemas() WHERE NOT is_shared);
END $$;

-- Each function that writes the queue's tables calls this first. It must have set a search path that ends
-- with pg_temp, and that clause also undoes this.
CREATE OR REPLACE FUNCTION ql3_queue_jobs.ql3_jobs_enter_owner_path() RETURNS text LANGUAGE sql AS $$
SELECT pg_catalog.set_config('search_path', pg_catalog.left(pg_catalog.current_setting('search_path'), -7)
                                            OPERATOR(pg_catalog.||) ql3_queue_jobs.ql3_jobs_owner_path(), true)
$$;

-- What every adapter can use, and the functions that it may replace; see README.md.
--
-- A function in LANGUAGE sql has no SET clause, so that the planner inlines it. Its caller has set the
-- search path.

-- The state of a job, given the row of incarnation_states for its worker. A process can outlive its
-- wrapper, as under pm2, and keep taking jobs under its tag. The wrapper's exit therefore says nothing
-- about a job that was taken later. `pid` is that of the job's process, if the queue stores it.
CREATE OR REPLACE FUNCTION ql3_queue_jobs.ql3_jobs_job_state(
  taken_at timestamptz, pid integer, worker text, state text, ended_at timestamptz, reports_children boolean)
RETURNS text LANGUAGE sql STABLE AS $$
SELECT CASE WHEN taken_at > ended_at THEN 'lapsed'
            ELSE coalesce(CASE WHEN reports_children AND state = 'running'
                               THEN ql3_queue_jobs.ql3_jobs_child_state(worker, pid, NULL, taken_at, taken_at) END,
                          state) END
$$;

-- The wait status of that worker, if its end concerns the job.
CREATE OR REPLACE FUNCTION ql3_queue_jobs.ql3_jobs_job_status(taken_at timestamptz, ended_at timestamptz, status integer)
RETURNS integer LANGUAGE sql IMMUTABLE AS $$
SELECT CASE WHEN taken_at > ended_at THEN NULL ELSE status END
$$;

-- Whether the source knows the PID of a job's process, or the session that took it; see children.sql.
CREATE OR REPLACE FUNCTION ql3_queue_jobs.ql3_jobs_names_pids() RETURNS boolean
LANGUAGE sql IMMUTABLE AS $$ SELECT false $$;

CREATE OR REPLACE FUNCTION ql3_queue_jobs.ql3_jobs_names_sessions() RETURNS boolean
LANGUAGE sql IMMUTABLE AS $$ SELECT false $$;

-- The name under which the view `waiting` of queues/inspect lists a queue that queue_of has named.
CREATE OR REPLACE FUNCTION ql3_queue_jobs.ql3_jobs_noted_queue(noted text) RETURNS text
LANGUAGE sql IMMUTABLE AS $$ SELECT noted $$;

-- The IDs of the running jobs that name one of these workers, or a child of one of these pools that has
-- ended. It may return others too, but it must include those that running_jobs holds back.
CREATE OR REPLACE FUNCTION ql3_queue_jobs.ql3_jobs_jobs_of(workers text[], pools text[]) RETURNS SETOF text
LANGUAGE sql STABLE AS $$
SELECT id::text FROM ql3_queue_jobs.ql3_jobs_running_jobs(ql3_queue_jobs.ql3_jobs_intact_when_planned())
 WHERE incarnation IN (SELECT unnest(workers || pools))
   AND (incarnation <> ALL (pools) OR incarnation_state IN ('child_exited', 'lapsed'))
$$;

-- For an event of outbox.sql: the columns that identify a locked job, with their values as text.
CREATE OR REPLACE FUNCTION ql3_queue_jobs.ql3_jobs_event_key(job_id text, job_key text) RETURNS jsonb
LANGUAGE sql STABLE AS $$ SELECT jsonb_build_object('id', job_id) $$;

-- For turns.sql: a running job's key, the attempts that the queue allows after this one, and its process.
CREATE OR REPLACE FUNCTION ql3_queue_jobs.ql3_jobs_turn_facts(ql3_id text)
RETURNS TABLE (job_key text, attempts_left integer, pid integer)
LANGUAGE sql STABLE AS $$ SELECT NULL::text, NULL::integer, NULL::integer WHERE false $$;

-- Whether a job that is not running still waits for a worker.
CREATE OR REPLACE FUNCTION ql3_queue_jobs.ql3_jobs_is_queued(ql3_key text) RETURNS boolean
LANGUAGE sql STABLE AS $$ SELECT false $$;

-- A library gets the statement of --then here. With --table, change_job runs it.
CREATE OR REPLACE FUNCTION ql3_queue_jobs.ql3_jobs_run_then(ql3_key text) RETURNS void LANGUAGE sql AS $$ SELECT $$;

-- outbox.sql replaces this.
CREATE OR REPLACE FUNCTION ql3_queue_jobs.ql3_jobs_note_event(its_id text, its_key jsonb, its_fate text, its_evidence jsonb)
RETURNS void LANGUAGE sql AS $$ SELECT $$;

-- Only --table replaces the remaining functions, because there a job can have several holders.

-- The incarnations that may be executing a job, of which the source names `holder`.
CREATE OR REPLACE FUNCTION ql3_queue_jobs.ql3_jobs_attempt_holders(job_id text, holder text) RETURNS text[]
LANGUAGE sql IMMUTABLE AS $$ SELECT ARRAY[holder] $$;

-- Those of them that have taken it, and not only edited its row.
CREATE OR REPLACE FUNCTION ql3_queue_jobs.ql3_jobs_attempt_takers(job_id text, holder text) RETURNS text[]
LANGUAGE sql IMMUTABLE AS $$ SELECT ARRAY[holder] $$;

-- Whether stopping this worker would not prove that the job has stopped.
CREATE OR REPLACE FUNCTION ql3_queue_jobs.ql3_jobs_stop_is_futile(job_id text, worker text) RETURNS boolean
LANGUAGE sql IMMUTABLE AS $$ SELECT false $$;

-- Whether the end of a wrapper's container would show that this job of it can be requeued.
CREATE OR REPLACE FUNCTION ql3_queue_jobs.ql3_jobs_is_sole_holder(job_id anyelement, worker text) RETURNS boolean
LANGUAGE sql IMMUTABLE AS $$ SELECT true $$;

-- Whether an earlier stop, with these columns, counts as an overrun of the job.
CREATE OR REPLACE FUNCTION ql3_queue_jobs.ql3_jobs_counts_as_overrun(
  job_id text, its_lost_at timestamptz, requested_at timestamptz, outcome text)
RETURNS boolean LANGUAGE sql IMMUTABLE AS $$ SELECT true $$;

-- What a request to stop a worker reports about its other jobs.
CREATE OR REPLACE FUNCTION ql3_queue_jobs.ql3_jobs_other_jobs_fate() RETURNS jsonb LANGUAGE sql STABLE AS $$
SELECT jsonb_build_object('others_fail', (ql3_queue_jobs.ql3_jobs_settings() ->> 'on_death' = 'fail') IS TRUE)
$$;

-- What an adapter for the form with a trigger can use, and the functions that it may replace.
--
-- A trigger function that runs for every row or statement has no SET clause, which would add half to
-- its cost. It runs with the worker's search path, as do the functions without one that it calls. They
-- therefore qualify every function, operator and type.
--
-- An expression that reads a column of OLD or NEW also names the job table as a constant. That is free,
-- and makes open sessions parse it again after a change to the table, so that a column may change its type.

-- In such a transaction, a read of a table that workers write could make them fail to serialize.
CREATE OR REPLACE FUNCTION ql3_queue_jobs.ql3_jobs_is_serializable() RETURNS boolean LANGUAGE sql STABLE AS $$
SELECT pg_catalog.current_setting('transaction_isolation') OPERATOR(pg_catalog.=) 'serializable'
$$;

-- Supavisor puts its own name before the tag.
CREATE OR REPLACE FUNCTION ql3_queue_jobs.ql3_jobs_has_tag() RETURNS boolean LANGUAGE sql STABLE AS $$
SELECT pg_catalog.current_setting('application_name') OPERATOR(pg_catalog.~~) '%ql3:%'
$$;

-- True every 2 s in a session; see note_taker in takers.sql.
CREATE OR REPLACE FUNCTION ql3_queue_jobs.ql3_jobs_note_is_due() RETURNS boolean LANGUAGE sql STABLE AS $$
SELECT pg_catalog.date_part('epoch', pg_catalog.statement_timestamp()) OPERATOR(pg_catalog.>=)
       pg_catalog.concat('0', pg_catalog.current_setting('ql3_preset.worker_0_noted_until', true))::pg_catalog.float8
$$;

-- Whether this transaction may write the optional note with this key, which it then does without waiting
-- for another. PostgreSQL can report a lock timeout as a cancellation, and that would fail the fetch.
CREATE OR REPLACE FUNCTION ql3_queue_jobs.ql3_jobs_may_note(notes regclass, key text) RETURNS boolean LANGUAGE sql AS $$
SELECT pg_try_advisory_xact_lock(notes::oid::integer, hashtext(key COLLATE "C"))
$$;

-- The {host, pid} of this session's worker, if the connection's name tells them.
CREATE OR REPLACE FUNCTION ql3_queue_jobs.ql3_jobs_host_and_pid() RETURNS text[]
LANGUAGE sql IMMUTABLE AS $$ SELECT '{}'::text[] $$;

-- For lock_records: whether a row of the records has one of these keys.
CREATE OR REPLACE FUNCTION ql3_queue_jobs.ql3_jobs_has_key(a anyelement, wanted text[]) RETURNS boolean
LANGUAGE sql IMMUTABLE AS $$ SELECT false $$;

-- For records_are_plain: whether one record that was written proves that all others can be.
CREATE OR REPLACE FUNCTION ql3_queue_jobs.ql3_jobs_records_fit() RETURNS boolean
LANGUAGE sql IMMUTABLE AS $$ SELECT true $$;

-- The time of the first attach. It stands in for the start of a job that has no record.
DO $$
BEGIN
  IF to_regprocedure('ql3_queue_jobs.ql3_jobs_attached_at()') IS NULL THEN
    EXECUTE format('CREATE FUNCTION %s() RETURNS timestamptz LANGUAGE sql IMMUTABLE AS %L',
                   'ql3_queue_jobs.ql3_jobs_attached_at',
                   format('SELECT %L::pg_catalog.timestamptz', to_json(now()) #>> '{}'));
  END IF;
END $$;

SET LOCAL check_function_bodies = on;

-- The options of --table, and the functions that contain the user's SQL or the table's key. In them, a
-- column hides a variable, so they use only names with "ql3_", and "job" for --then.
CREATE OR REPLACE FUNCTION ql3_queue_jobs.ql3_jobs_can_requeue() RETURNS boolean
LANGUAGE sql IMMUTABLE AS $$ SELECT true $$;

CREATE OR REPLACE FUNCTION ql3_queue_jobs.ql3_jobs_can_fail() RETURNS boolean
LANGUAGE sql IMMUTABLE AS $$ SELECT true $$;

CREATE OR REPLACE FUNCTION ql3_queue_jobs.ql3_jobs_has_fail_when() RETURNS boolean
LANGUAGE sql IMMUTABLE AS $$ SELECT true $$;

CREATE OR REPLACE FUNCTION ql3_queue_jobs.ql3_jobs_has_type() RETURNS boolean
LANGUAGE sql IMMUTABLE AS $$ SELECT false $$;

CREATE OR REPLACE FUNCTION ql3_queue_jobs.ql3_jobs_names_pids() RETURNS boolean
LANGUAGE sql IMMUTABLE AS $$ SELECT false $$;

CREATE OR REPLACE FUNCTION ql3_queue_jobs.ql3_jobs_key_names() RETURNS name[]
LANGUAGE sql IMMUTABLE AS $$ SELECT '{"id"}'::name[] $$;

CREATE OR REPLACE FUNCTION ql3_queue_jobs.ql3_jobs_requeue_columns() RETURNS name[]
LANGUAGE sql IMMUTABLE AS $$ SELECT '{"status"}'::name[] $$;

CREATE OR REPLACE FUNCTION ql3_queue_jobs.ql3_jobs_records_meaning() RETURNS text
LANGUAGE sql IMMUTABLE AS $$ SELECT 'ql3 records of ("status" OPERATOR(pg_catalog.=) ''running'') with ID "id"::pg_catalog.int8' $$;

CREATE OR REPLACE FUNCTION ql3_queue_jobs.ql3_jobs_repair_command() RETURNS text
LANGUAGE sql IMMUTABLE AS $$ SELECT 'ql3 attach --kind jobs' $$;

-- The job's row. The first argument gives its type.
CREATE OR REPLACE FUNCTION ql3_queue_jobs.ql3_jobs_find_row(anyelement, ql3_id text, ql3_keys text[]) RETURNS SETOF anyelement
LANGUAGE plpgsql STABLE ROWS 1 SET search_path = pg_catalog, pg_temp AS $$
#variable_conflict use_column
BEGIN
  RETURN QUERY SELECT * FROM "public"."jobs" WHERE "id" OPERATOR(pg_catalog.=) ql3_id::pg_catalog.int8;
END $$;

-- Locks the job's row, and returns its version.
CREATE OR REPLACE FUNCTION ql3_queue_jobs.ql3_jobs_lock_row(ql3_id text, ql3_keys text[]) RETURNS xid LANGUAGE plpgsql AS $$
#variable_conflict use_column
DECLARE
  ql3_xmin xid;
BEGIN
  SELECT xmin INTO ql3_xmin FROM "public"."jobs" WHERE "id" OPERATOR(pg_catalog.=) ql3_id::pg_catalog.int8 FOR NO KEY UPDATE;
  RETURN ql3_xmin;
END $$;

CREATE OR REPLACE FUNCTION ql3_queue_jobs.ql3_jobs_matches_fail_when(ql3_id text, ql3_keys text[]) RETURNS boolean
LANGUAGE plpgsql SET search_path = pg_catalog, "public", pg_temp AS $$
#variable_conflict use_column
DECLARE
  ql3_result boolean;
BEGIN
  SELECT (attempts >= 3) INTO ql3_result FROM "public"."jobs" WHERE "id" OPERATOR(pg_catalog.=) ql3_id::pg_catalog.int8;
  RETURN ql3_result;
END $$;

-- Applies --fail, or --requeue and --then. Returns whether the row still matches --running.
CREATE OR REPLACE FUNCTION ql3_queue_jobs.ql3_jobs_update_row(ql3_id text, ql3_keys text[], ql3_deaths integer, ql3_fails boolean)
RETURNS boolean LANGUAGE plpgsql SET search_path = pg_catalog, "public", pg_temp AS $$
#variable_conflict use_column
DECLARE
  ql3_path constant pg_catalog.text := ql3_queue_jobs.ql3_jobs_enter_owner_path();
  job record;
  ql3_is_running boolean;
BEGIN
  IF ql3_fails THEN
    UPDATE "public"."jobs" SET status = 'failed'
     WHERE "id" OPERATOR(pg_catalog.=) ql3_id::pg_catalog.int8 RETURNING * INTO job;
  ELSE
    UPDATE "public"."jobs" SET status = 'queued'
     WHERE "id" OPERATOR(pg_catalog.=) ql3_id::pg_catalog.int8 RETURNING * INTO job;
  END IF;
  IF NOT (ql3_fails AND true) THEN
    
  END IF;
  SELECT ("status" OPERATOR(pg_catalog.=) 'running') INTO ql3_is_running FROM "public"."jobs" WHERE "id" OPERATOR(pg_catalog.=) ql3_id::pg_catalog.int8;
  RETURN ql3_is_running;
END $$;

-- The job's type, or NULL if --type raises an error for this row.
CREATE OR REPLACE FUNCTION ql3_queue_jobs.ql3_jobs_job_type(ql3_id text, ql3_keys text[]) RETURNS text
LANGUAGE plpgsql STABLE SET search_path = pg_catalog, "public", pg_temp AS $$
#variable_conflict use_column
DECLARE
  ql3_type pg_catalog.text;
BEGIN
  SELECT (NULL)::pg_catalog.text INTO ql3_type FROM "public"."jobs" WHERE "id" OPERATOR(pg_catalog.=) ql3_id::pg_catalog.int8;
  RETURN pg_catalog.left(ql3_type, 200);
EXCEPTION WHEN OTHERS THEN
  RETURN NULL;
END $$;

-- The PID that the job names, or NULL.
CREATE OR REPLACE FUNCTION ql3_queue_jobs.ql3_jobs_job_pid(ql3_id text, ql3_keys text[]) RETURNS integer
LANGUAGE plpgsql STABLE SET search_path = pg_catalog, "public", pg_temp AS $$
#variable_conflict use_column
BEGIN
  IF NOT false THEN
    RETURN NULL;
  END IF;
  RETURN (SELECT nullif((NULL)::pg_catalog.int4, 0) FROM "public"."jobs" WHERE "id" OPERATOR(pg_catalog.=) ql3_id::pg_catalog.int8);
EXCEPTION WHEN OTHERS THEN
  RETURN NULL;
END $$;

-- Workers in different time zones must give one job the same ID.
CREATE OR REPLACE FUNCTION ql3_queue_jobs.ql3_jobs_key_text(key anyelement) RETURNS text
LANGUAGE plpgsql STABLE SET search_path = pg_catalog, pg_temp
SET TimeZone = 'UTC' SET DateStyle = 'ISO, YMD' SET IntervalStyle = 'iso_8601'
SET bytea_output = 'hex' SET extra_float_digits = 1 SET lc_monetary = 'C' AS $$
BEGIN
  RETURN key::text;
END $$;

-- A source's ID must be short and not empty. The planner inlines this.
CREATE OR REPLACE FUNCTION ql3_queue_jobs.ql3_jobs_short_id(key text) RETURNS text LANGUAGE sql STABLE AS $$
SELECT CASE WHEN pg_catalog.octet_length(key) OPERATOR(pg_catalog.<=) 200
             AND key OPERATOR(pg_catalog.<>) '' THEN key
            ELSE pg_catalog.encode(pg_catalog.sha256(
                   pg_catalog.convert_to(key, pg_catalog.getdatabaseencoding())), 'hex') END
$$;

-- Without a stop, the source need not call the next function for each job of a dead worker.
CREATE OR REPLACE FUNCTION ql3_queue_jobs.ql3_jobs_has_stops() RETURNS boolean
LANGUAGE plpgsql STABLE SET search_path = pg_catalog, pg_temp AS $$
BEGIN
  RETURN EXISTS (SELECT FROM ql3_queue_jobs.ql3_jobs_stops);
END $$;

-- Why a dead worker's job is left for the operator, if there is no --fail.
CREATE OR REPLACE FUNCTION ql3_queue_jobs.ql3_jobs_limit_doubt(
  worker text, job_id text, taken_at timestamptz, deaths integer)
RETURNS text LANGUAGE plpgsql STABLE SET search_path = pg_catalog, pg_temp AS $$
DECLARE
  stop constant text := ql3_queue_jobs.ql3_jobs_stop_effect_on(worker, job_id, taken_at);
BEGIN
  RETURN CASE WHEN stop = 'repeated' THEN 'overrun'
              WHEN stop IS NULL AND worker IN (SELECT ql3_queue_jobs.ql3_jobs_shut_down())
                   AND ql3_queue_jobs.ql3_jobs_excuses_shutdown(job_id, deaths = 0)
                   AND ql3_queue_jobs.ql3_jobs_settings() ->> 'on_death' <> 'fail' THEN NULL
              WHEN stop IS DISTINCT FROM 'spared' AND deaths + 1 >= ql3_queue_jobs.ql3_jobs_max_deaths() THEN 'crash loop' END;
END $$;

-- The last cases of the function advice.
CREATE OR REPLACE FUNCTION ql3_queue_jobs.ql3_jobs_limit_advice(doubt text) RETURNS text
LANGUAGE plpgsql STABLE SET search_path = pg_catalog, pg_temp AS $$
BEGIN
  RETURN CASE
    WHEN doubt = 'overrun' THEN
      'The job has overrun --max-runtime twice, and its worker was stopped [overrun]. Without --fail, it is '
      'left for the operator.'
    WHEN doubt = 'crash loop' THEN format(
      'The worker has died, and the job has reached --max-deaths (%s) [crash_loop]. Without --fail, it '
      'is left for the operator.', ql3_queue_jobs.ql3_jobs_max_deaths())
    WHEN starts_with(doubt, 'used up: ') THEN format(
      'The worker has died in the job''s last attempt [no_attempt_left]: %s. End the job, or raise its '
      'limit and requeue it. With --fail and --fail-when, ql3 fails such jobs.', substr(doubt, 10))
  END;
END $$;

-- In a crash loop, a dead worker's job is listed only after this delay.
CREATE OR REPLACE FUNCTION ql3_queue_jobs.ql3_jobs_crash_delay(deaths integer) RETURNS interval LANGUAGE sql IMMUTABLE AS $$
SELECT least(5 * 2 ^ least(deaths, 10), 3600) * interval '1 second'
$$;

CREATE OR REPLACE FUNCTION ql3_queue_jobs.ql3_jobs_other_jobs_fate() RETURNS jsonb LANGUAGE sql STABLE AS $$
SELECT jsonb_build_object('others_fail', ql3_queue_jobs.ql3_jobs_settings() ->> 'on_death' = 'fail' OR NOT ql3_queue_jobs.ql3_jobs_can_requeue(),
                          'others_lose_attempt', true)
$$;

-- The time zone that the table's owner gets at login, or NULL for the server's.
CREATE OR REPLACE FUNCTION ql3_queue_jobs.ql3_jobs_login_time_zone() RETURNS text
LANGUAGE sql STABLE SET search_path = pg_catalog, pg_temp AS $$
SELECT substr(setting, length('timezone=') + 1) FROM pg_db_role_setting, unnest(setconfig) AS setting
 WHERE setrole IN (0, (SELECT oid FROM pg_roles WHERE rolname = current_user))
   AND setdatabase IN (0, (SELECT oid FROM pg_database WHERE datname = current_catalog))
   AND starts_with(lower(setting), 'timezone=')
 ORDER BY setrole DESC, setdatabase DESC LIMIT 1
$$;

-- The whole source; the argument gives its row type. Planning the source takes longer than reading
-- 200 jobs, so the reads that lead to a requeue share this plan. It must still work once the job
-- table has grown. Both forms have it, because a running watcher calls it after a change of form.
CREATE OR REPLACE FUNCTION ql3_queue_jobs.ql3_jobs_few_jobs(anyelement) RETURNS SETOF anyelement
LANGUAGE plpgsql STABLE ROWS 200 SET search_path = pg_catalog, pg_temp
SET enable_seqscan = off SET enable_material = off SET jit = off AS $$
BEGIN
  RETURN QUERY SELECT * FROM ql3_queue_jobs.ql3_jobs_source;
END $$;

-- Replaces that of leases.sql. The source computes a job's worker, so a condition on that reads every job.
CREATE OR REPLACE FUNCTION ql3_queue_jobs.ql3_jobs_incarnation_has_job(text) RETURNS boolean
LANGUAGE plpgsql SECURITY DEFINER SET search_path = pg_catalog, pg_temp SET enable_material = off SET jit = off AS $$
DECLARE
  worker constant text := $1 || '/' || session_user::text;
  wanted pg_catalog.int8;
BEGIN
  PERFORM ql3_queue_jobs.ql3_jobs_intact(true);
  FOR wanted IN SELECT * FROM ql3_queue_jobs.ql3_jobs_jobs_of(ARRAY[worker], '{}') LOOP
    IF EXISTS (SELECT FROM ql3_queue_jobs.ql3_jobs_running_job(wanted) WHERE incarnation = worker) THEN
      RETURN true;
    END IF;
  END LOOP;
  RETURN false;
END $$;

-- What the library does besides --fail when a job fails. A preset that declares the options may replace it.
CREATE OR REPLACE FUNCTION ql3_queue_jobs.ql3_jobs_log_failure(job_id text) RETURNS void LANGUAGE sql AS $$ SELECT $$;

CREATE TABLE IF NOT EXISTS ql3_queue_jobs.ql3_jobs_attempts (
  id         pg_catalog.int8 PRIMARY KEY,
  keys       text[],                -- the key's values, unless the ID is the key itself
  row_xmin   xid NOT NULL,          -- the last version of the job's row that the trigger saw
  generation xid NOT NULL,          -- the write that added the last holder
  taken_at   timestamptz NOT NULL,
  taker      text NOT NULL,
  holders    text[],
  written_at timestamptz[],         -- the last write of each holder
  cause      text NOT NULL,         -- of the last unknown holder, if there is one
  changed    text[],                -- the columns that it changed
  joined_at  timestamptz,           -- when the last holder was added
  deaths     integer NOT NULL DEFAULT 0
);
ALTER TABLE ql3_queue_jobs.ql3_jobs_attempts
  -- For each writer but the taker, the columns that its writes changed, one on each line.
  ADD COLUMN IF NOT EXISTS edits jsonb,
  -- The start of the last attempt under "ql3 run" that the application has ended.
  ADD COLUMN IF NOT EXISTS ended_attempt timestamptz,
  ADD COLUMN IF NOT EXISTS time_zone text,    -- of the taker
  ADD COLUMN IF NOT EXISTS backend integer;  -- its session
CREATE INDEX IF NOT EXISTS ql3_jobs_attempts_taken_at ON ql3_queue_jobs.ql3_jobs_attempts (taken_at, id);

-- What was recorded under another key, or another meaning of "running", is no evidence.
DO $$
DECLARE
  records constant regclass := 'ql3_queue_jobs.ql3_jobs_attempts';
BEGIN
  IF obj_description(records, 'pg_class') IS DISTINCT FROM ql3_queue_jobs.ql3_jobs_records_meaning() THEN
    DELETE FROM ql3_queue_jobs.ql3_jobs_attempts;
    DROP TABLE IF EXISTS ql3_queue_jobs.ql3_jobs_endings, ql3_queue_jobs.ql3_jobs_takes;
    EXECUTE format('COMMENT ON TABLE %s IS %L', records, ql3_queue_jobs.ql3_jobs_records_meaning());
  END IF;
  IF pg_typeof((NULL::ql3_queue_jobs.ql3_jobs_attempts).id) <> 'pg_catalog.int8'::regtype THEN
    DROP VIEW IF EXISTS ql3_queue_jobs.ql3_jobs_source;
    DROP FUNCTION IF EXISTS ql3_queue_jobs.ql3_jobs_running_jobs(boolean), ql3_queue_jobs.ql3_jobs_known_jobs(), ql3_queue_jobs.ql3_jobs_id_of(anyelement);
    ALTER TABLE ql3_queue_jobs.ql3_jobs_attempts ALTER id TYPE pg_catalog.int8 USING NULL;
  END IF;
END $$;

CREATE OR REPLACE FUNCTION ql3_queue_jobs.ql3_jobs_names_sessions() RETURNS boolean
LANGUAGE sql IMMUTABLE AS $$ SELECT true $$;

CREATE OR REPLACE FUNCTION ql3_queue_jobs.ql3_jobs_has_key(a anyelement, wanted text[]) RETURNS boolean
LANGUAGE sql STABLE AS $$ SELECT a.id = ANY (wanted::pg_catalog.int8[]) $$;

-- Replaces that of leases.sql. The source does not name the holders of a job with a doubt.
CREATE OR REPLACE FUNCTION ql3_queue_jobs.ql3_jobs_named_incarnations() RETURNS SETOF text
LANGUAGE plpgsql STABLE SET search_path = pg_catalog, pg_temp AS $$
BEGIN
  RETURN QUERY SELECT DISTINCT holder FROM (SELECT unnest(holders) FROM ql3_queue_jobs.ql3_jobs_attempts) AS named (holder)
                WHERE holder IS NOT NULL;
END $$;

-- For prune. Matching by ctid spares a record that was renewed meanwhile, and EXECUTE plans for today's
-- table sizes. There is a subquery for each record, because a join could read the whole job table. The
-- record of a job that has overrun --max-runtime shows whether it has run normally since.
DROP FUNCTION IF EXISTS ql3_queue_jobs.ql3_jobs_delete_finished();
CREATE OR REPLACE FUNCTION ql3_queue_jobs.ql3_jobs_delete_finished(most integer, OUT deleted bigint)
LANGUAGE plpgsql SET search_path = pg_catalog, pg_temp AS $$
BEGIN
  EXECUTE $prune$
    WITH old_takes AS (
      DELETE FROM ql3_queue_jobs.ql3_jobs_takes WHERE day < (SELECT max(day) FROM ql3_queue_jobs.ql3_jobs_takes) - 30
    ), finished AS (
      SELECT a.ctid FROM ql3_queue_jobs.ql3_jobs_attempts AS a
       WHERE coalesce((SELECT NOT (ql3_queue_jobs.ql3_jobs_is_running(j.*) IS TRUE
                                   OR a.holders IS NULL AND a.taken_at > now() - interval '30 days'
                                   OR a.id::text IN (SELECT job_id FROM ql3_queue_jobs.ql3_jobs_stops WHERE automatic))
                         FROM "public"."jobs" AS j WHERE ql3_queue_jobs.ql3_jobs_is_job(j.*, a.id, a.keys) LIMIT 1), true)
       LIMIT $1
    ), pruned AS (
      -- No record is locked before the search has ended.
      DELETE FROM ql3_queue_jobs.ql3_jobs_attempts
       WHERE ctid = ANY (ARRAY(SELECT ctid FROM ql3_queue_jobs.ql3_jobs_attempts
                                WHERE ctid = ANY (ARRAY(TABLE finished)) FOR UPDATE SKIP LOCKED))
      RETURNING taker <> '' OR ended_attempt IS NOT NULL AS has_ended
    ), noted AS (
      INSERT INTO ql3_queue_jobs.ql3_jobs_endings
      SELECT false FROM pruned WHERE has_ended AND NOT EXISTS (SELECT FROM ql3_queue_jobs.ql3_jobs_endings) LIMIT 1)
    SELECT count(*) FROM pruned
  $prune$ INTO deleted USING most;
END $$;

-- What the triggers of --table take from its options and its key.
CREATE OR REPLACE FUNCTION ql3_queue_jobs.ql3_jobs_inserter_runs() RETURNS boolean
LANGUAGE sql IMMUTABLE AS $$ SELECT false $$;

CREATE OR REPLACE FUNCTION ql3_queue_jobs.ql3_jobs_key_is_id() RETURNS boolean
LANGUAGE sql IMMUTABLE AS $$ SELECT true $$;

CREATE OR REPLACE FUNCTION ql3_queue_jobs.ql3_jobs_running_columns() RETURNS text[]
LANGUAGE sql IMMUTABLE AS $$ SELECT '{"status"}'::text[] $$;

CREATE OR REPLACE FUNCTION ql3_queue_jobs.ql3_jobs_lock_columns() RETURNS text[]
LANGUAGE sql IMMUTABLE AS $$ SELECT '{"status"}'::text[] $$;

CREATE OR REPLACE FUNCTION ql3_queue_jobs.ql3_jobs_ignored_columns() RETURNS text[]
LANGUAGE sql IMMUTABLE AS $$ SELECT '{}'::text[] $$;

CREATE OR REPLACE FUNCTION ql3_queue_jobs.ql3_jobs_scan_cost_max() RETURNS integer
LANGUAGE sql IMMUTABLE AS $$ SELECT 2000 $$;

-- The planner inlines these five, so that an index of the job table applies.
CREATE OR REPLACE FUNCTION ql3_queue_jobs.ql3_jobs_is_running(job anyelement) RETURNS boolean
LANGUAGE sql STABLE AS $$ SELECT (job."status" OPERATOR(pg_catalog.=) 'running') $$;

CREATE OR REPLACE FUNCTION ql3_queue_jobs.ql3_jobs_id_of(job anyelement) RETURNS pg_catalog.int8
LANGUAGE sql STABLE AS $$ SELECT job."id"::pg_catalog.int8 $$;

CREATE OR REPLACE FUNCTION ql3_queue_jobs.ql3_jobs_key_values(job anyelement) RETURNS text[]
LANGUAGE sql STABLE AS $$ SELECT NULL::pg_catalog.text[] $$;

CREATE OR REPLACE FUNCTION ql3_queue_jobs.ql3_jobs_is_job(job anyelement, job_id anycompatible, job_keys text[]) RETURNS boolean
LANGUAGE sql STABLE AS $$ SELECT job."id" OPERATOR(pg_catalog.=) job_id::pg_catalog.int8 $$;

CREATE OR REPLACE FUNCTION ql3_queue_jobs.ql3_jobs_queue_of(job anyelement) RETURNS text
LANGUAGE sql STABLE AS $$ SELECT ''::pg_catalog.text $$;

-- The trigger for inserts. Only it can read the new rows, and they have no type that is_running could take.
CREATE OR REPLACE FUNCTION ql3_queue_jobs.ql3_jobs_inserted() RETURNS trigger
LANGUAGE plpgsql SECURITY DEFINER AS $$
BEGIN
  PERFORM FROM ql3_new_rows AS j WHERE (j."status" OPERATOR(pg_catalog.=) 'running');
  IF FOUND THEN
    PERFORM ql3_queue_jobs.ql3_jobs_record_inserted(pg_catalog.array_agg((j."id"::pg_catalog.int8)::pg_catalog.text),
                                     pg_catalog.array_agg((NULL::pg_catalog.text[])::pg_catalog.text))
       FROM ql3_new_rows AS j WHERE (j."status" OPERATOR(pg_catalog.=) 'running') AND '"public"."jobs"'::pg_catalog.regclass IS NOT NULL;
  END IF;
  RETURN NULL;
EXCEPTION WHEN OTHERS OR assert_failure THEN
  RAISE LOG 'ql3 cannot record the running jobs inserted into %.%: %', TG_TABLE_SCHEMA, TG_TABLE_NAME, SQLERRM;
  BEGIN
    PERFORM pg_catalog.setval(pg_catalog.to_regclass('ql3_queue_jobs.ql3_jobs_missed_at'), (1e6 OPERATOR(pg_catalog.*)
              pg_catalog.date_part('epoch', pg_catalog.clock_timestamp()))::pg_catalog.int8);
  EXCEPTION WHEN OTHERS THEN
    NULL;
  END;
  RETURN NULL;
END $$;

SET LOCAL check_function_bodies = off;

-- A migration that rewrites the job table, as a new column with a volatile default does, gives every
-- row a new xmin and fires no trigger. That also erases the trace of any write that the triggers missed.
-- So a record survives a rewrite only if they cannot have missed one, and the row still has its key.

-- When a write may last have gone unrecorded, in microseconds. Setting a sequence waits for no other
-- writer, and is not replicated to subscribers.
CREATE SEQUENCE IF NOT EXISTS ql3_queue_jobs.ql3_jobs_missed_at OWNED BY ql3_queue_jobs.ql3_jobs_attempts.row_xmin;

-- The error handlers of the triggers repeat this statement, because ql3's functions may then be unusable.
CREATE OR REPLACE FUNCTION ql3_queue_jobs.ql3_jobs_note_missed_write() RETURNS void
LANGUAGE plpgsql SET search_path = pg_catalog, pg_temp AS $$
BEGIN
  PERFORM setval(to_regclass('ql3_queue_jobs.ql3_jobs_missed_at'), (1e6 * date_part('epoch', clock_timestamp()))::bigint);
EXCEPTION WHEN OTHERS THEN
  NULL;
END $$;

-- ENABLE TRIGGER ALL, as in Rails' fixtures, makes its trigger fire in ordinary sessions instead.
CREATE OR REPLACE FUNCTION ql3_queue_jobs.ql3_jobs_bypassed() RETURNS trigger
LANGUAGE plpgsql SECURITY DEFINER SET search_path = pg_catalog, pg_temp AS $$
BEGIN
  IF current_setting('session_replication_role') = 'replica' THEN
    PERFORM setval(to_regclass('ql3_queue_jobs.ql3_jobs_missed_at'), (1e6 * date_part('epoch', clock_timestamp()))::bigint);
  END IF;
  RETURN NULL;
EXCEPTION WHEN OTHERS THEN
  RETURN NULL;
END $$;

-- Whether this version of a row was written by a transaction that altered the table. A later migration
-- changes the catalog rows of the table and its columns again, but rarely those of its rebuilt indexes.
CREATE OR REPLACE FUNCTION ql3_queue_jobs.ql3_jobs_is_rewritten(row_xmin xid) RETURNS boolean
LANGUAGE plpgsql STABLE SET search_path = pg_catalog, pg_temp AS $$
DECLARE
  jobs constant regclass := to_regclass('"public"."jobs"');
BEGIN
  RETURN EXISTS (SELECT FROM pg_class WHERE oid = jobs AND relfilenode <> oid) AND row_xmin IN (
    SELECT xmin FROM pg_class
     WHERE oid = ANY (jobs::oid || ARRAY(SELECT indexrelid FROM pg_index WHERE indrelid = jobs))
     UNION ALL SELECT xmin FROM pg_attribute WHERE attrelid = jobs);
END $$;

-- Whether a rewrite is all that has happened to a row since the triggers last saw it.
CREATE OR REPLACE FUNCTION ql3_queue_jobs.ql3_jobs_is_only_rewritten(row_xmin xid, seen_xmin xid, seen_at timestamptz)
RETURNS boolean LANGUAGE plpgsql STABLE SET search_path = pg_catalog, pg_temp AS $$
DECLARE
  jobs regclass;
  triggers_are_untouched boolean;
  setup_age integer;
  has_unseen_writers boolean;
  schema_was_changed boolean;
  key_was_altered boolean;
BEGIN
  IF NOT ql3_queue_jobs.ql3_jobs_is_rewritten(row_xmin) THEN
    RETURN false;
  END IF;
  jobs := to_regclass('"public"."jobs"');
  -- One transaction created them. Disabling one gives it another xmin.
  SELECT count(DISTINCT xmin::text) = 1 AND bool_or(tgname = 'ql3_bypassed' AND tgenabled = 'R'), max(age(xmin))
    INTO triggers_are_untouched, setup_age
    FROM pg_trigger WHERE tgrelid = jobs AND tgname IN ('ql3_taken', 'ql3_written', 'ql3_inserted', 'ql3_bypassed');
  -- Neither a subscription nor a write through a parent or a partition fires the statement trigger.
  has_unseen_writers := EXISTS (SELECT FROM pg_subscription_rel WHERE srrelid = jobs)
                        OR EXISTS (SELECT FROM pg_inherits WHERE jobs IN (inhrelid, inhparent));
  -- While the schema has another name, the triggers can note nothing.
  schema_was_changed := age(xmin) BETWEEN 0 AND age(seen_xmin) FROM pg_namespace WHERE nspname = 'ql3_queue_jobs'::name;
  -- A new identity column can give a live job the ID of a dead worker's record, and a wider type looks
  -- the same. A migration may have got its transaction ID long before the job was taken, so any change
  -- since the setup counts.
  key_was_altered := bool_or(xmin = row_xmin OR age(xmin) BETWEEN 0 AND greatest(age(seen_xmin), setup_age - 1))
    FROM pg_attribute WHERE attrelid = jobs AND attname = ANY (ql3_queue_jobs.ql3_jobs_key_names());
  RETURN (triggers_are_untouched AND NOT has_unseen_writers AND NOT schema_was_changed AND NOT key_was_altered
          AND pg_sequence_last_value(to_regclass('ql3_queue_jobs.ql3_jobs_missed_at')) < 1e6 * extract(epoch FROM seen_at)) IS TRUE;
EXCEPTION WHEN OTHERS THEN
  RETURN false;  -- A worker's write calls this too, and must not fail.
END $$;

-- The functions that the triggers of table-recording.sql call, besides those of table-records.sql.

-- Whether a job has ever been ended by its taker, or by another process. Without a key, two
-- workers cannot wait for each other here.
CREATE TABLE IF NOT EXISTS ql3_queue_jobs.ql3_jobs_endings (by_taker boolean NOT NULL);

CREATE OR REPLACE FUNCTION ql3_queue_jobs.ql3_jobs_knows_endings(attach text) RETURNS boolean
LANGUAGE plpgsql SET search_path = pg_catalog, pg_temp SET lock_timeout = '100ms' SET jit = off AS $$
BEGIN
  IF ql3_queue_jobs.ql3_jobs_is_serializable() THEN
    RETURN false;
  ELSIF NOT EXISTS (SELECT FROM ql3_queue_jobs.ql3_jobs_endings WHERE by_taker) THEN
    RETURN false;
  END IF;
  PERFORM set_config('ql3_preset.worker_0_finishes', attach, false);
  RETURN true;
END $$;

-- Under SERIALIZABLE, each session adds a row without having looked, so the size is limited.
CREATE OR REPLACE FUNCTION ql3_queue_jobs.ql3_jobs_note_own_ending(attach text) RETURNS void
LANGUAGE plpgsql SET search_path = pg_catalog, pg_temp SET lock_timeout = '100ms' AS $$
BEGIN
  IF NOT ql3_queue_jobs.ql3_jobs_is_serializable() OR pg_relation_size('ql3_queue_jobs.ql3_jobs_endings') < 32 * 1024 THEN
    INSERT INTO ql3_queue_jobs.ql3_jobs_endings VALUES (true);
  END IF;
  PERFORM set_config('ql3_preset.worker_0_finishes', attach, false);
EXCEPTION WHEN OTHERS OR assert_failure THEN
  RAISE LOG 'ql3 cannot record the end of a job: %', SQLERRM;
END $$;

-- NULL if they cannot be compared: jsonb cannot hold every json value, such as \u0000.
CREATE OR REPLACE FUNCTION ql3_queue_jobs.ql3_jobs_changed_columns(old_row record, new_row record)
RETURNS text[] LANGUAGE plpgsql STABLE SET search_path = pg_catalog, pg_temp AS $$
BEGIN
  RETURN ARRAY(SELECT key FROM jsonb_each_text(to_jsonb(new_row)) AS after
                 JOIN jsonb_each_text(to_jsonb(old_row)) AS before USING (key)
                WHERE after.value IS DISTINCT FROM before.value AND '"public"."jobs"'::regclass IS NOT NULL
                ORDER BY key);
EXCEPTION WHEN OTHERS THEN
  RETURN NULL;
END $$;

-- The columns that taking a job changes, apart from those of --running. Each session reports one
-- take a day. A later write to the same columns may be a takeover.
CREATE TABLE IF NOT EXISTS ql3_queue_jobs.ql3_jobs_takes (
  day     date,
  wrapped boolean,
  columns text[],
  PRIMARY KEY (day, wrapped, columns)
);
-- The columns that the take has changed by 1 or -1; see table-limits.sql.
ALTER TABLE ql3_queue_jobs.ql3_jobs_takes ADD COLUMN IF NOT EXISTS steps jsonb;

CREATE OR REPLACE FUNCTION ql3_queue_jobs.ql3_jobs_counted_columns(old_row record, new_row record)
RETURNS jsonb LANGUAGE plpgsql STABLE SET search_path = pg_catalog, pg_temp AS $$
BEGIN
  RETURN (SELECT jsonb_object_agg(key, step::integer)
            FROM jsonb_each(to_jsonb(new_row)) AS after JOIN jsonb_each(to_jsonb(old_row)) AS before USING (key),
                 LATERAL (SELECT CASE WHEN jsonb_typeof(after.value) = 'number' AND jsonb_typeof(before.value) = 'number'
                                      THEN after.value::numeric - before.value::numeric END) AS change (step)
           WHERE abs(step) = 1 AND '"public"."jobs"'::regclass IS NOT NULL);
EXCEPTION WHEN OTHERS THEN
  RETURN NULL;
END $$;

CREATE OR REPLACE FUNCTION ql3_queue_jobs.ql3_jobs_note_take(
  writer text, attach text, old_row record, new_row record)
RETURNS void LANGUAGE plpgsql SET search_path = pg_catalog, pg_temp SET lock_timeout = '1ms' AS $$
DECLARE
  today constant date := statement_timestamp() AT TIME ZONE 'UTC';
  note constant text := concat_ws(' ', attach, today, writer <> '');
  changed text[];
BEGIN
  IF current_setting('ql3_preset.worker_0_takes', true) = note THEN
    RETURN;
  END IF;
  PERFORM set_config('ql3_preset.worker_0_takes', 'unreported', false);
  BEGIN
    changed := ARRAY(SELECT name FROM unnest(ql3_queue_jobs.ql3_jobs_changed_columns(old_row, new_row)) AS name
                      WHERE name <> ALL (ql3_queue_jobs.ql3_jobs_running_columns()));
    IF ql3_queue_jobs.ql3_jobs_may_note('ql3_queue_jobs.ql3_jobs_takes', concat(writer <> '', changed)) THEN
      INSERT INTO ql3_queue_jobs.ql3_jobs_takes VALUES (today, writer <> '', changed, ql3_queue_jobs.ql3_jobs_counted_columns(old_row, new_row))
          ON CONFLICT DO NOTHING;
      PERFORM set_config('ql3_preset.worker_0_takes', note, false);
    END IF;
  EXCEPTION WHEN OTHERS OR assert_failure THEN
    NULL;  -- A later take reports it.
  END;
END $$;

-- A write to a running row by a process that did not take it. A lease takeover can change any
-- column or none, so the writer becomes a holder. The exception is a process that takes no jobs and
-- changes only ignored columns, or nothing, as when Chancy enqueues a duplicate. Every process under
-- "ql3 run" takes jobs.
CREATE OR REPLACE FUNCTION ql3_queue_jobs.ql3_jobs_note_writer(
  job_id text, job_keys text[], writer text, old_xmin xid, new_xmin xid,
  old_row record, new_row record)
RETURNS void LANGUAGE plpgsql SET search_path = pg_catalog, pg_temp SET jit = off AS $$
DECLARE
  known record;
  kept record;
  columns text[];
  edit jsonb;
BEGIN
  INSERT INTO ql3_queue_jobs.ql3_jobs_attempts AS a (id, keys, row_xmin, generation, taken_at, taker, holders, written_at, cause)
  SELECT job_id::pg_catalog.int8, job_keys, new_xmin, new_xmin, statement_timestamp(), '', '{""}',
         ARRAY[statement_timestamp()], 'unseen'
      ON CONFLICT (id) DO UPDATE SET taker = a.taker
  RETURNING a.row_xmin, a.generation, a.taker, a.holders, a.written_at, a.cause, a.changed,
            a.joined_at, a.edits, a.deaths INTO known;

  IF known.holders IS NULL OR known.row_xmin <> old_xmin
     AND NOT ql3_queue_jobs.ql3_jobs_is_only_rewritten(old_xmin, known.row_xmin, known.written_at[1]) THEN
    -- The take's own trigger may follow, and then counts on from here; see table-records.sql.
    known.deaths := CASE WHEN known.holders IS NULL OR known.cause = 'unseen' THEN known.deaths ELSE 0 END;
    SELECT new_xmin, new_xmin, '', '{""}', ARRAY[statement_timestamp()],
           CASE WHEN ql3_queue_jobs.ql3_jobs_is_rewritten(old_xmin) THEN 'rewritten' ELSE 'unseen' END, NULL, NULL, NULL
      INTO known.row_xmin, known.generation, known.taker, known.holders, known.written_at,
           known.cause, known.changed, known.joined_at, known.edits;
  ELSE
    columns := ql3_queue_jobs.ql3_jobs_changed_columns(old_row, new_row);
    edit := jsonb_build_array(coalesce(array_to_string(columns, E'\n'), ''));
    IF (known.edits -> writer @> edit) IS NOT TRUE THEN
      known.edits := coalesce(known.edits, '{}')
                     || jsonb_build_object(writer, coalesce(known.edits -> writer, '[]') || edit);
    END IF;

    IF writer = ANY (known.holders) THEN
      known.written_at[array_position(known.holders, writer)] := statement_timestamp();
    ELSIF (writer = '' AND concat(current_setting('ql3_preset.worker_0_takes', true)) = ''
           AND NOT starts_with(current_setting('application_name'), 'ql3:')
           AND columns <@ ql3_queue_jobs.ql3_jobs_ignored_columns()
           AND NOT columns && ql3_queue_jobs.ql3_jobs_running_columns()) IS NOT TRUE THEN
      -- Dead holders are dropped, so that the list stays short. One that exited normally stays for
      -- as long as it may have been a dispatcher.
      SELECT array_agg(h.holder) FILTER (WHERE i.id IS NULL) AS holders,
             array_agg(h.written_at) FILTER (WHERE i.id IS NULL) AS written_at,
             array_agg(h.holder) FILTER (WHERE i.id IS NOT NULL) AS dropped
        INTO kept
        FROM unnest(known.holders, known.written_at) AS h (holder, written_at)
        LEFT JOIN ql3_queue_jobs.ql3_jobs_incarnations AS i
               ON i.id = h.holder AND i.released_at IS NOT NULL AND h.written_at <= i.ended_at
              AND (i.wait_status IS DISTINCT FROM 0
                   OR CASE WHEN NOT ql3_queue_jobs.ql3_jobs_is_serializable()
                           THEN EXISTS (SELECT FROM ql3_queue_jobs.ql3_jobs_endings WHERE by_taker) END);
      known.holders := array_append(kept.holders, writer);
      known.written_at := array_append(kept.written_at, statement_timestamp());
      known.edits := known.edits - coalesce(kept.dropped, '{}');
      known.generation := new_xmin;
      known.joined_at := statement_timestamp();
      IF writer = '' THEN
        known.cause := 'written';
        known.changed := columns;
      END IF;
    END IF;
  END IF;

  INSERT INTO ql3_queue_jobs.ql3_jobs_attempts AS a (id, keys, row_xmin, generation, taken_at, taker, holders, written_at, cause)
  SELECT job_id::pg_catalog.int8, job_keys, new_xmin, new_xmin, statement_timestamp(), '', '{""}',
         ARRAY[statement_timestamp()], 'unseen'
      ON CONFLICT (id) DO UPDATE
     SET row_xmin = new_xmin, generation = known.generation, taker = known.taker,
         holders = known.holders, written_at = known.written_at, cause = known.cause,
         changed = known.changed, joined_at = known.joined_at, edits = known.edits,
         deaths = known.deaths;
END $$;

-- A job that is deleted after its requeue must not pass its deaths on to a new job with its key.
-- Pruning covers the jobs beyond the limit.
CREATE OR REPLACE FUNCTION ql3_queue_jobs.ql3_jobs_forget_deleted(jobs oid) RETURNS void
LANGUAGE plpgsql SET search_path = pg_catalog, pg_temp
SET lock_timeout = '10ms' SET enable_seqscan = off SET jit = off AS $$
BEGIN
  IF jobs = '"public"."jobs"'::regclass THEN
    DELETE FROM ql3_queue_jobs.ql3_jobs_attempts
     WHERE id = ANY (ARRAY(
             SELECT id FROM ql3_queue_jobs.ql3_jobs_attempts AS a
              WHERE id = ANY (ARRAY(SELECT job_id::pg_catalog.int8 FROM ql3_queue_jobs.ql3_jobs_deaths
                                     WHERE died_at > now() - interval '1 day' ORDER BY died_at DESC LIMIT 20))
                AND holders IS NULL AND (SELECT true FROM "public"."jobs" AS j WHERE ql3_queue_jobs.ql3_jobs_is_job(j.*, a.id, a.keys)) IS NULL
                FOR UPDATE SKIP LOCKED));
  END IF;
END $$;

-- For "ql3 doctor": a wrapped process has inserted a running row, which ql3 would not recover without
-- --inserter-runs. A finished run leaves no other trace of that.
CREATE OR REPLACE FUNCTION ql3_queue_jobs.ql3_jobs_note_inserter() RETURNS void
LANGUAGE plpgsql SET search_path = pg_catalog, pg_temp SET lock_timeout = '1ms' AS $$
DECLARE
  tag constant text := substring(current_setting('application_name') FROM 'ql3:[0-9a-f]{16}');
BEGIN
  INSERT INTO ql3_queue_jobs.ql3_jobs_takers (id, noted_at, client_name, last_take)
  SELECT 'inserter ' || tag, statement_timestamp(), tag, 0
   WHERE tag IS NOT NULL AND pg_relation_size('ql3_queue_jobs.ql3_jobs_takers') < 8 * 1024 * 1024
     AND ql3_queue_jobs.ql3_jobs_may_note('ql3_queue_jobs.ql3_jobs_takers', 'inserter ' || tag)
      ON CONFLICT DO NOTHING;
  IF FOUND AND current_setting('transaction_isolation') = 'read committed' THEN
    DELETE FROM ql3_queue_jobs.ql3_jobs_takers
     WHERE id IN (SELECT id FROM ql3_queue_jobs.ql3_jobs_takers WHERE id LIKE 'inserter %'
                   ORDER BY noted_at DESC OFFSET 1000 FOR UPDATE SKIP LOCKED);
  END IF;
EXCEPTION WHEN OTHERS OR assert_failure THEN
  NULL;
END $$;

-- How the triggers of --table write a job's record.
--
-- Only a write to a running row costs a write here. The end of an attempt leaves its record for the
-- next pruning. Under SERIALIZABLE, a read of ql3's tables would make the transactions of unrelated
-- jobs conflict. So every access to a record is an INSERT ... ON CONFLICT, which takes no predicate
-- lock under any plan.

-- Triggers fire in the order of their names. If one of the application's updates the row that was
-- taken, ql3 can see that update before the take. It has the later version of the row.
CREATE OR REPLACE FUNCTION ql3_queue_jobs.ql3_jobs_is_nested_write(cause text, written_at timestamptz[]) RETURNS boolean
LANGUAGE sql STABLE AS $$ SELECT cause = 'unseen' AND written_at[1] = statement_timestamp() $$;

-- Starts a new attempt of each of these jobs. `all_keys` has the text of each job's array of keys.
--
-- A record without holders is that of a job that ql3 has requeued, and carries its deaths into the
-- next attempt. Any other end resets them: a recurring task keeps its key, and would otherwise fail
-- after five deploys.
CREATE OR REPLACE FUNCTION ql3_queue_jobs.ql3_jobs_replace_records(
  ids text[], all_keys text[], new_xmin xid, writer text, change text)
RETURNS void LANGUAGE plpgsql SET search_path = pg_catalog, pg_temp SET plan_cache_mode = force_generic_plan AS $$
BEGIN
  INSERT INTO ql3_queue_jobs.ql3_jobs_attempts AS a
         (id, keys, row_xmin, generation, taken_at, taker, holders, written_at, cause, time_zone, backend)
  SELECT unnest(ids)::pg_catalog.int8, unnest(all_keys)::text[], new_xmin, new_xmin, statement_timestamp(), writer,
         ARRAY[writer], ARRAY[statement_timestamp()], change, current_setting('TimeZone'), pg_backend_pid()
      ON CONFLICT (id) DO UPDATE
     SET row_xmin = CASE WHEN ql3_queue_jobs.ql3_jobs_is_nested_write(a.cause, a.written_at) THEN a.row_xmin ELSE new_xmin END,
         generation = excluded.generation, taken_at = excluded.taken_at, taker = excluded.taker,
         holders = excluded.holders, written_at = excluded.written_at, cause = excluded.cause, joined_at = NULL,
         edits = NULL, time_zone = excluded.time_zone, backend = excluded.backend,
         deaths = CASE WHEN (a.holders IS NULL OR ql3_queue_jobs.ql3_jobs_is_nested_write(a.cause, a.written_at)) AND change = 'taken'
                       THEN a.deaths ELSE 0 END,
         ended_attempt = CASE WHEN a.taker <> '' THEN a.taken_at ELSE a.ended_attempt END;
END $$;

-- Records one row that was taken, inserted, written or ended. `attach` is the trigger's argument. The
-- cause "unseen" is that of a job whose earlier writes the trigger has not seen.
CREATE OR REPLACE FUNCTION ql3_queue_jobs.ql3_jobs_record_change(
  change text, job_id anycompatible, job_keys text[], writer text, old_xmin xid, new_xmin xid,
  old_job anyelement, new_job anyelement, attach text)
RETURNS void LANGUAGE plpgsql SET search_path = pg_catalog, pg_temp AS $$
DECLARE
  job_taker text;
  unused text;
BEGIN
  IF change = 'written' THEN
    INSERT INTO ql3_queue_jobs.ql3_jobs_attempts AS a (id, keys, row_xmin, generation, taken_at, taker, holders, written_at, cause)
    VALUES (job_id, job_keys, new_xmin, new_xmin, statement_timestamp(), '', '{""}', ARRAY[statement_timestamp()], 'unseen')
        ON CONFLICT (id) DO UPDATE
       SET row_xmin = excluded.row_xmin, written_at[array_position(a.holders, writer)] = statement_timestamp()
     WHERE a.row_xmin = old_xmin AND a.taker = writer AND writer = ANY (a.holders);
    IF NOT FOUND THEN
      PERFORM ql3_queue_jobs.ql3_jobs_note_writer(job_id::text, job_keys, writer, old_xmin, new_xmin, old_job, new_job);
    END IF;
  ELSIF change = 'ended' THEN
    INSERT INTO ql3_queue_jobs.ql3_jobs_attempts AS a (id, keys, row_xmin, generation, taken_at, taker, holders, written_at, cause)
    VALUES (job_id, job_keys, old_xmin, old_xmin, statement_timestamp(), '', '{""}', ARRAY[statement_timestamp()], 'unseen')
        ON CONFLICT (id) DO UPDATE SET taker = a.taker
    RETURNING a.taker INTO job_taker;
    IF job_taker = writer THEN
      PERFORM ql3_queue_jobs.ql3_jobs_note_own_ending(attach);
    END IF;
  ELSE
    -- DO NOTHING starts faster than DO UPDATE, and most jobs have no record yet.
    INSERT INTO ql3_queue_jobs.ql3_jobs_attempts AS a
           (id, keys, row_xmin, generation, taken_at, taker, holders, written_at, cause, time_zone, backend)
    VALUES (job_id, job_keys, new_xmin, new_xmin, statement_timestamp(), writer, ARRAY[writer],
            ARRAY[statement_timestamp()], change, current_setting('TimeZone'), pg_backend_pid())
        ON CONFLICT DO NOTHING;
    IF NOT FOUND THEN
      unused := ql3_queue_jobs.ql3_jobs_replace_records(ARRAY[job_id::text], ARRAY[job_keys::text], new_xmin, writer, change);
    END IF;
  END IF;
END $$;

-- Whether the statement trigger will record this job, together with the others that its statement
-- takes. That saves a statement for each.
CREATE OR REPLACE FUNCTION ql3_queue_jobs.ql3_jobs_starts_batch(jobs oid, new_xmin xid, job_id text)
RETURNS boolean LANGUAGE plpgsql SET search_path = pg_catalog, pg_temp AS $$
BEGIN
  IF pg_trigger_depth() > 1 OR new_xmin <> pg_current_xact_id()::xid THEN
    RETURN false;
  END IF;
  PERFORM set_config('ql3_preset.worker_0_batch', job_id, true) FROM pg_trigger
    WHERE tgrelid = jobs AND tgname = 'ql3_written' AND tgenabled = 'O'
      AND current_setting('session_replication_role') = 'origin'
      AND NOT EXISTS (SELECT FROM pg_inherits WHERE inhrelid = jobs);
  RETURN FOUND;
END $$;

-- Any session can fill the setting. A forged record is no evidence, because its xmin is not the
-- job's, and it replaces only the record of a job that this transaction has written.
CREATE OR REPLACE FUNCTION ql3_queue_jobs.ql3_jobs_record_batch(jobs oid) RETURNS void
LANGUAGE plpgsql SET search_path = pg_catalog, pg_temp
SET plan_cache_mode = force_generic_plan SET enable_seqscan = off SET jit = off AS $$
#variable_conflict use_variable
DECLARE
  ql3_ids constant pg_catalog.int8[] := string_to_array(current_setting('ql3_preset.worker_0_batch', true), ',');
  ql3_xmin constant xid := pg_current_xact_id()::xid;
  writer constant text := coalesce((ql3_queue_jobs.ql3_jobs_cached_worker())[2], '');
  ql3_added bigint;
BEGIN
  PERFORM set_config('ql3_preset.worker_0_batch', '', true);
  -- The source reports a table that was renamed.
  IF jobs IS DISTINCT FROM to_regclass('"public"."jobs"') OR NOT ql3_queue_jobs.ql3_jobs_lock_records(ql3_ids::text[]) THEN
    PERFORM ql3_queue_jobs.ql3_jobs_note_missed_write();
    RETURN;
  END IF;
  INSERT INTO ql3_queue_jobs.ql3_jobs_attempts AS a
         (id, keys, row_xmin, generation, taken_at, taker, holders, written_at, cause, time_zone, backend)
  SELECT unnest(ql3_ids), NULL, ql3_xmin, ql3_xmin, statement_timestamp(), writer, ARRAY[writer],
         ARRAY[statement_timestamp()], 'taken', current_setting('TimeZone'), pg_backend_pid()
      ON CONFLICT DO NOTHING;
  GET DIAGNOSTICS ql3_added = ROW_COUNT;
  IF ql3_added < cardinality(ql3_ids) THEN
    PERFORM ql3_queue_jobs.ql3_jobs_replace_records(array_agg(a.id::text), NULL, ql3_xmin, writer, 'taken')
       FROM ql3_queue_jobs.ql3_jobs_attempts AS a
      WHERE a.id = ANY (ql3_ids)
        AND NOT (a.generation = ql3_xmin AND a.taken_at = statement_timestamp() AND a.cause = 'taken')
        AND (SELECT j.xmin = ql3_xmin OR ql3_queue_jobs.ql3_jobs_is_nested_write(a.cause, a.written_at) AND j.xmin = a.row_xmin
               FROM "public"."jobs" AS j WHERE ql3_queue_jobs.ql3_jobs_is_job(j.*, a.id, a.keys));
  END IF;
  IF random() < 0.0005 * cardinality(ql3_ids) THEN
    PERFORM ql3_queue_jobs.ql3_jobs_prune();
  END IF;
END $$;

-- Records the rows that a statement has inserted as running. Their holder is unknown, so that an xmin
-- that is wrong because of a savepoint changes only the advice. The generated trigger function calls this.
CREATE OR REPLACE FUNCTION ql3_queue_jobs.ql3_jobs_record_inserted(ids text[], all_keys text[]) RETURNS void
LANGUAGE plpgsql SET search_path = pg_catalog, pg_temp SET lock_timeout = '100ms' AS $$
BEGIN
  PERFORM ql3_queue_jobs.ql3_jobs_replace_records(ids, all_keys, pg_current_xact_id()::xid, '', 'inserted');
  PERFORM ql3_queue_jobs.ql3_jobs_note_inserter() WHERE ql3_queue_jobs.ql3_jobs_has_tag();
  IF random() < 0.0005 THEN
    PERFORM ql3_queue_jobs.ql3_jobs_prune();
  END IF;
END $$;

-- One transaction can use all the statements above, so that a success of one proves too little about
-- the others.
CREATE OR REPLACE FUNCTION ql3_queue_jobs.ql3_jobs_records_fit() RETURNS boolean
LANGUAGE plpgsql STABLE SET search_path = pg_catalog, pg_temp AS $$
DECLARE
  records constant regclass := 'ql3_queue_jobs.ql3_jobs_attempts';
BEGIN
  RETURN ARRAY(SELECT attname FROM pg_attribute WHERE attrelid = records AND attnum > 0 ORDER BY attnum)
         = '{id, keys, row_xmin, generation, taken_at, taker, holders, written_at, cause,
             changed, joined_at, deaths, edits, ended_attempt, time_zone, backend}'
     AND has_table_privilege(records, 'SELECT') AND has_table_privilege(records, 'INSERT')
     AND has_table_privilege(records, 'UPDATE') AND has_table_privilege(records, 'DELETE')
     AND (SELECT bool_and(has_function_privilege(used, 'EXECUTE') IS TRUE)
            FROM unnest(ARRAY[
                   'ql3_queue_jobs.ql3_jobs_note_writer(text, text[], text, xid, xid, record, record)',
                   'ql3_queue_jobs.ql3_jobs_is_rewritten(xid)', 'ql3_queue_jobs.ql3_jobs_is_only_rewritten(xid, xid, timestamptz)',
                   'ql3_queue_jobs.ql3_jobs_note_own_ending(text)', 'ql3_queue_jobs.ql3_jobs_starts_batch(oid, xid, text)',
                   'ql3_queue_jobs.ql3_jobs_record_batch(oid)', 'ql3_queue_jobs.ql3_jobs_prune()', 'ql3_queue_jobs.ql3_jobs_note_missed_write()',
                   'ql3_queue_jobs.ql3_jobs_replace_records(text[], text[], xid, text, text)',
                   'ql3_queue_jobs.ql3_jobs_is_nested_write(text, timestamptz[])', 'ql3_queue_jobs.ql3_jobs_is_job(anyelement, anycompatible, text[])',
                   'ql3_queue_jobs.ql3_jobs_is_serializable()', 'ql3_queue_jobs.ql3_jobs_ignored_columns()', 'ql3_queue_jobs.ql3_jobs_running_columns()'
                 ]::regprocedure[]) AS used);
END $$;

-- The functions with which the source of --table decides among a job's holders; see table-source.sql.

-- Revision 3 had this function.
DO $$
BEGIN
  EXECUTE format('DROP FUNCTION IF EXISTS %I.%I(boolean)', 'ql3_queue_jobs'::name, 'ql3_jobs_note_ending');
END $$;

-- A taker reports the first job that it ends. Until one has, any attempt that is over was therefore
-- ended by another process. The result is then false, as in the table of endings, and otherwise NULL.
-- Pruning notes such attempts too, so a sample of the records is enough.
CREATE OR REPLACE FUNCTION ql3_queue_jobs.ql3_jobs_inferred_ending() RETURNS boolean
LANGUAGE plpgsql STABLE SET search_path = pg_catalog, pg_temp SET jit = off AS $$
BEGIN
  IF current_setting('ql3_preset.worker_0_none_ended', true) = statement_timestamp()::text THEN
    RETURN NULL;
  ELSIF EXISTS (SELECT FROM (SELECT * FROM ql3_queue_jobs.ql3_jobs_attempts ORDER BY taken_at, id LIMIT 1000) AS a
                 WHERE a.ended_attempt IS NOT NULL
                    OR a.taker <> '' AND (SELECT ql3_queue_jobs.ql3_jobs_is_running(j.*) FROM "public"."jobs" AS j
                                           WHERE ql3_queue_jobs.ql3_jobs_is_job(j.*, a.id, a.keys)) IS NOT TRUE) THEN
    RETURN false;
  END IF;
  PERFORM set_config('ql3_preset.worker_0_none_ended', statement_timestamp()::text, true);
  RETURN NULL;
END $$;

-- Until a job has been ended by the process that took it, that process may be a dispatcher, which
-- marks jobs as running and hands them on. A normal exit is then no evidence. Nor is any death,
-- once another process has ended a job.
--
-- The planner inlines this, so that a reader plans the source again, and notices, if that table is dropped.
CREATE OR REPLACE FUNCTION ql3_queue_jobs.ql3_jobs_takers_finish() RETURNS SETOF boolean LANGUAGE sql STABLE AS $$
SELECT coalesce(bool_or(by_taker), ql3_queue_jobs.ql3_jobs_inferred_ending()) FROM ql3_queue_jobs.ql3_jobs_endings
$$;

-- For table-limits.sql: by how much a take was seen to change this column.
CREATE OR REPLACE FUNCTION ql3_queue_jobs.ql3_jobs_seen_step(counter name) RETURNS integer
LANGUAGE plpgsql STABLE SET search_path = pg_catalog, pg_temp AS $$
BEGIN
  RETURN (SELECT max((steps ->> counter)::integer) FROM ql3_queue_jobs.ql3_jobs_takes);
END $$;

-- Whether a write that changed these columns looks like the statement with which jobs are taken: it
-- changes nothing that a take would not, or all of the several columns that a take does.
CREATE OR REPLACE FUNCTION ql3_queue_jobs.ql3_jobs_resembles_take(
  changed text[], only_unwrapped_since date DEFAULT NULL)
RETURNS boolean LANGUAGE plpgsql STABLE SET search_path = pg_catalog, pg_temp AS $$
BEGIN
  RETURN changed = '{}' AND only_unwrapped_since IS NULL OR changed && ql3_queue_jobs.ql3_jobs_running_columns() OR EXISTS (
    SELECT FROM ql3_queue_jobs.ql3_jobs_takes AS t
     WHERE (only_unwrapped_since IS NULL OR NOT t.wrapped AND t.day >= only_unwrapped_since)
       AND (changed <@ t.columns OR cardinality(t.columns) > 1 AND t.columns <@ changed
                                    AND NOT changed <@ ql3_queue_jobs.ql3_jobs_ignored_columns()));
END $$;

-- Tells a takeover from an edit, for a job that several processes have written. Only a change to a
-- plain column of --running is certainly a takeover.
-- hidden: an ignored write may be the takeover of a worker that is not wrapped, and had not yet
-- taken a job in that session.
-- twice: the queue's own timeout, such as Laravel's retry_after, has given a live job to a second
-- worker.
-- edited: another job has changed this one, for example its priority, and only that worker is alive.
CREATE OR REPLACE FUNCTION ql3_queue_jobs.ql3_jobs_shared_doubt(
  taker text, holders text[], edits jsonb, taken_at timestamptz)
RETURNS text LANGUAGE plpgsql STABLE SET search_path = pg_catalog, pg_temp AS $$
BEGIN
  IF EXISTS (SELECT FROM jsonb_array_elements_text(edits -> '') AS edit
              WHERE ql3_queue_jobs.ql3_jobs_resembles_take(string_to_array(edit, E'\n'),
                                                   (taken_at AT TIME ZONE 'UTC')::date - 1)) THEN
    RETURN 'hidden';
  END IF;
  RETURN (
    SELECT CASE WHEN count(*) FILTER (WHERE i.incarnation = taker OR wrote.like_a_take) > 1 THEN 'twice'
                WHEN NOT bool_or(i.incarnation = taker OR wrote.a_takeover IS TRUE) THEN 'edited' END
      FROM ql3_queue_jobs.ql3_jobs_incarnation_states AS i,
           LATERAL (SELECT bool_or(ql3_queue_jobs.ql3_jobs_resembles_take(changed)),
                           bool_or(changed && ql3_queue_jobs.ql3_jobs_lock_columns())
                      FROM jsonb_array_elements_text(edits -> i.incarnation) AS edit,
                           string_to_array(edit, E'\n') AS changed) AS wrote (like_a_take, a_takeover)
     WHERE i.incarnation = ANY (holders) AND i.incarnation_state = 'running');
END $$;

-- The holders that have taken a job, or have taken it over. A web process must not be stopped because
-- it has saved the row unchanged, or has touched its timestamp, as Rails does for a child record.
CREATE OR REPLACE FUNCTION ql3_queue_jobs.ql3_jobs_job_takers(job_id text) RETURNS text[]
LANGUAGE plpgsql STABLE SET search_path = pg_catalog, pg_temp AS $$
BEGIN
  RETURN ARRAY(
    SELECT holder FROM ql3_queue_jobs.ql3_jobs_attempts AS a, unnest(a.holders) AS holder
     WHERE a.id = job_id::pg_catalog.int8
       AND (holder = a.taker OR EXISTS (
              SELECT FROM jsonb_array_elements_text(a.edits -> holder) AS edit,
                          string_to_array(edit, E'\n') AS written
               WHERE written && ql3_queue_jobs.ql3_jobs_lock_columns()
                  OR edit !~* '^((last_?)?(updated|modified)(_?at|_?on)?)?$'
                     AND ql3_queue_jobs.ql3_jobs_resembles_take(written))));
END $$;

-- The position of the holder that the source names. It is a dead one only if all are dead. A
-- process that outlives its wrapper, as under pm2, is not dead. If one is only presumed dead, so is
-- the job.
CREATE OR REPLACE FUNCTION ql3_queue_jobs.ql3_jobs_deciding_holder(holders text[], times timestamptz[])
RETURNS integer LANGUAGE plpgsql STABLE STRICT SET search_path = pg_catalog, pg_temp AS $$
BEGIN
  RETURN (
    SELECT h.place
      FROM unnest(holders, times) WITH ORDINALITY AS h (holder, written_at, place)
      LEFT JOIN ql3_queue_jobs.ql3_jobs_incarnation_states AS i ON i.incarnation = h.holder
     ORDER BY h.holder = '' DESC,
              (i.incarnation_state = 'running') IS TRUE DESC,
              (i.incarnation_state <> 'lapsed' AND h.written_at <= i.incarnation_ended_at) IS TRUE,
              (i.incarnation_status = 0 AND (SELECT * FROM ql3_queue_jobs.ql3_jobs_takers_finish()) IS NULL) IS TRUE DESC,
              (i.incarnation_state = 'presumed') IS TRUE DESC,
              i.incarnation_ended_at DESC, h.place
     LIMIT 1);
END $$;

-- The cause of a doubt, its code in brackets, and its remedy. No name may come before the code.
CREATE OR REPLACE FUNCTION ql3_queue_jobs.ql3_jobs_advice(doubt text, changed text[]) RETURNS text
LANGUAGE plpgsql STABLE SET search_path = pg_catalog, pg_temp AS $$
BEGIN
  IF doubt = 'written' THEN
    IF NOT ql3_queue_jobs.ql3_jobs_resembles_take(changed) THEN
      RETURN format(
        'A process outside ql3 run updated this running job, and may have taken it over [unwrapped_writer]. '
        'It changed %s. If such a change is harmless, run: %s --ignore-columns %L',
        array_to_string(changed, ', '), ql3_queue_jobs.ql3_jobs_repair_command(),
        (SELECT string_agg(quote_ident(name), ',') FROM unnest(ql3_queue_jobs.ql3_jobs_ignored_columns() || changed) AS name));
    END IF;
  END IF;
  RETURN CASE
    WHEN doubt = 'taken' OR doubt = 'inserted' AND ql3_queue_jobs.ql3_jobs_inserter_runs() THEN
      'ql3 could not link the session that took this job to a running ql3 run [unlinked_taker]. '
      'Follow the fix that ql3 doctor gives for that worker.'
    WHEN doubt = 'inserted' THEN
      'This job was inserted as running [inserted_running]. If the process that inserts a job also '
      'executes it, run: ' || ql3_queue_jobs.ql3_jobs_repair_command() || ' --inserter-runs'
    WHEN doubt = 'written' THEN
      'A process outside ql3 run updated this running job, and may have taken it over [unwrapped_writer]. '
      'Start every worker with ql3 run.'
    WHEN doubt = 'hidden' THEN
      'A process outside ql3 run wrote this job in a way in which such a process '
      'takes jobs, and may have taken it over [unwrapped_writer]. Start every worker with ql3 run.'
    WHEN doubt = 'twice' THEN
      'Two live workers have taken this job, and both may be running it [runs_twice]. Raise the queue''s own '
      'timeout above your longest job.'
    WHEN doubt = 'edited' THEN
      'The worker that took this job is not known to be alive. Another worker has changed the job, '
      'and may have taken it over [edited]. Requeue it if that worker only edits jobs.'
    WHEN doubt = 'earlier' THEN
      'This job was already running when the table was attached [predates_setup]. Let it finish, or '
      'requeue it if its worker has stopped.'
    WHEN doubt = 'unseen' THEN
      'This job was changed without being recorded by ql3''s triggers [unrecorded_write]. Let it finish, or '
      'requeue it if its worker has stopped.'
    WHEN doubt = 'rewritten' THEN
      'A migration rewrote the table while this job was running, so ql3 no longer knows its worker '
      '[table_rewritten]. Let it finish, or requeue it if its worker has stopped.'
    WHEN doubt = 'handoff' THEN
      'The process that took this job has ended, but it may have handed the job on [handed_on]. Recovery starts '
      'once a worker has both taken and finished a job. If it does hand jobs on, use --worker.'
    ELSE ql3_queue_jobs.ql3_jobs_limit_advice(doubt)
  END;
END $$;

-- Whether the table is small, or has an index for --running. The settings undo the reader's.
CREATE OR REPLACE FUNCTION ql3_queue_jobs.ql3_jobs_scan_is_cheap() RETURNS boolean LANGUAGE plpgsql
SET search_path = pg_catalog, pg_temp SET enable_seqscan = on SET enable_bitmapscan = on
SET jit = off AS $$
DECLARE
  plan json;
BEGIN
  EXECUTE $scan$EXPLAIN (FORMAT json) SELECT FROM "public"."jobs" AS j WHERE ql3_queue_jobs.ql3_jobs_is_running(j.*)$scan$
     INTO plan;
  RETURN (plan #>> '{0, Plan, Total Cost}')::float8 <= ql3_queue_jobs.ql3_jobs_scan_cost_max();
END $$;

-- IMMUTABLE makes the planner call this, and leave the scan out of the plan.
CREATE OR REPLACE FUNCTION ql3_queue_jobs.ql3_jobs_may_scan() RETURNS boolean
LANGUAGE plpgsql IMMUTABLE SET search_path = pg_catalog, pg_temp AS $$
BEGIN
  RETURN ql3_queue_jobs.ql3_jobs_scan_is_cheap();
END $$;

-- A fetch usually counts the attempt. If a constraint such as CHECK (attempt <= max_attempts) rejects
-- the next count, as in Oban for Python, every fetch that meets the requeued row fails, and the whole
-- queue stops. Without --fail-when, such a job is therefore left for the operator.

-- Each counter that has a constraint, or a domain that may have one. A column is a counter if a take
-- was seen to change it by one, or else if its name says so.
CREATE OR REPLACE FUNCTION ql3_queue_jobs.ql3_jobs_counter_limits()
RETURNS TABLE (counter name, step integer, rule text, condition text, columns name[])
LANGUAGE plpgsql STABLE SET search_path = pg_catalog, pg_temp SET jit = off AS $$
BEGIN
  IF ql3_queue_jobs.ql3_jobs_has_fail_when() OR NOT ql3_queue_jobs.ql3_jobs_can_requeue() OR ql3_queue_jobs.ql3_jobs_settings() ->> 'on_death' = 'fail' THEN
    RETURN;
  END IF;
  RETURN QUERY
  SELECT a.attname, counts.step, r.*
    FROM pg_attribute AS a JOIN pg_type AS t ON t.oid = a.atttypid AND t.typcategory = 'N'
   CROSS JOIN LATERAL (
           SELECT format('constraint %I', c.conname), pg_get_expr(c.conbin, c.conrelid),
                  ARRAY(SELECT attname FROM pg_attribute JOIN pg_type AS used ON used.oid = atttypid
                         WHERE attrelid = c.conrelid AND attnum = ANY (c.conkey) AND used.typcategory = 'N')
             FROM pg_constraint AS c
            WHERE c.conrelid = a.attrelid AND c.contype = 'c' AND a.attnum = ANY (c.conkey)
            UNION ALL
           SELECT format('domain %I', t.typname), 'true', ARRAY[a.attname] WHERE t.typtype = 'd') AS r
   CROSS JOIN LATERAL (
           SELECT coalesce(ql3_queue_jobs.ql3_jobs_seen_step(a.attname),
                           CASE WHEN a.attname !~* 'attempt|tries|(re|^|_)try|deliver(y|ies)|receive|executions|^runs$|run_?count'
                                     OR a.attname ~* 'max|limit|delay|backoff|after|interval|timeout|sec|_(ms|at|id|by)$' THEN NULL
                                WHEN a.attname ~* 'left|remaining' THEN -1
                                ELSE 1 END)) AS counts (step)
   WHERE a.attrelid = to_regclass('"public"."jobs"') AND a.attnum > 0 AND counts.step IS NOT NULL
   ORDER BY 1, 3;
END $$;

CREATE OR REPLACE FUNCTION ql3_queue_jobs.ql3_jobs_breaks_limit(job anyelement, counter name, value numeric, condition text)
RETURNS boolean LANGUAGE plpgsql STABLE SET search_path = pg_catalog, pg_temp AS $$
DECLARE
  is_allowed boolean;
BEGIN
  EXECUTE format('SELECT %s FROM jsonb_populate_record($1, $2) AS j', condition)
     INTO is_allowed USING job, jsonb_build_object(counter, value);
  RETURN is_allowed IS FALSE;
EXCEPTION WHEN check_violation THEN
  RETURN true;  -- of the column's domain
WHEN OTHERS THEN
  RETURN false;
END $$;

-- The limit that the job's next fetch would break, or NULL. Before the requeue, nothing is known about
-- a limit whose numbers --requeue sets.
CREATE OR REPLACE FUNCTION ql3_queue_jobs.ql3_jobs_used_up(ql3_id text, ql3_keys text[], ql3_is_requeued boolean)
RETURNS text LANGUAGE plpgsql STABLE SET search_path = pg_catalog, pg_temp SET jit = off AS $$
#variable_conflict use_column
DECLARE
  ql3_job record;
  ql3_limit record;
  ql3_next numeric;
BEGIN
  SELECT ql3_row AS whole INTO ql3_job FROM ql3_queue_jobs.ql3_jobs_find_row(NULL::"public"."jobs", ql3_id, ql3_keys) AS ql3_row;
  FOR ql3_limit IN
    SELECT * FROM ql3_queue_jobs.ql3_jobs_counter_limits()
     WHERE ql3_is_requeued = (columns && ql3_queue_jobs.ql3_jobs_requeue_columns())
  LOOP
    EXECUTE format('SELECT ($1).%I + $2', ql3_limit.counter) INTO ql3_next USING ql3_job.whole, ql3_limit.step;
    IF ql3_next IS NOT NULL
       AND ql3_queue_jobs.ql3_jobs_breaks_limit(ql3_job.whole, ql3_limit.counter, ql3_next, ql3_limit.condition) THEN
      RETURN format('%s does not allow %I = %s', ql3_limit.rule, ql3_limit.counter, ql3_next);
    END IF;
  END LOOP;
  RETURN NULL;
END $$;

-- For the transition, which an operator or a probe may call whatever the source says.
CREATE OR REPLACE FUNCTION ql3_queue_jobs.ql3_jobs_require_attempt(job_id text, job_keys text[], is_requeued boolean)
RETURNS void LANGUAGE plpgsql SET search_path = pg_catalog, pg_temp AS $$
DECLARE
  broken text;
BEGIN
  IF NOT EXISTS (SELECT FROM ql3_queue_jobs.ql3_jobs_counter_limits()) THEN
    PERFORM set_config('ql3_preset.worker_0_unlimited', 'on', true);  -- for the rest of the batch
    RETURN;
  END IF;
  broken := ql3_queue_jobs.ql3_jobs_used_up(job_id, job_keys, is_requeued);
  IF broken IS NOT NULL THEN
    RAISE object_not_in_prerequisite_state USING
      MESSAGE = format('no worker could take the job again, because %s', broken),
      HINT = 'End the job or raise its limit. To fail such jobs, attach the table with --fail and --fail-when.';
  END IF;
END $$;

-- A limit is one that rejects a large count of a job whose other numbers are small.
DO $$
DECLARE
  found record;
  job record;
BEGIN
  FOR found IN SELECT * FROM ql3_queue_jobs.ql3_jobs_counter_limits() LOOP
    BEGIN
      SELECT jsonb_populate_record(NULL::"public"."jobs", jsonb_object_agg(name, 1)) AS whole INTO job
        FROM unnest(found.columns) AS name;
    EXCEPTION WHEN OTHERS THEN
      CONTINUE;  -- A domain rejects that row.
    END;
    CONTINUE WHEN NOT ql3_queue_jobs.ql3_jobs_breaks_limit(job.whole, found.counter, found.step * 30000, found.condition);
    RAISE WARNING '% limits the column %, so a job whose worker dies in its last attempt is left for the operator; '
                  'to fail it instead, add --fail and --fail-when', found.rule, quote_ident(found.counter);
  END LOOP;
END $$;

-- The running jobs of --table with triggers, and what stops.sql and source.sql ask about their holders.

-- The records, and the running jobs that have none. Those are found only by reading the job table,
-- which has no index of ql3's.
CREATE OR REPLACE FUNCTION ql3_queue_jobs.ql3_jobs_known_jobs()
RETURNS TABLE (id pg_catalog.int8, keys text[], row_xmin xid, generation xid, taken_at timestamptz, holders text[],
               written_at timestamptz[], cause text, changed text[], joined_at timestamptz, deaths integer,
               taker text, edits jsonb, time_zone text, backend integer)
LANGUAGE sql STABLE AS $$
SELECT id, keys, row_xmin, generation, taken_at, holders, written_at, cause, changed, joined_at, deaths, taker,
       edits, time_zone, backend
  FROM ql3_queue_jobs.ql3_jobs_attempts
 UNION ALL
SELECT ql3_queue_jobs.ql3_jobs_id_of(j.*), ql3_queue_jobs.ql3_jobs_key_values(j.*), NULL, NULL, ql3_queue_jobs.ql3_jobs_attached_at(), NULL, NULL, NULL, NULL,
       NULL, 0, NULL, NULL, NULL, NULL
  FROM "public"."jobs" AS j
 WHERE ql3_queue_jobs.ql3_jobs_may_scan() AND ql3_queue_jobs.ql3_jobs_is_running(j.*)
   AND NOT EXISTS (SELECT FROM ql3_queue_jobs.ql3_jobs_attempts AS a WHERE a.id = ql3_queue_jobs.ql3_jobs_id_of(j.*))
$$;

-- A record counts only if the trigger saw the row's last version: a disabled trigger, or
-- session_replication_role = replica, hides a takeover. CASE and OFFSET keep the planner from
-- starting at the job table, and from repeating the doubt for each use.
CREATE OR REPLACE FUNCTION ql3_queue_jobs.ql3_jobs_running_jobs(intact boolean)
RETURNS TABLE (
  id pg_catalog.int8, run_id bigint, status text, created_at timestamptz, lost_at timestamptz,
  started_at timestamptz, job_kind text, ql3_advice text,
  incarnation text, incarnation_state text, incarnation_status integer, incarnation_host text)
LANGUAGE sql STABLE AS $$
SELECT a.id,
       CASE WHEN r.is_current THEN a.generation::text::bigint ELSE -j.xmin::text::bigint END,
       'running'::text,
       a.taken_at,
       a.taken_at,
       coalesce(a.joined_at, a.taken_at),
       CASE WHEN ql3_queue_jobs.ql3_jobs_has_type() THEN ql3_queue_jobs.ql3_jobs_job_type(a.id::text, a.keys) END,
       CASE WHEN d.doubt IS NOT NULL THEN ql3_queue_jobs.ql3_jobs_advice(d.doubt, a.changed) END,
       CASE WHEN d.doubt IS NULL THEN h.holder END,
       CASE WHEN d.doubt IS NOT NULL THEN NULL
            WHEN h.written_at > i.incarnation_ended_at THEN 'lapsed'
            ELSE coalesce(c.state, i.incarnation_state) END,
       CASE WHEN d.doubt IS NULL AND s.is_dead THEN i.incarnation_status END,
       i.incarnation_host
  FROM ql3_queue_jobs.ql3_jobs_known_jobs() AS a
 CROSS JOIN LATERAL (SELECT j.xmin FROM "public"."jobs" AS j
                      WHERE ql3_queue_jobs.ql3_jobs_is_job(j.*, a.id, a.keys)
                        AND CASE WHEN ql3_queue_jobs.ql3_jobs_is_running(j.*) THEN true ELSE false END
                     OFFSET 0) AS j (xmin)
 CROSS JOIN LATERAL (SELECT a.holders IS NOT NULL AND (j.xmin = a.row_xmin
                              OR ql3_queue_jobs.ql3_jobs_is_only_rewritten(j.xmin, a.row_xmin, a.written_at[1])),
                            CASE WHEN cardinality(a.holders) = 1 THEN 1
                                 ELSE ql3_queue_jobs.ql3_jobs_deciding_holder(a.holders, a.written_at) END
                    ) AS r (is_current, place)
 CROSS JOIN LATERAL (SELECT a.holders[r.place], a.written_at[r.place]) AS h (holder, written_at)
  LEFT JOIN ql3_queue_jobs.ql3_jobs_incarnation_states AS i ON i.incarnation = h.holder
 CROSS JOIN LATERAL (SELECT CASE WHEN i.incarnation_reports_children AND i.incarnation_state = 'running'
                                      AND cardinality(a.holders) = 1
                                 THEN ql3_queue_jobs.ql3_jobs_child_state(
                                        h.holder, ql3_queue_jobs.ql3_jobs_job_pid(a.id::text, a.keys),
                                        CASE WHEN h.holder = a.taker THEN a.backend END,
                                        a.taken_at, h.written_at) END) AS c (state)
 CROSS JOIN LATERAL (SELECT i.incarnation_state IN ('exited', 'expired', 'presumed')
                            AND h.written_at <= i.incarnation_ended_at
                            OR c.state IS NOT DISTINCT FROM 'child_exited') AS s (is_dead)
 CROSS JOIN LATERAL (SELECT CASE
         WHEN NOT r.is_current
         THEN CASE WHEN ql3_queue_jobs.ql3_jobs_is_rewritten(j.xmin) THEN 'rewritten' ELSE 'unseen' END
         WHEN h.holder = '' THEN a.cause
         WHEN s.is_dead IS NOT TRUE
         THEN CASE WHEN a.edits IS NOT NULL OR a.holders <> ARRAY[a.taker]
                   THEN ql3_queue_jobs.ql3_jobs_shared_doubt(a.taker, a.holders, a.edits, a.taken_at) END
         WHEN a.edits IS NOT NULL AND ql3_queue_jobs.ql3_jobs_shared_doubt(a.taker, a.holders, a.edits, a.taken_at) IS NOT NULL
         THEN ql3_queue_jobs.ql3_jobs_shared_doubt(a.taker, a.holders, a.edits, a.taken_at)
         WHEN NOT coalesce((SELECT * FROM ql3_queue_jobs.ql3_jobs_takers_finish()), i.incarnation_status IS DISTINCT FROM 0) THEN 'handoff'
         WHEN (SELECT EXISTS (SELECT FROM ql3_queue_jobs.ql3_jobs_counter_limits()))
              AND ql3_queue_jobs.ql3_jobs_used_up(a.id::text, a.keys, false) IS NOT NULL
         THEN 'used up: ' || ql3_queue_jobs.ql3_jobs_used_up(a.id::text, a.keys, false)
         WHEN NOT ql3_queue_jobs.ql3_jobs_can_fail() AND (a.deaths + 1 >= ql3_queue_jobs.ql3_jobs_max_deaths() OR (SELECT ql3_queue_jobs.ql3_jobs_has_stops()))
         THEN ql3_queue_jobs.ql3_jobs_limit_doubt(h.holder, a.id::text, a.taken_at, a.deaths) END
                    OFFSET 0) AS d (doubt)
 WHERE a.deaths = 0 OR d.doubt IS NOT NULL OR s.is_dead IS NOT TRUE
    OR a.taken_at + ql3_queue_jobs.ql3_jobs_crash_delay(a.deaths) <= statement_timestamp()
$$;

-- One pass over the records needs no index that workers would pay for. A job nearly always has one holder.
CREATE OR REPLACE FUNCTION ql3_queue_jobs.ql3_jobs_jobs_of(workers text[], pools text[]) RETURNS SETOF text
LANGUAGE sql STABLE AS $$
SELECT a.id::text
  FROM (SELECT * FROM ql3_queue_jobs.ql3_jobs_attempts
         WHERE CASE WHEN cardinality(holders) = 1 THEN holders[1] IN (SELECT unnest(workers || pools))
                    ELSE holders && workers END OFFSET 0) AS a
 WHERE (SELECT ql3_queue_jobs.ql3_jobs_is_running(j.*) FROM "public"."jobs" AS j WHERE ql3_queue_jobs.ql3_jobs_is_job(j.*, a.id, a.keys))
   AND (cardinality(a.holders) > 1 OR a.holders[1] <> ALL (pools)
        OR ql3_queue_jobs.ql3_jobs_child_state(a.holders[1], ql3_queue_jobs.ql3_jobs_job_pid(a.id::text, a.keys), NULL, a.taken_at,
                                a.written_at[1]) = 'child_exited')
$$;

CREATE OR REPLACE FUNCTION ql3_queue_jobs.ql3_jobs_attempt_holders(job_id text, holder text) RETURNS text[]
LANGUAGE plpgsql STABLE AS $$
BEGIN
  RETURN (SELECT holders FROM ql3_queue_jobs.ql3_jobs_attempts WHERE id = job_id::pg_catalog.int8);
END $$;

CREATE OR REPLACE FUNCTION ql3_queue_jobs.ql3_jobs_attempt_takers(job_id text, holder text) RETURNS text[]
LANGUAGE plpgsql STABLE AS $$
BEGIN
  PERFORM FROM ql3_queue_jobs.ql3_jobs_attempts WHERE id = job_id::pg_catalog.int8 AND taker = holder AND holders = ARRAY[holder];
  RETURN CASE WHEN FOUND THEN ARRAY[holder] ELSE ql3_queue_jobs.ql3_jobs_job_takers(job_id) END;
END $$;

CREATE OR REPLACE FUNCTION ql3_queue_jobs.ql3_jobs_stop_is_futile(job_id text, worker text) RETURNS boolean
LANGUAGE plpgsql STABLE SET search_path = pg_catalog, pg_temp AS $$
BEGIN
  RETURN (SELECT * FROM ql3_queue_jobs.ql3_jobs_takers_finish()) IS FALSE OR EXISTS (
    SELECT FROM ql3_queue_jobs.ql3_jobs_attempts AS a, unnest(a.holders) AS other
     WHERE a.id = job_id::pg_catalog.int8 AND other IS DISTINCT FROM worker
       AND (cardinality(a.holders) > 1 OR other <> a.taker)
       AND NOT EXISTS (SELECT FROM ql3_queue_jobs.ql3_jobs_incarnations WHERE id = other AND released_at IS NOT NULL));
END $$;

-- The end of a pod must not get around the doubts and the crash-loop delay of running_jobs.
CREATE OR REPLACE FUNCTION ql3_queue_jobs.ql3_jobs_is_sole_holder(job_id anyelement, worker text) RETURNS boolean
LANGUAGE plpgsql STABLE SET search_path = pg_catalog, pg_temp AS $$
BEGIN
  RETURN NOT ql3_queue_jobs.ql3_jobs_stop_is_futile(job_id::text, worker) AND NOT EXISTS (
    SELECT FROM ql3_queue_jobs.ql3_jobs_attempts AS a
     WHERE a.id = job_id
       AND (NOT ql3_queue_jobs.ql3_jobs_can_fail() AND ql3_queue_jobs.ql3_jobs_limit_doubt(worker, a.id::text, a.taken_at, a.deaths) IS NOT NULL
            OR a.deaths > 0 AND a.taken_at + ql3_queue_jobs.ql3_jobs_crash_delay(a.deaths) > statement_timestamp()));
END $$;

-- A recurring task keeps its key. A run that has ended by itself since a stop resets the count.
CREATE OR REPLACE FUNCTION ql3_queue_jobs.ql3_jobs_counts_as_overrun(
  job_id text, its_lost_at timestamptz, requested_at timestamptz, outcome text)
RETURNS boolean LANGUAGE plpgsql STABLE SET search_path = pg_catalog, pg_temp AS $$
BEGIN
  RETURN NOT EXISTS (SELECT FROM ql3_queue_jobs.ql3_jobs_attempts WHERE id = job_id::pg_catalog.int8 AND ended_attempt > its_lost_at);
END $$;

-- After a rename, another role could create a view under the job table's name. Two fetches that
-- prune at once could each wait for a record that the other has deleted.
CREATE OR REPLACE FUNCTION ql3_queue_jobs.ql3_jobs_may_prune() RETURNS boolean
LANGUAGE plpgsql SET search_path = pg_catalog, pg_temp AS $$
BEGIN
  RETURN (SELECT pg_get_userbyid(relowner) = current_user FROM pg_class WHERE oid = to_regclass('"public"."jobs"'))
         AND pg_try_advisory_xact_lock('pg_class'::regclass::oid::integer, 'ql3_queue_jobs.ql3_jobs_attempts'::regclass::oid::integer);
END $$;

-- Deletes the records of finished attempts. Fetches and supervisors call this now and then, which
-- costs less than a write at the end of every job. A larger table is scanned less often. Nested
-- loops are disabled because they take quadratic time when the statistics show too few running jobs.
CREATE OR REPLACE FUNCTION ql3_queue_jobs.ql3_jobs_prune() RETURNS void
LANGUAGE plpgsql SET search_path = pg_catalog, pg_temp
SET lock_timeout = '10ms' SET enable_nestloop = off SET jit = off AS $$
DECLARE
  -- Workers under SERIALIZABLE leave all of the work to a supervisor.
  budget constant integer := CASE WHEN pg_trigger_depth() > 0 THEN 512 ELSE 2048 END * 1024;
  size bigint;
  state text;
BEGIN
  -- Once a minute is enough for a large table that has stopped growing.
  size := pg_relation_size('ql3_queue_jobs.ql3_jobs_attempts');
  state := concat_ws(' ', size, date_trunc('minute', now()));
  IF pg_trigger_depth() = 0 AND size > 512 * 1024 AND current_setting('ql3_preset.worker_0_pruned', true) = state THEN
    RETURN;
  END IF;
  IF NOT ql3_queue_jobs.ql3_jobs_is_serializable() AND random() * size < budget AND ql3_queue_jobs.ql3_jobs_may_prune() THEN
    PERFORM ql3_queue_jobs.ql3_jobs_delete_finished(NULL);
    IF pg_trigger_depth() = 0 THEN
      PERFORM set_config('ql3_preset.worker_0_pruned', state, false);
    END IF;
  END IF;
EXCEPTION WHEN OTHERS THEN
  NULL;  -- The job must still be recorded. A later fetch prunes.
END $$;

-- The pruning of a check. A worker that takes one of these jobs again waits for the commit, so a
-- transaction deletes few records. Returns whether there are more.
-- is_first: this is the first batch. is_recent: another check has pruned within a minute.
CREATE OR REPLACE FUNCTION ql3_queue_jobs.ql3_jobs_prune_batch(is_first boolean, is_recent boolean) RETURNS boolean
LANGUAGE plpgsql SET search_path = pg_catalog, pg_temp SET enable_nestloop = off SET jit = off AS $$
DECLARE
  most constant integer := 2000;
  size constant bigint := pg_relation_size('ql3_queue_jobs.ql3_jobs_attempts');
BEGIN
  IF is_first AND (is_recent AND size > 512 * 1024 OR random() * size > 2048 * 1024)
     OR ql3_queue_jobs.ql3_jobs_may_prune() IS NOT TRUE THEN
    RETURN false;
  END IF;
  RETURN ql3_queue_jobs.ql3_jobs_delete_finished(most) = most;
END $$;

-- Without a supervisor: how soon a wrapper should call the function above, or NULL if there is no need.
-- Fetches prune too, except under SERIALIZABLE.
CREATE OR REPLACE FUNCTION ql3_queue_jobs.ql3_jobs_upkeep_pause() RETURNS interval
LANGUAGE plpgsql STABLE SET search_path = pg_catalog, pg_temp AS $$
BEGIN
  RETURN (SELECT interval '1 min' FROM ql3_queue_jobs.ql3_jobs_attempts OFFSET 1000 LIMIT 1);
END $$;

-- Returns the session's application_name. In session mode, Supavisor sets a name with the tag for each
-- client, and reuses a connection only after DISCARD ALL, so that no other client can inherit it. This
-- gives such a session the form of name by which ql3 recognizes a pooler's reliable tag.
CREATE OR REPLACE FUNCTION ql3_queue_jobs.ql3_jobs_restore_tag() RETURNS text
LANGUAGE plpgsql SET search_path = pg_catalog, pg_temp AS $$
DECLARE
  own_name constant text := current_setting('application_name');
BEGIN
  IF own_name !~ '^Supavisor - ql3:[0-9a-f]{16}($| - )' THEN
    RETURN own_name;
  END IF;
  -- Resetting the name returns its startup value.
  IF set_config('application_name', NULL, true) = 'Supavisor' THEN
    RETURN set_config('application_name', substr(own_name, 13, 20) || ' - Supavisor', false);
  END IF;
  RETURN set_config('application_name', own_name, true);
END $$;

-- This connection's {application_name, incarnation, host, pid}. The result is cached for the
-- session, unless the name is a tag that has no incarnation.
CREATE OR REPLACE FUNCTION ql3_queue_jobs.ql3_jobs_worker() RETURNS text[]
LANGUAGE plpgsql SET search_path = pg_catalog, pg_temp AS $$
DECLARE
  worker text[] := '{NULL, NULL}'::text[] || ql3_queue_jobs.ql3_jobs_host_and_pid();
BEGIN
  worker[1] := ql3_queue_jobs.ql3_jobs_restore_tag();
  IF worker[1] LIKE 'ql3:%' THEN
    worker[2] := ql3_queue_jobs.ql3_jobs_incarnation();
  END IF;
  PERFORM set_config('ql3_preset.worker_0', worker::text, worker[1] LIKE 'ql3:%' AND worker[2] IS NULL);
  RETURN worker;
END $$;

CREATE OR REPLACE FUNCTION ql3_queue_jobs.ql3_jobs_cached_worker() RETURNS text[] LANGUAGE sql STABLE AS $$
SELECT CASE WHEN pg_catalog.current_setting('ql3_preset.worker_0', true) OPERATOR(pg_catalog.<>) ''
            THEN pg_catalog.current_setting('ql3_preset.worker_0')::pg_catalog.text[] END
$$;

-- Locks the earlier records with these keys, for a write that has no error handler and so must not
-- wait. Another session's pruning holds its records until that transaction ends. Returns false, and
-- gives up recording in this transaction, if that takes too long.
CREATE OR REPLACE FUNCTION ql3_queue_jobs.ql3_jobs_lock_records(wanted text[]) RETURNS boolean
LANGUAGE plpgsql SET search_path = pg_catalog, pg_temp SET lock_timeout = '100ms'
SET enable_seqscan = off SET jit = off SET plan_cache_mode = force_generic_plan AS $$
BEGIN
  -- Most jobs have no earlier record.
  PERFORM FROM ql3_queue_jobs.ql3_jobs_attempts AS a WHERE ql3_queue_jobs.ql3_jobs_has_key(a.*, wanted);
  IF NOT FOUND THEN
    RETURN true;
  END IF;
  IF (SELECT count(*) = (SELECT count(*) FROM (SELECT FROM ql3_queue_jobs.ql3_jobs_attempts AS a WHERE ql3_queue_jobs.ql3_jobs_has_key(a.*, wanted)
                                                  FOR UPDATE SKIP LOCKED) AS free)
        FROM ql3_queue_jobs.ql3_jobs_attempts AS a WHERE ql3_queue_jobs.ql3_jobs_has_key(a.*, wanted)) THEN
    RETURN true;
  END IF;
  BEGIN
    PERFORM FROM ql3_queue_jobs.ql3_jobs_attempts AS a WHERE ql3_queue_jobs.ql3_jobs_has_key(a.*, wanted) FOR UPDATE;
    RETURN true;
  EXCEPTION WHEN lock_not_available OR deadlock_detected THEN
    RAISE LOG 'ql3 cannot record the workers of %: %', '"public"."jobs"', SQLERRM;
    PERFORM set_config('ql3_preset.worker_0_progress', 'failed', true);
    RETURN false;
  END;
END $$;

-- False if something was added to the records table that could reject one row and not another.
CREATE OR REPLACE FUNCTION ql3_queue_jobs.ql3_jobs_records_are_plain() RETURNS boolean
LANGUAGE plpgsql STABLE SET search_path = pg_catalog, pg_temp AS $$
BEGIN
  PERFORM FROM pg_class AS c
    WHERE oid = 'ql3_queue_jobs.ql3_jobs_attempts'::regclass
      AND relchecks = 0 AND NOT (relhasrules OR relforcerowsecurity)
      AND NOT EXISTS (SELECT FROM pg_trigger
                       WHERE tgrelid = c.oid AND tgfoid <> 'ql3_queue_jobs.ql3_jobs_replicated()'::regprocedure)
      AND NOT EXISTS (SELECT FROM pg_index WHERE indrelid = c.oid AND NOT indisprimary
                         AND (indisunique OR indisexclusion OR indexprs IS NOT NULL))
      AND has_function_privilege('ql3_queue_jobs.ql3_jobs_lock_records(text[])'::regprocedure, 'EXECUTE')
      AND has_function_privilege('ql3_queue_jobs.ql3_jobs_has_key(anyelement, text[])'::regprocedure, 'EXECUTE')
      AND ql3_queue_jobs.ql3_jobs_records_fit();
  RETURN FOUND;
END $$;

-- Notes that the row trigger has written a record. The progress of a transaction is a dot for each
-- record, "proven" or "failed".
--
-- An error handler around a write uses a subtransaction ID, and a backend caches only 64. So the
-- trigger's handler covers the first 4 records of a transaction. By then, the transaction holds the locks
-- that keep both tables as they are, and the same call runs without a handler. At a higher isolation
-- level any record can conflict with a concurrent pruning, so each has the handler.
CREATE OR REPLACE FUNCTION ql3_queue_jobs.ql3_jobs_count_record(progress text) RETURNS text LANGUAGE sql AS $$
SELECT pg_catalog.set_config(
  'ql3_preset.worker_0_progress',
  CASE WHEN progress OPERATOR(pg_catalog.<>) '...' THEN progress OPERATOR(pg_catalog.||) '.'
       WHEN pg_catalog.current_setting('transaction_isolation') OPERATOR(pg_catalog.=) 'read committed'
            AND ql3_queue_jobs.ql3_jobs_records_are_plain() THEN 'proven'
       ELSE progress END,
  true)
$$;

-- The source's row of one job. The column form of release 1.5.0 had another function of this name.
DROP FUNCTION IF EXISTS ql3_queue_jobs.ql3_jobs_running_job(text);
CREATE OR REPLACE FUNCTION ql3_queue_jobs.ql3_jobs_running_job(wanted anyelement)
RETURNS TABLE (run_id text, lost_at timestamptz, incarnation text, incarnation_state text)
LANGUAGE sql STABLE AS $$
SELECT run_id::text, lost_at, incarnation, incarnation_state
  FROM ql3_queue_jobs.ql3_jobs_running_jobs(ql3_queue_jobs.ql3_jobs_intact_when_planned()) WHERE id = wanted
$$;

-- TRUNCATE ... RESTART IDENTITY reuses job IDs, and a new job must not inherit any record.
CREATE OR REPLACE FUNCTION ql3_queue_jobs.ql3_jobs_truncated() RETURNS trigger
LANGUAGE plpgsql SECURITY DEFINER
SET search_path = pg_catalog, pg_temp SET lock_timeout = '1s' AS $$
BEGIN
  DELETE FROM ql3_queue_jobs.ql3_jobs_deaths;
  DELETE FROM ql3_queue_jobs.ql3_jobs_attempts;
  DELETE FROM ql3_queue_jobs.ql3_jobs_fences WHERE NOT ends_worker;
  RETURN NULL;
EXCEPTION WHEN OTHERS OR assert_failure THEN
  RAISE LOG 'ql3 cannot clear its records of %: %', TG_RELID::regclass, SQLERRM;
  RETURN NULL;
END $$;

-- The sessions that have taken jobs, for "ql3 doctor". A short job leaves no other trace of its
-- worker. Recovery never reads this table. It is unlogged, so no publication includes it.
CREATE UNLOGGED TABLE IF NOT EXISTS ql3_queue_jobs.ql3_jobs_takers (
  id          text COLLATE "C" PRIMARY KEY,  -- the sessions of one tag share a row
  noted_at    timestamptz NOT NULL,
  role        name,
  client_name text,
  client_addr inet,
  backend     integer,
  incarnation text,
  worker      text,                          -- as the queue names it
  changes     bigint,                        -- see the row "attach" below
  -- Only its sequence is used. It holds the Unix time of a recent take, and needs no lock.
  last_take   bigint GENERATED BY DEFAULT AS IDENTITY
);

-- When the present settings took effect, and how many rows of the job table had changed by then.
INSERT INTO ql3_queue_jobs.ql3_jobs_takers AS t (id, noted_at, client_name, changes, last_take)
SELECT 'attach', now(), 'ql3_preset.worker_0',
       sum(pg_stat_get_tuples_updated(relid) + pg_stat_get_tuples_deleted(relid)), 0
  FROM (SELECT '"public"."jobs"'::regclass UNION SELECT relid FROM pg_partition_tree('"public"."jobs"')) AS j (relid)
    ON CONFLICT (id) DO UPDATE
   SET noted_at = excluded.noted_at, client_name = excluded.client_name, changes = excluded.changes
 WHERE t.client_name <> excluded.client_name;

-- Notes that this session has taken a job. It writes one row for each name that the session has,
-- which is more than one only behind a pooler. No failure here affects the job's record.
CREATE OR REPLACE FUNCTION ql3_queue_jobs.ql3_jobs_note_taker(its_incarnation text, its_worker text)
RETURNS void LANGUAGE plpgsql SET search_path = pg_catalog, pg_temp SET lock_timeout = '10ms' AS $$
DECLARE
  its_name constant text := current_setting('application_name');
  mark constant text := to_hex(hashtext(split_part(its_name, ' - ', 1))) || ' ';
  marks constant text := coalesce(current_setting('ql3_preset.worker_0_names', true), '');
  moment constant bigint := date_part('epoch', statement_timestamp());
  is_new constant boolean := strpos(marks, mark) = 0 AND length(marks) < 4000;
  is_due constant boolean := ql3_queue_jobs.ql3_jobs_note_is_due();
BEGIN
  IF NOT (is_new OR is_due) THEN
    RETURN;
  END IF;
  PERFORM set_config('ql3_preset.worker_0_noted_until', (moment + 2)::text, false),
          set_config('ql3_preset.worker_0_names', marks || CASE WHEN is_new THEN mark ELSE '' END, false);
  BEGIN
    PERFORM setval(pg_get_serial_sequence('ql3_queue_jobs.ql3_jobs_takers', 'last_take'), moment);
    IF NOT is_new OR its_name LIKE 'ql3:%' AND NOT ql3_queue_jobs.ql3_jobs_may_note('ql3_queue_jobs.ql3_jobs_takers', left(its_name, 20)) THEN
      RETURN;
    END IF;
    -- At a higher isolation level, reading the table could make the fetch fail to serialize. Only
    -- the size limit bounds it then.
    IF current_setting('transaction_isolation') <> 'read committed' THEN
      IF pg_relation_size('ql3_queue_jobs.ql3_jobs_takers') > 8 * 1024 * 1024 THEN
        RETURN;
      END IF;
    ELSIF random() < 0.01 THEN
      DELETE FROM ql3_queue_jobs.ql3_jobs_takers
       WHERE ctid = ANY (ARRAY(SELECT ctid FROM ql3_queue_jobs.ql3_jobs_takers
                                WHERE backend NOT IN (SELECT pid FROM pg_stat_get_activity(NULL))
                                ORDER BY noted_at DESC OFFSET 1000 FOR UPDATE SKIP LOCKED));
    END IF;
    INSERT INTO ql3_queue_jobs.ql3_jobs_takers
    VALUES (CASE WHEN its_name LIKE 'ql3:%' THEN coalesce(its_incarnation, left(its_name, 20))
                 ELSE format('%s %s %s', pg_backend_pid(), moment, mark) END,
            statement_timestamp(), session_user, its_name, inet_client_addr(), pg_backend_pid(),
            its_incarnation, left(its_worker, 255), NULL, 0)
        ON CONFLICT DO NOTHING;
  EXCEPTION WHEN OTHERS OR assert_failure THEN
    NULL;
  END;
END $$;

-- A short text that changes whenever a job may have lost its worker. While it stays the same and every
-- job has a live wrapper, "ql3 watch" calls this instead of reading the source. It is NULL while a
-- process without a wrapper takes jobs, because nothing would announce that process's death.
CREATE OR REPLACE FUNCTION ql3_queue_jobs.ql3_jobs_pulse() RETURNS text
LANGUAGE plpgsql STABLE SET search_path = pg_catalog, pg_temp SET jit = off AS $$
BEGIN
  RETURN (
    SELECT concat_ws(' ', max(noted_at), (
             SELECT sum(hashtextextended(concat(i.id, s.incarnation_state, i.children_at), 0))
               FROM ql3_queue_jobs.ql3_jobs_incarnations AS i
               JOIN ql3_queue_jobs.ql3_jobs_incarnation_states AS s ON s.incarnation = i.id))
      FROM ql3_queue_jobs.ql3_jobs_takers
    HAVING bool_or(incarnation IS NULL AND backend IS NOT NULL
                   AND (noted_at > now() - interval '1 min'
                        OR backend IN (SELECT pid FROM pg_stat_get_activity(NULL)))) IS NOT TRUE);
END $$;

-- True only if no wrapper has a job, and a supervisor has nothing to prune or to time. While that
-- holds and the pulse is not NULL, an empty source stays empty.
CREATE OR REPLACE FUNCTION ql3_queue_jobs.ql3_jobs_is_vacant() RETURNS boolean
LANGUAGE plpgsql STABLE SET search_path = pg_catalog, pg_temp SET jit = off AS $$
BEGIN
  RETURN ql3_queue_jobs.ql3_jobs_stall_limit() IS NULL AND NOT EXISTS (SELECT FROM ql3_queue_jobs.ql3_jobs_attempts);
END $$;

-- The fence against late workers. A worker that may still be alive when ql3 takes a job from it is
-- stopped, because no library expects the writes to one row to keep failing. Until it has ended, it
-- can neither change that job nor take one. Such a write raises the error QL002.
--
-- Each new fence advances a sequence, the epoch, which every session sees at once. A session that has
-- found no fence for its worker does not look again until the epoch changes; see may_be_fenced.

-- A truncation by autovacuum would lock the table, and a write passes if the table cannot be read.
CREATE TABLE IF NOT EXISTS ql3_queue_jobs.ql3_jobs_fences (
  incarnation text COLLATE "C",
  job_key     text COLLATE "C",
  cause       text NOT NULL CHECK (cause IN ('presumption', 'operator', 'probe')),
  fenced_at   timestamptz NOT NULL,
  epoch       bigint GENERATED BY DEFAULT AS IDENTITY (SEQUENCE NAME ql3_queue_jobs.ql3_jobs_fence_epoch),
  PRIMARY KEY (incarnation, job_key)
) WITH (vacuum_truncate = off);
-- Release 1.4.0 stopped no worker. Its fences cover only their job, and "ql3 doctor" asks for a restart.
ALTER TABLE ql3_queue_jobs.ql3_jobs_fences ADD COLUMN IF NOT EXISTS ends_worker boolean NOT NULL DEFAULT false;
UPDATE ql3_queue_jobs.ql3_jobs_fences SET ends_worker = true WHERE cause = 'presumption' AND NOT ends_worker;

DROP TRIGGER IF EXISTS ql3_guard ON ql3_queue_jobs.ql3_jobs_fences;
CREATE TRIGGER ql3_guard
  BEFORE INSERT OR UPDATE OR DELETE OR TRUNCATE ON ql3_queue_jobs.ql3_jobs_fences
  FOR EACH STATEMENT EXECUTE FUNCTION ql3_queue_jobs.ql3_jobs_incarnation_guard();

-- --no-fence lifts every fence. One that had expired under release 1.4.0 must not come back.
DELETE FROM ql3_queue_jobs.ql3_jobs_fences
 WHERE NOT ql3_queue_jobs.ql3_jobs_has_fence() OR NOT ends_worker AND fenced_at < now() - interval '7 days';

-- The caller holds the job's row lock, so a late write either precedes the requeue, or waits and then
-- sees the fence. A silent wrapper's row is pruned, but it registers again when it returns.
DROP FUNCTION IF EXISTS ql3_queue_jobs.ql3_jobs_fence_attempt(text, text, timestamptz, text, jsonb);
CREATE OR REPLACE FUNCTION ql3_queue_jobs.ql3_jobs_fence_attempt(workers text[], wanted_key text, evidence jsonb)
RETURNS void LANGUAGE plpgsql STRICT SET jit = off AS $$
DECLARE
  its_cause constant text := CASE WHEN evidence ->> 'ended' = 'presumed' THEN 'presumption'
                                  WHEN evidence ? 'operator' THEN 'operator'
                                  ELSE 'probe' END;
  worker text;
BEGIN
  IF NOT EXISTS (SELECT FROM ql3_queue_jobs.ql3_jobs_fences WHERE incarnation = workers[1]) THEN
    DELETE FROM ql3_queue_jobs.ql3_jobs_fences
     WHERE ctid = ANY (ARRAY(
             SELECT ctid FROM ql3_queue_jobs.ql3_jobs_fences AS f
              WHERE coalesce((SELECT released_at IS NOT NULL FROM ql3_queue_jobs.ql3_jobs_incarnations
                               WHERE id = f.incarnation),
                             incarnation NOT IN (SELECT incarnation FROM ql3_queue_jobs.ql3_jobs_stops
                                                  WHERE accepted_at IS NULL))
                FOR UPDATE SKIP LOCKED));
  END IF;

  -- DO NOTHING starts faster than DO UPDATE. The insert advances the epoch in either case.
  FOREACH worker IN ARRAY workers LOOP
    INSERT INTO ql3_queue_jobs.ql3_jobs_fences (incarnation, job_key, cause, fenced_at, ends_worker)
    VALUES (worker, wanted_key, its_cause, now(), true) ON CONFLICT DO NOTHING;
    IF NOT FOUND THEN
      UPDATE ql3_queue_jobs.ql3_jobs_fences SET cause = its_cause, fenced_at = now(), ends_worker = true
       WHERE incarnation = worker AND job_key = wanted_key;
    END IF;
  END LOOP;
END $$;

-- For the transition. A worker whose end was recorded needs no fence.
CREATE OR REPLACE FUNCTION ql3_queue_jobs.ql3_jobs_fence_holders(
  judged_id text, judged_run text, judged_lost_at timestamptz, job_key text, evidence jsonb)
RETURNS void LANGUAGE plpgsql AS $$
DECLARE
  is_presumed constant boolean := evidence ->> 'ended' = 'presumed';
  -- A supervisor that was started under a wrapper has that worker's tag, and must not fence itself.
  unused text := set_config('ql3_transition.is_running', 'on', true);
  presumed text[];  -- the holders that presumption_holds has locked
  takers text[];
BEGIN
  IF ql3_queue_jobs.ql3_jobs_has_fence() AND is_presumed THEN
    presumed := current_setting('ql3_preset.worker_0_presumed');
    takers := ql3_queue_jobs.ql3_jobs_attempt_takers(judged_id, presumed[1]);
    IF takers IS DISTINCT FROM presumed THEN
      takers := (SELECT array_agg(taker) FROM unnest(takers) AS taker WHERE taker = ANY (presumed));
    END IF;
    unused := ql3_queue_jobs.ql3_jobs_fence_attempt(takers, job_key, evidence);
  ELSIF ql3_queue_jobs.ql3_jobs_has_fence() AND NOT coalesce(evidence ? 'ended', false) THEN
    PERFORM ql3_queue_jobs.ql3_jobs_fence_attempt(
      ql3_queue_jobs.ql3_jobs_dismiss_takers(judged_id, judged_run, judged_lost_at, evidence), job_key,
      coalesce(evidence, '{}'));
  ELSIF evidence ? 'operator' THEN
    PERFORM ql3_queue_jobs.ql3_jobs_dismiss_takers(judged_id, judged_run, judged_lost_at, evidence);
  END IF;
END $$;

-- A healthy worker evaluates only this condition, which reads no table. The setting holds the epoch at
-- which there was no fence, or that and the name of a client that had none. The sequence's OID keeps a
-- session from relying on what it cached before a detach.
CREATE OR REPLACE FUNCTION ql3_queue_jobs.ql3_jobs_may_be_fenced() RETURNS boolean LANGUAGE sql AS $$
SELECT ql3_queue_jobs.ql3_jobs_has_fence() AND ql3_queue_jobs.ql3_jobs_has_tag() AND NOT pg_catalog.starts_with(
         pg_catalog.concat('ql3_queue_jobs.ql3_jobs_fence_epoch'::pg_catalog.regclass::pg_catalog.oid, ' ',
                           pg_catalog.pg_sequence_last_value('ql3_queue_jobs.ql3_jobs_fence_epoch'::pg_catalog.regclass),
                           '/', pg_catalog.current_setting('application_name'), '/'),
         pg_catalog.concat(pg_catalog.current_setting('ql3_preset.worker_0_unfenced', true), '/'))
$$;

-- Whether this transaction sees every fence up to the given epoch. A sequence advances before the
-- commit, so the transaction that adds a fence may still be open. It then holds a lock on the table.
CREATE OR REPLACE FUNCTION ql3_queue_jobs.ql3_jobs_sees_fences(epoch text) RETURNS boolean
LANGUAGE plpgsql SET search_path = pg_catalog, pg_temp AS $$
BEGIN
  IF current_setting('ql3_preset.worker_0_committed_epoch', true) IS DISTINCT FROM epoch THEN
    BEGIN
      LOCK TABLE ql3_queue_jobs.ql3_jobs_fences IN SHARE MODE NOWAIT;
      RAISE 'release the lock';
    EXCEPTION
      WHEN lock_not_available THEN
        RETURN false;
      WHEN raise_exception THEN
        PERFORM set_config('ql3_preset.worker_0_committed_epoch', epoch, false),
                set_config('ql3_preset.worker_0_old_snapshot', 'on', true);
    END;
  END IF;
  RETURN current_setting('transaction_isolation') = 'read committed'
         OR current_setting('ql3_preset.worker_0_old_snapshot', true) IS DISTINCT FROM 'on';
END $$;

-- The incarnation of this session if it has a fence, or else NULL. The function "incarnation" ignores
-- a tag that a pooler may have left to another client.
CREATE OR REPLACE FUNCTION ql3_queue_jobs.ql3_jobs_fenced_worker() RETURNS text
LANGUAGE plpgsql SET search_path = pg_catalog, pg_temp SET lock_timeout = '10ms' SET jit = off AS $$
DECLARE
  unfenced text := concat('ql3_queue_jobs.ql3_jobs_fence_epoch'::regclass::oid, ' ',
                          pg_catalog.pg_sequence_last_value('ql3_queue_jobs.ql3_jobs_fence_epoch'::pg_catalog.regclass));
  is_certain constant boolean := ql3_queue_jobs.ql3_jobs_sees_fences(unfenced);
  me text;
BEGIN
  -- If there is no fence at all, the result holds for every client of a pooled session. Under
  -- SERIALIZABLE a read takes a predicate lock, so it is left out until the first fence.
  IF ql3_queue_jobs.ql3_jobs_is_serializable() AND pg_sequence_last_value('ql3_queue_jobs.ql3_jobs_fence_epoch') IS NULL THEN
    NULL;
  ELSIF EXISTS (SELECT FROM ql3_queue_jobs.ql3_jobs_fences) THEN
    PERFORM ql3_queue_jobs.ql3_jobs_restore_tag();
    me := ql3_queue_jobs.ql3_jobs_incarnation();
    IF EXISTS (SELECT FROM ql3_queue_jobs.ql3_jobs_fences WHERE incarnation = me) THEN
      RETURN me;
    END IF;
    unfenced := unfenced || '/' || current_setting('application_name');
  END IF;
  IF is_certain THEN
    PERFORM set_config('ql3_preset.worker_0_unfenced', unfenced, false);
  END IF;
  RETURN NULL;
END $$;

-- Raises the error if this session must not make the write that a row trigger has seen. That is an
-- AFTER trigger, so this runs once the write has the row's lock. Under READ COMMITTED it then sees a
-- requeue that it has waited for. At a higher isolation level, such a write fails to serialize.
-- A statement trigger passes no row, and any fence of the worker then applies.
DROP FUNCTION IF EXISTS ql3_queue_jobs.ql3_jobs_check_fence(text, record, record, xid), ql3_queue_jobs.ql3_jobs_check_fence(text, record, record);
CREATE OR REPLACE FUNCTION ql3_queue_jobs.ql3_jobs_check_fence(operation text, OLD anyelement, NEW anyelement)
RETURNS void LANGUAGE plpgsql
SET search_path = pg_catalog, pg_temp SET lock_timeout = '10ms' SET jit = off AS $$
DECLARE
  ql3_me text;
  ql3_key text;
  ql3_takes boolean;
  fence record;
BEGIN
  IF current_setting('ql3_transition.is_running', true) = 'on' THEN
    RETURN;
  END IF;
  BEGIN
    ql3_me := ql3_queue_jobs.ql3_jobs_fenced_worker();
    IF ql3_me IS NULL THEN
      RETURN;
    END IF;
    ql3_key := CASE WHEN '"public"."jobs"'::regclass IS NOT NULL THEN ql3_queue_jobs.ql3_jobs_written_job(operation, OLD, NEW) END;
    ql3_takes := (operation <> 'DELETE' AND ql3_queue_jobs.ql3_jobs_takes_job(operation, OLD, NEW, ql3_me)
                  AND '"public"."jobs"'::regclass IS NOT NULL) IS TRUE;
    SELECT f.job_key, f.cause, f.fenced_at, i.host, i.pid INTO fence
      FROM ql3_queue_jobs.ql3_jobs_fences AS f LEFT JOIN ql3_queue_jobs.ql3_jobs_incarnations AS i ON i.id = f.incarnation
     WHERE f.incarnation = ql3_me
       AND CASE WHEN ql3_takes OR ql3_key IS NULL THEN f.ends_worker ELSE f.job_key = ql3_key END
     LIMIT 1;
    IF NOT FOUND THEN
      -- Only a fence of release 1.4.0 lets its worker take the job again.
      DELETE FROM ql3_queue_jobs.ql3_jobs_fences WHERE ql3_takes AND incarnation = ql3_me AND job_key = ql3_key;
      RETURN;
    END IF;
    -- River and Chancy enqueue a duplicate with an upsert that leaves the row as it is.
    IF operation = 'UPDATE' AND OLD *= NEW AND '"public"."jobs"'::regclass IS NOT NULL THEN
      RETURN;
    END IF;
  EXCEPTION WHEN OTHERS OR assert_failure THEN
    IF current_setting('ql3_preset.worker_0_fence_failed', true) IS DISTINCT FROM 'on' THEN
      RAISE LOG 'ql3 cannot check its fence, and lets the write pass: %', SQLERRM;
      PERFORM set_config('ql3_preset.worker_0_fence_failed', 'on', true);
    END IF;
    RETURN;
  END;

  RAISE USING
    ERRCODE = 'QL002',
    MESSAGE = format('worker %s (host %s, wrapper PID %s) cannot %s job %s', left(ql3_me, 20),
                     fence.host, fence.pid, CASE WHEN ql3_takes THEN 'take' ELSE 'change' END,
                     coalesce(ql3_key, fence.job_key)),
    DETAIL = format('ql3 took %s from this worker at %s, because %s.',
                    CASE WHEN ql3_takes THEN 'a job' ELSE 'the job' END, date_trunc('second', fence.fenced_at),
                    CASE fence.cause WHEN 'presumption' THEN 'the worker was presumed dead'
                                     WHEN 'operator' THEN 'an operator requeued it'
                                     ELSE 'a probe reported the worker as dead' END),
    HINT = 'Restart the worker, unless ql3 run stops it within seconds.';
END $$;

-- For the writes that no other trigger sees. It has no SET clause; see defaults.sql.
CREATE OR REPLACE FUNCTION ql3_queue_jobs.ql3_jobs_fence() RETURNS trigger
LANGUAGE plpgsql SECURITY DEFINER AS $$
BEGIN
  IF ql3_queue_jobs.ql3_jobs_may_be_fenced() THEN
    PERFORM ql3_queue_jobs.ql3_jobs_check_fence(TG_OP, OLD, NEW);
  END IF;
  RETURN NULL;
EXCEPTION
  WHEN SQLSTATE 'QL002' THEN
    RAISE;
  WHEN OTHERS OR assert_failure THEN
    RETURN NULL;  -- The source reports the damage.
END $$;

-- The triggers of --table. See defaults.sql for the qualified names, and for the table as a constant.

-- Whether this session must report the end of a job; see takers_finish. The triggers' argument differs
-- after each attach, so that no session relies on a table that was created again.
CREATE OR REPLACE FUNCTION ql3_queue_jobs.ql3_jobs_reports_endings(attach text) RETURNS boolean LANGUAGE sql STABLE AS $$
SELECT (pg_catalog.current_setting('ql3_preset.worker_0_finishes', true) OPERATOR(pg_catalog.=) attach) IS NOT TRUE
       AND pg_catalog.starts_with(pg_catalog.current_setting('application_name'), 'ql3:')
$$;

-- For the fence: the ID of the written job.
CREATE OR REPLACE FUNCTION ql3_queue_jobs.ql3_jobs_written_job(operation text, old_job anyelement, new_job anyelement)
RETURNS text LANGUAGE sql STABLE AS $$
SELECT CASE WHEN operation = 'INSERT' THEN ql3_queue_jobs.ql3_jobs_id_of(new_job)
            WHEN NOT old_job IS NULL THEN ql3_queue_jobs.ql3_jobs_id_of(old_job) END::text
$$;

-- Laravel takes over a job whose reservation has expired, so a running job can be taken too. A holder
-- that changes the same columns only renews its lock, or moves its job to the next step.
CREATE OR REPLACE FUNCTION ql3_queue_jobs.ql3_jobs_takes_job(operation text, old_job anyelement, new_job anyelement, worker text)
RETURNS boolean LANGUAGE sql STABLE AS $$
SELECT ql3_queue_jobs.ql3_jobs_is_running(new_job)
       AND CASE WHEN operation = 'INSERT' THEN ql3_queue_jobs.ql3_jobs_inserter_runs()
                ELSE ql3_queue_jobs.ql3_jobs_is_running(old_job) IS NOT TRUE
                     OR ql3_queue_jobs.ql3_jobs_changed_columns(old_job, new_job) && ql3_queue_jobs.ql3_jobs_lock_columns()
                        AND worker <> ALL (ql3_queue_jobs.ql3_jobs_job_takers(ql3_queue_jobs.ql3_jobs_id_of(old_job)::text)) END
$$;

-- Records a write to a running row. If that fails, the write still succeeds. See count_record in
-- record.sql for the error handler. The setting "batch" has the IDs of the jobs that this statement has
-- taken, and that have no record yet.
CREATE OR REPLACE FUNCTION ql3_queue_jobs.ql3_jobs_taken() RETURNS trigger
LANGUAGE plpgsql SECURITY DEFINER AS $$
DECLARE
  progress pg_catalog.text;
  worker pg_catalog.text[];
  writer pg_catalog.text;
  change pg_catalog.text;
  job_id pg_catalog.int8;
  job_keys pg_catalog.text[];
  callers_timeout pg_catalog.text;
  unused pg_catalog.text;  -- an assignment is far cheaper than PERFORM
BEGIN
  BEGIN
    IF ql3_queue_jobs.ql3_jobs_may_be_fenced() THEN
      PERFORM ql3_queue_jobs.ql3_jobs_check_fence(TG_OP, OLD, NEW);
    END IF;
    -- A condition such as "finished_at IS NULL" holds for the missing row of an INSERT or a DELETE.
    IF (ql3_queue_jobs.ql3_jobs_is_running(NEW) AND '"public"."jobs"'::pg_catalog.regclass IS NOT NULL
        AND TG_OP OPERATOR(pg_catalog.<>) 'DELETE') IS NOT TRUE THEN
      IF (ql3_queue_jobs.ql3_jobs_is_running(OLD) AND '"public"."jobs"'::pg_catalog.regclass IS NOT NULL
          AND ql3_queue_jobs.ql3_jobs_reports_endings(TG_ARGV[0]) AND TG_OP OPERATOR(pg_catalog.<>) 'INSERT') IS NOT TRUE THEN
        RETURN NULL;
      END IF;
      change := 'ended';
    ELSIF TG_OP OPERATOR(pg_catalog.=) 'INSERT' THEN
      change := 'inserted';
    ELSIF ql3_queue_jobs.ql3_jobs_is_running(OLD) AND '"public"."jobs"'::pg_catalog.regclass IS NOT NULL THEN
      change := 'written';
    ELSIF pg_catalog.octet_length(pg_catalog.current_setting('ql3_preset.worker_0_batch', true))
          OPERATOR(pg_catalog.<@) '[1,4000)'::pg_catalog.int4range
          AND pg_catalog.pg_trigger_depth() OPERATOR(pg_catalog.=) 1 THEN
      unused := CASE WHEN '"public"."jobs"'::pg_catalog.regclass IS NOT NULL THEN pg_catalog.set_config(
        'ql3_preset.worker_0_batch', pg_catalog.current_setting('ql3_preset.worker_0_batch') OPERATOR(pg_catalog.||) ','
                           OPERATOR(pg_catalog.||) ql3_queue_jobs.ql3_jobs_id_of(NEW)::pg_catalog.text, true) END;
      RETURN NULL;
    ELSE
      change := 'taken';
    END IF;
    progress := coalesce(pg_catalog.current_setting('ql3_preset.worker_0_progress', true), '');
    IF progress OPERATOR(pg_catalog.=) 'failed' THEN
      PERFORM ql3_queue_jobs.ql3_jobs_note_missed_write();
      RETURN NULL;
    END IF;

    worker := ql3_queue_jobs.ql3_jobs_cached_worker();
    IF (worker[1] OPERATOR(pg_catalog.=) pg_catalog.current_setting('application_name')) IS NOT TRUE THEN
      worker := ql3_queue_jobs.ql3_jobs_worker();
    END IF;
    IF pg_catalog.random() OPERATOR(pg_catalog.<) 0.0005 THEN
      PERFORM ql3_queue_jobs.ql3_jobs_prune();
    END IF;

    writer := coalesce(worker[2], '');
    IF change OPERATOR(pg_catalog.=) 'ended' THEN
      IF writer OPERATOR(pg_catalog.=) '' OR ql3_queue_jobs.ql3_jobs_knows_endings(TG_ARGV[0]) THEN
        RETURN NULL;
      END IF;
      job_id := CASE WHEN '"public"."jobs"'::pg_catalog.regclass IS NOT NULL THEN ql3_queue_jobs.ql3_jobs_id_of(OLD) END;
      job_keys := CASE WHEN '"public"."jobs"'::pg_catalog.regclass IS NOT NULL THEN ql3_queue_jobs.ql3_jobs_key_values(OLD) END;
    ELSE
      job_id := CASE WHEN '"public"."jobs"'::pg_catalog.regclass IS NOT NULL THEN ql3_queue_jobs.ql3_jobs_id_of(NEW) END;
      job_keys := CASE WHEN '"public"."jobs"'::pg_catalog.regclass IS NOT NULL THEN ql3_queue_jobs.ql3_jobs_key_values(NEW) END;
      -- A web process may insert a running row for another process to execute.
      IF change OPERATOR(pg_catalog.=) 'inserted' AND NOT ql3_queue_jobs.ql3_jobs_inserter_runs() THEN
        PERFORM ql3_queue_jobs.ql3_jobs_note_inserter() WHERE ql3_queue_jobs.ql3_jobs_has_tag();
        writer := '';
      ELSIF change OPERATOR(pg_catalog.<>) 'written' AND ql3_queue_jobs.ql3_jobs_note_is_due() THEN
        IF change OPERATOR(pg_catalog.=) 'taken' THEN
          PERFORM ql3_queue_jobs.ql3_jobs_note_take(writer, TG_ARGV[0], OLD, NEW), ql3_queue_jobs.ql3_jobs_note_queue(NEW, writer)
            WHERE '"public"."jobs"'::pg_catalog.regclass IS NOT NULL;
        END IF;
        PERFORM ql3_queue_jobs.ql3_jobs_note_taker(worker[2], NULL::pg_catalog.text);
      END IF;
    END IF;

    IF progress OPERATOR(pg_catalog.<>) 'proven' THEN
      callers_timeout := pg_catalog.current_setting('lock_timeout');
      unused := pg_catalog.set_config('lock_timeout', '100ms', true);
      unused := ql3_queue_jobs.ql3_jobs_record_change(change, job_id, job_keys, writer, OLD.xmin, NEW.xmin, OLD, NEW, TG_ARGV[0]);
      unused := pg_catalog.set_config('lock_timeout', callers_timeout, true);
      unused := ql3_queue_jobs.ql3_jobs_count_record(progress);
      RETURN NULL;
    END IF;
  EXCEPTION WHEN SQLSTATE 'QL002' THEN
    RAISE;
  WHEN OTHERS OR assert_failure THEN
    IF (pg_catalog.current_setting('ql3_preset.worker_0_progress', true) OPERATOR(pg_catalog.=) 'failed') IS NOT TRUE THEN
      RAISE LOG 'ql3 cannot record the workers of %.%: %', TG_TABLE_SCHEMA, TG_TABLE_NAME, SQLERRM;
      PERFORM pg_catalog.set_config('ql3_preset.worker_0_progress', 'failed', true);
    END IF;
    BEGIN
      PERFORM pg_catalog.setval(pg_catalog.to_regclass('ql3_queue_jobs.ql3_jobs_missed_at'), (1e6 OPERATOR(pg_catalog.*)
                pg_catalog.date_part('epoch', pg_catalog.clock_timestamp()))::pg_catalog.int8);
    EXCEPTION WHEN OTHERS THEN
      NULL;
    END;
    RETURN NULL;
  END;

  IF change OPERATOR(pg_catalog.<>) 'written' AND NOT ql3_queue_jobs.ql3_jobs_lock_records(ARRAY[job_id::pg_catalog.text]) THEN
    PERFORM ql3_queue_jobs.ql3_jobs_note_missed_write();
    RETURN NULL;
  END IF;
  IF pg_catalog.current_setting('ql3_preset.worker_0_batch', true) OPERATOR(pg_catalog.<>) '' THEN
    PERFORM ql3_queue_jobs.ql3_jobs_record_batch(TG_RELID);
  END IF;
  IF change OPERATOR(pg_catalog.=) 'taken' AND TG_ARGV[1] OPERATOR(pg_catalog.=) 'batches'
     AND ql3_queue_jobs.ql3_jobs_starts_batch(TG_RELID, NEW.xmin, job_id::pg_catalog.text) THEN
    RETURN NULL;
  END IF;
  unused := ql3_queue_jobs.ql3_jobs_record_change(change, job_id, job_keys, writer, OLD.xmin, NEW.xmin, OLD, NEW, TG_ARGV[0]);
  RETURN NULL;
END $$;

-- Records the jobs that the row trigger has left to it, and follows a DELETE.
CREATE OR REPLACE FUNCTION ql3_queue_jobs.ql3_jobs_written() RETURNS trigger
LANGUAGE plpgsql SECURITY DEFINER AS $$
BEGIN
  IF pg_catalog.current_setting('ql3_preset.worker_0_batch', true) OPERATOR(pg_catalog.<>) '' THEN
    PERFORM ql3_queue_jobs.ql3_jobs_record_batch(TG_RELID);
  END IF;
  IF TG_OP OPERATOR(pg_catalog.=) 'DELETE' THEN
    DECLARE
      unused pg_catalog.text;
    BEGIN
      -- The statement may have waited for a requeue, and has then deleted that job unchecked.
      IF pg_catalog.current_setting('ql3_preset.worker_0_skips_rows', true) OPERATOR(pg_catalog.=) 'on' THEN
        unused := pg_catalog.set_config('ql3_preset.worker_0_skips_rows', '', true);
        IF ql3_queue_jobs.ql3_jobs_may_be_fenced() THEN
          PERFORM ql3_queue_jobs.ql3_jobs_check_fence(TG_OP, OLD, NEW);
        END IF;
      END IF;
      IF NOT ql3_queue_jobs.ql3_jobs_is_serializable()
         AND pg_catalog.concat(pg_catalog.current_setting('ql3_preset.worker_0_takes', true)) OPERATOR(pg_catalog.=) '' THEN
        PERFORM ql3_queue_jobs.ql3_jobs_forget_deleted(TG_RELID);
      END IF;
    EXCEPTION WHEN SQLSTATE 'QL002' THEN
      RAISE;
    WHEN OTHERS OR assert_failure THEN
      NULL;
    END;
  END IF;
  RETURN NULL;
END $$;

-- Turns the row trigger off for one DELETE, if that cannot teach anything and its worker has no fence.
CREATE OR REPLACE FUNCTION ql3_queue_jobs.ql3_jobs_deleting() RETURNS trigger
LANGUAGE plpgsql SECURITY DEFINER AS $$
DECLARE
  unused pg_catalog.text;
BEGIN
  IF ql3_queue_jobs.ql3_jobs_reports_endings(TG_ARGV[0]) THEN
    IF NOT ql3_queue_jobs.ql3_jobs_knows_endings(TG_ARGV[0]) THEN
      RETURN NULL;
    END IF;
  END IF;
  IF ql3_queue_jobs.ql3_jobs_may_be_fenced() THEN
    IF ql3_queue_jobs.ql3_jobs_fenced_worker() IS NOT NULL THEN
      RETURN NULL;
    END IF;
  END IF;
  unused := pg_catalog.set_config('ql3_preset.worker_0_skips_rows', 'on', true);
  RETURN NULL;
EXCEPTION WHEN OTHERS OR assert_failure THEN
  RETURN NULL;
END $$;

-- The CLI reads the options from this comment too, because the function stays with a table that has moved.
DO $$
BEGIN
  EXECUTE format('COMMENT ON FUNCTION %s() IS %L', 'ql3_queue_jobs.ql3_jobs_taken',
                 ql3_queue_jobs.ql3_jobs_settings() || jsonb_build_object('schema', 'public'::name));
END $$;

-- A job that kills its worker takes the worker's other jobs along. They get the same delay, restart
-- with it, and would fail with it. So before their last attempt, the jobs of a dead worker are
-- requeued one at a time. The others stay marked as running, because the transition declines them.
-- The adapter supplies turn_facts and is_queued; without them, no job waits.

-- The job of each dead worker that was requeued last.
CREATE TABLE IF NOT EXISTS ql3_queue_jobs.ql3_jobs_turns (
  worker   text COLLATE "C",
  child    integer,  -- the PID if only one process of a forking worker has died, and otherwise 0
  job_id   text COLLATE "C" NOT NULL,
  job_key  text COLLATE "C" NOT NULL,
  began_at timestamptz NOT NULL,
  PRIMARY KEY (worker, child)
);
CREATE INDEX IF NOT EXISTS ql3_jobs_turns_began_at ON ql3_queue_jobs.ql3_jobs_turns (began_at);

-- The key and the PID of a running job if its death leaves it exactly one attempt, and otherwise NULL.
-- A first death says nothing against any of the jobs, so none waits after it.
CREATE OR REPLACE FUNCTION ql3_queue_jobs.ql3_jobs_needs_turn(its_id text, OUT job_key text, OUT pid integer)
LANGUAGE plpgsql STABLE SET search_path = pg_catalog, pg_temp AS $$
BEGIN
  SELECT f.job_key, f.pid INTO job_key, pid
    FROM ql3_queue_jobs.ql3_jobs_turn_facts(its_id) AS f JOIN ql3_queue_jobs.ql3_jobs_deaths AS d ON d.job_id = f.job_key COLLATE "C"
   WHERE d.deaths > 0 AND NOT d.failed AND least(f.attempts_left, ql3_queue_jobs.ql3_jobs_max_deaths() - d.deaths - 1) = 1;
END $$;

-- A turn ends when its job has finished or died. A deploy that interrupts the job does not end it.
-- The hour covers a job that hangs or that no worker takes, also if the clock is set back.
CREATE OR REPLACE FUNCTION ql3_queue_jobs.ql3_jobs_turn_lasts(its_id text, its_key text, began_at timestamptz) RETURNS boolean
LANGUAGE plpgsql STABLE SET search_path = pg_catalog, pg_temp SET enable_material = off SET jit = off AS $$
DECLARE
  wanted ql3_queue_jobs.ql3_jobs_source;
BEGIN
  IF now() NOT BETWEEN began_at - interval '1 hour' AND began_at + interval '1 hour' THEN
    RETURN false;
  END IF;
  wanted.id := its_id;
  RETURN coalesce((SELECT (incarnation_state IN ('running', 'lapsed')
                           OR incarnation IN (SELECT ql3_queue_jobs.ql3_jobs_shut_down())) IS TRUE
                     FROM ql3_queue_jobs.ql3_jobs_running_job(wanted.id) LIMIT 1),
                  ql3_queue_jobs.ql3_jobs_is_queued(its_key));
END $$;

CREATE OR REPLACE FUNCTION ql3_queue_jobs.ql3_jobs_with_turns() RETURNS SETOF text
LANGUAGE plpgsql STABLE ROWS 10 SET search_path = pg_catalog, pg_temp AS $$
BEGIN
  RETURN QUERY SELECT worker FROM ql3_queue_jobs.ql3_jobs_turns;
END $$;

-- What the source adds for a dead job of one of those workers. `waits_for` is the job whose turn it is.
-- `takes_turns` tells a supervisor that the transition would accept only one of these jobs.
CREATE OR REPLACE FUNCTION ql3_queue_jobs.ql3_jobs_place_in_line(its_id text, its_worker text) RETURNS jsonb
LANGUAGE plpgsql STABLE SET search_path = pg_catalog, pg_temp AS $$
DECLARE
  job record := ql3_queue_jobs.ql3_jobs_needs_turn(its_id);
  turn record;
BEGIN
  IF job.job_key IS NULL THEN
    RETURN '{}';
  END IF;
  FOR turn IN SELECT * FROM ql3_queue_jobs.ql3_jobs_turns WHERE worker = its_worker AND child IN (0, job.pid) LOOP
    IF ql3_queue_jobs.ql3_jobs_turn_lasts(turn.job_id, turn.job_key, turn.began_at) THEN
      RETURN jsonb_build_object('waits_for', turn.job_id);
    END IF;
  END LOOP;
  RETURN '{"takes_turns": true}';
END $$;

-- Whether the transition may go on. It holds the job's row lock, and has not counted this death yet.
-- The worker comes from the source, because the evidence of a probe for processes or pods names none.
CREATE OR REPLACE FUNCTION ql3_queue_jobs.ql3_jobs_take_turn(judged_id text, judged_run text, judged_lost_at timestamptz, its_key text)
RETURNS boolean LANGUAGE plpgsql SET search_path = pg_catalog, pg_temp AS $$
DECLARE
  job record;
  attempt record;
BEGIN
  -- Most jobs have no earlier death, or more than one attempt left. With --table, that needs no read of the job.
  PERFORM FROM ql3_queue_jobs.ql3_jobs_deaths
    WHERE job_id = its_key AND (deaths + 2 = ql3_queue_jobs.ql3_jobs_max_deaths() OR NOT ql3_queue_jobs.ql3_jobs_settings() ? 'job_table');
  IF NOT FOUND THEN
    RETURN true;
  END IF;
  job := ql3_queue_jobs.ql3_jobs_needs_turn(judged_id);
  IF job.job_key IS NULL THEN
    RETURN true;
  END IF;
  attempt := ql3_queue_jobs.ql3_jobs_stop_attempt(judged_id, judged_run, judged_lost_at);
  IF attempt.holder IS NULL THEN
    RETURN true;
  END IF;
  DELETE FROM ql3_queue_jobs.ql3_jobs_turns
   WHERE worker = attempt.holder AND child IN (0, job.pid) AND NOT ql3_queue_jobs.ql3_jobs_turn_lasts(job_id, job_key, began_at);
  -- The key decides between two supervisors that have different jobs of this worker.
  INSERT INTO ql3_queue_jobs.ql3_jobs_turns
  SELECT attempt.holder, CASE WHEN attempt.holder_state = 'child_exited' THEN coalesce(job.pid, 0) ELSE 0 END,
         judged_id, job.job_key, now()
   WHERE NOT EXISTS (SELECT FROM ql3_queue_jobs.ql3_jobs_turns WHERE worker = attempt.holder AND child IN (0, job.pid))
      ON CONFLICT DO NOTHING;
  RETURN FOUND;
END $$;

-- The source: the adapter's running_jobs, and why each one is unknown.

-- With --table, a job that is in doubt names no worker, and its advice has the code of the reason.
CREATE OR REPLACE FUNCTION ql3_queue_jobs.ql3_jobs_doubt(advice text) RETURNS jsonb
LANGUAGE plpgsql IMMUTABLE STRICT SET search_path = pg_catalog, pg_temp AS $$
BEGIN
  RETURN jsonb_build_object('reason', split_part(split_part(advice, '[', 2), ']', 1), 'advice', advice);
END $$;

-- incarnation_silence has the key "reason" for each job that the records of "ql3 run" leave unknown.
-- Only --table has the column ql3_advice, and the first subquery stands in for it elsewhere.
CREATE OR REPLACE VIEW ql3_queue_jobs.ql3_jobs_source AS
SELECT job.* FROM (SELECT NULL::text AS ql3_advice) AS none, LATERAL (
  SELECT *, CASE WHEN incarnation IS NULL THEN ql3_queue_jobs.ql3_jobs_doubt(ql3_advice)
                 WHEN incarnation_state IS NULL THEN '{"reason": "unregistered"}'
                 ELSE nullif(
                   CASE WHEN incarnation_state IN ('lapsed', 'presumed')
                        THEN ql3_queue_jobs.ql3_jobs_silence(incarnation, incarnation_state,
                                              ql3_queue_jobs.ql3_jobs_is_sole_holder(id, incarnation))
                        WHEN incarnation_state = 'child_missing' THEN '{"reason": "child_missing"}'
                        WHEN ql3_queue_jobs.ql3_jobs_names_pids() OR incarnation_state <> 'running'
                             OR incarnation NOT IN (SELECT ql3_queue_jobs.ql3_jobs_with_lost_candidates()) THEN '{}'
                        WHEN NOT ql3_queue_jobs.ql3_jobs_lost_candidate(incarnation, started_at, started_at)
                        THEN '{"lost_candidate": true}'
                        ELSE '{}' END
                   || CASE WHEN incarnation IN (SELECT ql3_queue_jobs.ql3_jobs_shut_down())
                           THEN '{"shutdown": true}'::jsonb
                           WHEN incarnation_state <> 'running' AND incarnation IN (SELECT ql3_queue_jobs.ql3_jobs_with_turns())
                           THEN ql3_queue_jobs.ql3_jobs_place_in_line(id::text, incarnation) ELSE '{}' END, '{}')
            END AS incarnation_silence
    FROM ql3_queue_jobs.ql3_jobs_running_jobs(ql3_queue_jobs.ql3_jobs_intact_when_planned())) AS job
 WHERE (SELECT ql3_queue_jobs.ql3_jobs_intact(false));

-- When each worker last took a job of each named queue or task, for "ql3 doctor" and
-- --restart-stalled. A finished job may leave no other trace. Recovery never reads this table. It is
-- logged, because a crash of the server is what makes many workers stop fetching.
CREATE TABLE IF NOT EXISTS ql3_queue_jobs.ql3_jobs_queue_takes (
  name       text,
  worker     text COLLATE "C",  -- an incarnation, or empty for all unwrapped workers
  taken_at   timestamptz NOT NULL,
  time_zone  text,              -- with a trigger: that of the worker's session
  started_at timestamptz,       -- without one: the start in the job's row
  PRIMARY KEY (worker, name)
);

-- The notes are void if the names now come from another column.
DO $$
DECLARE
  origin constant text := ql3_queue_jobs.ql3_jobs_queue_origin();
  notes constant regclass := 'ql3_queue_jobs.ql3_jobs_queue_takes';
BEGIN
  IF obj_description(notes, 'pg_class') IS DISTINCT FROM origin THEN
    DELETE FROM ql3_queue_jobs.ql3_jobs_queue_takes WHERE origin IS NOT NULL;
    EXECUTE format('COMMENT ON TABLE %s IS %L', notes, origin);
  END IF;
END $$;

-- Whether the table has room for notes.
CREATE OR REPLACE FUNCTION ql3_queue_jobs.ql3_jobs_takes_fit() RETURNS boolean LANGUAGE sql AS $$
SELECT pg_relation_size('ql3_queue_jobs.ql3_jobs_queue_takes') < 64 * 1024 * 1024
$$;

-- Keeps the notes of known workers, and for a week the latest note of each queue.
CREATE OR REPLACE FUNCTION ql3_queue_jobs.ql3_jobs_prune_takes() RETURNS void
LANGUAGE plpgsql SET search_path = pg_catalog, pg_temp AS $$
BEGIN
  DELETE FROM ql3_queue_jobs.ql3_jobs_queue_takes
   WHERE ctid = ANY (ARRAY(
           SELECT ctid FROM ql3_queue_jobs.ql3_jobs_queue_takes
            WHERE taken_at < now() - interval '2 hours'
              AND worker NOT IN (SELECT id FROM ql3_queue_jobs.ql3_jobs_incarnations)
              AND (taken_at < now() - interval '7 days' OR (name, taken_at) NOT IN (
                     SELECT name, max(taken_at) FROM ql3_queue_jobs.ql3_jobs_queue_takes GROUP BY name))
              FOR UPDATE SKIP LOCKED));
END $$;

-- Fills the table of queue-takes.sql. A session calls this for at most one take in 2 s. It writes
-- once in 30 s for each queue, or ten times within --restart-stalled if that is more often. No failure
-- here affects the job's record.
DROP FUNCTION IF EXISTS ql3_queue_jobs.ql3_jobs_note_queue(record, text);
CREATE OR REPLACE FUNCTION ql3_queue_jobs.ql3_jobs_note_queue(job anyelement, its_worker text) RETURNS void
LANGUAGE plpgsql SET search_path = pg_catalog, pg_temp SET lock_timeout = '10ms' AS $$
DECLARE
  period constant text := floor(date_part('epoch', statement_timestamp())
                                / least(30, date_part('epoch', ql3_queue_jobs.ql3_jobs_stall_limit()) / 10)) || ':';
  marks text := current_setting('ql3_preset.worker_0_queues', true);
  its_name text;
  mark text;
BEGIN
  its_name := CASE WHEN '"public"."jobs"'::regclass IS NOT NULL THEN ql3_queue_jobs.ql3_jobs_queue_of(job) END;
  mark := hashtext(coalesce(its_worker, '') || its_name) || ':';
  IF starts_with(marks, period) IS NOT TRUE THEN
    marks := period;
  END IF;
  IF strpos(marks, ':' || mark) = 0 AND ql3_queue_jobs.ql3_jobs_takes_fit() AND ql3_queue_jobs.ql3_jobs_may_note('ql3_queue_jobs.ql3_jobs_queue_takes', mark) THEN
    INSERT INTO ql3_queue_jobs.ql3_jobs_queue_takes
    VALUES (its_name, coalesce(its_worker, ''), statement_timestamp(), current_setting('TimeZone'))
        ON CONFLICT (worker, name) DO UPDATE SET taken_at = excluded.taken_at;
    PERFORM set_config('ql3_preset.worker_0_queues', marks || mark, false);
  END IF;
EXCEPTION WHEN OTHERS OR assert_failure THEN
  NULL;
END $$;

-- The trigger notes the takes, so a supervisor has none to look for.
CREATE OR REPLACE FUNCTION ql3_queue_jobs.ql3_jobs_sample_takes() RETURNS void LANGUAGE sql AS $$ SELECT $$;

-- --restart-stalled. Supervisors time each queue whose due jobs are not taken, and name the workers
-- that serve it as suspects. A suspect's wrapper times how long its worker has been idle in all
-- queues of the database. When both times have passed, the wrapper gets a stop; see stops.sql.
--
-- A stall is timed from when it was first seen. The age of its jobs would also count the time of a
-- pause, a concurrency limit or an outage that has just ended.

CREATE UNLOGGED TABLE IF NOT EXISTS ql3_queue_jobs.ql3_jobs_stalls (
  queue    text PRIMARY KEY,
  jobs     bigint NOT NULL,
  due      timestamptz NOT NULL,  -- of the oldest one
  taken_at timestamptz NOT NULL,  -- the latest noted take
  suspects text[] NOT NULL,
  lockers  text[] NOT NULL,       -- transactions that may be locking its jobs
  since    timestamptz NOT NULL,
  seen_at  timestamptz NOT NULL
);

-- As for the queries of queues/inspect, a missing table becomes one without rows or columns.
CREATE OR REPLACE FUNCTION ql3_queue_jobs.ql3_jobs_table_or_none(name text) RETURNS text
LANGUAGE plpgsql STABLE SET search_path = pg_catalog, pg_temp AS $$
BEGIN
  PERFORM FROM pg_class
   WHERE oid = to_regclass(name) AND relkind IN ('r', 'p') AND pg_get_userbyid(relowner) = current_user;
  RETURN CASE WHEN FOUND THEN name ELSE '(SELECT WHERE false)' END;
END $$;

-- The queues with due jobs that no pause or limit can be holding back.
CREATE OR REPLACE FUNCTION ql3_queue_jobs.ql3_jobs_due_queues()
RETURNS TABLE (queue text, jobs bigint, due timestamptz)
LANGUAGE plpgsql STABLE SET search_path = pg_catalog, pg_temp
SET jit = off SET row_security = off SET lock_timeout = '100ms' AS $$
DECLARE
  queries record;
  hidden_pause boolean;
  limited text[];
BEGIN
  PERFORM ql3_queue_jobs.ql3_jobs_intact(false);
  queries := ql3_queue_jobs.ql3_jobs_waiting_queries();
  PERFORM set_config('search_path', queries.search_path, true);
  EXECUTE queries.hidden_pause INTO hidden_pause;
  EXECUTE queries.hidden_limits INTO limited;
  FOR queue, jobs, due IN EXECUTE queries.waiting LOOP
    IF hidden_pause IS NULL AND due IS NOT NULL AND (queue = ANY (limited)) IS NOT TRUE THEN
      RETURN NEXT;
    END IF;
  END LOOP;
EXCEPTION WHEN lock_not_available THEN
  NULL;  -- During a migration, no worker can fetch.
END $$;

-- The incarnations that may be running a job. NULL stands for a worker that is not known, and that
-- can be any of them, for example on a second connection without the tag.
CREATE OR REPLACE FUNCTION ql3_queue_jobs.ql3_jobs_busy_workers() RETURNS SETOF text
LANGUAGE plpgsql STABLE SET search_path = pg_catalog, pg_temp SET jit = off AS $$
BEGIN
  RETURN QUERY
  SELECT DISTINCT nullif(held.worker, '') COLLATE "default"
    FROM (SELECT id::text, incarnation FROM ql3_queue_jobs.ql3_jobs_source) AS job (id, holder),
         unnest(ql3_queue_jobs.ql3_jobs_attempt_holders(job.id, job.holder) || job.holder) AS held (worker);
END $$;

-- The due queues that a live worker without a job has served. Only a take shows that: a wrapped web
-- process, or a worker of other queues, is rightly idle.
CREATE OR REPLACE FUNCTION ql3_queue_jobs.ql3_jobs_neglected()
RETURNS TABLE (queue text, jobs bigint, due timestamptz, taken_at timestamptz, suspects text[])
LANGUAGE plpgsql STABLE SET search_path = pg_catalog, pg_temp SET jit = off AS $$
BEGIN
  RETURN QUERY
  SELECT w.queue, w.jobs, w.due, max(t.taken_at),
         array_agg(i.id COLLATE "default" ORDER BY i.id) FILTER (WHERE i.id IS NOT NULL)
    FROM ql3_queue_jobs.ql3_jobs_due_queues() AS w
    JOIN ql3_queue_jobs.ql3_jobs_queue_takes AS t ON w.queue = ql3_queue_jobs.ql3_jobs_noted_queue(t.name)
    LEFT JOIN ql3_queue_jobs.ql3_jobs_incarnations AS i
           ON i.id = t.worker AND i.ended_at IS NULL AND i.renewed_at + i.lease > now()
          AND (i.shutdown_until > now()) IS NOT TRUE
          AND i.id NOT IN (SELECT ql3_queue_jobs.ql3_jobs_busy_workers())
   WHERE ql3_queue_jobs.ql3_jobs_takes_fit()
   GROUP BY w.queue, w.jobs, w.due HAVING count(i.id) > 0;
END $$;

-- For "ql3 doctor": the queues in which every live worker that has served them is running a job.
CREATE OR REPLACE FUNCTION ql3_queue_jobs.ql3_jobs_busy_queues() RETURNS SETOF text
LANGUAGE plpgsql STABLE SET search_path = pg_catalog, pg_temp SET jit = off AS $$
BEGIN
  RETURN QUERY
  SELECT ql3_queue_jobs.ql3_jobs_noted_queue(t.name) FROM ql3_queue_jobs.ql3_jobs_queue_takes AS t
    JOIN ql3_queue_jobs.ql3_jobs_incarnation_states AS i ON i.incarnation = t.worker AND i.incarnation_state = 'running'
   GROUP BY t.name HAVING bool_and((t.worker IN (SELECT ql3_queue_jobs.ql3_jobs_busy_workers())) IS TRUE);
END $$;

-- The open transactions that may be taking a job, or keeping workers from that. One that waits for its
-- client and has locked no row does neither.
--
-- is_hung: its client has gone quiet in the middle of a fetch. Every library commits a take before it
-- runs the job. A worker of --table that has written the row may be running the job in that transaction.
CREATE OR REPLACE FUNCTION ql3_queue_jobs.ql3_jobs_lockers()
RETURNS TABLE (locker text, client_name text, has_written boolean, is_hung boolean)
LANGUAGE plpgsql SET search_path = pg_catalog, pg_temp SET jit = off AS $$
BEGIN
  RETURN QUERY
  SELECT l.virtualtransaction, a.application_name, a.backend_xid IS NOT NULL,
         (a.wait_event_type = 'Client' AND ql3_queue_jobs.ql3_jobs_stall_limit() IS NOT NULL
          AND a.state_change < clock_timestamp() - least(ql3_queue_jobs.ql3_jobs_stall_limit() / 2, '1 min')
          AND (l.mode = 'RowShareLock'
               OR l.mode = 'RowExclusiveLock' AND ql3_queue_jobs.ql3_jobs_settings() ->> 'preset' <> 'table')) IS TRUE
    FROM pg_locks AS l LEFT JOIN pg_stat_activity AS a ON a.pid = l.pid
   WHERE l.mode NOT IN ('AccessShareLock', 'ShareUpdateExclusiveLock', 'SIReadLock')
     AND l.database = (SELECT oid FROM pg_database WHERE datname = current_database())
     AND l.relation IN (SELECT '"public"."jobs"'::regclass UNION SELECT relid FROM pg_partition_tree('"public"."jobs"'))
     -- What another role's session waits for is hidden.
     AND (l.mode IN ('RowShareLock', 'RowExclusiveLock') AND a.backend_xid IS NULL
          AND CASE WHEN a.state IS NULL THEN pg_blocking_pids(a.pid) = '{}'
                   ELSE a.wait_event_type = 'Client' END) IS NOT TRUE;
END $$;

-- A supervisor's check. It reports one restart whose worker has ended, and says when to check again.
CREATE OR REPLACE FUNCTION ql3_queue_jobs.ql3_jobs_time_stalls() RETURNS jsonb
LANGUAGE plpgsql SET search_path = pg_catalog, pg_temp AS $$
DECLARE
  began constant timestamptz := clock_timestamp();
  reply jsonb;
BEGIN
  IF pg_try_advisory_xact_lock('pg_class'::regclass::oid::integer,
                               'ql3_queue_jobs.ql3_jobs_stalls'::regclass::oid::integer) THEN
    PERFORM ql3_queue_jobs.ql3_jobs_sample_takes();
    -- A transaction that keeps a lock from one check to the next, such as CREATE INDEX or a bulk
    -- update, can keep healthy workers from fetching.
    WITH seen AS (
      INSERT INTO ql3_queue_jobs.ql3_jobs_stalls AS s
      SELECT *, ARRAY(SELECT DISTINCT locker FROM ql3_queue_jobs.ql3_jobs_lockers()
                       WHERE NOT (is_hung AND EXISTS (SELECT FROM unnest(suspects) AS suspect
                                                       WHERE strpos(client_name, left(suspect, 20)) > 0))),
             began, began
        FROM ql3_queue_jobs.ql3_jobs_neglected()
          ON CONFLICT (queue) DO UPDATE
         SET jobs = excluded.jobs, due = excluded.due, taken_at = excluded.taken_at,
             suspects = excluded.suspects, lockers = excluded.lockers, seen_at = began,
             since = CASE WHEN (s.due, s.taken_at) = (excluded.due, excluded.taken_at)
                           AND s.jobs <= excluded.jobs AND s.suspects @> excluded.suspects
                           AND NOT s.lockers && excluded.lockers AND s.seen_at > began - interval '1 min'
                          THEN s.since ELSE began END
      RETURNING queue)
    DELETE FROM ql3_queue_jobs.ql3_jobs_stalls WHERE queue NOT IN (SELECT queue FROM seen);

    UPDATE ql3_queue_jobs.ql3_jobs_stops AS s SET reported_at = began
      FROM ql3_queue_jobs.ql3_jobs_incarnations AS i
     WHERE i.id = s.incarnation AND s.request = (
             SELECT request FROM ql3_queue_jobs.ql3_jobs_stops
               JOIN ql3_queue_jobs.ql3_jobs_incarnations ON id = incarnation
              WHERE stalled_queue IS NOT NULL AND reported_at IS NULL
                AND coalesce(ended_at, presumed_at) IS NOT NULL LIMIT 1)
    RETURNING jsonb_build_object('result', 'restarted', 'request', s.request, 'worker', i.id,
                                 'host', i.host, 'pid', i.pid, 'queue', s.stalled_queue) INTO reply;
  END IF;
  -- Counting a long backlog must not keep a backend busy.
  RETURN coalesce(reply, jsonb_build_object(
    'result', 'watching', 'again_ms', (20000 * date_part('epoch', clock_timestamp() - began))::bigint));
END $$;

-- The restarts after which no new worker has taken a job, or whose oldest job still waits. The second
-- case is a row that matches --waiting but is never fetched, and must not restart workers forever.
CREATE OR REPLACE FUNCTION ql3_queue_jobs.ql3_jobs_vain_restarts()
RETURNS TABLE (queue text, stopped_at timestamptz, has_successor boolean)
LANGUAGE plpgsql STABLE SET search_path = pg_catalog, pg_temp AS $$
BEGIN
  RETURN QUERY
  SELECT r.stalled_queue, r.accepted_at, successor.is_there
    FROM ql3_queue_jobs.ql3_jobs_stops AS r,
         LATERAL (SELECT EXISTS (SELECT FROM ql3_queue_jobs.ql3_jobs_queue_takes AS t
                                   JOIN ql3_queue_jobs.ql3_jobs_incarnations AS i ON i.id = t.worker
                                  WHERE i.started_at > r.accepted_at)) AS successor (is_there)
   WHERE r.stalled_queue IS NOT NULL
     AND (NOT successor.is_there OR EXISTS (SELECT FROM ql3_queue_jobs.ql3_jobs_stalls AS s
                                             WHERE s.queue = r.stalled_queue AND s.due <= r.stalled_due));
END $$;

-- For a suspect's wrapper: the milliseconds since its worker last took a job here, 0 if it may have
-- one, and NULL if it never had one. A transaction that has written may be a fetch, and its commit
-- must not fall between the two statements unseen.
CREATE OR REPLACE FUNCTION ql3_queue_jobs.ql3_jobs_incarnation_idle(tag text) RETURNS bigint
LANGUAGE plpgsql SECURITY DEFINER SET search_path = pg_catalog, pg_temp SET lock_timeout = '500ms' AS $$
DECLARE
  me constant text := tag || '/' || session_user::text;
BEGIN
  PERFORM FROM ql3_queue_jobs.ql3_jobs_lockers() WHERE strpos(client_name, tag) > 0 AND has_written AND NOT is_hung;
  RETURN CASE WHEN NOT FOUND AND me NOT IN (SELECT ql3_queue_jobs.ql3_jobs_busy_workers())
              THEN (SELECT 1000 * date_part('epoch', clock_timestamp() - max(taken_at))
                      FROM ql3_queue_jobs.ql3_jobs_queue_takes WHERE worker = me)
              ELSE 0 END;
END $$;

-- The queue in which a worker is a suspect, if any, and whether it must now stop. Its wrapper learns
-- of the suspicion up to two renewals late, and so may have timed that much less.
CREATE OR REPLACE FUNCTION ql3_queue_jobs.ql3_jobs_judge_suspect(
  suspect text, idle_for interval, OUT its_queue text, OUT must_stop boolean)
LANGUAGE plpgsql SET search_path = pg_catalog, pg_temp AS $$
DECLARE
  cutoff constant timestamptz := clock_timestamp() - ql3_queue_jobs.ql3_jobs_stall_limit();
  stall record;
BEGIN
  -- The wrapper did not get the reply, and the worker may have taken a job since.
  DELETE FROM ql3_queue_jobs.ql3_jobs_stops WHERE incarnation = suspect AND stalled_queue IS NOT NULL;
  SELECT * INTO stall FROM ql3_queue_jobs.ql3_jobs_stalls AS s
   WHERE suspect = ANY (suspects) AND since < seen_at AND seen_at > clock_timestamp() - interval '1 min'
     AND NOT EXISTS (SELECT FROM ql3_queue_jobs.ql3_jobs_vain_restarts() AS r
                      WHERE r.queue = s.queue OR NOT r.has_successor)
   ORDER BY since LIMIT 1;
  its_queue := stall.queue;
  -- A worker needs time to reconnect after an outage. One that takes other jobs has only preferred
  -- another queue. No supervisor checks while recovery is paused.
  must_stop := FOUND AND stall.since < cutoff AND stall.seen_at > clock_timestamp() - interval '5 s'
    AND idle_for > ql3_queue_jobs.ql3_jobs_stall_limit() - least(ql3_queue_jobs.ql3_jobs_stall_limit() / 2, '10 s')
    AND (SELECT steady_since FROM ql3_queue_jobs.ql3_jobs_incarnations WHERE id = suspect) < cutoff
    AND NOT EXISTS (SELECT FROM ql3_queue_jobs.ql3_jobs_queue_takes AS t
                     WHERE (worker = suspect OR stall.queue = ql3_queue_jobs.ql3_jobs_noted_queue(t.name)) AND taken_at > cutoff);
  IF must_stop THEN
    -- Of several suspects, only one deletes the stall, at every isolation level. All stalls are then
    -- timed again.
    WITH ended AS (DELETE FROM ql3_queue_jobs.ql3_jobs_stalls RETURNING queue, since)
    INSERT INTO ql3_queue_jobs.ql3_jobs_stops (incarnation, accepted_at, stalled_queue, stalled_due)
    SELECT suspect, clock_timestamp(), stall.queue, stall.due FROM ended
     WHERE (queue, since) = (stall.queue, stall.since);
    must_stop := FOUND;
  END IF;
END $$;

-- Requests to stop a worker: "ql3 requeue --stop-worker", --max-runtime, --restart-stalled and the fence.
-- The wrapper accepts a request after a renewal. Its exit record is then ordinary evidence of a death.

-- A wrapper of release 1.1.0 never asks for requests, and so never sets this.
ALTER TABLE ql3_queue_jobs.ql3_jobs_incarnations
  ADD COLUMN IF NOT EXISTS stoppable boolean NOT NULL DEFAULT false;

-- A row is kept for 30 days. It has no job if the worker was stopped for a job of another queue.
CREATE TABLE IF NOT EXISTS ql3_queue_jobs.ql3_jobs_stops (
  request      uuid PRIMARY KEY DEFAULT gen_random_uuid(),
  incarnation  text COLLATE "C" NOT NULL,
  job_id       text COLLATE "C",
  run_id       text,
  lost_at      timestamptz,
  grace        interval,
  automatic    boolean NOT NULL DEFAULT false,
  requested_at timestamptz NOT NULL DEFAULT clock_timestamp(),
  expires_at   timestamptz,  -- unless the wrapper has accepted it by then
  accepted_at  timestamptz,
  outcome      text CHECK (outcome IN ('cancelled', 'requeued', 'discarded'))
);
-- The job has overrun --max-runtime before, and does not run again.
ALTER TABLE ql3_queue_jobs.ql3_jobs_stops ADD COLUMN IF NOT EXISTS is_last boolean NOT NULL DEFAULT false;
-- A stop by --restart-stalled has no job either.
ALTER TABLE ql3_queue_jobs.ql3_jobs_stops
  ADD COLUMN IF NOT EXISTS stalled_queue text,
  ADD COLUMN IF NOT EXISTS stalled_due   timestamptz,  -- of its oldest job
  ADD COLUMN IF NOT EXISTS reported_at   timestamptz;  -- to the audit log
-- Nor has the stop of a worker that has already lost a job. It never expires. Without a fence it is
-- cancelled from the start, and only tells "ql3 doctor" that the job may run twice.
ALTER TABLE ql3_queue_jobs.ql3_jobs_stops ADD COLUMN IF NOT EXISTS lost_job text COLLATE "C";
UPDATE ql3_queue_jobs.ql3_jobs_stops SET outcome = 'cancelled'
 WHERE NOT ql3_queue_jobs.ql3_jobs_has_fence() AND lost_job IS NOT NULL AND accepted_at IS NULL AND outcome IS NULL;
CREATE INDEX IF NOT EXISTS ql3_jobs_stops_incarnation ON ql3_queue_jobs.ql3_jobs_stops (incarnation);

DROP TRIGGER IF EXISTS ql3_guard ON ql3_queue_jobs.ql3_jobs_stops;
CREATE TRIGGER ql3_guard
  BEFORE INSERT OR UPDATE OR DELETE OR TRUNCATE ON ql3_queue_jobs.ql3_jobs_stops
  FOR EACH STATEMENT EXECUTE FUNCTION ql3_queue_jobs.ql3_jobs_incarnation_guard();

-- The source's row for an attempt. All columns are NULL if the attempt has ended. The result type
-- is not the view's, which would keep a later attach from replacing the view.
CREATE OR REPLACE FUNCTION ql3_queue_jobs.ql3_jobs_stop_attempt(
  job_id text, job_run text, job_lost_at timestamptz,
  OUT listed boolean, OUT holder text, OUT holder_state text, OUT futile boolean)
LANGUAGE plpgsql STABLE
SET search_path = pg_catalog, pg_temp SET enable_material = off SET jit = off AS $$
DECLARE
  wanted ql3_queue_jobs.ql3_jobs_source;  -- %TYPE does not accept the U& form of a name
BEGIN
  wanted.id := $1;  -- of the column's type, so that an index applies
  SELECT true, job.incarnation, job.incarnation_state, ql3_queue_jobs.ql3_jobs_stop_is_futile(job_id, job.incarnation)
    INTO listed, holder, holder_state, futile
    FROM ql3_queue_jobs.ql3_jobs_running_job(wanted.id) AS job
   WHERE job.run_id = job_run AND job.lost_at = job_lost_at AND (SELECT ql3_queue_jobs.ql3_jobs_intact(false));
END $$;

-- The workers that have taken an attempt and may still be running it, or NULL. A pool whose child has
-- ended with the job is not among them.
CREATE OR REPLACE FUNCTION ql3_queue_jobs.ql3_jobs_late_workers(
  judged_id text, judged_run text, judged_lost_at timestamptz)
RETURNS text[] LANGUAGE plpgsql STABLE SET search_path = pg_catalog, pg_temp SET jit = off AS $$
DECLARE
  attempt record;
  takers text[];
BEGIN
  IF NOT EXISTS (SELECT FROM ql3_queue_jobs.ql3_jobs_incarnations WHERE released_at IS NULL) THEN
    RETURN NULL;
  END IF;
  attempt := ql3_queue_jobs.ql3_jobs_stop_attempt(judged_id, judged_run, judged_lost_at);
  IF attempt.listed IS NULL OR attempt.holder_state = 'child_exited' THEN
    RETURN NULL;
  END IF;
  takers := ql3_queue_jobs.ql3_jobs_attempt_takers(judged_id, attempt.holder);
  RETURN (SELECT array_agg(id) FROM ql3_queue_jobs.ql3_jobs_incarnations WHERE id = ANY (takers) AND released_at IS NULL);
END $$;

-- Stops those workers, and returns them. The grace period is short, because the fence may be failing
-- a statement that all their jobs share, such as pgqueuer's heartbeat or River's batch of completions.
-- A wrapper that was presumed dead kills its worker without a request.
CREATE OR REPLACE FUNCTION ql3_queue_jobs.ql3_jobs_dismiss_takers(
  judged_id text, judged_run text, judged_lost_at timestamptz, evidence jsonb)
RETURNS text[] LANGUAGE plpgsql SET search_path = pg_catalog, pg_temp SET jit = off AS $$
DECLARE
  workers constant text[] := ql3_queue_jobs.ql3_jobs_late_workers(judged_id, judged_run, judged_lost_at);
BEGIN
  IF workers IS NULL OR evidence ->> 'ended' = 'presumed' THEN
    RETURN workers;
  END IF;
  -- The process probe can see a child of Solid Queue's pool die before the wrapper reports that. No late
  -- run is left then, and the rest of the pool is healthy.
  IF evidence ?& '{host, pid, seen}' AND EXISTS (
       SELECT FROM ql3_queue_jobs.ql3_jobs_incarnation_states WHERE incarnation = ALL (workers) AND incarnation_state = 'running') THEN
    RETURN NULL;
  END IF;
  IF NOT EXISTS (SELECT FROM ql3_queue_jobs.ql3_jobs_stops WHERE incarnation = workers[1]) THEN
    DELETE FROM ql3_queue_jobs.ql3_jobs_stops
     WHERE request IN (SELECT request FROM ql3_queue_jobs.ql3_jobs_stops
                        WHERE requested_at < now() - interval '30 days' FOR UPDATE SKIP LOCKED);
  END IF;
  INSERT INTO ql3_queue_jobs.ql3_jobs_stops (incarnation, lost_job, grace, outcome)
  SELECT id, judged_id, '5 seconds', CASE WHEN NOT ql3_queue_jobs.ql3_jobs_has_fence() THEN 'cancelled' END
    FROM ql3_queue_jobs.ql3_jobs_incarnations WHERE id = ANY (workers) AND ended_at IS NULL;
  RETURN workers;
END $$;

-- The wrapper asks this when its worker has exited, which pg-boss 10 and graphile-worker do on the fence.
CREATE OR REPLACE FUNCTION ql3_queue_jobs.ql3_jobs_incarnation_fenced(tag text) RETURNS boolean
LANGUAGE plpgsql SECURITY DEFINER SET search_path = pg_catalog, pg_temp SET lock_timeout = '500ms' AS $$
BEGIN
  RETURN EXISTS (SELECT FROM ql3_queue_jobs.ql3_jobs_stops
                  WHERE incarnation = tag || '/' || session_user::text AND lost_job IS NOT NULL AND outcome IS NULL);
END $$;

-- The wrapper calls this after each renewal, and gets the request that it must obey, if any. It is
-- not part of the renewal, because a 1.1.0 wrapper freezes its worker on an unknown result.
--
-- A wrapper that passes idle_for can also get a stalled queue's name, with NULL for `overran`. That
-- row has no grace period while the worker is only a suspect.
DROP FUNCTION IF EXISTS ql3_queue_jobs.ql3_jobs_incarnation_stop(text, boolean);
CREATE OR REPLACE FUNCTION ql3_queue_jobs.ql3_jobs_incarnation_stop(
  tag text, stopping boolean, idle_for interval DEFAULT NULL)
RETURNS TABLE (job text, grace_ms bigint, overran boolean) LANGUAGE plpgsql SECURITY DEFINER
SET search_path = pg_catalog, pg_temp SET lock_timeout = '500ms' AS $$
DECLARE
  me record;
  stop record;
BEGIN
  SELECT id, stoppable INTO me FROM ql3_queue_jobs.ql3_jobs_incarnations
   WHERE id = tag || '/' || session_user::text AND role = session_user AND ended_at IS NULL;
  IF NOT FOUND THEN
    RETURN;
  ELSIF NOT me.stoppable THEN
    UPDATE ql3_queue_jobs.ql3_jobs_incarnations SET stoppable = true WHERE id = me.id;
  END IF;

  -- A request that was accepted is checked again if the wrapper never got the reply.
  FOR stop IN
    SELECT * FROM ql3_queue_jobs.ql3_jobs_stops
     WHERE incarnation = me.id AND coalesce(job_id, lost_job) IS NOT NULL AND outcome IS NULL
       AND CASE WHEN accepted_at IS NULL THEN lost_job IS NOT NULL OR expires_at > clock_timestamp()
                ELSE NOT stopping END
  LOOP
    IF stop.lost_job IS NOT NULL
       OR (ql3_queue_jobs.ql3_jobs_stop_attempt(stop.job_id, stop.run_id, stop.lost_at)).holder = me.id THEN
      UPDATE ql3_queue_jobs.ql3_jobs_stops SET accepted_at = clock_timestamp() WHERE request = stop.request;
      RETURN QUERY SELECT coalesce(stop.job_id, stop.lost_job),
                          (extract(epoch FROM stop.grace) * 1000)::bigint, stop.automatic;
    ELSE
      UPDATE ql3_queue_jobs.ql3_jobs_stops SET accepted_at = NULL, outcome = 'cancelled'
       WHERE request = stop.request;
    END IF;
  END LOOP;

  IF ql3_queue_jobs.ql3_jobs_stall_limit() IS NOT NULL AND idle_for IS NOT NULL AND NOT stopping THEN
    RETURN QUERY SELECT its_queue, CASE WHEN must_stop THEN 25000::bigint END, NULL::boolean
                   FROM ql3_queue_jobs.ql3_jobs_judge_suspect(me.id, idle_for) WHERE its_queue IS NOT NULL;
  END IF;

  -- One worker can serve several queues. Its jobs in this one are not at fault either.
  IF stopping AND NOT EXISTS (SELECT FROM ql3_queue_jobs.ql3_jobs_stops
                               WHERE incarnation = me.id AND accepted_at IS NOT NULL) THEN
    DELETE FROM ql3_queue_jobs.ql3_jobs_stops WHERE requested_at < now() - interval '30 days';
    INSERT INTO ql3_queue_jobs.ql3_jobs_stops (incarnation, accepted_at) VALUES (me.id, clock_timestamp());
  END IF;
END $$;

-- What a stop means for an attempt whose worker has died.
-- NULL: no stop concerns it.
-- named: a request names it, and the death counts as usual.
-- repeated: it has overrun --max-runtime before. A job that always hangs would otherwise stop one
-- worker for each of its attempts.
-- spared: its worker was stopped because of another job, or has exited behind a fence. The jobs of a
-- lost pod are requeued one by one, and the fence for the first must not spare the others.
CREATE OR REPLACE FUNCTION ql3_queue_jobs.ql3_jobs_stop_effect_on(
  worker text, judged_id text, judged_lost_at timestamptz)
RETURNS text LANGUAGE plpgsql STABLE SET search_path = pg_catalog, pg_temp AS $$
BEGIN
  RETURN (SELECT CASE WHEN bool_or(named AND accepted AND is_last) THEN 'repeated'
                      WHEN bool_or(named AND accepted) THEN 'named'
                      WHEN bool_or(accepted) THEN 'spared'
                      WHEN bool_or(named) THEN 'named'
                      WHEN bool_or(lost_job IS NOT NULL AND outcome IS NULL)
                      THEN (SELECT 'spared' FROM ql3_queue_jobs.ql3_jobs_incarnations
                             WHERE id = worker AND how = 'exited') END
            FROM ql3_queue_jobs.ql3_jobs_stops,
                 LATERAL (SELECT (job_id, lost_at) = (judged_id, judged_lost_at),
                                 accepted_at IS NOT NULL) AS stop (named, accepted)
           WHERE incarnation = worker);
END $$;

-- The same for a transition. The source must still list the attempt.
CREATE OR REPLACE FUNCTION ql3_queue_jobs.ql3_jobs_stop_effect(
  judged_id text, judged_run text, judged_lost_at timestamptz)
RETURNS text LANGUAGE plpgsql SET search_path = pg_catalog, pg_temp AS $$
BEGIN
  -- A stop precedes the verdict, so this holds for the rest of a batch.
  IF NOT EXISTS (SELECT FROM ql3_queue_jobs.ql3_jobs_stops AS s
                   JOIN ql3_queue_jobs.ql3_jobs_incarnations AS i ON i.id = s.incarnation
                  WHERE s.lost_job IS NULL OR s.accepted_at IS NOT NULL OR i.how = 'exited') THEN
    PERFORM set_config('ql3_preset.worker_0_stops', 'none', true);
    RETURN NULL;
  END IF;
  RETURN ql3_queue_jobs.ql3_jobs_stop_effect_on(
    (ql3_queue_jobs.ql3_jobs_stop_attempt(judged_id, judged_run, judged_lost_at)).holder, judged_id,
    judged_lost_at);
END $$;

-- Tells "ql3 requeue" what the transition did. Needed only after a stop, or if the job has failed.
CREATE OR REPLACE FUNCTION ql3_queue_jobs.ql3_jobs_note_outcome(
  judged_id text, judged_run text, judged_lost_at timestamptz, runs_again boolean)
RETURNS void LANGUAGE plpgsql SET search_path = pg_catalog, pg_temp AS $$
DECLARE
  result constant text := CASE WHEN runs_again THEN 'requeued' ELSE 'discarded' END;
  unused constant text := set_config('ql3_transition.outcome', result, true);
BEGIN
  IF current_setting('ql3_preset.worker_0_stops', true) IS DISTINCT FROM 'none' THEN
    UPDATE ql3_queue_jobs.ql3_jobs_stops SET outcome = result
     WHERE (job_id, run_id, lost_at) = (judged_id, judged_run, judged_lost_at) AND outcome IS NULL;
  END IF;
END $$;

-- The oldest attempts that have overrun --max-runtime, or none while a worker is being stopped.
-- A slow dependency makes every job overrun, and must not take the whole fleet down at once. So the
-- next stop also waits for a new worker to start, or else for the limit, or an hour, to pass again.
CREATE OR REPLACE FUNCTION ql3_queue_jobs.ql3_jobs_stop_overdue() RETURNS jsonb LANGUAGE plpgsql
SET search_path = pg_catalog, pg_temp SET enable_material = off SET jit = off AS $$
DECLARE
  max_runtime constant interval := (ql3_queue_jobs.ql3_jobs_settings() ->> 'max_runtime_ms') || ' milliseconds';
  cutoff constant timestamptz := clock_timestamp() - max_runtime;
BEGIN
  IF max_runtime IS NULL THEN
    RETURN '[]';
  END IF;
  PERFORM FROM ql3_queue_jobs.ql3_jobs_stops AS s JOIN ql3_queue_jobs.ql3_jobs_incarnations AS i ON i.id = s.incarnation
   WHERE s.job_id IS NOT NULL
     AND CASE WHEN s.accepted_at IS NULL THEN s.outcome IS NULL AND s.expires_at > clock_timestamp()
              ELSE coalesce(i.ended_at, s.accepted_at + s.grace + i.lease)
                   + least(max_runtime, '1 hour') > clock_timestamp()
                   AND (i.ended_at IS NULL OR NOT EXISTS (
                          SELECT FROM ql3_queue_jobs.ql3_jobs_incarnations AS successor
                           WHERE successor.role = i.role AND successor.started_at > s.accepted_at
                             AND successor.ended_at IS NULL))
         END;
  IF FOUND THEN
    RETURN '[]';
  END IF;
  -- Some queues take the start from the worker's clock, so the worker must be old enough too.
  RETURN to_jsonb(ARRAY(
    SELECT jsonb_build_object('id', job.id::text, 'run_id', job.run_id::text, 'lost_at', job.lost_at)
      FROM ql3_queue_jobs.ql3_jobs_source AS job JOIN ql3_queue_jobs.ql3_jobs_incarnations AS i ON i.id = job.incarnation
     WHERE job.started_at < cutoff AND i.started_at < cutoff
       AND job.incarnation_state IN ('running', 'child_missing') AND i.stoppable
       AND NOT ql3_queue_jobs.ql3_jobs_stop_is_futile(job.id::text, job.incarnation)
     ORDER BY job.started_at LIMIT 1000));
END $$;

-- A worker and its other jobs, for the operator who is about to stop it.
CREATE OR REPLACE FUNCTION ql3_queue_jobs.ql3_jobs_stop_plan(worker text, wanted_id text) RETURNS jsonb
LANGUAGE plpgsql STABLE SET search_path = pg_catalog, pg_temp SET enable_material = off SET jit = off AS $$
DECLARE
  others constant text[] := ARRAY(SELECT job.id::text FROM ql3_queue_jobs.ql3_jobs_source AS job
                                   WHERE job.incarnation = worker AND job.id::text <> wanted_id
                                   ORDER BY job.started_at, job.id);
BEGIN
  RETURN (SELECT jsonb_build_object('worker', id, 'host', host, 'pid', pid, 'other_jobs', others[:100],
                                    'other_count', cardinality(others)) || ql3_queue_jobs.ql3_jobs_other_jobs_fate()
            FROM ql3_queue_jobs.ql3_jobs_incarnations WHERE id = worker);
END $$;

-- Describes an attempt's worker and, unless this is a dry run, asks its wrapper to stop it.
CREATE OR REPLACE FUNCTION ql3_queue_jobs.ql3_jobs_stop_request(
  wanted_id text, wanted_run text, wanted_lost_at timestamptz, grace_period interval,
  is_automatic boolean, dry_run boolean)
RETURNS jsonb LANGUAGE plpgsql
SET search_path = pg_catalog, pg_temp SET enable_material = off SET jit = off AS $$
DECLARE
  attempt record;
  worker record;
  result text;
  earlier record;
  is_repeated boolean;
  stop record;
  reply jsonb := '{}';
BEGIN
  IF (grace_period BETWEEN '0' AND '1 hour') IS NOT TRUE THEN
    RAISE invalid_parameter_value USING MESSAGE = 'the grace period must be between 0 and 1 hour';
  END IF;
  -- Supervisors on several hosts must not each choose a worker.
  IF NOT dry_run THEN
    LOCK TABLE ql3_queue_jobs.ql3_jobs_stops IN SHARE ROW EXCLUSIVE MODE;
  END IF;
  attempt := ql3_queue_jobs.ql3_jobs_stop_attempt(wanted_id, wanted_run, wanted_lost_at);
  SELECT * INTO worker FROM ql3_queue_jobs.ql3_jobs_incarnations WHERE id = attempt.holder;
  result := CASE WHEN attempt.listed IS NULL THEN 'stale'
                 WHEN attempt.futile THEN 'shared'
                 WHEN worker.id IS NULL THEN 'unwrapped'
                 WHEN attempt.holder_state IN ('exited', 'expired', 'child_exited')
                      OR attempt.holder_state = 'lapsed' AND ql3_queue_jobs.ql3_jobs_awaits_result(attempt.holder) THEN 'dead'
                 WHEN attempt.holder_state NOT IN ('running', 'child_missing') THEN 'lapsed'
                 WHEN NOT worker.stoppable THEN 'old_wrapper'
            END;
  IF result IS NULL AND is_automatic AND NOT ql3_queue_jobs.ql3_jobs_stop_overdue() @> jsonb_build_array(
       jsonb_build_object('id', wanted_id, 'run_id', wanted_run)) THEN
    result := 'stale';
  END IF;
  -- The workers that a requeue without this request would fence and stop.
  IF dry_run AND ql3_queue_jobs.ql3_jobs_has_fence() THEN
    SELECT jsonb_strip_nulls(jsonb_build_object('fenced', jsonb_agg(
             ql3_queue_jobs.ql3_jobs_stop_plan(id, wanted_id) || jsonb_build_object('stoppable', stoppable))))
      INTO reply
      FROM unnest(ql3_queue_jobs.ql3_jobs_late_workers(wanted_id, wanted_run, wanted_lost_at)) AS late
      JOIN ql3_queue_jobs.ql3_jobs_incarnations ON id = late AND ended_at IS NULL;
  END IF;
  IF result IS NOT NULL THEN
    RETURN reply || jsonb_build_object('result', result);
  END IF;

  reply := reply || '{"result": "eligible"}' || ql3_queue_jobs.ql3_jobs_stop_plan(worker.id, wanted_id);
  IF dry_run THEN
    RETURN reply;
  END IF;

  DELETE FROM ql3_queue_jobs.ql3_jobs_stops WHERE requested_at < now() - interval '30 days';

  -- The count starts again when an operator retries a job that has failed or was left to them.
  SELECT s.is_last, s.outcome INTO earlier FROM ql3_queue_jobs.ql3_jobs_stops AS s
   WHERE is_automatic AND s.job_id = wanted_id AND s.automatic AND s.accepted_at IS NOT NULL
     AND s.lost_at <> wanted_lost_at
     AND ql3_queue_jobs.ql3_jobs_counts_as_overrun(wanted_id, s.lost_at, s.requested_at, s.outcome)
   ORDER BY s.requested_at DESC LIMIT 1;
  is_repeated := FOUND AND (earlier.outcome IS NULL OR earlier.outcome = 'requeued' AND NOT earlier.is_last);
  -- River and Solid Queue return a job to the queue on SIGTERM, and ql3 would never get to fail it.
  IF is_repeated AND earlier.outcome IS NULL THEN
    grace_period := '0';
  END IF;

  INSERT INTO ql3_queue_jobs.ql3_jobs_stops
         (incarnation, job_id, run_id, lost_at, grace, automatic, is_last, expires_at)
  VALUES (worker.id, wanted_id, wanted_run, wanted_lost_at, grace_period, is_automatic, is_repeated,
          clock_timestamp() + greatest(worker.lease, '30 seconds'))
  RETURNING request INTO stop;
  RETURN reply || jsonb_build_object('result', 'requested', 'request', stop.request);
END $$;

-- How far a request has come. It is one statement, so that a requeue cannot pass for a finished job.
CREATE OR REPLACE FUNCTION ql3_queue_jobs.ql3_jobs_stop_progress(wanted uuid) RETURNS text
LANGUAGE plpgsql STABLE SET search_path = pg_catalog, pg_temp AS $$
BEGIN
  RETURN (
    SELECT CASE WHEN s.outcome IS NOT NULL THEN s.outcome
                WHEN attempt.listed IS NULL AND s.accepted_at IS NULL THEN 'cancelled'
                WHEN attempt.listed IS NULL THEN 'finished'
                WHEN i.ended_at IS NOT NULL THEN 'stopped'
                WHEN s.accepted_at IS NOT NULL THEN 'stopping'
                WHEN s.expires_at < clock_timestamp() THEN 'expired'
                ELSE 'requested'
           END
      FROM ql3_queue_jobs.ql3_jobs_stops AS s
      LEFT JOIN ql3_queue_jobs.ql3_jobs_incarnations AS i ON i.id = s.incarnation,
           ql3_queue_jobs.ql3_jobs_stop_attempt(s.job_id, s.run_id, s.lost_at) AS attempt
     WHERE s.request = wanted);
END $$;

-- The extension and "ql3 watch" find this function by the transition's name, and call it as its
-- owner. They check privileges, pauses and parked jobs, and write the audit event.
CREATE OR REPLACE FUNCTION ql3_queue_jobs.ql3_jobs_requeue_stop(call jsonb) RETURNS jsonb
LANGUAGE plpgsql SET search_path = pg_catalog, pg_temp AS $$
DECLARE
  overdue jsonb;
BEGIN
  IF call ? 'time_stalls' THEN
    RETURN ql3_queue_jobs.ql3_jobs_time_stalls();
  END IF;
  CASE call ->> 'action'
    WHEN 'overdue' THEN
      -- Supervisors of every release ask this every few seconds, and so end recovery by the wrappers.
      DELETE FROM ql3_queue_jobs.ql3_jobs_recovery;
      overdue := ql3_queue_jobs.ql3_jobs_stop_overdue();  -- first, because a worker can wait for the pruning
      PERFORM ql3_queue_jobs.ql3_jobs_prune();
      IF random() < 0.01 THEN
        PERFORM ql3_queue_jobs.ql3_jobs_prune_takes();
      END IF;
      -- The caller passes on the first entry that is not parked. One before 1.4.0 audits no restart.
      RETURN overdue
             || CASE WHEN ql3_queue_jobs.ql3_jobs_stall_limit() IS NOT NULL AND call ? 'audits_restarts'
                     THEN '[{"id": "", "time_stalls": true}]'::jsonb ELSE '[]' END;
    WHEN 'progress' THEN
      RETURN jsonb_build_object('result', ql3_queue_jobs.ql3_jobs_stop_progress((call ->> 'request')::uuid));
    WHEN 'check', 'request', 'automatic' THEN
      -- pg-boss fails its running jobs 30 seconds after SIGTERM, and charges each an attempt.
      RETURN ql3_queue_jobs.ql3_jobs_stop_request(
        call ->> 'id', call ->> 'run_id', (call ->> 'lost_at')::timestamptz,
        coalesce((call ->> 'grace')::interval, '25 seconds'),
        call ->> 'action' = 'automatic', call ->> 'action' = 'check');
  END CASE;
END $$;

-- What common/table-transition.sql needs of the form with triggers.

CREATE OR REPLACE FUNCTION ql3_queue_jobs.ql3_jobs_find_attempt(wanted anyelement)
RETURNS TABLE (keys text[], deaths integer, time_zone text) LANGUAGE sql STABLE AS $$
SELECT keys, deaths, time_zone FROM ql3_queue_jobs.ql3_jobs_known_jobs() WHERE id = wanted
$$;

-- The quotes keep one job's ID from passing for another's entry. That of a presumed worker's job serves
-- only a verdict that rests on the presumption, for which the transition checks that it still holds.
DROP FUNCTION IF EXISTS ql3_queue_jobs.ql3_jobs_version_entry(text, text, timestamptz, xid);
CREATE OR REPLACE FUNCTION ql3_queue_jobs.ql3_jobs_version_entry(
  job_id text, run_id text, lost_at timestamptz, row_version xid, ended text)
RETURNS text LANGUAGE sql STABLE AS $$
SELECT format('(%L %s %s %s %s)', job_id, run_id, lost_at, row_version, (ended = 'presumed') IS TRUE)
$$;

-- Reading the source costs little more for a batch than for one job. So when "ql3 watch" names its
-- batch, this notes each job whose worker has ended or is presumed dead, with the version of its row.
-- That stays true until the row is written, which changes its xmin.
CREATE OR REPLACE FUNCTION ql3_queue_jobs.ql3_jobs_read_ahead() RETURNS void
LANGUAGE plpgsql SET search_path = pg_catalog, pg_temp SET jit = off AS $$
DECLARE
  ids constant pg_catalog.int8[] := current_setting('ql3_transition.batch');
  entries text;
BEGIN
  IF EXISTS (SELECT FROM ql3_queue_jobs.ql3_jobs_attempts OFFSET 200) THEN
    SELECT string_agg(ql3_queue_jobs.ql3_jobs_version_entry(s.id::text, s.run_id::text, s.lost_at,
                                             (SELECT row_xmin FROM ql3_queue_jobs.ql3_jobs_attempts WHERE id = s.id),
                                             s.incarnation_state), '')
      INTO entries
      FROM ql3_queue_jobs.ql3_jobs_running_jobs(ql3_queue_jobs.ql3_jobs_intact_when_planned()) AS s
     WHERE s.id = ANY (ids) AND s.incarnation_state IN ('exited', 'expired', 'presumed');
  ELSE
    SELECT string_agg(ql3_queue_jobs.ql3_jobs_version_entry(s.id::text, s.run_id::text, s.lost_at,
                                             (SELECT row_xmin FROM ql3_queue_jobs.ql3_jobs_attempts WHERE id = s.id),
                                             s.incarnation_state), '')
      INTO entries
      FROM ql3_queue_jobs.ql3_jobs_few_jobs(NULL::ql3_queue_jobs.ql3_jobs_source) AS s
     WHERE s.id = ANY (ids) AND s.incarnation_state IN ('exited', 'expired', 'presumed');
  END IF;
  PERFORM set_config('ql3_transition.batch', '', true), set_config('ql3_preset.worker_0_dead', entries, true);
END $$;

-- The caller holds the row's lock, which has waited for an uncommitted takeover.
DROP FUNCTION IF EXISTS ql3_queue_jobs.ql3_jobs_is_known_dead(text, text, timestamptz, xid);
CREATE OR REPLACE FUNCTION ql3_queue_jobs.ql3_jobs_is_known_dead(
  job_id text, judged_run text, judged_lost_at timestamptz, row_version xid, ended text)
RETURNS boolean LANGUAGE plpgsql AS $$
BEGIN
  IF current_setting('ql3_transition.batch', true) <> '' THEN
    PERFORM ql3_queue_jobs.ql3_jobs_read_ahead();
  END IF;
  RETURN strpos(current_setting('ql3_preset.worker_0_dead', true) COLLATE "C",
                ql3_queue_jobs.ql3_jobs_version_entry(job_id, judged_run, judged_lost_at, row_version, ended)) > 0;
END $$;

CREATE OR REPLACE FUNCTION ql3_queue_jobs.ql3_jobs_before_requeue(job_id text, its_deaths integer) RETURNS void
LANGUAGE plpgsql AS $$
BEGIN
  UPDATE ql3_queue_jobs.ql3_jobs_attempts SET holders = NULL, taker = '', deaths = its_deaths WHERE id = job_id::pg_catalog.int8;
END $$;

CREATE OR REPLACE FUNCTION ql3_queue_jobs.ql3_jobs_after_requeue(job_id text, has_failed boolean) RETURNS void
LANGUAGE plpgsql AS $$
BEGIN
  IF has_failed THEN
    DELETE FROM ql3_queue_jobs.ql3_jobs_attempts WHERE id = job_id::pg_catalog.int8;
  END IF;
END $$;

-- A requeue leaves a record without holders until a worker takes the job.
CREATE OR REPLACE FUNCTION ql3_queue_jobs.ql3_jobs_is_queued(ql3_key text) RETURNS boolean
LANGUAGE plpgsql STABLE SET search_path = pg_catalog, pg_temp AS $$
#variable_conflict use_column
BEGIN
  RETURN EXISTS (SELECT FROM ql3_queue_jobs.ql3_jobs_attempts AS a, ql3_queue_jobs.ql3_jobs_find_row(NULL::"public"."jobs", ql3_key, a.keys)
                  WHERE a.id = ql3_key::pg_catalog.int8 AND a.holders IS NULL AND a.deaths > 0);
END $$;

-- lock_attempt and change_job of --table. The functions without a SET clause that they call are in
-- table-requeue.sql of each form, or are generated.

-- The options, and the application's own triggers, may write a timestamp column in the worker's local time.
CREATE OR REPLACE FUNCTION ql3_queue_jobs.ql3_jobs_enter_time_zone(zone text) RETURNS text LANGUAGE sql AS $$
SELECT CASE WHEN zone IS DISTINCT FROM 'UTC'
            THEN set_config('TimeZone', coalesce(zone, ql3_queue_jobs.ql3_jobs_login_time_zone()), true) END
$$;

-- --fail-when tells only whether this attempt was the last, so only --max-deaths counts here.
CREATE OR REPLACE FUNCTION ql3_queue_jobs.ql3_jobs_turn_facts(ql3_id text)
RETURNS TABLE (job_key text, attempts_left integer, pid integer)
LANGUAGE plpgsql STABLE ROWS 1 SET search_path = pg_catalog, pg_temp AS $$
#variable_conflict use_column
BEGIN
  RETURN QUERY SELECT ql3_id, NULL::integer, CASE WHEN ql3_queue_jobs.ql3_jobs_names_pids() THEN ql3_queue_jobs.ql3_jobs_job_pid(ql3_id, keys) END
                 FROM ql3_queue_jobs.ql3_jobs_find_attempt(ql3_id::pg_catalog.int8) WHERE deaths > 0 LIMIT 1;
END $$;

CREATE OR REPLACE FUNCTION ql3_queue_jobs.ql3_jobs_lock_attempt(
  judged_id text, judged_run text, judged_lost_at timestamptz, evidence jsonb, OUT job_key text,
  OUT is_last boolean, OUT is_new_job boolean, OUT may_be_spared boolean, OUT may_spare_deploy boolean)
LANGUAGE plpgsql SET search_path = pg_catalog, pg_temp SET TimeZone = 'UTC' SET jit = off AS $$
DECLARE
  wanted constant pg_catalog.int8 := judged_id;
  known record;
  row_version xid;
  worker text;
  worker_state text;
  unused text;
BEGIN
  SELECT * INTO known FROM ql3_queue_jobs.ql3_jobs_find_attempt(wanted) LIMIT 1;
  row_version := ql3_queue_jobs.ql3_jobs_lock_row(judged_id, known.keys);
  -- The source is read next, with one check for damage in a batch of jobs.
  IF current_setting('ql3_preset.worker_0_intact', true) IS DISTINCT FROM 'on' THEN
    PERFORM ql3_queue_jobs.ql3_jobs_intact(false), set_config('ql3_preset.worker_0_intact', 'on', true);
  END IF;
  IF ql3_queue_jobs.ql3_jobs_is_known_dead(wanted::text, judged_run, judged_lost_at, row_version,
                            evidence ->> 'ended') IS NOT TRUE THEN
    SELECT incarnation, incarnation_state INTO worker, worker_state
      FROM ql3_queue_jobs.ql3_jobs_running_job(wanted)
     WHERE run_id::bigint = judged_run::bigint AND lost_at = judged_lost_at;
    -- A worker that has written the job since its wrapper ended has outlived that wrapper.
    IF NOT FOUND OR evidence ? 'ended' AND (worker_state IN ('exited', 'expired')
                                            OR worker_state = evidence ->> 'ended') IS NOT TRUE THEN
      RETURN;
    END IF;
    -- A custom probe sees the end of a launcher's process too, and knows nothing of its result.
    IF ql3_queue_jobs.ql3_jobs_result_wait() IS NOT NULL AND worker_state = 'lapsed' AND (evidence ? 'operator') IS NOT TRUE THEN
      IF ql3_queue_jobs.ql3_jobs_awaits_result(worker) THEN
        RETURN;
      END IF;
    END IF;
    -- After a web process has edited a live job, the source names no worker that a probe could check.
    IF evidence ->> 'forced' = 'false' AND worker_state IS NULL THEN
      PERFORM FROM ql3_queue_jobs.ql3_jobs_incarnation_states
        WHERE incarnation = ANY (ql3_queue_jobs.ql3_jobs_attempt_holders(judged_id, NULL)) AND incarnation_state = 'running';
      IF FOUND THEN
        RAISE object_not_in_prerequisite_state USING
          MESSAGE = 'a live worker holds this job, so a requeue needs --force';
      END IF;
    END IF;
  END IF;

  job_key := judged_id;
  is_last := false;
  is_new_job := known.deaths = 0;
  may_be_spared := true;
  may_spare_deploy := false;
  IF ql3_queue_jobs.ql3_jobs_can_fail() AND ql3_queue_jobs.ql3_jobs_has_fail_when() THEN
    unused := ql3_queue_jobs.ql3_jobs_enter_time_zone(known.time_zone);
    is_last := ql3_queue_jobs.ql3_jobs_matches_fail_when(judged_id, known.keys);
  END IF;
END $$;

-- A record has no keys if the ID is the key itself.
CREATE OR REPLACE FUNCTION ql3_queue_jobs.ql3_jobs_event_key(job_id text, job_key text) RETURNS jsonb LANGUAGE plpgsql STABLE AS $$
BEGIN
  RETURN (SELECT jsonb_object(ql3_queue_jobs.ql3_jobs_key_names()::text[], coalesce(keys, ARRAY[job_id]))
            FROM ql3_queue_jobs.ql3_jobs_find_attempt(job_id::pg_catalog.int8) LIMIT 1);
END $$;

CREATE OR REPLACE FUNCTION ql3_queue_jobs.ql3_jobs_change_job(
  judged_id text, judged_run text, evidence jsonb, death ql3_queue_jobs.ql3_jobs_deaths, is_last boolean, stop text)
RETURNS text LANGUAGE plpgsql SET search_path = pg_catalog, pg_temp SET TimeZone = 'UTC' SET jit = off AS $$
DECLARE
  wanted constant pg_catalog.int8 := judged_id;
  -- ql3 cannot give a spared job its attempt back, and no worker would take one that has none left.
  must_fail constant boolean := ql3_queue_jobs.ql3_jobs_can_fail() AND (death.failed OR is_last IS TRUE OR NOT ql3_queue_jobs.ql3_jobs_can_requeue());
  -- See table-limits.sql. Most tables have no limit, which a batch finds out once.
  may_have_limits constant boolean := NOT must_fail AND NOT ql3_queue_jobs.ql3_jobs_has_fail_when()
                                      AND current_setting('ql3_preset.worker_0_unlimited', true) IS DISTINCT FROM 'on';
  known record;
  unused text;
BEGIN
  SELECT * INTO known FROM ql3_queue_jobs.ql3_jobs_find_attempt(wanted) LIMIT 1;
  known.deaths := greatest(known.deaths, CASE WHEN stop = 'shutdown' THEN 0 ELSE death.deaths END);
  IF may_have_limits THEN
    PERFORM ql3_queue_jobs.ql3_jobs_require_attempt(judged_id, known.keys, false);
  END IF;
  unused := ql3_queue_jobs.ql3_jobs_before_requeue(judged_id, CASE WHEN death.failed THEN 0 ELSE known.deaths END);

  unused := ql3_queue_jobs.ql3_jobs_enter_time_zone(known.time_zone);
  IF ql3_queue_jobs.ql3_jobs_update_row(judged_id, known.keys, known.deaths, must_fail) THEN
    RAISE object_not_in_prerequisite_state USING
      MESSAGE = format('the job still matches --running after %s',
                       CASE WHEN must_fail THEN '--fail' ELSE '--requeue' END);
  END IF;
  IF may_have_limits THEN
    PERFORM ql3_queue_jobs.ql3_jobs_require_attempt(judged_id, known.keys, true);
  END IF;
  IF must_fail THEN
    PERFORM ql3_queue_jobs.ql3_jobs_log_failure(judged_id);
  END IF;
  unused := ql3_queue_jobs.ql3_jobs_after_requeue(judged_id, must_fail);
  RETURN CASE WHEN must_fail THEN 'failed' ELSE 'requeued' END;
END $$;

-- Requeues or fails one attempt of a job. Returns false, and changes nothing, if that attempt is over,
-- or if the job must wait for its turn.
-- The adapter supplies lock_attempt and change_job.
CREATE OR REPLACE FUNCTION ql3_queue_jobs.ql3_jobs_requeue(
  judged_id text, judged_run text, judged_lost_at timestamptz, verdict text, evidence jsonb)
RETURNS boolean LANGUAGE plpgsql SET search_path = pg_catalog, pg_temp AS $$
DECLARE
  is_revocable boolean := false;  -- the verdict rests on a presumption that no requeue has used yet
  has_outbox constant boolean := ql3_queue_jobs.ql3_jobs_settings() ? 'outbox';
  attempt record;
  event_key jsonb;
  stop text;    -- see stop_effect_on; or 'shutdown'
  death ql3_queue_jobs.ql3_jobs_deaths;
  fate text;    -- requeued, delayed, failed or cancelled
  unused text;  -- an assignment is far cheaper than PERFORM
BEGIN
  -- 1. A supervisor in SQL can pass any verdict to ql3_conclude. A presumption may have been revoked.
  IF verdict IN ('running', 'unknown') THEN
    RETURN false;
  END IF;
  IF evidence ->> 'ended' = 'presumed' THEN
    is_revocable := NOT ql3_queue_jobs.ql3_jobs_presumption_is_final(judged_id, evidence ->> 'incarnation');
  END IF;
  IF is_revocable THEN
    IF NOT ql3_queue_jobs.ql3_jobs_presumption_holds(judged_id, judged_run, judged_lost_at) THEN
      RETURN false;
    END IF;
  END IF;

  -- 2. Lock the job, and return false unless it is still in the attempt that was checked.
  attempt := ql3_queue_jobs.ql3_jobs_lock_attempt(judged_id, judged_run, judged_lost_at, evidence);
  IF attempt.job_key IS NULL THEN
    RETURN false;
  END IF;

  -- 3. Count the death. Without a recent stop, only the first job of a batch looks for one.
  IF current_setting('ql3_preset.worker_0_stops', true) IS DISTINCT FROM 'none' THEN
    stop := ql3_queue_jobs.ql3_jobs_stop_effect(judged_id, judged_run, judged_lost_at);
    IF stop = 'spared' AND NOT attempt.may_be_spared THEN
      stop := 'named';
    END IF;
  END IF;
  IF stop IS NULL AND evidence -> 'shutdown' = 'true' THEN
    stop := CASE WHEN ql3_queue_jobs.ql3_jobs_excuses_shutdown(attempt.job_key, attempt.is_new_job) THEN 'shutdown' END;
  END IF;
  -- A stop, a deploy and an operator's requeue never wait.
  IF stop IS NULL AND (evidence ?| '{shutdown, operator}' OR attempt.is_last OR attempt.is_new_job) IS NOT TRUE THEN
    IF NOT ql3_queue_jobs.ql3_jobs_take_turn(judged_id, judged_run, judged_lost_at, attempt.job_key) THEN
      unused := set_config('ql3_transition.outcome', 'waiting', true);  -- so the extension counts no failure
      RAISE INFO 'job %: waiting', judged_id USING ERRCODE = 'QL001';
      RETURN false;
    END IF;
  END IF;
  IF stop = 'shutdown' THEN
    death := ql3_queue_jobs.ql3_jobs_count_shutdown(attempt.job_key, attempt.is_last,
                                     attempt.may_be_spared AND attempt.may_spare_deploy, attempt.is_new_job);
  ELSE
    death := ql3_queue_jobs.ql3_jobs_count_death(attempt.job_key, attempt.is_last, stop, attempt.is_new_job);
  END IF;

  -- 4. Keep a worker that may be alive from changing the job later, and requeue or fail the job.
  unused := ql3_queue_jobs.ql3_jobs_fence_holders(judged_id, judged_run, judged_lost_at, attempt.job_key, evidence);
  IF has_outbox THEN
    event_key := ql3_queue_jobs.ql3_jobs_event_key(judged_id, attempt.job_key);
  END IF;
  fate := ql3_queue_jobs.ql3_jobs_change_job(judged_id, judged_run, evidence, death, attempt.is_last, stop);
  IF ql3_queue_jobs.ql3_jobs_settings() ? 'then' AND (fate IN ('requeued', 'delayed') OR ql3_queue_jobs.ql3_jobs_settings() ->> 'on_death' = 'fail') THEN
    PERFORM ql3_queue_jobs.ql3_jobs_run_then(attempt.job_key);
  END IF;
  IF has_outbox THEN
    unused := ql3_queue_jobs.ql3_jobs_note_event(judged_id, event_key, fate, evidence);
  END IF;

  -- 5. A wrapper that was presumed dead must now kill its worker.
  IF is_revocable THEN
    PERFORM ql3_queue_jobs.ql3_jobs_presumption_used();
  END IF;

  -- 6. Report the outcome to "ql3 requeue" and to the supervisor's log. Each notice costs a system
  -- call on both sides, so one notice covers all the requeued jobs of a batch.
  IF fate IN ('failed', 'cancelled') THEN
    -- "ql3 explain" reads this. The queue's own rules can end a job that its deaths would not.
    INSERT INTO ql3_queue_jobs.ql3_jobs_deaths VALUES (attempt.job_key, 0, true, now())
        ON CONFLICT (job_id) DO UPDATE SET failed = true;
  END IF;
  IF fate IN ('failed', 'cancelled')
     OR current_setting('ql3_preset.worker_0_stops', true) IS DISTINCT FROM 'none' THEN
    PERFORM ql3_queue_jobs.ql3_jobs_note_outcome(judged_id, judged_run, judged_lost_at, fate IN ('requeued', 'delayed'));
  END IF;
  IF fate <> 'requeued' THEN
    RAISE INFO 'job %: %', judged_id, fate USING ERRCODE = 'QL001';
  ELSIF current_setting('ql3_preset.worker_0_reported', true) IS DISTINCT FROM 'on' THEN
    PERFORM set_config('ql3_preset.worker_0_reported', 'on', true);
    RAISE INFO 'kind %: requeued', ql3_queue_jobs.ql3_jobs_settings() ->> 'kind' USING ERRCODE = 'QL001';
  END IF;
  RETURN true;
END $$;

-- The CLI reads the revision and the settings from this comment.
DO $$
BEGIN
  EXECUTE format('COMMENT ON FUNCTION %s(text, text, timestamptz, text, jsonb) IS %L', 'ql3_queue_jobs.ql3_jobs_requeue',
                 ql3_queue_jobs.ql3_jobs_settings() || jsonb_build_object('schema', 'public'::name));
END $$;

-- Recovery by the wrappers, for a queue that has no supervisor. A renewal tells a wrapper that a check
-- is due. One wrapper takes the turn, and calls incarnation_recover on a second connection. That
-- passes the dead workers' jobs to ql3_watch_apply, as a watcher does.

-- The wrappers recover the queue while this table has its one row. "ql3 setup" inserts it, and a
-- watcher or the extension deletes it.
CREATE TABLE IF NOT EXISTS ql3_queue_jobs.ql3_jobs_recovery (
  kind         text PRIMARY KEY,
  due_at       timestamptz NOT NULL DEFAULT now(),  -- of the next check, unless a worker dies first
  is_open      boolean NOT NULL DEFAULT true,       -- a running job may name a dead worker
  died_at      timestamptz NOT NULL DEFAULT now(),  -- when a check last met a new death
  turn_ends_at timestamptz,
  error        text                                 -- why the last check could not be made
);

-- The jobs that a check has tried in vain. Each waits for its own retry, and holds up no other job.
CREATE UNLOGGED TABLE IF NOT EXISTS ql3_queue_jobs.ql3_jobs_recovery_tries (
  job_id   text COLLATE "C" PRIMARY KEY,
  tries    integer NOT NULL,
  tried_at timestamptz NOT NULL,
  error    text  -- NULL if the transition has declined the job
);

DROP TRIGGER IF EXISTS ql3_guard ON ql3_queue_jobs.ql3_jobs_recovery;
CREATE TRIGGER ql3_guard
  BEFORE INSERT OR UPDATE OR DELETE OR TRUNCATE ON ql3_queue_jobs.ql3_jobs_recovery
  FOR EACH STATEMENT EXECUTE FUNCTION ql3_queue_jobs.ql3_jobs_incarnation_guard();

ALTER TABLE ql3_queue_jobs.ql3_jobs_incarnations
  -- Its role may recover jobs. This is NULL for a wrapper before release 1.6.0.
  ADD COLUMN IF NOT EXISTS recovers   boolean,
  -- False for a wrapper that has stayed after its worker's exit; see successor.sql.
  ADD COLUMN IF NOT EXISTS has_worker boolean NOT NULL DEFAULT true,
  -- The three times that can bring news of a death, as the last check saw them
  ADD COLUMN IF NOT EXISTS checked    timestamptz[] NOT NULL DEFAULT '{NULL, NULL, NULL}';
CREATE INDEX IF NOT EXISTS ql3_jobs_incarnations_news ON ql3_queue_jobs.ql3_jobs_incarnations (id)
 WHERE checked <> ARRAY[released_at, presumed_at, child_exited_at];

-- The incarnation functions are granted to every role that may be a worker. One that cannot change a
-- job itself, such as a reporting login, must not cause that either. A rotating login has no privilege
-- until it has set its role.
CREATE OR REPLACE FUNCTION ql3_queue_jobs.ql3_jobs_caller_may_recover() RETURNS boolean
LANGUAGE plpgsql STABLE SET search_path = pg_catalog, pg_temp AS $$
BEGIN
  RETURN has_any_column_privilege(session_user, '"public"."jobs"'::regclass, 'UPDATE')
         OR EXISTS (SELECT FROM pg_roles
                     WHERE pg_has_role(session_user, oid, 'MEMBER')
                       AND has_any_column_privilege(oid, '"public"."jobs"'::regclass, 'UPDATE'));
END $$;

-- Whether the extension lists the kind. An owner without a profile cannot see that, so "ql3 attach"
-- and every supervisor also delete the row above.
CREATE OR REPLACE FUNCTION ql3_queue_jobs.ql3_jobs_is_attached(job_kind text) RETURNS boolean
LANGUAGE plpgsql STABLE SET search_path = pg_catalog, pg_temp AS $$
DECLARE
  is_listed boolean := false;
BEGIN
  IF EXISTS (SELECT FROM pg_extension WHERE extname = 'ql3') THEN
    EXECUTE format('SELECT $1 IN (SELECT kind FROM ql3.%s)',
                   CASE WHEN has_table_privilege('ql3.job_kinds', 'SELECT') THEN 'job_kinds' ELSE 'ql3_kinds()' END)
       INTO is_listed USING job_kind;
  END IF;
  RETURN is_listed;
EXCEPTION WHEN OTHERS THEN
  RETURN false;
END $$;

-- The schema of the tables ql3_watch_* that list the kind. Those of another role do not count,
-- because its functions would run with our privileges.
CREATE OR REPLACE FUNCTION ql3_queue_jobs.ql3_jobs_registry(job_kind text) RETURNS regnamespace
LANGUAGE plpgsql STABLE SET search_path = pg_catalog, pg_temp AS $$
DECLARE
  place regnamespace;
  is_listed boolean;
BEGIN
  FOR place IN
    SELECT relnamespace FROM pg_class JOIN pg_proc ON (pronamespace, proowner) = (relnamespace, relowner)
     WHERE relname = 'ql3_watch_holds' AND relkind = 'r' AND pg_get_userbyid(relowner) = current_user
       AND proname = 'ql3_watch_apply'
       AND oidvectortypes(proargtypes) = 'text, jsonb, text'
       AND EXISTS (SELECT FROM pg_class AS sources
                    WHERE (sources.relname, sources.relnamespace, sources.relowner)
                          = ('ql3_watch_sources', pronamespace, proowner))
  LOOP
    EXECUTE format('SELECT $1 IN (SELECT kind FROM %s.ql3_watch_sources)', place)
       INTO is_listed USING job_kind;
    IF is_listed THEN
      RETURN place;
    END IF;
  END LOOP;
  RAISE object_not_in_prerequisite_state
    USING MESSAGE = format('kind %s is not registered; repair it with: ql3 setup', job_kind);
END $$;

-- The loss of ql3's schema takes the row above with it. Its repair chooses the wrappers, unless a watcher
-- reports. One that cannot read the queue reports that it has stopped, but keeps its session. A watcher
-- that is overlooked here takes the queue over again.
DO $$
DECLARE
  job_kind constant text := ql3_queue_jobs.ql3_jobs_settings() ->> 'kind';
  old_tables constant oid[] := current_setting('ql3_preset.old_tables');
  is_watched boolean;
BEGIN
  UPDATE ql3_queue_jobs.ql3_jobs_recovery SET due_at = least(due_at, now());  -- for new options
  IF 0 IN (1, 2) OR ql3_queue_jobs.ql3_jobs_is_attached(job_kind)
     OR (CASE WHEN 0 BETWEEN 3 AND 6 THEN 'ql3_queue_jobs.ql3_jobs_incarnations'::regclass
              ELSE 'ql3_queue_jobs.ql3_jobs_recovery'::regclass END) = ANY (old_tables) THEN
    RETURN;
  END IF;
  EXECUTE format($reports$
    SELECT EXISTS (SELECT FROM %s.ql3_watch_reports
                    WHERE kind = $1 AND seen_at > now() - interval '13 s'
                      AND (NOT stopped OR EXISTS (SELECT FROM pg_stat_activity
                                                   WHERE datname = current_catalog AND application_name = 'ql3 watch')))
    $reports$, ql3_queue_jobs.ql3_jobs_registry(job_kind)) INTO is_watched USING job_kind;
  INSERT INTO ql3_queue_jobs.ql3_jobs_recovery SELECT job_kind WHERE NOT is_watched;
EXCEPTION WHEN object_not_in_prerequisite_state OR undefined_table THEN
  NULL;  -- The registration of a new queue chooses who recovers it.
END $$;

-- How soon a check is needed although no worker has died, or NULL.
CREATE OR REPLACE FUNCTION ql3_queue_jobs.ql3_jobs_check_pause() RETURNS interval
LANGUAGE plpgsql STABLE SET search_path = pg_catalog, pg_temp AS $$
DECLARE
  max_runtime constant interval := (ql3_queue_jobs.ql3_jobs_settings() ->> 'max_runtime_ms') || ' milliseconds';
BEGIN
  RETURN least(ql3_queue_jobs.ql3_jobs_upkeep_pause(),
               CASE WHEN max_runtime IS NOT NULL THEN least(greatest(max_runtime / 10, '2 s'), '1 min') END);
END $$;

CREATE OR REPLACE FUNCTION ql3_queue_jobs.ql3_jobs_is_check_due() RETURNS boolean
LANGUAGE plpgsql STABLE SET search_path = pg_catalog, pg_temp SET enable_seqscan = off SET jit = off AS $$
BEGIN
  RETURN EXISTS (SELECT FROM (SELECT FROM ql3_queue_jobs.ql3_jobs_recovery
 WHERE (turn_ends_at BETWEEN now() AND now() + interval '1 min') IS NOT TRUE
   AND (due_at NOT BETWEEN now() AND now() + interval '2 min'
        OR EXISTS (SELECT FROM ql3_queue_jobs.ql3_jobs_incarnations WHERE checked <> ARRAY[released_at, presumed_at, child_exited_at]))) AS due);
END $$;

-- Part of each renewal, which it must not fail. It registers that the wrapper can recover jobs, and
-- returns whether it should ask for the turn. It reads no job.
CREATE OR REPLACE FUNCTION ql3_queue_jobs.ql3_jobs_incarnation_due(tag text, is_wrapping boolean)
RETURNS boolean LANGUAGE plpgsql SECURITY DEFINER
SET search_path = pg_catalog, pg_temp SET lock_timeout = '100ms' AS $$
DECLARE
  me record;
BEGIN
  SELECT id, recovers INTO me FROM ql3_queue_jobs.ql3_jobs_incarnations
   WHERE id = tag || '/' || session_user::text AND role = session_user AND ended_at IS NULL;
  IF FOUND AND me.recovers IS NOT TRUE AND me.recovers IS DISTINCT FROM ql3_queue_jobs.ql3_jobs_caller_may_recover() THEN
    UPDATE ql3_queue_jobs.ql3_jobs_incarnations
       SET recovers = ql3_queue_jobs.ql3_jobs_caller_may_recover(), has_worker = is_wrapping
     WHERE id = me.id
    RETURNING recovers INTO me.recovers;
  END IF;
  RETURN me.recovers IS TRUE AND ql3_queue_jobs.ql3_jobs_is_check_due();
EXCEPTION WHEN OTHERS THEN
  RETURN false;
END $$;

-- The caller's incarnation, which may have ended. Raises an error unless it may recover jobs.
CREATE OR REPLACE FUNCTION ql3_queue_jobs.ql3_jobs_recoverer(tag text, OUT host text, OUT pid integer, OUT is_live boolean)
LANGUAGE plpgsql STABLE SET search_path = pg_catalog, pg_temp AS $$
BEGIN
  SELECT i.host, i.pid, i.ended_at IS NULL INTO host, pid, is_live FROM ql3_queue_jobs.ql3_jobs_incarnations AS i
   WHERE id = tag || '/' || session_user::text AND role = session_user;
  IF NOT FOUND OR NOT ql3_queue_jobs.ql3_jobs_caller_may_recover() THEN
    RAISE insufficient_privilege
      USING MESSAGE = 'only a registered wrapper whose role may update the job table can recover jobs';
  END IF;
END $$;

-- Returns true for one wrapper at a time, so that a large fleet opens only one more connection. If
-- that wrapper fails or dies, the next one gets the turn after 5 s. This waits for no lock.
CREATE OR REPLACE FUNCTION ql3_queue_jobs.ql3_jobs_incarnation_offer(tag text) RETURNS boolean
LANGUAGE plpgsql SECURITY DEFINER SET search_path = pg_catalog, pg_temp SET lock_timeout = '100ms' AS $$
DECLARE
  state record;
BEGIN
  IF NOT ql3_queue_jobs.ql3_jobs_is_check_due() THEN
    RETURN false;
  END IF;
  PERFORM ql3_queue_jobs.ql3_jobs_recoverer(tag);
  SELECT * INTO state FROM ql3_queue_jobs.ql3_jobs_recovery FOR NO KEY UPDATE SKIP LOCKED;
  IF NOT FOUND OR NOT ql3_queue_jobs.ql3_jobs_is_check_due() THEN
    RETURN false;
  END IF;
  IF state.is_open OR ql3_queue_jobs.ql3_jobs_check_pause() IS NOT NULL
     OR EXISTS (SELECT FROM ql3_queue_jobs.ql3_jobs_incarnations
                 WHERE checked <> ARRAY[released_at, presumed_at, child_exited_at]) THEN
    UPDATE ql3_queue_jobs.ql3_jobs_recovery SET turn_ends_at = clock_timestamp() + interval '5 s';
    RETURN true;
  END IF;
  UPDATE ql3_queue_jobs.ql3_jobs_recovery SET due_at = clock_timestamp() + interval '1 min';
  RETURN false;
END $$;

-- Tells "ql3 doctor" why a check could not be made, as on a full server.
CREATE OR REPLACE FUNCTION ql3_queue_jobs.ql3_jobs_incarnation_failed(tag text, cause text) RETURNS void
LANGUAGE plpgsql SECURITY DEFINER SET search_path = pg_catalog, pg_temp SET lock_timeout = '100ms' AS $$
BEGIN
  PERFORM ql3_queue_jobs.ql3_jobs_recoverer(tag);
  UPDATE ql3_queue_jobs.ql3_jobs_recovery SET error = left(cause, 500), is_open = true, due_at = least(due_at, now());
END $$;

-- One batch of a check: its verdicts, and their outcomes; see recovery-check.sql.

-- What a supervisor's probe would pass to the transition; see src/client/evidence/incarnation.
CREATE OR REPLACE FUNCTION ql3_queue_jobs.ql3_jobs_death_evidence(
  worker text, state text, wait_status integer, silence jsonb, recoverer text)
RETURNS jsonb LANGUAGE plpgsql STABLE SET search_path = pg_catalog, pg_temp AS $$
DECLARE
  dead record;
  stop record;
  its_name text;
  evidence jsonb;
  summary text;
BEGIN
  SELECT nullif(host, '') AS host, CASE WHEN state = 'child_exited' THEN child_exited_at ELSE renewed_at END AS since
    INTO dead FROM ql3_queue_jobs.ql3_jobs_incarnations WHERE id = worker;
  its_name := concat_ws(' on ', worker, dead.host);
  evidence := jsonb_strip_nulls(jsonb_build_object(
    'incarnation', worker, 'ended', state, 'observed', state IN ('exited', 'child_exited'),
    'host', dead.host, 'missing_since', date_part('epoch', dead.since)));
  CASE state
    WHEN 'exited' THEN
      summary := format('ql3 run observed that worker %s exited', its_name);
      IF wait_status & 127 <> 0 THEN
        evidence := evidence || jsonb_build_object('signal', wait_status & 127);
        summary := format('%s on signal %s', summary, wait_status & 127);
      ELSIF wait_status IS NOT NULL THEN
        evidence := evidence || jsonb_build_object('exit_status', wait_status >> 8);
        summary := format('%s with status %s', summary, wait_status >> 8);
      END IF;
    WHEN 'child_exited' THEN
      summary := format('ql3 run observed that the job''s process exited, while worker %s kept running', its_name);
    WHEN 'expired' THEN
      summary := format('the lease of worker %s expired; it is assumed to be dead or frozen, provided that its '
                        'kernel and clock kept running', its_name);
    WHEN 'presumed' THEN
      evidence := evidence || jsonb_build_object('rule', silence -> 'rule');
      summary := format('is presumed dead by the rule "%s": %s', silence ->> 'rule',
                        CASE silence ->> 'rule'
                          WHEN 'closed' THEN format('all its connections have been closed for %s s', silence ->> 'closed_for')
                          ELSE format('it has been silent for %s s', silence ->> 'after') END);
      IF silence -> 'sessions' <> '[]' THEN
        evidence := evidence || jsonb_build_object('sessions', silence -> 'sessions');
        summary := format('%s; a requeue terminates its open sessions %s', summary, silence -> 'sessions');
      END IF;
      evidence := evidence || jsonb_build_object('presumption', summary);
      summary := format('worker %s %s', its_name, summary);
  END CASE;
  -- The other jobs of a stopped worker have not killed it, so the screens count no death for them.
  SELECT array_remove(array_agg(DISTINCT job_id), NULL) AS jobs, min(job_id) FILTER (WHERE automatic) AS overran
    INTO stop FROM ql3_queue_jobs.ql3_jobs_stops WHERE incarnation = worker AND accepted_at IS NOT NULL;
  IF stop.jobs IS NOT NULL AND state = 'exited' THEN
    evidence := evidence || jsonb_build_object('stopped_for', stop.jobs);
    summary := concat(summary, '; ql3 had stopped it',
                      coalesce(', because job ' || stop.overran || ' ran longer than --max-runtime', ' for job ' || stop.jobs[1]));
  END IF;
  IF silence -> 'shutdown' = 'true' THEN
    evidence := evidence || '{"shutdown": true}';
    summary := summary || '; it was shut down by SIGTERM or SIGINT';
  END IF;
  RETURN evidence || jsonb_build_object('summary', format('%s; checked by %s', summary, recoverer));
END $$;

-- Those of these jobs whose worker or process is dead, unless they wait for their turn.
-- The source's view would also work out for each
-- job what depends only on its worker. EXECUTE gives the IDs their type, so that an index applies.
CREATE OR REPLACE FUNCTION ql3_queue_jobs.ql3_jobs_dead_jobs(ids text[])
RETURNS TABLE (id text, run_id text, lost_at timestamptz, worker text, state text, wait_status integer)
LANGUAGE plpgsql SET search_path = pg_catalog, pg_temp AS $$
BEGIN
  PERFORM set_config('ql3_source.wanted_ids', ids::text, true);
  RETURN QUERY EXECUTE $jobs$
    SELECT id::text, run_id::text, lost_at, incarnation::text, incarnation_state, incarnation_status
      FROM ql3_queue_jobs.ql3_jobs_running_jobs(ql3_queue_jobs.ql3_jobs_intact_when_planned())
     WHERE incarnation_state IN ('exited', 'child_exited', 'expired', 'presumed') AND lost_at IS NOT NULL
       AND CASE WHEN incarnation IN (SELECT ql3_queue_jobs.ql3_jobs_with_turns())
                THEN NOT ql3_queue_jobs.ql3_jobs_place_in_line(id::text, incarnation) ? 'waits_for' ELSE true END
       AND id = ANY $jobs$ || format('(%L)', ids);
  PERFORM set_config('ql3_source.wanted_ids', '', true);
END $$;

-- The verdicts for these jobs, or NULL. Only a witness can terminate the transaction of a presumed worker,
-- so a wrapper that has ended leaves such a job to the next one. That can take seconds, so it comes last.
CREATE OR REPLACE FUNCTION ql3_queue_jobs.ql3_jobs_verdicts_for(ids text[], own_host text, own_pid integer, is_witness boolean)
RETURNS jsonb LANGUAGE plpgsql SET search_path = pg_catalog, pg_temp AS $$
DECLARE
  signature constant text := format('ql3 run on %s, PID %s', own_host, own_pid);
  supervisor constant text :=
    format('ql3-run:%s:%s', regexp_replace(left(own_host, 100), '[^A-Za-z0-9._-]', '_', 'g'), own_pid);
  verdicts jsonb;
BEGIN
  WITH dead AS MATERIALIZED (
    SELECT *, (SELECT tried_at FROM ql3_queue_jobs.ql3_jobs_recovery_tries WHERE job_id = id) FROM ql3_queue_jobs.ql3_jobs_dead_jobs(ids)
  ), forgotten AS (
    DELETE FROM ql3_queue_jobs.ql3_jobs_recovery_tries WHERE job_id = ANY (ids) AND job_id NOT IN (SELECT id FROM dead)
  ), workers AS MATERIALIZED (
    SELECT worker, state, wait_status, jsonb_agg(to_jsonb(dead) ORDER BY tried_at, lost_at) AS jobs,
           min(tried_at) AS first_tried_at,
           CASE WHEN state = 'presumed' THEN ql3_queue_jobs.ql3_jobs_silence(worker, state, false) ELSE '{}' END
           || jsonb_build_object('shutdown', worker IN (SELECT ql3_queue_jobs.ql3_jobs_shut_down())) AS silence
      FROM dead GROUP BY 1, 2, 3
  ), deaths AS MATERIALIZED (
    SELECT *, ql3_queue_jobs.ql3_jobs_death_evidence(worker, state, wait_status, silence, signature) AS evidence
      FROM workers WHERE is_witness OR (silence -> 'sessions' <> '[]') IS NOT TRUE)
  SELECT jsonb_agg(jsonb_build_object('id', job -> 'id', 'run_id', job -> 'run_id', 'lost_at', job -> 'lost_at',
                                      'verdict', 'not_running', 'evidence', evidence, 'supervisor', supervisor)
                   ORDER BY first_tried_at, state = 'presumed', worker, nth)
    INTO verdicts
    FROM deaths, jsonb_array_elements(jobs) WITH ORDINALITY AS each_job (job, nth);
  RETURN verdicts;
END $$;

-- Applies one batch, and notes the jobs that are left. `report` is for the wrapper's log: the number of
-- recovered jobs, and some of the jobs with their fate or their first error.
CREATE OR REPLACE FUNCTION ql3_queue_jobs.ql3_jobs_apply_verdicts(
  registry regnamespace, job_kind text, verdicts jsonb, OUT reached bigint, OUT applied bigint, OUT report jsonb)
LANGUAGE plpgsql SET search_path = pg_catalog, pg_temp AS $$
DECLARE
  results jsonb;
BEGIN
  -- A notice to a wrapper that has exited meanwhile would end the session, and undo the batch.
  PERFORM set_config('ql3_preset.worker_0_reported', 'on', true);
  EXECUTE format('SELECT jsonb_agg(r) FROM %s.ql3_watch_apply($1, $2, $3) AS r', registry)
     INTO results USING job_kind, verdicts, 'ql3_queue_jobs.ql3_jobs_requeue'::text;
  WITH outcomes AS MATERIALIZED (
    SELECT * FROM ROWS FROM (jsonb_to_recordset(results) AS (job_id text, result text, error text))
                  WITH ORDINALITY AS r (job_id, result, error, nth)
  ), recovered AS (
    DELETE FROM ql3_queue_jobs.ql3_jobs_recovery_tries WHERE job_id IN (SELECT job_id FROM outcomes WHERE result = 'applied')
  ), tried AS (
    INSERT INTO ql3_queue_jobs.ql3_jobs_recovery_tries AS t
    SELECT DISTINCT ON (job_id) job_id, 1, clock_timestamp(), error FROM outcomes WHERE result IN ('failed', 'stale')
        ON CONFLICT (job_id) DO UPDATE SET tries = t.tries + 1, tried_at = excluded.tried_at, error = excluded.error
    RETURNING job_id, tries)
  SELECT count(*), count(*) FILTER (WHERE result = 'applied'), to_jsonb(ARRAY(
           SELECT jsonb_build_object(
                    'id', job_id,
                    'fate', CASE WHEN result = 'failed' THEN 'error' WHEN error IS NULL THEN 'requeued' ELSE 'ended' END,
                    'reason', CASE WHEN result = 'failed' THEN error
                                   ELSE verdicts -> (nth::integer - 1) #>> '{evidence,summary}' END)
             FROM outcomes
            WHERE result = 'applied' OR result = 'failed' AND job_id IN (SELECT job_id FROM tried WHERE tries = 1)
            ORDER BY result = 'applied' AND error IS NULL, nth LIMIT 10))
    INTO reached, applied, report
    FROM outcomes;
END $$;

-- One check of a queue that the wrappers recover; see recovery.sql.
--
-- A check searches for the jobs of dead workers, recovers them in batches, enforces --max-runtime, and
-- prunes. A call ends after each step that takes locks. So no worker waits for more than one step, and a
-- slow step undoes no other. Any wrapper can continue a check.

-- How far the check has come. No verdict depends on this row, and a check starts again without it.
CREATE UNLOGGED TABLE IF NOT EXISTS ql3_queue_jobs.ql3_jobs_check_progress (
  stage       text,         -- search, limit, prune or prune_more; NULL between two checks
  fresh       text[],       -- the IDs of the jobs to evaluate
  retries     text[],       -- likewise, of those in recovery_tries, which come after all others
  passed      bigint,       -- how many jobs the search has found that are still running
  batch_size  integer,
  noted_at    timestamptz,
  pruned_at   timestamptz,
  limit_error text          -- why --max-runtime could not be enforced
);
DELETE FROM ql3_queue_jobs.ql3_jobs_check_progress;

-- Some of the running jobs that name a dead worker or a dead child, of these workers or of all. The source
-- cannot tell: it hides a job during the delay of a crash loop, and names no worker for one with a doubt.
CREATE OR REPLACE FUNCTION ql3_queue_jobs.ql3_jobs_suspect_jobs(
  news jsonb, passed bigint, OUT ids text[], OUT are_all boolean)
LANGUAGE plpgsql SET search_path = pg_catalog, pg_temp SET plan_cache_mode = force_custom_plan AS $$
DECLARE
  most constant integer := 20000;
  dead text[];
  pools text[];
BEGIN
  SELECT coalesce(array_agg(incarnation) FILTER (WHERE is_dead), '{}'),
         coalesce(array_agg(incarnation) FILTER (WHERE NOT is_dead), '{}')
    INTO dead, pools
    FROM ql3_queue_jobs.ql3_jobs_incarnation_states, LATERAL (SELECT incarnation_state NOT IN ('running', 'lapsed')) AS s (is_dead)
   WHERE (news IS NULL OR news ? incarnation)
     AND (is_dead OR incarnation IN (SELECT incarnation FROM ql3_queue_jobs.ql3_jobs_child_exits WHERE NOT is_session));
  ids := '{}';
  IF dead || pools <> '{}' THEN
    PERFORM ql3_queue_jobs.ql3_jobs_intact(true);  -- another role's view may have taken the table's name
    ids := ARRAY(SELECT id FROM ql3_queue_jobs.ql3_jobs_jobs_of(dead, pools) AS id OFFSET passed LIMIT most);
  END IF;
  are_all := cardinality(ids) < most;
END $$;

-- Adds these jobs to the lists, unless they are parked or wait for their next try.
CREATE OR REPLACE FUNCTION ql3_queue_jobs.ql3_jobs_list_jobs(INOUT progress ql3_queue_jobs.ql3_jobs_check_progress, ids text[], held text[])
LANGUAGE plpgsql SET search_path = pg_catalog, pg_temp SET enable_nestloop = off AS $$
BEGIN
  SELECT array_agg(id) FILTER (WHERE t.job_id IS NULL) || progress.fresh,
         progress.retries || array_agg(id ORDER BY t.tried_at) FILTER (WHERE t.job_id IS NOT NULL)
    INTO progress.fresh, progress.retries
    FROM unnest(ids) AS id LEFT JOIN ql3_queue_jobs.ql3_jobs_recovery_tries AS t ON t.job_id = id
   WHERE id NOT IN (SELECT unnest(held || progress.fresh || progress.retries))
     AND (now() BETWEEN t.tried_at AND t.tried_at + least(2 ^ least(t.tries, 5), 30) * interval '1 s') IS NOT TRUE;
END $$;

-- Evaluates and recovers the next batch of the lists. `reply` is NULL if none of its jobs could be tried.
CREATE OR REPLACE FUNCTION ql3_queue_jobs.ql3_jobs_recover_batch(
  INOUT progress ql3_queue_jobs.ql3_jobs_check_progress, registry regnamespace, job_kind text, me record, OUT reply jsonb)
LANGUAGE plpgsql SET search_path = pg_catalog, pg_temp AS $$
DECLARE
  are_retries constant boolean := progress.fresh = '{}';
  list constant text[] := CASE WHEN are_retries THEN progress.retries ELSE progress.fresh END;
  size constant integer := least(progress.batch_size, cardinality(list));
  rest text[] := list[size + 1:];
  verdicts jsonb;
  outcome record;
BEGIN
  BEGIN
    verdicts := ql3_queue_jobs.ql3_jobs_verdicts_for(list[:size], me.host, me.pid, me.is_live);
    IF verdicts IS NOT NULL THEN
      outcome := ql3_queue_jobs.ql3_jobs_apply_verdicts(registry, job_kind, verdicts);
    END IF;
  EXCEPTION WHEN query_canceled THEN
    IF size = 1 THEN
      RAISE;
    END IF;
    progress.batch_size := greatest(size / 8, 1);
    reply := '{}';
    RETURN;
  END;

  IF verdicts IS NOT NULL THEN
    reply := jsonb_build_object('kind', job_kind, 'recovered', outcome.applied, 'jobs', outcome.report);
    progress.passed := greatest(progress.passed - outcome.applied, 0);
    IF outcome.reached = jsonb_array_length(verdicts) THEN
      progress.batch_size := least(2 * progress.batch_size, 1000);
    ELSIF are_retries AND outcome.applied = 0 THEN
      rest := '{}';  -- Jobs that fail slowly must not keep the wrapper from its other queues.
    ELSE
      progress.batch_size := greatest(outcome.reached, size / 4);
      rest := ARRAY(SELECT verdict ->> 'id' FROM jsonb_array_elements(verdicts) AS verdict OFFSET outcome.reached) || rest;
    END IF;
  END IF;
  IF are_retries THEN
    progress.retries := rest;
  ELSE
    progress.fresh := rest;
  END IF;
END $$;

-- Stops the worker of one job that has overrun --max-runtime, as a supervisor does. Returns the error, if any.
CREATE OR REPLACE FUNCTION ql3_queue_jobs.ql3_jobs_enforce_limit(registry regnamespace, job_kind text) RETURNS text
LANGUAGE plpgsql SET search_path = pg_catalog, pg_temp AS $$
DECLARE
  job jsonb;
  reply jsonb;
BEGIN
  -- A new hold waits for this lock, so no stop is requested after the hold has committed.
  EXECUTE format('LOCK TABLE %s.ql3_watch_holds IN ROW SHARE MODE', registry);
  EXECUTE format($first$
    SELECT job FROM jsonb_array_elements($2) WITH ORDINALITY AS overdue (job, nth)
     WHERE NOT EXISTS (SELECT FROM %s.ql3_watch_holds WHERE kind = $1 AND id IN ('', job ->> 'id'))
     ORDER BY nth LIMIT 1$first$, registry)
     INTO job USING job_kind, ql3_queue_jobs.ql3_jobs_stop_overdue();
  IF job IS NOT NULL THEN
    reply := ql3_queue_jobs.ql3_jobs_requeue_stop(job || '{"action": "automatic"}');
  END IF;
  IF reply ->> 'result' = 'requested' THEN
    EXECUTE format('SELECT %s.ql3_watch_log($1, $2, $3)', registry)
      USING job_kind, '{}'::jsonb[], jsonb_build_array(jsonb_build_object(
        'at', clock_timestamp(), 'actor', session_user, 'role_set', session_user, 'action', 'stop_worker',
        'kind', job_kind, 'id', job -> 'id', 'reason', 'the job has overrun --max-runtime',
        'before', jsonb_build_object('run_id', job -> 'run_id'),
        'after', reply - '{result,other_jobs,others_fail}'::text[], 'origin', reply -> 'request'));
  END IF;
  RETURN NULL;
EXCEPTION WHEN lock_not_available THEN
  RETURN NULL;  -- The next check tries again.
WHEN OTHERS OR query_canceled THEN
  RETURN left(SQLERRM, 500);
END $$;

-- The last stage. A pruning that fails or times out is left to a later check.
CREATE OR REPLACE FUNCTION ql3_queue_jobs.ql3_jobs_prune_for_check(INOUT progress ql3_queue_jobs.ql3_jobs_check_progress)
LANGUAGE plpgsql SET search_path = pg_catalog, pg_temp AS $$
DECLARE
  is_first constant boolean := progress.stage = 'prune';
  is_recent constant boolean := (progress.pruned_at BETWEEN now() - interval '1 min' AND now()) IS TRUE;
BEGIN
  progress.stage := NULL;
  progress.pruned_at := CASE WHEN is_recent THEN progress.pruned_at ELSE now() END;
  IF ql3_queue_jobs.ql3_jobs_prune_batch(is_first, is_recent) THEN
    progress.stage := 'prune_more';
  ELSIF NOT is_recent OR NOT is_first THEN
    PERFORM ql3_queue_jobs.ql3_jobs_prune_takes();
  END IF;
EXCEPTION WHEN OTHERS OR query_canceled THEN
  NULL;
END $$;

-- Makes the next steps of the check. `is_open`: a running job may name a dead worker.
CREATE OR REPLACE FUNCTION ql3_queue_jobs.ql3_jobs_advance_check(
  job_kind text, me record, news jsonb, INOUT is_open boolean, OUT reply jsonb)
LANGUAGE plpgsql SET search_path = pg_catalog, pg_temp AS $$
DECLARE
  registry constant regnamespace := ql3_queue_jobs.ql3_jobs_registry(job_kind);
  progress ql3_queue_jobs.ql3_jobs_check_progress;
  held text[];
  suspects record;
  batch record;
BEGIN
  EXECUTE format('SELECT ARRAY(SELECT id FROM %s.ql3_watch_holds WHERE kind = $1)', registry)
     INTO held USING job_kind;
  SELECT * INTO progress FROM ql3_queue_jobs.ql3_jobs_check_progress;
  IF progress.stage IS NULL OR abs(date_part('epoch', now() - progress.noted_at)) > 10 THEN
    progress := ROW('search', '{}', '{}', 0, 1000, NULL, progress.pruned_at, progress.limit_error);
  END IF;
  IF '' = ANY (held) THEN  -- a pause
    progress := ROW('prune', '{}', '{}', 0, 1000, NULL, progress.pruned_at, NULL);
    is_open := true;
  ELSIF news IS NOT NULL AND (is_open OR progress.stage <> 'search') THEN
    -- A new death goes before the jobs that earlier ones have left.
    suspects := ql3_queue_jobs.ql3_jobs_suspect_jobs(news, 0);
    progress := ql3_queue_jobs.ql3_jobs_list_jobs(progress, suspects.ids, held);
    is_open := is_open OR suspects.ids <> '{}';
  END IF;

  WHILE reply IS NULL LOOP
    IF progress.fresh <> '{}' OR progress.retries <> '{}' AND progress.stage <> 'search' THEN
      batch := ql3_queue_jobs.ql3_jobs_recover_batch(progress, registry, job_kind, me);
      progress := batch.progress;
      reply := batch.reply;
    ELSIF progress.stage = 'search' THEN
      suspects := ql3_queue_jobs.ql3_jobs_suspect_jobs(NULL, progress.passed);
      DELETE FROM ql3_queue_jobs.ql3_jobs_recovery_tries
       WHERE progress.passed = 0 AND suspects.are_all AND job_id NOT IN (SELECT unnest(suspects.ids));
      progress := ql3_queue_jobs.ql3_jobs_list_jobs(progress, suspects.ids, held);
      progress.passed := progress.passed + cardinality(suspects.ids);
      progress.stage := CASE WHEN NOT suspects.are_all THEN 'search'
                             WHEN ql3_queue_jobs.ql3_jobs_settings() ? 'max_runtime_ms' THEN 'limit' ELSE 'prune' END;
      is_open := progress.passed > 0;
      -- The wrapper of a crashed worker may have time for only one call.
      CONTINUE WHEN NOT me.is_live AND progress.fresh <> '{}';
    ELSIF progress.stage = 'limit' THEN
      progress.limit_error := ql3_queue_jobs.ql3_jobs_enforce_limit(registry, job_kind);
      progress.stage := 'prune';
      reply := '{}';
    ELSE
      progress := ql3_queue_jobs.ql3_jobs_prune_for_check(progress);
      reply := '{}';
    END IF;
    EXIT WHEN clock_timestamp() > statement_timestamp() + interval '1 s';
  END LOOP;

  progress.noted_at := clock_timestamp();
  DELETE FROM ql3_queue_jobs.ql3_jobs_check_progress;
  INSERT INTO ql3_queue_jobs.ql3_jobs_check_progress SELECT (progress).*;
  reply := coalesce(reply, '{}') || jsonb_build_object('next', CASE WHEN progress.stage IS NULL THEN 'done' ELSE 'more' END);
END $$;

-- One call of a check. The caller names no job and no verdict.
-- In the result, `next` is "done", "more" if the caller should call again, or "busy" during another check.
-- The settings are those of a watcher's calls. With row_security off, a policy that could hide jobs
-- raises an error instead.
CREATE OR REPLACE FUNCTION ql3_queue_jobs.ql3_jobs_incarnation_recover(tag text) RETURNS jsonb
LANGUAGE plpgsql SECURITY DEFINER SET search_path = pg_catalog, pg_temp SET row_security = off
SET lock_timeout = '100ms' SET jit = off SET enable_material = off
SET TimeZone = 'UTC' SET DateStyle = 'ISO, YMD' SET IntervalStyle = postgres AS $$
DECLARE
  me record;
  state record;
  news jsonb;
  step record;
  pause interval;
BEGIN
  IF NOT EXISTS (SELECT FROM ql3_queue_jobs.ql3_jobs_recovery) THEN
    RETURN '{"next": "done"}';
  ELSIF current_setting('transaction_isolation') <> 'read committed' THEN
    RAISE invalid_transaction_state USING MESSAGE = 'recovery needs the isolation level READ COMMITTED';
  END IF;
  me := ql3_queue_jobs.ql3_jobs_recoverer(tag);

  -- 1. One check runs at a time. A takeover waits for it, and no check follows a takeover.
  BEGIN
    LOCK TABLE ql3_queue_jobs.ql3_jobs_recovery_tries IN SHARE ROW EXCLUSIVE MODE;
    SELECT * INTO state FROM ql3_queue_jobs.ql3_jobs_recovery FOR KEY SHARE;
  EXCEPTION WHEN lock_not_available THEN
    RETURN '{"next": "busy"}';
  END;
  IF state.kind IS NULL OR ql3_queue_jobs.ql3_jobs_is_attached(state.kind) THEN
    DELETE FROM ql3_queue_jobs.ql3_jobs_recovery WHERE kind = state.kind;
    RETURN '{"next": "done"}';
  END IF;

  -- 2. The news are read before the jobs, so a death during this check stays due.
  SELECT jsonb_object_agg(id, ARRAY[released_at, presumed_at, child_exited_at]::text) INTO news
    FROM ql3_queue_jobs.ql3_jobs_incarnations WHERE checked <> ARRAY[released_at, presumed_at, child_exited_at];
  step := ql3_queue_jobs.ql3_jobs_advance_check(state.kind, me, news, state.is_open);

  -- 3. While a death is open, the checks slow down from one in 2 s to one in 10 s. A renewal needs the
  -- row of its wrapper, so these locks come last.
  state.died_at := CASE WHEN news IS NULL THEN state.died_at ELSE clock_timestamp() END;
  pause := ql3_queue_jobs.ql3_jobs_check_pause();
  UPDATE ql3_queue_jobs.ql3_jobs_recovery
     SET is_open = step.is_open, died_at = state.died_at, error = NULL,
         turn_ends_at = CASE WHEN NOT me.is_live THEN turn_ends_at
                             WHEN step.reply ->> 'next' = 'more' THEN clock_timestamp() + interval '5 s' END,
         due_at = clock_timestamp() + CASE
                    WHEN step.reply ->> 'next' = 'more' THEN '0'
                    WHEN step.is_open THEN least(greatest((now() - state.died_at) / 10, '2 s'), '10 s', pause)
                    ELSE coalesce(pause, '1 min') END;
  UPDATE ql3_queue_jobs.ql3_jobs_incarnations SET checked = (news ->> id)::timestamptz[]
   WHERE id = ANY (ARRAY(SELECT id FROM ql3_queue_jobs.ql3_jobs_incarnations
                          WHERE id = ANY (ARRAY(SELECT jsonb_object_keys(news))) FOR NO KEY UPDATE SKIP LOCKED));
  RETURN step.reply;
END $$;

-- The usual renewal of a wrapper without a lease, in which nothing has changed and nothing is due.

-- Returns true if it has renewed, and the wrapper has no duty. Otherwise the wrapper makes the calls that
-- this stands for: incarnation_attend, whose arguments these are, incarnation_due and incarnation_stop.
CREATE OR REPLACE FUNCTION ql3_queue_jobs.ql3_jobs_incarnation_quiet(tag text, patience interval, direct boolean, saw_tag boolean)
RETURNS boolean LANGUAGE plpgsql SECURITY DEFINER
SET search_path = pg_catalog, pg_temp SET lock_timeout = '500ms' SET plan_cache_mode = force_generic_plan
SET enable_seqscan = off SET enable_bitmapscan = off SET jit = off AS $$
DECLARE
  moment constant timestamptz := clock_timestamp();
  own_id constant text := tag || '/' || session_user::text;
  own_session constant integer := CASE WHEN patience IS NOT NULL THEN pg_backend_pid() END;
  -- It revokes no presumption, and after a crash or a failover every silence is timed again.
  unused constant text := set_config('synchronous_commit', 'off', true);
  me record;
BEGIN
  -- A gap, a new server and a witness's note all need incarnation_attend to see the last renewal.
  UPDATE ql3_queue_jobs.ql3_jobs_incarnations SET renewed_at = moment
   WHERE id = own_id AND role = session_user AND coalesce(ended_at, presumed_on, heard_at, presumed_at) IS NULL
     AND renewed_at BETWEEN clock_timestamp() - lease / 3 AND moment AND server_started = pg_postmaster_start_time()
  RETURNING role, pooled, lease, freezes, forfeited, stoppable, presume_after, tag_seen, backend, last_session, recovers
       INTO me;
  IF NOT FOUND OR me.freezes OR me.forfeited OR NOT me.stoppable
     OR (me.presume_after, me.tag_seen) IS DISTINCT FROM (patience, saw_tag)
     OR me.backend IS DISTINCT FROM (CASE WHEN direct THEN own_session END)
     OR me.last_session IS DISTINCT FROM (CASE WHEN NOT me.pooled THEN own_session END)
     OR me.recovers IS NOT TRUE AND me.recovers IS DISTINCT FROM ql3_queue_jobs.ql3_jobs_caller_may_recover() THEN
    RETURN false;
  END IF;

  BEGIN
    -- A witness makes the other calls, and so expires the leases and releases the exits of its role.
    IF patience IS NOT NULL THEN
      -- Under an old snapshot, the row has thousands of versions. A backward scan meets the newest first.
      PERFORM FROM ql3_queue_jobs.ql3_jobs_witness_turns
        WHERE role = me.role AND pooled BETWEEN me.pooled AND me.pooled
          AND taken_at BETWEEN moment - interval '1 s' AND moment + interval '1 s'
        ORDER BY pooled DESC LIMIT 1;
    ELSE
      PERFORM WHERE NOT EXISTS (SELECT FROM ql3_queue_jobs.ql3_jobs_incarnations
                                 WHERE role = me.role AND ended_at IS NOT NULL AND released_at IS NULL)
                AND NOT EXISTS (SELECT FROM ql3_queue_jobs.ql3_jobs_incarnations
                                 WHERE role = me.role AND ended_at IS NULL AND leased_at < moment - me.lease * 1.5);
    END IF;
    RETURN FOUND
       AND NOT EXISTS (SELECT FROM ql3_queue_jobs.ql3_jobs_stops
                        WHERE incarnation = own_id AND outcome IS NULL
                          AND (accepted_at IS NULL AND expires_at <= moment) IS NOT TRUE)
       AND (ql3_queue_jobs.ql3_jobs_stall_limit() IS NULL OR NOT EXISTS (SELECT FROM ql3_queue_jobs.ql3_jobs_stalls WHERE own_id = ANY (suspects)))
       AND NOT (me.recovers AND EXISTS (SELECT FROM (SELECT FROM ql3_queue_jobs.ql3_jobs_recovery
 WHERE (turn_ends_at BETWEEN now() AND now() + interval '1 min') IS NOT TRUE
   AND (due_at NOT BETWEEN now() AND now() + interval '2 min'
        OR EXISTS (SELECT FROM ql3_queue_jobs.ql3_jobs_incarnations WHERE checked <> ARRAY[released_at, presumed_at, child_exited_at]))) AS due));
  EXCEPTION WHEN OTHERS THEN
    RETURN false;  -- A table of the duties is locked or damaged, which must not fail a renewal.
  END;
END $$;

-- The expression catalog_mark of src/cli/run/registry.cpp, which takes longer to plan than to run.
CREATE OR REPLACE FUNCTION ql3_queue_jobs.ql3_jobs_incarnation_catalog() RETURNS text
LANGUAGE plpgsql STABLE SET search_path = pg_catalog, pg_temp AS $$
BEGIN
  RETURN (SELECT count(*) || ' ' || coalesce(sum(xmin::text::bigint), 0) FROM pg_class
           WHERE relkind = 'r' AND relname LIKE 'ql3%!_incarnations' ESCAPE '!');
END $$;

-- A scheduled command may end too soon to be a witness. This returns the milliseconds until the first
-- presumption that a running job awaits, or NULL. A wrapper whose worker has exited stays for it if it
-- is near, under a new incarnation. It need not if another witness is running.
CREATE OR REPLACE FUNCTION ql3_queue_jobs.ql3_jobs_incarnation_awaited(tag text) RETURNS bigint
LANGUAGE plpgsql STABLE SECURITY DEFINER
SET search_path = pg_catalog, pg_temp SET lock_timeout = '100ms' SET jit = off AS $$
DECLARE
  me record;
  late record;
BEGIN
  SELECT pooled, ended_at INTO me FROM ql3_queue_jobs.ql3_jobs_incarnations
   WHERE id = tag || '/' || session_user::text AND role = session_user;
  IF NOT FOUND OR me.ended_at IS NOT NULL AND EXISTS (
       SELECT FROM ql3_queue_jobs.ql3_jobs_incarnations
        WHERE role = session_user AND ended_at IS NULL AND pooled >= me.pooled AND presume_after IS NOT NULL
          AND presumed_on IS NULL AND refusal IS NULL AND renewed_at > now() - interval '3 s') THEN
    RETURN NULL;
  END IF;
  -- The requeue that follows a presumption may need a witness to terminate the worker's transaction.
  FOR late IN
    SELECT i.id, CASE WHEN i.presumed_at IS NOT NULL THEN '0'
                      ELSE least(i.closed_clock + ql3_queue_jobs.ql3_jobs_closed_window(i.presume_after),
                                 i.heard_clock + i.presume_after) - route.clock END AS time_left
      FROM ql3_queue_jobs.ql3_jobs_incarnations AS i JOIN ql3_queue_jobs.ql3_jobs_witness_turns AS route USING (role, pooled)
     WHERE i.role = session_user AND i.ended_at IS NULL AND i.pooled <= me.pooled
       AND i.presumed_on = pg_postmaster_start_time()
       AND (i.presumed_at < now() - interval '3 s' OR route.refused_at > now() - interval '10 s') IS NOT TRUE
     ORDER BY 2
  LOOP
    EXIT WHEN (late.time_left <= interval '15 s') IS NOT TRUE;
    IF ql3_queue_jobs.ql3_jobs_incarnation_has_job(left(late.id, 20)) THEN
      RETURN greatest(ceil(date_part('epoch', late.time_left) * 1000), 0);
    END IF;
  END LOOP;
  RETURN NULL;
END $$;

-- Lists the tables for subscribers.sql and readers.sql.
DO $$
BEGIN
  PERFORM set_config('ql3_preset.job_tables', ARRAY['"public"."jobs"'::regclass::oid]::text, true),
          set_config('ql3_preset.lost_a_reader', '', true),
          set_config('ql3_preset.own_tables', array_agg(oid ORDER BY name)::text, true)
     FROM (SELECT o.*, n.nspname AS place,
       -- Only triggers go with their function. A view of the application stops a removal.
       format('DROP %s IF EXISTS %s %s', o.type, o.identity,
              CASE WHEN o.is_trigger THEN 'CASCADE' END) AS drop_statement
  FROM (SELECT CASE relkind WHEN 'r' THEN 'TABLE' WHEN 'v' THEN 'VIEW' ELSE 'INDEX' END,
               oid, oid::regclass::text, relname, relnamespace, relowner, relacl, false
          FROM pg_class
         WHERE relkind IN ('r', 'v', 'i', 'I')
           AND (relname = ANY ('{ql3_jobs_advance_check, ql3_jobs_advance_clocks, ql3_jobs_advice, ql3_jobs_after_requeue, ql3_jobs_apply_verdicts, ql3_jobs_attached_at, ql3_jobs_attempt_holders, ql3_jobs_attempt_takers, ql3_jobs_attempts, ql3_jobs_awaits_result, ql3_jobs_before_requeue, ql3_jobs_breaks_limit, ql3_jobs_busy_queues, ql3_jobs_busy_workers, ql3_jobs_bypassed, ql3_jobs_cached_worker, ql3_jobs_caller_may_recover, ql3_jobs_can_fail, ql3_jobs_can_requeue, ql3_jobs_change_job, ql3_jobs_changed_columns, ql3_jobs_check_fence, ql3_jobs_check_pause, ql3_jobs_check_progress, ql3_jobs_child_exits, ql3_jobs_child_state, ql3_jobs_closed_window, ql3_jobs_count_death, ql3_jobs_count_record, ql3_jobs_count_shutdown, ql3_jobs_counted_columns, ql3_jobs_counter_limits, ql3_jobs_counts_as_overrun, ql3_jobs_crash_delay, ql3_jobs_dead_jobs, ql3_jobs_death_evidence, ql3_jobs_deaths, ql3_jobs_deciding_holder, ql3_jobs_delete_finished, ql3_jobs_deleting, ql3_jobs_dismiss_takers, ql3_jobs_doubt, ql3_jobs_due_queues, ql3_jobs_endings, ql3_jobs_enforce_limit, ql3_jobs_enter_owner_path, ql3_jobs_enter_time_zone, ql3_jobs_event_key, ql3_jobs_excuses_shutdown, ql3_jobs_fence, ql3_jobs_fence_attempt, ql3_jobs_fence_epoch, ql3_jobs_fence_holders, ql3_jobs_fenced_worker, ql3_jobs_fences, ql3_jobs_few_jobs, ql3_jobs_find_attempt, ql3_jobs_find_row, ql3_jobs_forget_deleted, ql3_jobs_has_fail_when, ql3_jobs_has_fence, ql3_jobs_has_key, ql3_jobs_has_stops, ql3_jobs_has_tag, ql3_jobs_has_type, ql3_jobs_host_and_pid, ql3_jobs_id_of, ql3_jobs_ignored_columns, ql3_jobs_incarnation, ql3_jobs_incarnation_attend, ql3_jobs_incarnation_awaited, ql3_jobs_incarnation_candidates, ql3_jobs_incarnation_catalog, ql3_jobs_incarnation_children, ql3_jobs_incarnation_crowding, ql3_jobs_incarnation_doomed, ql3_jobs_incarnation_due, ql3_jobs_incarnation_ended, ql3_jobs_incarnation_entry, ql3_jobs_incarnation_evict, ql3_jobs_incarnation_evicted, ql3_jobs_incarnation_exit, ql3_jobs_incarnation_failed, ql3_jobs_incarnation_fenced, ql3_jobs_incarnation_guard, ql3_jobs_incarnation_has_job, ql3_jobs_incarnation_idle, ql3_jobs_incarnation_offer, ql3_jobs_incarnation_presume, ql3_jobs_incarnation_prune, ql3_jobs_incarnation_quiet, ql3_jobs_incarnation_recover, ql3_jobs_incarnation_register, ql3_jobs_incarnation_release, ql3_jobs_incarnation_released, ql3_jobs_incarnation_renew, ql3_jobs_incarnation_restarter, ql3_jobs_incarnation_shutdown, ql3_jobs_incarnation_states, ql3_jobs_incarnation_stop, ql3_jobs_incarnation_turn, ql3_jobs_incarnation_witness, ql3_jobs_incarnations, ql3_jobs_inferred_ending, ql3_jobs_inserted, ql3_jobs_inserter_runs, ql3_jobs_intact, ql3_jobs_intact_when_planned, ql3_jobs_is_attached, ql3_jobs_is_check_due, ql3_jobs_is_job, ql3_jobs_is_known_dead, ql3_jobs_is_nested_write, ql3_jobs_is_only_rewritten, ql3_jobs_is_presumed, ql3_jobs_is_queued, ql3_jobs_is_rewritten, ql3_jobs_is_running, ql3_jobs_is_serializable, ql3_jobs_is_sole_holder, ql3_jobs_is_vacant, ql3_jobs_job_pid, ql3_jobs_job_state, ql3_jobs_job_status, ql3_jobs_job_takers, ql3_jobs_job_type, ql3_jobs_jobs_of, ql3_jobs_judge_silence, ql3_jobs_judge_suspect, ql3_jobs_key_is_id, ql3_jobs_key_names, ql3_jobs_key_text, ql3_jobs_key_values, ql3_jobs_known_jobs, ql3_jobs_knows_endings, ql3_jobs_late_workers, ql3_jobs_limit_advice, ql3_jobs_limit_doubt, ql3_jobs_list_jobs, ql3_jobs_lock_attempt, ql3_jobs_lock_columns, ql3_jobs_lock_records, ql3_jobs_lock_row, ql3_jobs_lockers, ql3_jobs_log_failure, ql3_jobs_login_time_zone, ql3_jobs_lost_candidate, ql3_jobs_lost_candidates, ql3_jobs_matches_fail_when, ql3_jobs_max_deaths, ql3_jobs_may_be_fenced, ql3_jobs_may_note, ql3_jobs_may_prune, ql3_jobs_may_scan, ql3_jobs_missed_at, ql3_jobs_named_incarnations, ql3_jobs_names_pids, ql3_jobs_names_sessions, ql3_jobs_needs_turn, ql3_jobs_neglected, ql3_jobs_note_event, ql3_jobs_note_inserter, ql3_jobs_note_is_due, ql3_jobs_note_missed_write, ql3_jobs_note_outcome, ql3_jobs_note_own_ending, ql3_jobs_note_queue, ql3_jobs_note_take, ql3_jobs_note_taker, ql3_jobs_note_writer, ql3_jobs_noted_queue, ql3_jobs_other_jobs_fate, ql3_jobs_owner_path, ql3_jobs_owner_schemas, ql3_jobs_place_in_line, ql3_jobs_presumption_holds, ql3_jobs_presumption_is_final, ql3_jobs_presumption_used, ql3_jobs_prune, ql3_jobs_prune_batch, ql3_jobs_prune_children, ql3_jobs_prune_deaths, ql3_jobs_prune_for_check, ql3_jobs_prune_takes, ql3_jobs_pulse, ql3_jobs_queue_of, ql3_jobs_queue_origin, ql3_jobs_queue_takes, ql3_jobs_read_ahead, ql3_jobs_record_batch, ql3_jobs_record_change, ql3_jobs_record_inserted, ql3_jobs_records_are_plain, ql3_jobs_records_fit, ql3_jobs_records_meaning, ql3_jobs_recover_batch, ql3_jobs_recoverer, ql3_jobs_recovery, ql3_jobs_recovery_tries, ql3_jobs_registry, ql3_jobs_repair_command, ql3_jobs_replace_records, ql3_jobs_replicated, ql3_jobs_reports_endings, ql3_jobs_requeue, ql3_jobs_requeue_columns, ql3_jobs_requeue_key, ql3_jobs_requeue_stop, ql3_jobs_require_attempt, ql3_jobs_resembles_take, ql3_jobs_restore_tag, ql3_jobs_result_wait, ql3_jobs_run_then, ql3_jobs_running_columns, ql3_jobs_running_job, ql3_jobs_running_jobs, ql3_jobs_sample_takes, ql3_jobs_scan_cost_max, ql3_jobs_scan_is_cheap, ql3_jobs_seen_step, ql3_jobs_sees_fences, ql3_jobs_settings, ql3_jobs_shared_doubt, ql3_jobs_short_id, ql3_jobs_shut_down, ql3_jobs_silence, ql3_jobs_source, ql3_jobs_stall_limit, ql3_jobs_stalls, ql3_jobs_starts_batch, ql3_jobs_stop_attempt, ql3_jobs_stop_effect, ql3_jobs_stop_effect_on, ql3_jobs_stop_is_futile, ql3_jobs_stop_overdue, ql3_jobs_stop_plan, ql3_jobs_stop_progress, ql3_jobs_stop_request, ql3_jobs_stops, ql3_jobs_suspect_jobs, ql3_jobs_table_or_none, ql3_jobs_take_turn, ql3_jobs_taken, ql3_jobs_takers, ql3_jobs_takers_finish, ql3_jobs_takes, ql3_jobs_takes_fit, ql3_jobs_takes_job, ql3_jobs_time_stalls, ql3_jobs_truncated, ql3_jobs_turn_facts, ql3_jobs_turn_lasts, ql3_jobs_turns, ql3_jobs_update_row, ql3_jobs_upkeep_pause, ql3_jobs_used_up, ql3_jobs_vain_restarts, ql3_jobs_verdicts_for, ql3_jobs_version_entry, ql3_jobs_waiting_queries, ql3_jobs_with_lost_candidates, ql3_jobs_with_turns, ql3_jobs_witness_turns, ql3_jobs_worker, ql3_jobs_written, ql3_jobs_written_job, ql3_jobs_job_holders, ql3_jobs_names_the_dead, ql3_jobs_next_verdicts, ql3_jobs_deleted_rows, ql3_jobs_deletions, ql3_jobs_is_delayed, ql3_jobs_is_local, ql3_jobs_job_rows, ql3_jobs_key_size, ql3_jobs_keys_of, ql3_jobs_latest_deletion, ql3_jobs_latest_start, ql3_jobs_latest_take, ql3_jobs_listed_jobs, ql3_jobs_may_take_jobs, ql3_jobs_note_deletions, ql3_jobs_note_takeovers, ql3_jobs_recent_workers, ql3_jobs_requeued, ql3_jobs_resting_row, ql3_jobs_row_xmin, ql3_jobs_running_plan, ql3_jobs_sampled_rows, ql3_jobs_start_is_exact, ql3_jobs_start_zone, ql3_jobs_tag_holders, ql3_jobs_tag_in, ql3_jobs_takeovers, ql3_jobs_valid_tag_in, ql3_jobs_wanted_ids, ql3_jobs_worker_column, ql3_jobs_exchange_events, ql3_jobs_outbox}'::name[]) OR starts_with(relname, 'ql3_jobs'::name || '_replaced_'))
        UNION ALL
        SELECT 'FUNCTION', oid, oid::regprocedure::text, proname, pronamespace, proowner,
               coalesce(proacl, acldefault('f', proowner)), prorettype = 'trigger'::regtype
          FROM pg_proc
         WHERE proname = ANY ('{ql3_jobs_advance_check, ql3_jobs_advance_clocks, ql3_jobs_advice, ql3_jobs_after_requeue, ql3_jobs_apply_verdicts, ql3_jobs_attached_at, ql3_jobs_attempt_holders, ql3_jobs_attempt_takers, ql3_jobs_attempts, ql3_jobs_awaits_result, ql3_jobs_before_requeue, ql3_jobs_breaks_limit, ql3_jobs_busy_queues, ql3_jobs_busy_workers, ql3_jobs_bypassed, ql3_jobs_cached_worker, ql3_jobs_caller_may_recover, ql3_jobs_can_fail, ql3_jobs_can_requeue, ql3_jobs_change_job, ql3_jobs_changed_columns, ql3_jobs_check_fence, ql3_jobs_check_pause, ql3_jobs_check_progress, ql3_jobs_child_exits, ql3_jobs_child_state, ql3_jobs_closed_window, ql3_jobs_count_death, ql3_jobs_count_record, ql3_jobs_count_shutdown, ql3_jobs_counted_columns, ql3_jobs_counter_limits, ql3_jobs_counts_as_overrun, ql3_jobs_crash_delay, ql3_jobs_dead_jobs, ql3_jobs_death_evidence, ql3_jobs_deaths, ql3_jobs_deciding_holder, ql3_jobs_delete_finished, ql3_jobs_deleting, ql3_jobs_dismiss_takers, ql3_jobs_doubt, ql3_jobs_due_queues, ql3_jobs_endings, ql3_jobs_enforce_limit, ql3_jobs_enter_owner_path, ql3_jobs_enter_time_zone, ql3_jobs_event_key, ql3_jobs_excuses_shutdown, ql3_jobs_fence, ql3_jobs_fence_attempt, ql3_jobs_fence_epoch, ql3_jobs_fence_holders, ql3_jobs_fenced_worker, ql3_jobs_fences, ql3_jobs_few_jobs, ql3_jobs_find_attempt, ql3_jobs_find_row, ql3_jobs_forget_deleted, ql3_jobs_has_fail_when, ql3_jobs_has_fence, ql3_jobs_has_key, ql3_jobs_has_stops, ql3_jobs_has_tag, ql3_jobs_has_type, ql3_jobs_host_and_pid, ql3_jobs_id_of, ql3_jobs_ignored_columns, ql3_jobs_incarnation, ql3_jobs_incarnation_attend, ql3_jobs_incarnation_awaited, ql3_jobs_incarnation_candidates, ql3_jobs_incarnation_catalog, ql3_jobs_incarnation_children, ql3_jobs_incarnation_crowding, ql3_jobs_incarnation_doomed, ql3_jobs_incarnation_due, ql3_jobs_incarnation_ended, ql3_jobs_incarnation_entry, ql3_jobs_incarnation_evict, ql3_jobs_incarnation_evicted, ql3_jobs_incarnation_exit, ql3_jobs_incarnation_failed, ql3_jobs_incarnation_fenced, ql3_jobs_incarnation_guard, ql3_jobs_incarnation_has_job, ql3_jobs_incarnation_idle, ql3_jobs_incarnation_offer, ql3_jobs_incarnation_presume, ql3_jobs_incarnation_prune, ql3_jobs_incarnation_quiet, ql3_jobs_incarnation_recover, ql3_jobs_incarnation_register, ql3_jobs_incarnation_release, ql3_jobs_incarnation_released, ql3_jobs_incarnation_renew, ql3_jobs_incarnation_restarter, ql3_jobs_incarnation_shutdown, ql3_jobs_incarnation_states, ql3_jobs_incarnation_stop, ql3_jobs_incarnation_turn, ql3_jobs_incarnation_witness, ql3_jobs_incarnations, ql3_jobs_inferred_ending, ql3_jobs_inserted, ql3_jobs_inserter_runs, ql3_jobs_intact, ql3_jobs_intact_when_planned, ql3_jobs_is_attached, ql3_jobs_is_check_due, ql3_jobs_is_job, ql3_jobs_is_known_dead, ql3_jobs_is_nested_write, ql3_jobs_is_only_rewritten, ql3_jobs_is_presumed, ql3_jobs_is_queued, ql3_jobs_is_rewritten, ql3_jobs_is_running, ql3_jobs_is_serializable, ql3_jobs_is_sole_holder, ql3_jobs_is_vacant, ql3_jobs_job_pid, ql3_jobs_job_state, ql3_jobs_job_status, ql3_jobs_job_takers, ql3_jobs_job_type, ql3_jobs_jobs_of, ql3_jobs_judge_silence, ql3_jobs_judge_suspect, ql3_jobs_key_is_id, ql3_jobs_key_names, ql3_jobs_key_text, ql3_jobs_key_values, ql3_jobs_known_jobs, ql3_jobs_knows_endings, ql3_jobs_late_workers, ql3_jobs_limit_advice, ql3_jobs_limit_doubt, ql3_jobs_list_jobs, ql3_jobs_lock_attempt, ql3_jobs_lock_columns, ql3_jobs_lock_records, ql3_jobs_lock_row, ql3_jobs_lockers, ql3_jobs_log_failure, ql3_jobs_login_time_zone, ql3_jobs_lost_candidate, ql3_jobs_lost_candidates, ql3_jobs_matches_fail_when, ql3_jobs_max_deaths, ql3_jobs_may_be_fenced, ql3_jobs_may_note, ql3_jobs_may_prune, ql3_jobs_may_scan, ql3_jobs_missed_at, ql3_jobs_named_incarnations, ql3_jobs_names_pids, ql3_jobs_names_sessions, ql3_jobs_needs_turn, ql3_jobs_neglected, ql3_jobs_note_event, ql3_jobs_note_inserter, ql3_jobs_note_is_due, ql3_jobs_note_missed_write, ql3_jobs_note_outcome, ql3_jobs_note_own_ending, ql3_jobs_note_queue, ql3_jobs_note_take, ql3_jobs_note_taker, ql3_jobs_note_writer, ql3_jobs_noted_queue, ql3_jobs_other_jobs_fate, ql3_jobs_owner_path, ql3_jobs_owner_schemas, ql3_jobs_place_in_line, ql3_jobs_presumption_holds, ql3_jobs_presumption_is_final, ql3_jobs_presumption_used, ql3_jobs_prune, ql3_jobs_prune_batch, ql3_jobs_prune_children, ql3_jobs_prune_deaths, ql3_jobs_prune_for_check, ql3_jobs_prune_takes, ql3_jobs_pulse, ql3_jobs_queue_of, ql3_jobs_queue_origin, ql3_jobs_queue_takes, ql3_jobs_read_ahead, ql3_jobs_record_batch, ql3_jobs_record_change, ql3_jobs_record_inserted, ql3_jobs_records_are_plain, ql3_jobs_records_fit, ql3_jobs_records_meaning, ql3_jobs_recover_batch, ql3_jobs_recoverer, ql3_jobs_recovery, ql3_jobs_recovery_tries, ql3_jobs_registry, ql3_jobs_repair_command, ql3_jobs_replace_records, ql3_jobs_replicated, ql3_jobs_reports_endings, ql3_jobs_requeue, ql3_jobs_requeue_columns, ql3_jobs_requeue_key, ql3_jobs_requeue_stop, ql3_jobs_require_attempt, ql3_jobs_resembles_take, ql3_jobs_restore_tag, ql3_jobs_result_wait, ql3_jobs_run_then, ql3_jobs_running_columns, ql3_jobs_running_job, ql3_jobs_running_jobs, ql3_jobs_sample_takes, ql3_jobs_scan_cost_max, ql3_jobs_scan_is_cheap, ql3_jobs_seen_step, ql3_jobs_sees_fences, ql3_jobs_settings, ql3_jobs_shared_doubt, ql3_jobs_short_id, ql3_jobs_shut_down, ql3_jobs_silence, ql3_jobs_source, ql3_jobs_stall_limit, ql3_jobs_stalls, ql3_jobs_starts_batch, ql3_jobs_stop_attempt, ql3_jobs_stop_effect, ql3_jobs_stop_effect_on, ql3_jobs_stop_is_futile, ql3_jobs_stop_overdue, ql3_jobs_stop_plan, ql3_jobs_stop_progress, ql3_jobs_stop_request, ql3_jobs_stops, ql3_jobs_suspect_jobs, ql3_jobs_table_or_none, ql3_jobs_take_turn, ql3_jobs_taken, ql3_jobs_takers, ql3_jobs_takers_finish, ql3_jobs_takes, ql3_jobs_takes_fit, ql3_jobs_takes_job, ql3_jobs_time_stalls, ql3_jobs_truncated, ql3_jobs_turn_facts, ql3_jobs_turn_lasts, ql3_jobs_turns, ql3_jobs_update_row, ql3_jobs_upkeep_pause, ql3_jobs_used_up, ql3_jobs_vain_restarts, ql3_jobs_verdicts_for, ql3_jobs_version_entry, ql3_jobs_waiting_queries, ql3_jobs_with_lost_candidates, ql3_jobs_with_turns, ql3_jobs_witness_turns, ql3_jobs_worker, ql3_jobs_written, ql3_jobs_written_job, ql3_jobs_job_holders, ql3_jobs_names_the_dead, ql3_jobs_next_verdicts, ql3_jobs_deleted_rows, ql3_jobs_deletions, ql3_jobs_is_delayed, ql3_jobs_is_local, ql3_jobs_job_rows, ql3_jobs_key_size, ql3_jobs_keys_of, ql3_jobs_latest_deletion, ql3_jobs_latest_start, ql3_jobs_latest_take, ql3_jobs_listed_jobs, ql3_jobs_may_take_jobs, ql3_jobs_note_deletions, ql3_jobs_note_takeovers, ql3_jobs_recent_workers, ql3_jobs_requeued, ql3_jobs_resting_row, ql3_jobs_row_xmin, ql3_jobs_running_plan, ql3_jobs_sampled_rows, ql3_jobs_start_is_exact, ql3_jobs_start_zone, ql3_jobs_tag_holders, ql3_jobs_tag_in, ql3_jobs_takeovers, ql3_jobs_valid_tag_in, ql3_jobs_wanted_ids, ql3_jobs_worker_column, ql3_jobs_exchange_events, ql3_jobs_outbox}'::name[]) OR starts_with(proname, 'ql3_jobs_incarnation_')
       ) AS o (type, oid, identity, name, namespace, owner, acl, is_trigger)
  JOIN pg_namespace AS n ON n.oid = o.namespace
 CROSS JOIN LATERAL (
         SELECT ARRAY(SELECT oid FROM pg_roles WHERE rolname = ''::name)
                || (SELECT relowner FROM pg_class
                     WHERE relname = 'jobs'::name AND relnamespace = (
                             SELECT oid FROM pg_namespace WHERE nspname = 'public'::name))
       ) AS trusted (owners)
 WHERE n.nspname = ANY (ARRAY['public'::name, 'ql3_queue_jobs'::name])
   AND (o.owner = ANY (owners) OR n.nspname = 'ql3_queue_jobs'::name AND n.nspowner = ANY (owners))
 -- Each object precedes those that it depends on.
 ORDER BY o.name <> ''::name, o.name <> 'ql3_jobs_alias_rows',
          array_position('{VIEW, FUNCTION, TABLE, INDEX}', o.type)) AS own
    WHERE type = 'TABLE' AND place = 'ql3_queue_jobs'::name AND name <> ALL ('{ql3_jobs_job_holders, ql3_jobs_names_the_dead, ql3_jobs_next_verdicts, ql3_jobs_deleted_rows, ql3_jobs_deletions, ql3_jobs_is_delayed, ql3_jobs_is_local, ql3_jobs_job_rows, ql3_jobs_key_size, ql3_jobs_keys_of, ql3_jobs_latest_deletion, ql3_jobs_latest_start, ql3_jobs_latest_take, ql3_jobs_listed_jobs, ql3_jobs_may_take_jobs, ql3_jobs_note_deletions, ql3_jobs_note_takeovers, ql3_jobs_recent_workers, ql3_jobs_requeued, ql3_jobs_resting_row, ql3_jobs_row_xmin, ql3_jobs_running_plan, ql3_jobs_sampled_rows, ql3_jobs_start_is_exact, ql3_jobs_start_zone, ql3_jobs_tag_holders, ql3_jobs_tag_in, ql3_jobs_takeovers, ql3_jobs_valid_tag_in, ql3_jobs_wanted_ids, ql3_jobs_worker_column, ql3_jobs_exchange_events, ql3_jobs_outbox}'::name[]);
END $$;

-- On a subscriber, ql3's tables have rows of their own, from the setup or from an earlier time as
-- the publisher. A duplicate key would stop all replication, so the publisher's row replaces them.
-- "ql3 watch" runs this for its own tables. See readers.sql for the setting own_tables.
CREATE OR REPLACE FUNCTION ql3_queue_jobs.ql3_jobs_replicated() RETURNS trigger
LANGUAGE plpgsql SET search_path = pg_catalog, pg_temp AS $$
BEGIN
  -- A client can set session_replication_role too. Its ON CONFLICT must still find the row.
  IF current_query() IS NULL THEN
    EXECUTE format('DELETE FROM %s WHERE %s', TG_RELID::regclass, TG_ARGV[0]) USING NEW;
  END IF;
  RETURN NEW;
END $$;

DO $$
DECLARE
  own record;
BEGIN
  FOR own IN
    SELECT c.oid::regclass AS name, bool_or(i.indisprimary) OR c.relreplident = 'f' AS has_identity,
           string_agg(k.is_same || coalesce(' AND ' || pg_get_expr(i.indpred, c.oid), ''), ' OR '
                      ORDER BY k.is_same) AS conflicts
      FROM pg_class AS c
      LEFT JOIN pg_index AS i ON i.indrelid = c.oid AND i.indisunique AND i.indexprs IS NULL
     CROSS JOIN LATERAL (SELECT string_agg(format('%I = $1.%1$I', attname), ' AND ' ORDER BY attnum)
                           FROM pg_attribute
                          WHERE attrelid = c.oid AND attnum = ANY (i.indkey[0:i.indnkeyatts - 1])
                        ) AS k (is_same)
     WHERE c.oid = ANY (current_setting('ql3_preset.own_tables')::oid[])
       AND c.relpersistence = 'p'  -- no publication includes an unlogged table
     GROUP BY c.oid, c.relreplident
  LOOP
    -- Without a replica identity, a published table rejects UPDATE and DELETE.
    IF own.has_identity IS NOT TRUE THEN
      EXECUTE format('ALTER TABLE %s REPLICA IDENTITY FULL', own.name);
    END IF;
    CONTINUE WHEN own.conflicts IS NULL OR EXISTS (
      SELECT FROM pg_trigger
       WHERE tgrelid = own.name AND tgname = 'ql3_replicated' AND tgenabled = 'R'
         AND tgargs = convert_to(own.conflicts, getdatabaseencoding()) || decode('00', 'hex'));
    EXECUTE format('DROP TRIGGER IF EXISTS ql3_replicated ON %1$s;'
                   'CREATE TRIGGER ql3_replicated BEFORE INSERT ON %1$s'
                   '  FOR EACH ROW EXECUTE FUNCTION %2$I.ql3_jobs_replicated(%3$L);'
                   'ALTER TABLE %1$s ENABLE REPLICA TRIGGER ql3_replicated',
                   own.name, 'ql3_queue_jobs'::name, own.conflicts);
  END LOOP;
END $$;

-- Drops what earlier revisions left, and sets the privileges. Default privileges open nothing.
DO $$
DECLARE
  jobs record;
  object record;
  workers text;
  statement text;
  leftovers text[] := '{}';
BEGIN
  -- The roles that may be workers. That is any role, now or later, unless row security protects
  -- the job table: an API role then has table privileges without being a worker.
  SELECT oid, relowner, relrowsecurity INTO jobs FROM pg_class WHERE oid = '"public"."jobs"'::regclass;
  IF NOT jobs.relrowsecurity
     OR EXISTS (SELECT FROM pg_policy
                 WHERE polrelid = jobs.oid AND polpermissive AND polcmd <> 'r'
                   AND 0 = ANY (polroles)) THEN
    workers := 'PUBLIC';
  ELSE
    SELECT string_agg(quote_ident(rolname), ', ') INTO workers
      FROM pg_roles AS r
     WHERE r.oid = jobs.relowner
        OR NOT rolsuper AND rolbypassrls AND has_table_privilege(r.oid, jobs.oid, 'INSERT, UPDATE')
        OR EXISTS (SELECT FROM pg_policy
                    WHERE polrelid = jobs.oid AND polpermissive AND polcmd <> 'r'
                      AND r.oid = ANY (polroles));
  END IF;
  IF 'ql3_queue_jobs'::name <> 'public'::name THEN
    EXECUTE format('REVOKE ALL ON SCHEMA %I FROM PUBLIC', 'ql3_queue_jobs'::name);
  END IF;

  FOR object IN SELECT * FROM (SELECT o.*, n.nspname AS place,
       -- Only triggers go with their function. A view of the application stops a removal.
       format('DROP %s IF EXISTS %s %s', o.type, o.identity,
              CASE WHEN o.is_trigger THEN 'CASCADE' END) AS drop_statement
  FROM (SELECT CASE relkind WHEN 'r' THEN 'TABLE' WHEN 'v' THEN 'VIEW' ELSE 'INDEX' END,
               oid, oid::regclass::text, relname, relnamespace, relowner, relacl, false
          FROM pg_class
         WHERE relkind IN ('r', 'v', 'i', 'I')
           AND (relname = ANY ('{ql3_jobs_advance_check, ql3_jobs_advance_clocks, ql3_jobs_advice, ql3_jobs_after_requeue, ql3_jobs_apply_verdicts, ql3_jobs_attached_at, ql3_jobs_attempt_holders, ql3_jobs_attempt_takers, ql3_jobs_attempts, ql3_jobs_awaits_result, ql3_jobs_before_requeue, ql3_jobs_breaks_limit, ql3_jobs_busy_queues, ql3_jobs_busy_workers, ql3_jobs_bypassed, ql3_jobs_cached_worker, ql3_jobs_caller_may_recover, ql3_jobs_can_fail, ql3_jobs_can_requeue, ql3_jobs_change_job, ql3_jobs_changed_columns, ql3_jobs_check_fence, ql3_jobs_check_pause, ql3_jobs_check_progress, ql3_jobs_child_exits, ql3_jobs_child_state, ql3_jobs_closed_window, ql3_jobs_count_death, ql3_jobs_count_record, ql3_jobs_count_shutdown, ql3_jobs_counted_columns, ql3_jobs_counter_limits, ql3_jobs_counts_as_overrun, ql3_jobs_crash_delay, ql3_jobs_dead_jobs, ql3_jobs_death_evidence, ql3_jobs_deaths, ql3_jobs_deciding_holder, ql3_jobs_delete_finished, ql3_jobs_deleting, ql3_jobs_dismiss_takers, ql3_jobs_doubt, ql3_jobs_due_queues, ql3_jobs_endings, ql3_jobs_enforce_limit, ql3_jobs_enter_owner_path, ql3_jobs_enter_time_zone, ql3_jobs_event_key, ql3_jobs_excuses_shutdown, ql3_jobs_fence, ql3_jobs_fence_attempt, ql3_jobs_fence_epoch, ql3_jobs_fence_holders, ql3_jobs_fenced_worker, ql3_jobs_fences, ql3_jobs_few_jobs, ql3_jobs_find_attempt, ql3_jobs_find_row, ql3_jobs_forget_deleted, ql3_jobs_has_fail_when, ql3_jobs_has_fence, ql3_jobs_has_key, ql3_jobs_has_stops, ql3_jobs_has_tag, ql3_jobs_has_type, ql3_jobs_host_and_pid, ql3_jobs_id_of, ql3_jobs_ignored_columns, ql3_jobs_incarnation, ql3_jobs_incarnation_attend, ql3_jobs_incarnation_awaited, ql3_jobs_incarnation_candidates, ql3_jobs_incarnation_catalog, ql3_jobs_incarnation_children, ql3_jobs_incarnation_crowding, ql3_jobs_incarnation_doomed, ql3_jobs_incarnation_due, ql3_jobs_incarnation_ended, ql3_jobs_incarnation_entry, ql3_jobs_incarnation_evict, ql3_jobs_incarnation_evicted, ql3_jobs_incarnation_exit, ql3_jobs_incarnation_failed, ql3_jobs_incarnation_fenced, ql3_jobs_incarnation_guard, ql3_jobs_incarnation_has_job, ql3_jobs_incarnation_idle, ql3_jobs_incarnation_offer, ql3_jobs_incarnation_presume, ql3_jobs_incarnation_prune, ql3_jobs_incarnation_quiet, ql3_jobs_incarnation_recover, ql3_jobs_incarnation_register, ql3_jobs_incarnation_release, ql3_jobs_incarnation_released, ql3_jobs_incarnation_renew, ql3_jobs_incarnation_restarter, ql3_jobs_incarnation_shutdown, ql3_jobs_incarnation_states, ql3_jobs_incarnation_stop, ql3_jobs_incarnation_turn, ql3_jobs_incarnation_witness, ql3_jobs_incarnations, ql3_jobs_inferred_ending, ql3_jobs_inserted, ql3_jobs_inserter_runs, ql3_jobs_intact, ql3_jobs_intact_when_planned, ql3_jobs_is_attached, ql3_jobs_is_check_due, ql3_jobs_is_job, ql3_jobs_is_known_dead, ql3_jobs_is_nested_write, ql3_jobs_is_only_rewritten, ql3_jobs_is_presumed, ql3_jobs_is_queued, ql3_jobs_is_rewritten, ql3_jobs_is_running, ql3_jobs_is_serializable, ql3_jobs_is_sole_holder, ql3_jobs_is_vacant, ql3_jobs_job_pid, ql3_jobs_job_state, ql3_jobs_job_status, ql3_jobs_job_takers, ql3_jobs_job_type, ql3_jobs_jobs_of, ql3_jobs_judge_silence, ql3_jobs_judge_suspect, ql3_jobs_key_is_id, ql3_jobs_key_names, ql3_jobs_key_text, ql3_jobs_key_values, ql3_jobs_known_jobs, ql3_jobs_knows_endings, ql3_jobs_late_workers, ql3_jobs_limit_advice, ql3_jobs_limit_doubt, ql3_jobs_list_jobs, ql3_jobs_lock_attempt, ql3_jobs_lock_columns, ql3_jobs_lock_records, ql3_jobs_lock_row, ql3_jobs_lockers, ql3_jobs_log_failure, ql3_jobs_login_time_zone, ql3_jobs_lost_candidate, ql3_jobs_lost_candidates, ql3_jobs_matches_fail_when, ql3_jobs_max_deaths, ql3_jobs_may_be_fenced, ql3_jobs_may_note, ql3_jobs_may_prune, ql3_jobs_may_scan, ql3_jobs_missed_at, ql3_jobs_named_incarnations, ql3_jobs_names_pids, ql3_jobs_names_sessions, ql3_jobs_needs_turn, ql3_jobs_neglected, ql3_jobs_note_event, ql3_jobs_note_inserter, ql3_jobs_note_is_due, ql3_jobs_note_missed_write, ql3_jobs_note_outcome, ql3_jobs_note_own_ending, ql3_jobs_note_queue, ql3_jobs_note_take, ql3_jobs_note_taker, ql3_jobs_note_writer, ql3_jobs_noted_queue, ql3_jobs_other_jobs_fate, ql3_jobs_owner_path, ql3_jobs_owner_schemas, ql3_jobs_place_in_line, ql3_jobs_presumption_holds, ql3_jobs_presumption_is_final, ql3_jobs_presumption_used, ql3_jobs_prune, ql3_jobs_prune_batch, ql3_jobs_prune_children, ql3_jobs_prune_deaths, ql3_jobs_prune_for_check, ql3_jobs_prune_takes, ql3_jobs_pulse, ql3_jobs_queue_of, ql3_jobs_queue_origin, ql3_jobs_queue_takes, ql3_jobs_read_ahead, ql3_jobs_record_batch, ql3_jobs_record_change, ql3_jobs_record_inserted, ql3_jobs_records_are_plain, ql3_jobs_records_fit, ql3_jobs_records_meaning, ql3_jobs_recover_batch, ql3_jobs_recoverer, ql3_jobs_recovery, ql3_jobs_recovery_tries, ql3_jobs_registry, ql3_jobs_repair_command, ql3_jobs_replace_records, ql3_jobs_replicated, ql3_jobs_reports_endings, ql3_jobs_requeue, ql3_jobs_requeue_columns, ql3_jobs_requeue_key, ql3_jobs_requeue_stop, ql3_jobs_require_attempt, ql3_jobs_resembles_take, ql3_jobs_restore_tag, ql3_jobs_result_wait, ql3_jobs_run_then, ql3_jobs_running_columns, ql3_jobs_running_job, ql3_jobs_running_jobs, ql3_jobs_sample_takes, ql3_jobs_scan_cost_max, ql3_jobs_scan_is_cheap, ql3_jobs_seen_step, ql3_jobs_sees_fences, ql3_jobs_settings, ql3_jobs_shared_doubt, ql3_jobs_short_id, ql3_jobs_shut_down, ql3_jobs_silence, ql3_jobs_source, ql3_jobs_stall_limit, ql3_jobs_stalls, ql3_jobs_starts_batch, ql3_jobs_stop_attempt, ql3_jobs_stop_effect, ql3_jobs_stop_effect_on, ql3_jobs_stop_is_futile, ql3_jobs_stop_overdue, ql3_jobs_stop_plan, ql3_jobs_stop_progress, ql3_jobs_stop_request, ql3_jobs_stops, ql3_jobs_suspect_jobs, ql3_jobs_table_or_none, ql3_jobs_take_turn, ql3_jobs_taken, ql3_jobs_takers, ql3_jobs_takers_finish, ql3_jobs_takes, ql3_jobs_takes_fit, ql3_jobs_takes_job, ql3_jobs_time_stalls, ql3_jobs_truncated, ql3_jobs_turn_facts, ql3_jobs_turn_lasts, ql3_jobs_turns, ql3_jobs_update_row, ql3_jobs_upkeep_pause, ql3_jobs_used_up, ql3_jobs_vain_restarts, ql3_jobs_verdicts_for, ql3_jobs_version_entry, ql3_jobs_waiting_queries, ql3_jobs_with_lost_candidates, ql3_jobs_with_turns, ql3_jobs_witness_turns, ql3_jobs_worker, ql3_jobs_written, ql3_jobs_written_job, ql3_jobs_job_holders, ql3_jobs_names_the_dead, ql3_jobs_next_verdicts, ql3_jobs_deleted_rows, ql3_jobs_deletions, ql3_jobs_is_delayed, ql3_jobs_is_local, ql3_jobs_job_rows, ql3_jobs_key_size, ql3_jobs_keys_of, ql3_jobs_latest_deletion, ql3_jobs_latest_start, ql3_jobs_latest_take, ql3_jobs_listed_jobs, ql3_jobs_may_take_jobs, ql3_jobs_note_deletions, ql3_jobs_note_takeovers, ql3_jobs_recent_workers, ql3_jobs_requeued, ql3_jobs_resting_row, ql3_jobs_row_xmin, ql3_jobs_running_plan, ql3_jobs_sampled_rows, ql3_jobs_start_is_exact, ql3_jobs_start_zone, ql3_jobs_tag_holders, ql3_jobs_tag_in, ql3_jobs_takeovers, ql3_jobs_valid_tag_in, ql3_jobs_wanted_ids, ql3_jobs_worker_column, ql3_jobs_exchange_events, ql3_jobs_outbox}'::name[]) OR starts_with(relname, 'ql3_jobs'::name || '_replaced_'))
        UNION ALL
        SELECT 'FUNCTION', oid, oid::regprocedure::text, proname, pronamespace, proowner,
               coalesce(proacl, acldefault('f', proowner)), prorettype = 'trigger'::regtype
          FROM pg_proc
         WHERE proname = ANY ('{ql3_jobs_advance_check, ql3_jobs_advance_clocks, ql3_jobs_advice, ql3_jobs_after_requeue, ql3_jobs_apply_verdicts, ql3_jobs_attached_at, ql3_jobs_attempt_holders, ql3_jobs_attempt_takers, ql3_jobs_attempts, ql3_jobs_awaits_result, ql3_jobs_before_requeue, ql3_jobs_breaks_limit, ql3_jobs_busy_queues, ql3_jobs_busy_workers, ql3_jobs_bypassed, ql3_jobs_cached_worker, ql3_jobs_caller_may_recover, ql3_jobs_can_fail, ql3_jobs_can_requeue, ql3_jobs_change_job, ql3_jobs_changed_columns, ql3_jobs_check_fence, ql3_jobs_check_pause, ql3_jobs_check_progress, ql3_jobs_child_exits, ql3_jobs_child_state, ql3_jobs_closed_window, ql3_jobs_count_death, ql3_jobs_count_record, ql3_jobs_count_shutdown, ql3_jobs_counted_columns, ql3_jobs_counter_limits, ql3_jobs_counts_as_overrun, ql3_jobs_crash_delay, ql3_jobs_dead_jobs, ql3_jobs_death_evidence, ql3_jobs_deaths, ql3_jobs_deciding_holder, ql3_jobs_delete_finished, ql3_jobs_deleting, ql3_jobs_dismiss_takers, ql3_jobs_doubt, ql3_jobs_due_queues, ql3_jobs_endings, ql3_jobs_enforce_limit, ql3_jobs_enter_owner_path, ql3_jobs_enter_time_zone, ql3_jobs_event_key, ql3_jobs_excuses_shutdown, ql3_jobs_fence, ql3_jobs_fence_attempt, ql3_jobs_fence_epoch, ql3_jobs_fence_holders, ql3_jobs_fenced_worker, ql3_jobs_fences, ql3_jobs_few_jobs, ql3_jobs_find_attempt, ql3_jobs_find_row, ql3_jobs_forget_deleted, ql3_jobs_has_fail_when, ql3_jobs_has_fence, ql3_jobs_has_key, ql3_jobs_has_stops, ql3_jobs_has_tag, ql3_jobs_has_type, ql3_jobs_host_and_pid, ql3_jobs_id_of, ql3_jobs_ignored_columns, ql3_jobs_incarnation, ql3_jobs_incarnation_attend, ql3_jobs_incarnation_awaited, ql3_jobs_incarnation_candidates, ql3_jobs_incarnation_catalog, ql3_jobs_incarnation_children, ql3_jobs_incarnation_crowding, ql3_jobs_incarnation_doomed, ql3_jobs_incarnation_due, ql3_jobs_incarnation_ended, ql3_jobs_incarnation_entry, ql3_jobs_incarnation_evict, ql3_jobs_incarnation_evicted, ql3_jobs_incarnation_exit, ql3_jobs_incarnation_failed, ql3_jobs_incarnation_fenced, ql3_jobs_incarnation_guard, ql3_jobs_incarnation_has_job, ql3_jobs_incarnation_idle, ql3_jobs_incarnation_offer, ql3_jobs_incarnation_presume, ql3_jobs_incarnation_prune, ql3_jobs_incarnation_quiet, ql3_jobs_incarnation_recover, ql3_jobs_incarnation_register, ql3_jobs_incarnation_release, ql3_jobs_incarnation_released, ql3_jobs_incarnation_renew, ql3_jobs_incarnation_restarter, ql3_jobs_incarnation_shutdown, ql3_jobs_incarnation_states, ql3_jobs_incarnation_stop, ql3_jobs_incarnation_turn, ql3_jobs_incarnation_witness, ql3_jobs_incarnations, ql3_jobs_inferred_ending, ql3_jobs_inserted, ql3_jobs_inserter_runs, ql3_jobs_intact, ql3_jobs_intact_when_planned, ql3_jobs_is_attached, ql3_jobs_is_check_due, ql3_jobs_is_job, ql3_jobs_is_known_dead, ql3_jobs_is_nested_write, ql3_jobs_is_only_rewritten, ql3_jobs_is_presumed, ql3_jobs_is_queued, ql3_jobs_is_rewritten, ql3_jobs_is_running, ql3_jobs_is_serializable, ql3_jobs_is_sole_holder, ql3_jobs_is_vacant, ql3_jobs_job_pid, ql3_jobs_job_state, ql3_jobs_job_status, ql3_jobs_job_takers, ql3_jobs_job_type, ql3_jobs_jobs_of, ql3_jobs_judge_silence, ql3_jobs_judge_suspect, ql3_jobs_key_is_id, ql3_jobs_key_names, ql3_jobs_key_text, ql3_jobs_key_values, ql3_jobs_known_jobs, ql3_jobs_knows_endings, ql3_jobs_late_workers, ql3_jobs_limit_advice, ql3_jobs_limit_doubt, ql3_jobs_list_jobs, ql3_jobs_lock_attempt, ql3_jobs_lock_columns, ql3_jobs_lock_records, ql3_jobs_lock_row, ql3_jobs_lockers, ql3_jobs_log_failure, ql3_jobs_login_time_zone, ql3_jobs_lost_candidate, ql3_jobs_lost_candidates, ql3_jobs_matches_fail_when, ql3_jobs_max_deaths, ql3_jobs_may_be_fenced, ql3_jobs_may_note, ql3_jobs_may_prune, ql3_jobs_may_scan, ql3_jobs_missed_at, ql3_jobs_named_incarnations, ql3_jobs_names_pids, ql3_jobs_names_sessions, ql3_jobs_needs_turn, ql3_jobs_neglected, ql3_jobs_note_event, ql3_jobs_note_inserter, ql3_jobs_note_is_due, ql3_jobs_note_missed_write, ql3_jobs_note_outcome, ql3_jobs_note_own_ending, ql3_jobs_note_queue, ql3_jobs_note_take, ql3_jobs_note_taker, ql3_jobs_note_writer, ql3_jobs_noted_queue, ql3_jobs_other_jobs_fate, ql3_jobs_owner_path, ql3_jobs_owner_schemas, ql3_jobs_place_in_line, ql3_jobs_presumption_holds, ql3_jobs_presumption_is_final, ql3_jobs_presumption_used, ql3_jobs_prune, ql3_jobs_prune_batch, ql3_jobs_prune_children, ql3_jobs_prune_deaths, ql3_jobs_prune_for_check, ql3_jobs_prune_takes, ql3_jobs_pulse, ql3_jobs_queue_of, ql3_jobs_queue_origin, ql3_jobs_queue_takes, ql3_jobs_read_ahead, ql3_jobs_record_batch, ql3_jobs_record_change, ql3_jobs_record_inserted, ql3_jobs_records_are_plain, ql3_jobs_records_fit, ql3_jobs_records_meaning, ql3_jobs_recover_batch, ql3_jobs_recoverer, ql3_jobs_recovery, ql3_jobs_recovery_tries, ql3_jobs_registry, ql3_jobs_repair_command, ql3_jobs_replace_records, ql3_jobs_replicated, ql3_jobs_reports_endings, ql3_jobs_requeue, ql3_jobs_requeue_columns, ql3_jobs_requeue_key, ql3_jobs_requeue_stop, ql3_jobs_require_attempt, ql3_jobs_resembles_take, ql3_jobs_restore_tag, ql3_jobs_result_wait, ql3_jobs_run_then, ql3_jobs_running_columns, ql3_jobs_running_job, ql3_jobs_running_jobs, ql3_jobs_sample_takes, ql3_jobs_scan_cost_max, ql3_jobs_scan_is_cheap, ql3_jobs_seen_step, ql3_jobs_sees_fences, ql3_jobs_settings, ql3_jobs_shared_doubt, ql3_jobs_short_id, ql3_jobs_shut_down, ql3_jobs_silence, ql3_jobs_source, ql3_jobs_stall_limit, ql3_jobs_stalls, ql3_jobs_starts_batch, ql3_jobs_stop_attempt, ql3_jobs_stop_effect, ql3_jobs_stop_effect_on, ql3_jobs_stop_is_futile, ql3_jobs_stop_overdue, ql3_jobs_stop_plan, ql3_jobs_stop_progress, ql3_jobs_stop_request, ql3_jobs_stops, ql3_jobs_suspect_jobs, ql3_jobs_table_or_none, ql3_jobs_take_turn, ql3_jobs_taken, ql3_jobs_takers, ql3_jobs_takers_finish, ql3_jobs_takes, ql3_jobs_takes_fit, ql3_jobs_takes_job, ql3_jobs_time_stalls, ql3_jobs_truncated, ql3_jobs_turn_facts, ql3_jobs_turn_lasts, ql3_jobs_turns, ql3_jobs_update_row, ql3_jobs_upkeep_pause, ql3_jobs_used_up, ql3_jobs_vain_restarts, ql3_jobs_verdicts_for, ql3_jobs_version_entry, ql3_jobs_waiting_queries, ql3_jobs_with_lost_candidates, ql3_jobs_with_turns, ql3_jobs_witness_turns, ql3_jobs_worker, ql3_jobs_written, ql3_jobs_written_job, ql3_jobs_job_holders, ql3_jobs_names_the_dead, ql3_jobs_next_verdicts, ql3_jobs_deleted_rows, ql3_jobs_deletions, ql3_jobs_is_delayed, ql3_jobs_is_local, ql3_jobs_job_rows, ql3_jobs_key_size, ql3_jobs_keys_of, ql3_jobs_latest_deletion, ql3_jobs_latest_start, ql3_jobs_latest_take, ql3_jobs_listed_jobs, ql3_jobs_may_take_jobs, ql3_jobs_note_deletions, ql3_jobs_note_takeovers, ql3_jobs_recent_workers, ql3_jobs_requeued, ql3_jobs_resting_row, ql3_jobs_row_xmin, ql3_jobs_running_plan, ql3_jobs_sampled_rows, ql3_jobs_start_is_exact, ql3_jobs_start_zone, ql3_jobs_tag_holders, ql3_jobs_tag_in, ql3_jobs_takeovers, ql3_jobs_valid_tag_in, ql3_jobs_wanted_ids, ql3_jobs_worker_column, ql3_jobs_exchange_events, ql3_jobs_outbox}'::name[]) OR starts_with(proname, 'ql3_jobs_incarnation_')
       ) AS o (type, oid, identity, name, namespace, owner, acl, is_trigger)
  JOIN pg_namespace AS n ON n.oid = o.namespace
 CROSS JOIN LATERAL (
         SELECT ARRAY(SELECT oid FROM pg_roles WHERE rolname = ''::name)
                || (SELECT relowner FROM pg_class
                     WHERE relname = 'jobs'::name AND relnamespace = (
                             SELECT oid FROM pg_namespace WHERE nspname = 'public'::name))
       ) AS trusted (owners)
 WHERE n.nspname = ANY (ARRAY['public'::name, 'ql3_queue_jobs'::name])
   AND (o.owner = ANY (owners) OR n.nspname = 'ql3_queue_jobs'::name AND n.nspowner = ANY (owners))
 -- Each object precedes those that it depends on.
 ORDER BY o.name <> ''::name, o.name <> 'ql3_jobs_alias_rows',
          array_position('{VIEW, FUNCTION, TABLE, INDEX}', o.type)) AS own LOOP
    IF object.name = ANY ('{ql3_jobs_job_holders, ql3_jobs_names_the_dead, ql3_jobs_next_verdicts, ql3_jobs_deleted_rows, ql3_jobs_deletions, ql3_jobs_is_delayed, ql3_jobs_is_local, ql3_jobs_job_rows, ql3_jobs_key_size, ql3_jobs_keys_of, ql3_jobs_latest_deletion, ql3_jobs_latest_start, ql3_jobs_latest_take, ql3_jobs_listed_jobs, ql3_jobs_may_take_jobs, ql3_jobs_note_deletions, ql3_jobs_note_takeovers, ql3_jobs_recent_workers, ql3_jobs_requeued, ql3_jobs_resting_row, ql3_jobs_row_xmin, ql3_jobs_running_plan, ql3_jobs_sampled_rows, ql3_jobs_start_is_exact, ql3_jobs_start_zone, ql3_jobs_tag_holders, ql3_jobs_tag_in, ql3_jobs_takeovers, ql3_jobs_valid_tag_in, ql3_jobs_wanted_ids, ql3_jobs_worker_column, ql3_jobs_exchange_events, ql3_jobs_outbox}'::name[])
       OR object.place <> 'ql3_queue_jobs'::name AND (
            object.place <> 'public'::name OR object.type = 'TABLE'
            OR starts_with(object.name, 'ql3_jobs_')
               AND object.name NOT IN (''::name, 'ql3_jobs'::name)) THEN
      leftovers := leftovers || object.drop_statement;
      CONTINUE;
    END IF;
    CONTINUE WHEN object.type = 'INDEX';

    FOR statement IN
      WITH subject (name) AS (SELECT replace(object.type, 'VIEW', 'TABLE') || ' ' || object.identity)
      SELECT DISTINCT format('REVOKE ALL ON %s FROM %s CASCADE', subject.name,
                             coalesce(nullif(grantee, 0)::regrole::text, 'PUBLIC'))
        FROM subject, aclexplode(object.acl)
       WHERE grantee <> object.owner
      UNION ALL
      -- No grant lets one role write the leases of another.
      SELECT format('GRANT %s ON %s TO %s %s', kept.privilege, subject.name,
                    coalesce(nullif(kept.grantee, 0)::regrole::text, 'PUBLIC'),
                    CASE WHEN kept.grantable THEN 'WITH GRANT OPTION' END)
        FROM subject, jsonb_to_recordset(current_setting('ql3_preset.grants')::jsonb)
                      AS kept (name name, privilege text, grantee oid, grantable boolean)
       WHERE kept.name = object.name
         AND (object.name <> 'ql3_jobs_incarnations' OR kept.privilege = 'SELECT')
      UNION ALL
      SELECT format('GRANT EXECUTE ON %s TO PUBLIC', subject.name) FROM subject
       WHERE object.name = 'ql3_jobs_alias_rows'
      UNION ALL
      SELECT format('GRANT EXECUTE ON %s TO %s', subject.name, workers) FROM subject
       WHERE object.type = 'FUNCTION' AND NOT object.is_trigger
         AND starts_with(object.name, 'ql3_jobs_incarnation')
    LOOP
      EXECUTE statement;
    END LOOP;
  END LOOP;

  FOREACH statement IN ARRAY leftovers LOOP
    EXECUTE statement;
  END LOOP;
  PERFORM set_config('ql3_preset.workers', workers, true);
END $$;

-- pg_dump fails at the first table or sequence that it cannot read. So a role that may read every
-- row of the job tables may read ql3's tables too. "ql3 watch" runs this for its own tables.
--
-- The caller has revoked default privileges, and has put these arrays of OIDs into settings:
-- job_tables (or views on them), own_tables, and old_tables, which existed before this transaction.
DO $$
DECLARE
  own_tables constant regclass[] := current_setting('ql3_preset.own_tables')::oid[];
  old_tables constant regclass[] := ARRAY(
    SELECT oid FROM pg_class
     WHERE oid = ANY (own_tables) AND oid = ANY (current_setting('ql3_preset.old_tables')::oid[]));
  job_tables constant oid[] := ARRAY(
    WITH RECURSIVE used (oid) AS (
      SELECT unnest(current_setting('ql3_preset.job_tables')::oid[])
       UNION
      SELECT d.refobjid FROM used
        JOIN pg_rewrite AS r ON r.ev_class = used.oid AND r.ev_type = '1'
        JOIN pg_depend AS d ON (d.classid, d.objid) = (r.tableoid, r.oid)
       WHERE d.refclassid = 'pg_class'::regclass)
    SELECT oid FROM used JOIN pg_class USING (oid)
     WHERE relkind IN ('r', 'p') AND NOT starts_with(relname, 'ql3_'));
  -- Its comment lists the roles of this rule, whose grants would otherwise pass for explicit ones.
  keeper constant regprocedure := format('%I.ql3_jobs_replicated()', 'ql3_queue_jobs'::name);
  former constant name[] := substring(obj_description(keeper, 'pg_proc') FROM '^ql3 readers (.*)');
  readers name[];
  reader record;
  sequence record;
BEGIN
  WITH qualified AS MATERIALIZED (
    SELECT r.oid, r.name
      FROM (SELECT oid, rolname, rolbypassrls FROM pg_roles WHERE NOT rolsuper
            UNION ALL SELECT 0, 'public', false) AS r (oid, name, bypasses)
     WHERE job_tables <> '{}' AND NOT EXISTS (
             SELECT FROM pg_class AS jobs
              CROSS JOIN LATERAL (
                      -- The API roles of Supabase have table privileges, but see only some rows.
                      SELECT bool_or(polpermissive AND pg_get_expr(polqual, polrelid) = 'true'
                                     AND EXISTS (SELECT FROM unnest(polroles) AS named
                                                  WHERE named = 0 OR pg_has_role(nullif(r.oid, 0), named, 'USAGE')))
                             AND bool_and(polpermissive)
                        FROM pg_policy WHERE polrelid = jobs.oid AND polcmd IN ('r', '*')
                    ) AS policies (show_all)
              WHERE jobs.oid = ANY (job_tables)
                AND (has_table_privilege(r.name, jobs.oid, 'SELECT')
                     AND has_schema_privilege(r.name, relnamespace, 'USAGE')
                     AND (NOT relrowsecurity OR r.bypasses OR policies.show_all)) IS NOT TRUE))
  -- A grant keeps its role from being dropped, so none goes to a role that inherits the access.
  SELECT coalesce(array_agg(q.name ORDER BY q.name), '{}') INTO readers
    FROM qualified AS q
   WHERE q.name NOT IN ('pg_read_all_data', current_user)
     AND (q.oid = 0 OR NOT EXISTS (SELECT FROM qualified WHERE oid = 0)
                       AND NOT pg_has_role(nullif(q.oid, 0), current_user, 'USAGE')
                       AND NOT EXISTS (
                             SELECT FROM pg_auth_members AS m JOIN qualified AS parent ON parent.oid = m.roleid
                              WHERE m.member = q.oid AND pg_has_role(m.member, m.roleid, 'USAGE')));

  FOR reader IN
    SELECT name FROM unnest(former) AS name
     WHERE name <> ALL (readers) AND (name = 'public' OR name IN (SELECT rolname FROM pg_roles))
  LOOP
    EXECUTE format('REVOKE SELECT ON %s FROM %I CASCADE', array_to_string(own_tables, ', '), reader.name);
    IF 'ql3_queue_jobs'::name <> 'public'::name THEN
      EXECUTE format('REVOKE USAGE ON SCHEMA %I FROM %I', 'ql3_queue_jobs'::name, reader.name);
    END IF;
    PERFORM set_config('ql3_preset.lost_a_reader', 'on', true);
  END LOOP;

  -- A role with explicit grants on all the earlier tables keeps its dump through an upgrade.
  FOR reader IN
    SELECT unnest(readers) AS name
     UNION
    SELECT CASE a.grantee WHEN 0 THEN 'public' ELSE pg_get_userbyid(a.grantee) END
      FROM pg_class AS c, aclexplode(c.relacl) AS a
     WHERE c.oid = ANY (old_tables) AND a.privilege_type = 'SELECT' AND a.grantee <> c.relowner
     GROUP BY a.grantee HAVING count(DISTINCT c.oid) = greatest(cardinality(old_tables), 2)
  LOOP
    EXECUTE format('GRANT SELECT ON %s TO %I', array_to_string(own_tables, ', '), reader.name);
    IF 'ql3_queue_jobs'::name <> 'public'::name THEN
      EXECUTE format('GRANT USAGE ON SCHEMA %I TO %I', 'ql3_queue_jobs'::name, reader.name);
    END IF;
  END LOOP;

  -- A sequence has the readers of its table, and no writer but the owner. Before Vault drops a
  -- temporary login, it revokes only the sequences of "public". So elsewhere the grant goes to
  -- PUBLIC, which learns no more than a counter or a time.
  FOR sequence IN
    SELECT s.oid::regclass AS name, s.relowner AS owner, s.relacl AS acl, t.relacl AS table_acl
      FROM pg_depend AS d
      JOIN pg_class AS s ON (s.tableoid, s.oid, s.relkind) = (d.classid, d.objid, 'S')
      JOIN pg_class AS t ON (t.tableoid, t.oid) = (d.refclassid, d.refobjid)
     WHERE t.oid = ANY (own_tables)
  LOOP
    FOR reader IN
      SELECT 'REVOKE ALL ON SEQUENCE %s FROM %s CASCADE' AS command, grantee FROM aclexplode(sequence.acl)
       UNION
      SELECT 'GRANT SELECT ON SEQUENCE %s TO %s', CASE WHEN 'ql3_queue_jobs'::name = 'public' THEN grantee ELSE 0 END
        FROM aclexplode(sequence.table_acl) WHERE privilege_type = 'SELECT' AND grantee <> sequence.owner
       ORDER BY command DESC
    LOOP
      CONTINUE WHEN reader.grantee = sequence.owner;
      EXECUTE format(reader.command, sequence.name,
                     coalesce(nullif(reader.grantee, 0)::regrole::text, 'PUBLIC'));
    END LOOP;
  END LOOP;
  EXECUTE format('COMMENT ON FUNCTION %s IS %L', keeper, 'ql3 readers ' || readers::text);
END $$;

-- Restores the workers' access to ql3's schema, which close.sql and readers.sql may have revoked.
DO $$
DECLARE
  alias_key constant regclass := to_regclass(format('%I.ql3_jobs_alias_key', 'ql3_queue_jobs'::name));
BEGIN
  IF 'ql3_queue_jobs'::name <> 'public'::name THEN
    EXECUTE format('GRANT USAGE ON SCHEMA %I TO %s', 'ql3_queue_jobs'::name, current_setting('ql3_preset.workers'));
  END IF;
  -- A former reader may have noted the key with which the alias view reads the running jobs.
  IF current_setting('ql3_preset.lost_a_reader') = 'on' AND alias_key IS NOT NULL THEN
    EXECUTE format('UPDATE %s SET key = gen_random_uuid()', alias_key);
  END IF;
END $$;
$preset$; END $run$;

DO $$
DECLARE
  used constant float8 := extract(epoch FROM clock_timestamp())
                          - nullif(current_setting('ql3_preset.locked_at'), '')::float8;
BEGIN
  PERFORM set_config('statement_timeout',
                     greatest(1, 800 - coalesce(used, 0) * 1000)::integer::text, true);
END $$;
DO $$ BEGIN
  PERFORM set_config('role', pg_get_userbyid(relowner), true)
     FROM pg_class AS c JOIN pg_namespace AS n ON n.oid = c.relnamespace
    WHERE nspname = 'public'::name AND relname = 'jobs'
      AND pg_get_userbyid(relowner) <> current_user;
END $$;
DO $run$ BEGIN EXECUTE $preset$
LOCK TABLE "public"."jobs" IN SHARE ROW EXCLUSIVE MODE;
DROP TRIGGER IF EXISTS ql3_taken ON "public"."jobs";
DROP TRIGGER IF EXISTS ql3_truncated ON "public"."jobs";
DROP TRIGGER IF EXISTS ql3_fence ON "public"."jobs";
CREATE TRIGGER ql3_truncated AFTER TRUNCATE ON "public"."jobs"
  FOR EACH STATEMENT EXECUTE FUNCTION ql3_queue_jobs.ql3_jobs_truncated();

DO $$
DECLARE
  jobs constant regclass := '"public"."jobs"';
  attach constant text := extract(epoch FROM clock_timestamp());
  stands_alone constant boolean := (SELECT relkind = 'r' FROM pg_class WHERE oid = jobs)
                                   AND NOT EXISTS (SELECT FROM pg_inherits WHERE inhrelid = jobs);
BEGIN
  EXECUTE format(
    'CREATE TRIGGER ql3_taken AFTER %s ON %s FOR EACH ROW EXECUTE FUNCTION %s(%L, %L)',
    CASE WHEN stands_alone AND NOT ql3_queue_jobs.ql3_jobs_inserter_runs() THEN 'UPDATE' ELSE 'INSERT OR UPDATE' END, jobs,
    'ql3_queue_jobs.ql3_jobs_taken', attach, CASE WHEN stands_alone AND ql3_queue_jobs.ql3_jobs_key_is_id() THEN 'batches' ELSE '' END);
  EXECUTE format(
    'CREATE TRIGGER ql3_deleted AFTER DELETE ON %s FOR EACH ROW'
    '  WHEN (current_setting(%L, true) IS DISTINCT FROM %L) EXECUTE FUNCTION %s(%L)',
    jobs, 'ql3_preset.worker_0_skips_rows', 'on', 'ql3_queue_jobs.ql3_jobs_taken', attach);
  EXECUTE format(
    'CREATE TRIGGER ql3_deleting BEFORE DELETE ON %s FOR EACH STATEMENT EXECUTE FUNCTION %s(%L)',
    jobs, 'ql3_queue_jobs.ql3_jobs_deleting', attach);
  CREATE TRIGGER ql3_written AFTER UPDATE OR DELETE ON "public"."jobs"
    FOR EACH STATEMENT EXECUTE FUNCTION ql3_queue_jobs.ql3_jobs_written();
  IF stands_alone AND NOT ql3_queue_jobs.ql3_jobs_inserter_runs() THEN
    CREATE TRIGGER ql3_inserted AFTER INSERT ON "public"."jobs" REFERENCING NEW TABLE AS ql3_new_rows
      FOR EACH STATEMENT EXECUTE FUNCTION ql3_queue_jobs.ql3_jobs_inserted();
  END IF;
  IF stands_alone THEN
    CREATE TRIGGER ql3_bypassed AFTER INSERT OR UPDATE ON "public"."jobs"
      FOR EACH STATEMENT EXECUTE FUNCTION ql3_queue_jobs.ql3_jobs_bypassed();
    ALTER TABLE "public"."jobs" ENABLE REPLICA TRIGGER ql3_bypassed;
    -- A repair follows a time in which the triggers did not work. For "ql3 doctor", a later time than
    -- the triggers' argument shows that they have missed a write since.
    PERFORM setval('ql3_queue_jobs.ql3_jobs_missed_at', floor(1e6 * attach::numeric)::bigint);
  END IF;
END $$;
$preset$; END $run$;
COMMIT;

BEGIN ISOLATION LEVEL READ COMMITTED;
SET LOCAL search_path = pg_catalog, pg_temp;
SET LOCAL client_min_messages = warning;
-- With Citus, ql3's objects exist only on the coordinator.
SET LOCAL citus.enable_ddl_propagation = off;
SET LOCAL citus.use_citus_managed_tables = off;
SET LOCAL citus.enable_schema_based_sharding = off;
SET LOCAL lock_timeout = '200ms';
SET LOCAL statement_timeout = 0;
DO $$ BEGIN
  PERFORM set_config('role', pg_get_userbyid(relowner), true)
     FROM pg_class AS c JOIN pg_namespace AS n ON n.oid = c.relnamespace
    WHERE nspname = 'public'::name AND relname = 'jobs'
      AND pg_get_userbyid(relowner) <> current_user;
END $$;
DO $run$ BEGIN EXECUTE $preset$
-- Records the jobs that are already running. The sort completes the scan before the first insert,
-- so that no worker waits for it.
INSERT INTO ql3_queue_jobs.ql3_jobs_attempts
SELECT ql3_queue_jobs.ql3_jobs_id_of(j.*), ql3_queue_jobs.ql3_jobs_key_values(j.*), j.xmin, j.xmin, ql3_queue_jobs.ql3_jobs_attached_at(), '', '{""}',
       ARRAY[now()], 'earlier'
  FROM "public"."jobs" AS j WHERE ql3_queue_jobs.ql3_jobs_is_running(j.*) ORDER BY j.xmin::text
    ON CONFLICT DO NOTHING;
SELECT ql3_queue_jobs.ql3_jobs_delete_finished(NULL);
$preset$; END $run$;
COMMIT;
