-- Stands in for Oban's table: the columns and constraints that concern the preset.
CREATE TYPE oban_job_state AS ENUM (
  'available', 'suspended', 'scheduled', 'executing', 'retryable', 'completed', 'discarded', 'cancelled');
CREATE TABLE oban_jobs (
  id           bigserial PRIMARY KEY,
  state        oban_job_state NOT NULL DEFAULT 'available',
  queue        text NOT NULL DEFAULT 'default',
  worker       text NOT NULL DEFAULT 'Mail',
  meta         jsonb DEFAULT '{}',
  errors       jsonb[] NOT NULL DEFAULT '{}',
  attempt      integer NOT NULL DEFAULT 0 CHECK (attempt BETWEEN 0 AND max_attempts),
  max_attempts integer NOT NULL DEFAULT 20,
  attempted_by text[],
  inserted_at  timestamp NOT NULL DEFAULT timezone('UTC', now()),
  scheduled_at timestamp NOT NULL DEFAULT timezone('UTC', now()),
  attempted_at timestamp,
  discarded_at timestamp
);
CREATE INDEX ON oban_jobs (state, queue, scheduled_at, id);
