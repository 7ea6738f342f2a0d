-- The names of revision 1. Its watchers use them, and the column ctid, until they are restarted.
CREATE OR REPLACE VIEW @schema@.ql3_watch_sources AS TABLE @home@.ql3_watch_sources;
CREATE OR REPLACE VIEW @schema@.ql3_watch_holds AS TABLE @home@.ql3_watch_holds;
CREATE OR REPLACE VIEW @schema@.ql3_watch_sightings AS SELECT *, ctid FROM @home@.ql3_watch_sightings;
CREATE OR REPLACE VIEW @schema@.ql3_watch_presence AS SELECT *, ctid FROM @home@.ql3_watch_presence;
