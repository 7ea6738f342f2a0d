-- The library computes the generated column "disagrees" itself, while a restore and a statement use its expression.
\a \t
SELECT FROM topic('disagrees');
SET client_min_messages = error;
-- One attempt for each combination of the three outcomes and "contradicted".
CREATE VIEW outcomes (outcome) AS VALUES (NULL), ('succeeded'), ('failed'), ('unknown'), ('not_sent');
CREATE TABLE cases AS
SELECT row_number() OVER ()::int AS n, w.outcome AS writer, j.outcome AS judged, o.outcome AS override, contradicted,
       coalesce(nullif(o.outcome, 'unknown'), nullif(w.outcome, 'unknown'), nullif(j.outcome, 'unknown'),
                j.outcome, o.outcome, 'claimed') AS state
  FROM outcomes AS w, outcomes AS j, outcomes AS o, unnest('{f,t}'::boolean[]) AS contradicted;
CREATE VIEW stored AS SELECT * FROM ql3.dispatches WHERE request_uid = 'disagrees';
SELECT verdict, count(*) FROM cases, ql3_dispatch_claim('disagrees', n::text, 'act', '{}', 'w', tok(n)) GROUP BY 1;
SELECT count(*) FROM stored WHERE disagrees;
UPDATE stored SET writer_outcome = c.writer, judged_outcome = c.judged, override_outcome = c.override, state = c.state,
       contradicted = c.contradicted, concluded_at = CASE WHEN c.state <> 'claimed' THEN now() END
  FROM cases AS c WHERE item = c.n::text;
-- The library's rule decides "conflict". It agrees with the expression in each combination.
SELECT stored.disagrees, seen.conflict, count(*)
  FROM stored, ql3_dispatch_observe('disagrees', stored.item) AS seen GROUP BY 1, 2 ORDER BY 1, 2;

-- Now the library writes each combination that has a writer's outcome.
UPDATE stored SET writer_outcome = NULL, state = bare.state, concluded_at = CASE WHEN bare.state <> 'claimed' THEN now() END
  FROM cases AS c JOIN cases AS bare ON bare.writer IS NULL AND bare.contradicted = c.contradicted
   AND bare.judged IS NOT DISTINCT FROM c.judged AND bare.override IS NOT DISTINCT FROM c.override
 WHERE item = c.n::text;
SELECT count(ql3_dispatch_settle('disagrees', n::text, 'w', tok(n), writer)) FROM cases WHERE writer IS NOT NULL;
SELECT format('SELECT disagrees, %s, count(*) FROM stored WHERE writer_outcome IS NOT NULL GROUP BY 1, 2 ORDER BY 1, 2',
              pg_get_expr(adbin, adrelid))
  FROM pg_attrdef JOIN pg_attribute ON (attrelid, attnum) = (adrelid, adnum)
 WHERE adrelid = 'ql3.dispatches'::regclass AND attname = 'disagrees' \gset
:format;
DELETE FROM stored;
