// sslrootcert=system for a libpq before 16, which takes the word for the name of a file, finds no
// such file, and then connects without verification or even without TLS.
#pragma once

#include <optional>
#include <string>

namespace ql3 {

// The file to pass as sslrootcert, with sslmode=verify-full. No value if the connection does not
// ask for the system's certificates, or if libpq handles that itself. Like libpq 16, it throws
// StoreError (invalid) if a weaker sslmode is set.
std::optional<std::string> system_roots_file(const std::string& dsn);

}  // namespace ql3
