-- A short text that changes whenever a job may have lost its worker. While it stays the same and every
-- job has a live wrapper, "ql3 watch" calls this instead of reading the source. It is NULL while a
-- process without a wrapper takes jobs, because nothing would announce that process's death.
CREATE OR REPLACE FUNCTION ql3_home.pulse() RETURNS text
LANGUAGE plpgsql STABLE SET search_path = pg_catalog, pg_temp SET jit = off AS $$
BEGIN
  RETURN (
    SELECT concat_ws(' ', max(noted_at), (
             SELECT sum(hashtextextended(concat(i.id, s.incarnation_state, i.children_at), 0))
               FROM ql3_home.incarnations AS i
               JOIN ql3_home.incarnation_states AS s ON s.incarnation = i.id))
      FROM ql3_home.takers
    HAVING bool_or(incarnation IS NULL AND backend IS NOT NULL
                   AND (noted_at > now() - interval '1 min'
                        OR backend IN (SELECT pid FROM pg_stat_get_activity(NULL)))) IS NOT TRUE);
END $$;

CREATE OR REPLACE FUNCTION ql3_home.records_are_idle() RETURNS boolean
LANGUAGE plpgsql STABLE SET search_path = pg_catalog, pg_temp AS $$
BEGIN
  RETURN NOT EXISTS (SELECT FROM ql3_home.records);
END $$;

-- True only if no wrapper has a job, and a supervisor has nothing to prune or to time. While that
-- holds and the pulse is not NULL, an empty source stays empty.
CREATE OR REPLACE FUNCTION ql3_home.is_vacant() RETURNS boolean
LANGUAGE plpgsql STABLE SET search_path = pg_catalog, pg_temp SET jit = off AS $$
BEGIN
  RETURN ql3_home.stall_limit() IS NULL AND ql3_home.records_are_idle();
END $$;
