# shellcheck shell=bash

as_caller() {
  as_app && export QL3_DSN=$DATABASE_URL &&
    as_superuser ask "SELECT ql3.ql3_grant('app', profile) FROM unnest('{runtime, observer, operator}'::text[]) AS profile"
}

five_minutes_later() { as_superuser ask "UPDATE ql3.dispatches SET claimed_at = claimed_at - interval '5 min', observe_at = claimed_at WHERE request_uid = 'order-23'"; }
