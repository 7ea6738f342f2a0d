"""Each guard of a presumption, as the edit that removes it and the cell that must then fail."""

HOME = "ql3_queue_jobs.ql3_jobs"


def without(*edits):
    """An edit is the name of a function, a part of its text, and the replacement."""
    def mutate(rig):
        for function, old, new in edits:
            text = rig.value("SELECT pg_get_functiondef(%s::regproc)", f"{HOME}_{function}")
            if old not in text:
                raise LookupError(f"{function} no longer contains: {old}")
            rig.value(text.replace(old, new))
    return mutate


def in_rules(old, new):
    return "incarnation_presume", old, new


NO_RETURNS = in_rules("r.returned_at > i.renewed_at", "false")
NO_RESTART = in_rules("late.pooled) IS TRUE;", "late.pooled) AND false;")
NO_PROOF = in_rules("can_test AND NOT me.has_entered OR late.is_refused", "false")
ANY_ROUTE = ("incarnation_attend", "CASE WHEN direct AND", "CASE WHEN")

# NAME: (row, several, mutation)
GUARDS = {
    "activity": ("password_rotated", False, without(in_rules("late.heard_at, late.active_at,", "late.heard_at,"))),
    "tagged_session": ("password_rotated", False, without(in_rules("AND late.active_at IS NULL", ""))),
    "login_sees_its_sessions": ("host_lost_with_set_role", True, without(("incarnation_turn", "'role', 'none'", "'role', callers_role"))),
    "steady_witness": ("outage_30s", True, without(in_rules("heard, late.running_since)", "heard)"), NO_RETURNS, NO_PROOF,
                                                   ("advance_clocks", "THEN me.steady_since END", "THEN route.counted_at END"))),
    "same_server": ("slow_return_after_restart_20s", False, without(in_rules("AND late.server_started = me.server_started", ""))),
    # The witness's own return would also rule out "closed".
    "unbroken_witness": ("slow_return_after_shared_break_20s", False,
                         without(in_rules("me.steady_since < greatest(late.renewed_at, me.started_at + interval '5 s')", "true"), NO_RETURNS)),
    "others_returning": ("others_are_still_returning", True, without(NO_RETURNS)),
    "remote_proxy": ("remote_proxy_down_20s", True, without(ANY_ROUTE)),
    "local_proxy": ("local_proxy_down_20s", True, without(ANY_ROUTE)),
    "lasting_session": ("brief_connections_20s", True, without(ANY_ROUTE)),
    "pooled_witness": ("pooler_down_45s", True, without(in_rules("(me.pooled OR NOT i.pooled)", "true"),
                                                        ("advance_clocks", "pooled <= me.pooled", "true"))),
    "estimated_slot": ("old_witness_at_connection_limit", True, without(in_rules("locked_out := seems_full", "locked_out := false"))),
    # While the server stays full, either use of the test connections is enough.
    "test_connection": ("reserved_slots_45s", True, without(NO_PROOF, NO_RESTART)),
    "failed_test": ("slow_return_after_a_full_server_45s", True, without(NO_RESTART)),
    "series_of_tests": ("login_allowed_before_the_retry", True, without(in_rules("route.first_entry >= interval '4 s'", "route.first_entry >= '0'"))),
    "window": ("reset_under_a_long_time_14s", True, without(("closed_window", "(pg_catalog./) 10", "(pg_catalog./) 1000"))),
    "only_for_a_requeue": ("pause_with_lock_and_no_supervisor", True, without(("incarnation_doomed", "IF late.presumption_used", "IF true"),
                                                                              ("incarnation_doomed", "unnest(late.open_sessions)", "unnest(held)"))),
    "earlier_jobs": ("worker_returns_before_wrapper", True, without(("running_jobs", "h.written_at > i.incarnation_ended_at", "false"))),
    "revocation": ("idle_worker_cut_off_45s", True, without(("incarnation_attend", "presumed_at = NULL, ", ""))),
    "forfeit": ("pause_45s", True, without(("presumption_used", "SET forfeited = true", "SET forfeited = false"))),
    "locks_are_freed": ("host_lost_with_lock", True, without(("incarnation_turn", "coalesce(fate.doomed, '{}')", "'{}'::integer[]"))),
}
