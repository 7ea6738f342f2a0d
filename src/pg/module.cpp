// The library's entry points for the server.
#include "pg/dispatch/last_permit.hpp"
#include "pg/dispatch/lineage.hpp"
#include "pg/recovery/cursors.hpp"
#include "pg/recovery/expiries.hpp"
#include "pg/recovery/old_history.hpp"
#include "pg/server/compat.hpp"
#include "pg/server/extension.hpp"
#include "pg/server/own_statement.hpp"
#include "pg/session/installation.hpp"
#include "pg/session/session.hpp"
#include "pg/session/test_database.hpp"
#include "pg/source/plans.hpp"
#include "pg/source/reader.hpp"
#include "pg/source/rights.hpp"
#include "pg/source/transition.hpp"
#include "pg/table/table.hpp"

extern "C" {
#pragma GCC visibility push(default)
PG_MODULE_MAGIC;
void _PG_init(void);
#pragma GCC visibility pop

void _PG_init(void) {
  ql3::pg::define_transaction_settings();
  ql3::pg::define_table_settings();
  ql3::pg::define_source_settings();
  ql3::pg::define_transition_settings();
  ql3::pg::define_lineage_settings();
  ql3::pg::define_vanished_settings();
  ql3::pg::define_history_settings();
  ql3::pg::define_testing_settings();
  ql3::pg::compat::reserve_settings("ql3");
  ql3::pg::watch_commits();
  ql3::pg::watch_extension();
  ql3::pg::watch_relations();
  ql3::pg::watch_rights();
  ql3::pg::watch_rollbacks();
  ql3::pg::watch_executions();
  ql3::pg::watch_installation();
  ql3::pg::watch_permits();
}
}
