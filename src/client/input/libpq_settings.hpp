// The settings of a connection, as libpq reads them.
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include <libpq-fe.h>

namespace ql3::input {

// By keyword. A keyword without a value has no entry.
using LibpqSettings = std::map<std::string, std::string, std::less<>>;

// Only what `dsn` itself names. Nothing if libpq rejects it. Its message quotes the input, which
// may hold a password, and so is discarded.
std::optional<LibpqSettings> parse_with_libpq(const std::string& dsn);

// Those of the environment, of its service and of libpq itself.
LibpqSettings libpq_defaults();

LibpqSettings libpq_settings_of(PGconn* connection);

// The parameters that the linked libpq knows.
const std::vector<std::string>& libpq_keywords();

}  // namespace ql3::input
