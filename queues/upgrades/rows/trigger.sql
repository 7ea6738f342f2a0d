-- Release 1.4.0 stopped only a presumed worker. A fence that had expired under it must not come back.
UPDATE ql3_home.fences SET ends_worker = true WHERE cause = 'presumption' AND NOT ends_worker;
DELETE FROM ql3_home.fences WHERE NOT ends_worker AND fenced_at < now() - interval '7 days';
