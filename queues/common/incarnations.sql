-- An incarnation is one start of a worker under "ql3 run".
CREATE TABLE IF NOT EXISTS ql3_home.incarnations (
  id             text COLLATE "C",                -- TAG/ROLE, so roles cannot share an incarnation
  role           name NOT NULL,
  host           text NOT NULL CHECK (length(host) <= 255),
  pid            integer NOT NULL,                -- of the wrapper
  pooled         boolean NOT NULL,                -- the wrapper connects through a pooler
  client_addr    inet,
  started_at     timestamptz NOT NULL,
  lease          interval NOT NULL CHECK (lease BETWEEN '1 second' AND '1 hour'),
  freezes        boolean NOT NULL DEFAULT false,  -- only then can the lease expire
  renewed_at     timestamptz NOT NULL,
  steady_since   timestamptz NOT NULL,            -- renewed without a gap since then
  server_started timestamptz,                     -- identifies the server of the last renewal
  ended_at       timestamptz,
  how            text CHECK (how IN ('exited', 'expired')),
  wait_status    integer,
  released_at    timestamptz,                     -- no session of the worker can commit any more

  -- For "ql3 run --presume-dead", which needs presume.sql too.
  presume_after interval,                        -- NULL: never presumed dead
  backend       integer,                         -- the wrapper's session, if its end is a sign
  tag_seen      boolean NOT NULL DEFAULT false,  -- on a session or a job
  away_since    timestamptz,                     -- the last gap in its renewals
  returned_at   timestamptz,
  heard_at      timestamptz,                     -- the last sign of life, or excuse, since then
  presumed_at   timestamptz,
  presumed_on   timestamptz,                     -- the start of the server, at a witness's last note
  presumed_by   text,                            -- the rule
  forfeited     boolean NOT NULL DEFAULT false,  -- a job was requeued

  -- For a worker that forks; see children.sql.
  -- The death of one of its children may go unnoticed.
  hides_children boolean NOT NULL DEFAULT false,
  children       integer[],    -- the PIDs of its tree
  children_at    timestamptz,  -- the last report that concerns jobs

  -- Where the last renewal was made. Two new servers give the same dump the same OIDs, so those are not enough.
  renewed_in     oid,  -- this table
  renewed_db     oid,
  renewed_system bigint,

  -- The tagged sessions whose client had not ended with the worker; see incarnation_spare.
  spared_sessions integer[],

  -- renewed_at while the wrapper freezes, and otherwise NULL. So a renewal without a lease changes no indexed
  -- value. With room on its page, it is a HOT update, which stays cheap under an old snapshot.
  leased_at timestamptz,

  -- Only a preset has the other columns. tools/lease-scripts cuts them from this line on.

  -- See children.sql.
  child_exited_at timestamptz,  -- the last report that can be evidence
  -- Only wrappers of release 1.5.0 wrote these two. A logical subscriber is upgraded first, and still needs them.
  restarter       text,
  replaced_at     timestamptz,

  -- See shutdowns.sql.
  -- If the wrapper renews after this time, the worker has survived the signal.
  shutdown_until timestamptz,

  -- See presume.sql.
  -- Its last gap in renewals began with the loss of its connection.
  lost_session     boolean NOT NULL DEFAULT true,
  -- Why its last test connection failed
  refusal          text CHECK (refusal IN ('login', 'connection')),
  has_own_pool     boolean,      -- its pooler runs on its own host
  last_session     integer,      -- of its last renewal, unless pooled
  -- What witnesses have noted since its last renewal
  worker_active_at timestamptz,  -- the last request of a tagged session
  heard_clock      interval,     -- the route's clock when it fell silent
  closed_clock     interval,     -- and when its sessions were gone
  evicted_at       timestamptz,  -- see evictions.sql
  open_sessions    integer[],    -- those that a requeue terminates
  presumption_used boolean NOT NULL DEFAULT false,

  -- See stops.sql.
  -- A wrapper of release 1.1.0 never asks for requests, and so never sets this.
  stoppable boolean NOT NULL DEFAULT false,

  -- See recovery.sql.
  -- Its role may recover jobs. This is NULL for a wrapper before release 1.6.0.
  recovers   boolean,
  -- False for a wrapper that has stayed after its worker's exit; see successor.sql.
  has_worker boolean NOT NULL DEFAULT true,
  -- The three times that can bring news of a death, as the last check saw them
  checked    timestamptz[] NOT NULL DEFAULT '{NULL, NULL, NULL}',
  PRIMARY KEY (id)
) WITH (fillfactor = 10);

DO $ql3$
DECLARE
  incarnations record;
BEGIN
  SELECT c.* INTO STRICT incarnations
    FROM pg_catalog.pg_class AS c
   WHERE c.reltype = pg_catalog.pg_typeof(NULL::ql3_home.incarnations)::oid;
  IF pg_catalog.pg_get_userbyid(incarnations.relowner) <> current_user THEN
    RAISE 'table % belongs to another role', incarnations.oid::regclass;
  END IF;
END $ql3$;
