-- The last check of each job of a batch, from the results that watchers have stored. The rules are
-- those of src/pg/operate/job_state.cpp, and test/t/operator/one_file compares the two.
@batch@,
-- The last results of stopped watchers still tell which workers were alive.
reports AS MATERIALIZED (
  SELECT * FROM (
    SELECT *, row_number() OVER (PARTITION BY is_running ORDER BY seen_at DESC) AS nth
      FROM @reports@, LATERAL (SELECT NOT stopped AND seen_at > now() - interval '20 s') AS state (is_running)
     WHERE kind = @kind@ AND checked_at IS NOT NULL) AS ranked
   WHERE is_running OR nth <= 3),
-- A watcher on another host cannot see a worker, and does not contradict one that can.
verdicts AS MATERIALIZED (
  SELECT DISTINCT ON (1) r ->> 0 AS worker, r ->> 1 AS state, r ->> 2 AS reason, checked_at, is_fresh,
         (r ->> 3)::timestamptz AS alive_after, (r ->> 4)::timestamptz AS alive_before
    FROM reports, LATERAL (SELECT is_running AND expires_at > now()) AS state (is_fresh),
         jsonb_array_elements(CASE jsonb_typeof(results) WHEN 'array' THEN results END) AS r
   ORDER BY 1, is_fresh DESC, is_fresh AND r ->> 1 = 'alive' DESC, r ->> 1 IN ('alive', 'dead') DESC,
            r ->> 1 = 'unknown' DESC, checked_at DESC),
notes AS MATERIALIZED (  -- of custom probes
  SELECT DISTINCT ON (id, lost_at) n.*
    FROM reports, jsonb_array_elements(results -> 'jobs') AS r,
         LATERAL (SELECT r ->> 0 AS id, r ->> 1 AS run_id, (r ->> 3)::timestamptz AS lost_at, r ->> 4 AS note,
                         CASE WHEN r ->> 4 LIKE 'running%' THEN 'alive' ELSE 'unknown' END AS result,
                         checked_at - (r ->> 5)::bigint * interval '1 ms' AS checked_at,
                         is_running AND checked_at - (r ->> 6)::bigint * interval '1 ms' > now() - interval '60 s'
                           AS is_fresh) AS n
   WHERE @is_same_run@
   ORDER BY id, lost_at, is_fresh DESC, result = 'alive' DESC, n.checked_at DESC),
surveyed AS (
  SELECT j.id, j.lost_at, j.worker, v.checked_at, v.is_fresh,
         CASE WHEN is_bounded AND is_within THEN 'the worker is running' ELSE v.reason END AS reason,
         -- A job that began after the check may belong to a new worker with the same name.
         CASE WHEN v.state IS NULL OR began_later AND (NOT v.is_fresh OR v.state = 'dead') THEN NULL
              WHEN is_bounded AND is_within IS NOT TRUE THEN CASE WHEN NOT began_later THEN 'unknown' END
              WHEN v.state IN ('alive', 'dead') THEN v.state
              ELSE 'unknown' END AS result
    FROM (SELECT worker, unnest(ids) COLLATE "default" AS id, unnest(lost_ats) AS lost_at, unnest(starts) AS started
            FROM (@workers@) AS workers) AS j
    LEFT JOIN verdicts AS v ON v.worker = j.worker COLLATE "default",
         LATERAL (SELECT coalesce(j.started, j.lost_at) > v.checked_at AS began_later,
                         v.state = 'alive' AND coalesce(alive_after, alive_before) IS NOT NULL AS is_bounded,
                         j.started > coalesce(alive_after, '-infinity')
                           AND j.started < coalesce(alive_before, 'infinity') AS is_within) AS times),
checks AS (
  SELECT s.id, s.lost_at, s.worker, h.reason AS hold, n.note,
         CASE WHEN by_survey THEN s.result ELSE coalesce(n.result, 'unchecked') END AS result,
         CASE WHEN by_survey THEN s.reason ELSE regexp_replace(n.note, '^(running|unknown): ', '') END AS reason,
         CASE WHEN by_survey THEN s.is_fresh ELSE n.is_fresh END IS TRUE AS is_fresh,
         date_part('epoch', now() - CASE WHEN by_survey THEN s.checked_at ELSE n.checked_at END)::bigint AS check_age
    FROM surveyed AS s
    LEFT JOIN notes AS n ON (n.id, n.lost_at) = (s.id, s.lost_at)
    LEFT JOIN @home@.ql3_watch_holds AS h ON (h.kind, h.id) = (@kind@, s.id),
         LATERAL (SELECT CASE WHEN s.result IS NULL THEN false
                              WHEN n.result IS NULL THEN true
                              WHEN n.is_fresh AND n.result = 'alive' AND s.result = 'unknown' THEN false
                              ELSE s.is_fresh OR s.checked_at > n.checked_at END) AS choice (by_survey))
