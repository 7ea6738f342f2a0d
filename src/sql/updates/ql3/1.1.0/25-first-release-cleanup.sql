
-- ql3's views no longer read the tables that were set aside. Without CASCADE, any other dependent object stops the
-- update instead of being lost.
SELECT ql3_update.rebind_user_views();
DROP TABLE IF EXISTS ql3_update.recovery_sources, ql3_update.judgements, ql3_update.granted_profiles,
  ql3_update.dispatch_confirmations, ql3_update.dispatch_halts;
