// Which databases may run the ql3_test functions. Both conditions lie outside the database, so that no dump or
// migration can carry them to production, and one mistake is not enough.
#pragma once

#include "pg/server/boundary.hpp"

namespace ql3::pg {

// Whether ql3.testing is on, and the database is named like a test database.
bool is_test_database();

// The second condition alone. Errors use it to point to the manual's page on tests.
bool has_test_name();

// 42501 outside a test database, also for a superuser.
void require_test_database(const char* what);

// Called once from _PG_init.
void define_testing_settings();

}  // namespace ql3::pg
