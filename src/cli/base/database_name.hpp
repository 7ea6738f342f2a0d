// Names a database in messages. A connection string is never shown, because it may hold a secret.
#pragma once

#include <string>

#include "client/connection.hpp"

namespace ql3::cli {

// For example: database "app" on 10.0.0.5 port 5432, as role "app". Throws StoreError.
std::string describe_database(Connection& connection);

}  // namespace ql3::cli
