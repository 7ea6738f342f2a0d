// Translates the database URLs of application frameworks into connection strings for libpq.
#pragma once

#include <string>
#include <string_view>

#include "client/input/url_parameters.hpp"

namespace ql3::input {

// Returns a string that libpq accepts. A string that already works with libpq keeps its meaning,
// and TLS is never weakened. Connection calls this itself; call it only to use libpq directly.
// Throws StoreError (invalid) with a message that names the cause and contains no value.
std::string to_libpq_dsn(std::string_view typed,
                         UnknownParameters unknown = UnknownParameters::reject);

}  // namespace ql3::input
