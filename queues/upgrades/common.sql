ALTER TABLE IF EXISTS ql3_home.deaths
  ADD COLUMN IF NOT EXISTS shutdowns integer NOT NULL DEFAULT 0,
  ADD COLUMN IF NOT EXISTS was_sparable boolean NOT NULL DEFAULT false,
  ADD COLUMN IF NOT EXISTS sequel text;

ALTER TABLE IF EXISTS ql3_home.incarnations
  ADD COLUMN IF NOT EXISTS child_exited_at timestamptz,
  ADD COLUMN IF NOT EXISTS restarter text,
  ADD COLUMN IF NOT EXISTS replaced_at timestamptz,
  ADD COLUMN IF NOT EXISTS shutdown_until timestamptz,
  DROP COLUMN IF EXISTS closed_at,
  ADD COLUMN IF NOT EXISTS lost_session boolean NOT NULL DEFAULT true,
  ADD COLUMN IF NOT EXISTS refusal text CHECK (refusal IN ('login', 'connection')),
  ADD COLUMN IF NOT EXISTS has_own_pool boolean,
  ADD COLUMN IF NOT EXISTS last_session integer,
  ADD COLUMN IF NOT EXISTS worker_active_at timestamptz,
  ADD COLUMN IF NOT EXISTS heard_clock interval,
  ADD COLUMN IF NOT EXISTS closed_clock interval,
  ADD COLUMN IF NOT EXISTS evicted_at timestamptz,
  ADD COLUMN IF NOT EXISTS open_sessions integer[],
  ADD COLUMN IF NOT EXISTS presumption_used boolean NOT NULL DEFAULT false,
  ADD COLUMN IF NOT EXISTS stoppable boolean NOT NULL DEFAULT false,
  ADD COLUMN IF NOT EXISTS recovers boolean,
  ADD COLUMN IF NOT EXISTS has_worker boolean NOT NULL DEFAULT true,
  ADD COLUMN IF NOT EXISTS checked timestamptz[] NOT NULL DEFAULT '{NULL, NULL, NULL}';

ALTER TABLE IF EXISTS ql3_home.witness_turns
  DROP COLUMN IF EXISTS steadiest,
  DROP COLUMN IF EXISTS steadiest_at,
  ADD COLUMN IF NOT EXISTS clock interval NOT NULL DEFAULT '0',
  ADD COLUMN IF NOT EXISTS counted_at timestamptz NOT NULL DEFAULT now(),
  ADD COLUMN IF NOT EXISTS running_since timestamptz NOT NULL DEFAULT now(),
  ADD COLUMN IF NOT EXISTS first_entry interval,
  ADD COLUMN IF NOT EXISTS last_entry interval,
  ADD COLUMN IF NOT EXISTS refused_at timestamptz,
  ADD COLUMN IF NOT EXISTS jammed_at timestamptz;

ALTER TABLE IF EXISTS ql3_home.stops
  ADD COLUMN IF NOT EXISTS is_last boolean NOT NULL DEFAULT false,
  ADD COLUMN IF NOT EXISTS stalled_queue text,
  ADD COLUMN IF NOT EXISTS stalled_due timestamptz,
  ADD COLUMN IF NOT EXISTS reported_at timestamptz,
  ADD COLUMN IF NOT EXISTS lost_job text COLLATE "C";

ALTER TABLE IF EXISTS ql3_home.recovery_tries
  ADD COLUMN IF NOT EXISTS tried_by text[];

ALTER TABLE IF EXISTS ql3_home.check_progress
  ADD COLUMN IF NOT EXISTS prunings integer,
  ADD COLUMN IF NOT EXISTS search_error text;

-- Functions whose arguments or results have changed.
DROP FUNCTION IF EXISTS ql3_home.count_death(text, boolean),
                        ql3_home.count_death(text, boolean, text);
DROP FUNCTION IF EXISTS ql3_home.incarnation_crowding(text, text[], timestamptz[]),
                        ql3_home.incarnation_evict(text, text[], timestamptz[], boolean);
DROP FUNCTION IF EXISTS ql3_home.incarnation_presume(text, integer[], text[], timestamptz[], boolean),
                        ql3_home.incarnation_presume(text, integer[], text[], timestamptz[], boolean, boolean);
DROP FUNCTION IF EXISTS ql3_home.upkeep(jsonb);
DROP FUNCTION IF EXISTS ql3_home.owner_schemas();
DROP FUNCTION IF EXISTS ql3_home.postponed_notes(jsonb);
DROP FUNCTION IF EXISTS ql3_home.spread_offset(bigint),
                        ql3_home.spread(text, jsonb, ql3_home.deaths, text, integer);
DROP FUNCTION IF EXISTS ql3_home.incarnation_stop(text, boolean);
DROP FUNCTION IF EXISTS ql3_home.apply_verdicts(regnamespace, text, jsonb);
