-- Reading the source costs little more for a batch than for one job. So when "ql3 watch" names its
-- batch, this notes each job whose worker has certainly ended, with the version of its row. That
-- stays true until the row is written, which changes its xmin.
CREATE OR REPLACE FUNCTION @home@.@prefix@_read_ahead() RETURNS void
LANGUAGE plpgsql SET search_path = pg_catalog, pg_temp SET jit = off AS $$
DECLARE
  ql3_ids constant @id_type@[] := current_setting('ql3_transition.batch');
BEGIN
  PERFORM set_config('ql3_transition.batch', '', true),
          set_config('@cache@_dead', string_agg(
            format(@version_format@, s.id, s.run_id, s.lost_at,
                   (SELECT row_xmin FROM @home@.@records@ AS a WHERE a.id = s.id)), ''), true)
     FROM @home@.@prefix@_running_jobs(@home@.@prefix@_intact_when_planned()) AS s
    WHERE s.id = ANY (ql3_ids) AND s.incarnation_state IN ('exited', 'expired');
END $$;
