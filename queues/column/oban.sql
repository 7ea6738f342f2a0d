-- Oban without a trigger.

-- Section: identity
-- Worker identity: start each node with "ql3 run --presume-dead 60s -- COMMAND", and put the
-- environment variable QL3_WORKER in its name in config/runtime.exs.
--   config :my_app, Oban, node: System.get_env("QL3_WORKER", "#{elem(:inet.gethostname(), 1)}")

-- Define: started_at
@start_time@

-- Define: queue:
queue::text

-- Define: running:j
@is_running@
