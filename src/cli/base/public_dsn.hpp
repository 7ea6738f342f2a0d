// The parts of a connection string that may be printed.
#pragma once

#include <string>

namespace ql3::cli {

// A connection string for the same database, without its secrets. For an empty one, it names
// libpq's default database. For an invalid one, it is a placeholder that every command rejects.
std::string public_dsn(const std::string& dsn);

// For example: database "app" on db.example.com port 5432. It does not connect.
std::string place_of_dsn(const std::string& dsn);

}  // namespace ql3::cli
