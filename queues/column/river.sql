-- River without a trigger.

-- Section: identity
-- Worker identity: start each worker with "ql3 run --presume-dead 60s -- COMMAND", and put the
-- environment variable QL3_WORKER in its client ID. Each client needs an ID of its own.
--   river.Config{ID: os.Getenv("QL3_WORKER"), ...}

-- Define: queue:
queue::text

-- Define: running:j
@is_running@
