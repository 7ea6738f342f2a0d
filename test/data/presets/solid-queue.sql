-- Stands in for Solid Queue's tables: the columns and constraints that concern the preset.
CREATE TABLE solid_queue_jobs (
  id              bigserial PRIMARY KEY,
  queue_name      varchar NOT NULL DEFAULT 'default',
  priority        integer NOT NULL DEFAULT 0,
  concurrency_key varchar
);
CREATE TABLE solid_queue_processes (id bigserial PRIMARY KEY, hostname varchar, pid integer NOT NULL);
CREATE TABLE solid_queue_semaphores (key varchar PRIMARY KEY, value integer NOT NULL, expires_at timestamp(6) NOT NULL,
                                     created_at timestamp(6) NOT NULL DEFAULT 'epoch');
CREATE TABLE solid_queue_claimed_executions (
  id         bigserial PRIMARY KEY,
  job_id     bigint NOT NULL UNIQUE REFERENCES solid_queue_jobs ON DELETE CASCADE,
  process_id bigint,
  created_at timestamp(6) NOT NULL
);
CREATE TABLE solid_queue_failed_executions (
  id         bigserial PRIMARY KEY,
  job_id     bigint NOT NULL UNIQUE REFERENCES solid_queue_jobs ON DELETE CASCADE,
  error      text,
  created_at timestamp(6) NOT NULL
);
CREATE TABLE solid_queue_ready_executions (
  id         bigserial PRIMARY KEY,
  job_id     bigint NOT NULL UNIQUE REFERENCES solid_queue_jobs ON DELETE CASCADE,
  queue_name varchar NOT NULL,
  priority   integer NOT NULL DEFAULT 0,
  created_at timestamp(6) NOT NULL
);
CREATE TABLE solid_queue_scheduled_executions (
  LIKE solid_queue_ready_executions INCLUDING ALL,
  scheduled_at timestamp(6) NOT NULL
);
CREATE TABLE solid_queue_blocked_executions (
  LIKE solid_queue_ready_executions INCLUDING ALL,
  concurrency_key varchar NOT NULL,
  expires_at      timestamp(6) NOT NULL
);
