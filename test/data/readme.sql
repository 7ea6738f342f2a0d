CREATE TYPE river_job_state AS ENUM ('available', 'cancelled', 'completed', 'discarded', 'pending', 'retryable', 'running', 'scheduled');
CREATE TABLE river_job (id bigint PRIMARY KEY, state river_job_state NOT NULL DEFAULT 'available', attempt smallint NOT NULL DEFAULT 0,
  max_attempts smallint NOT NULL, attempted_at timestamptz, created_at timestamptz NOT NULL DEFAULT now(), finalized_at timestamptz,
  scheduled_at timestamptz NOT NULL DEFAULT now(), attempted_by text[], errors jsonb[], kind text NOT NULL,
  queue text NOT NULL DEFAULT 'default', metadata jsonb NOT NULL DEFAULT '{}');
\set host `hostname`
INSERT INTO river_job (id, state, attempt, max_attempts, attempted_at, attempted_by, kind) VALUES
  (1, 'available', 0, 25, NULL, NULL, 'invoice'),
  (2, 'running', 1, 25, now(), ARRAY[:'host' || ':1'], 'video'),
  (3, 'available', 0, 25, NULL, NULL, 'email');
