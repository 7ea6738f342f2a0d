
-- A base backup that is started without recovery.signal keeps its timeline. Only its label tells it from the original.
ALTER TABLE ql3.dispatch_lineage ADD COLUMN backup text COLLATE "C";
COMMENT ON COLUMN ql3.dispatch_lineage.backup IS
  'The backup from which the server had last been started, as ql3_live_backup names it. Another one means a restore.';

-- The publisher cannot see whether its subscribers have the column, so it cannot refuse the wrong order.
DO $$
DECLARE
  publications constant text := (SELECT string_agg(quote_ident(pubname), ', ' ORDER BY pubname) FROM pg_publication_tables
                                  WHERE (schemaname, tablename) = ('ql3', 'dispatch_lineage'));
BEGIN
  IF publications IS NOT NULL THEN
    RAISE WARNING 'version 1.11.0 adds a column to ql3.dispatch_lineage, which is in the publication %', publications
      USING HINT = 'Create or update the extension on each subscriber now, unless you have already. '
                   'A subscriber stops at the next change of that table, and resumes once it is updated.';
  END IF;
END $$;

CREATE FUNCTION ql3.ql3_live_backup() RETURNS TABLE (backup text, needs_confirmation boolean)
  LANGUAGE c STABLE PARALLEL RESTRICTED ROWS 1 SET search_path = pg_catalog, pg_temp
  AS '$libdir/ql3', 'ql3_live_backup';
COMMENT ON FUNCTION ql3.ql3_live_backup() IS
  'Names the base backup from which this server was last started, by its start time and WAL location. needs_confirmation '
  'is true after a restore that kept the timeline, until it is confirmed. Returns no row on a standby, or without the file '
  'backup_label.old.';

-- A view calls functions with its reader's privileges, so whoever can read ql3.dispatch_halted needs this one too.
INSERT INTO ql3_update.old_grants
  SELECT extension, class, 'ql3_live_backup', privilege, grantee, is_grantable
    FROM ql3_update.old_grants WHERE (extension, class, name) = ('ql3', 'ROUTINE', 'ql3_live_lineage');

-- Earlier releases recorded no label, so this one may be years old. It must not halt a healthy server.
CREATE FUNCTION ql3_update.adopt_backup_label() RETURNS text LANGUAGE c AS '$libdir/ql3', 'ql3_adopt_backup_label';
UPDATE ql3.dispatch_lineage AS l SET backup = started.backup
  FROM ql3_update.adopt_backup_label() AS started (backup), ql3.ql3_live_lineage() AS live, ql3.installation AS i
 WHERE started.backup IS NOT NULL
   AND (l.system_identifier, l.timeline, l.database, l.installation)
       = (live.system_identifier, live.timeline, live.database, i.installation);

-- A restored backup is one cause, however many earlier lineages it holds.
CREATE OR REPLACE VIEW ql3.dispatch_halted WITH (security_barrier) AS
  SELECT h.halt, 'by hand'::text AS cause, h.reason, h.actor, h.halted_at AS since
    FROM ql3.dispatch_halts AS h WHERE h.ended_at IS NULL AND ql3.may_see('dispatch')
  UNION ALL
  SELECT NULL, 'promoted or restored',
         CASE WHEN restored.backup IS NOT NULL
              THEN format('this server was restored from the backup of %s, and is not confirmed', restored.backup)
              ELSE format('rows of system identifier %s, timeline %s, are not covered by a confirmation',
                          min(l.system_identifier), min(l.timeline)) END,
         NULL, max(l.seen_at)
    FROM ql3.dispatch_lineage AS l CROSS JOIN ql3.ql3_live_lineage() AS live
    LEFT JOIN ql3.ql3_live_backup() AS restored ON restored.needs_confirmation
   WHERE ql3.may_see('dispatch') AND live.system_identifier IS NOT NULL
     AND (l.system_identifier IS DISTINCT FROM live.system_identifier OR l.timeline IS DISTINCT FROM live.timeline
          OR l.database IS DISTINCT FROM live.database OR l.installation IS DISTINCT FROM live.installation)
     AND coalesce(current_setting('ql3.dispatch_after_promotion', true), 'halt') <> 'allow'
     AND NOT EXISTS (
       SELECT FROM ql3.dispatch_confirmations AS c JOIN ql3.dispatch_lineage AS made ON made.lineage = c.lineage
        WHERE l.lineage = ANY (c.covered)
          AND made.system_identifier IS NOT DISTINCT FROM live.system_identifier
          AND made.timeline IS NOT DISTINCT FROM live.timeline AND made.database IS NOT DISTINCT FROM live.database
          AND made.installation IS NOT DISTINCT FROM live.installation)
   GROUP BY restored.backup, CASE WHEN restored.backup IS NULL THEN l.lineage END;
