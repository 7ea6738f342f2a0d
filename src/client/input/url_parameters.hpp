// The query parameters that database drivers other than libpq put into a URL.
#pragma once

#include <string>
#include <string_view>
#include <vector>

namespace ql3::input {

// The driver family that a URL's scheme implies. Families disagree on what ssl=true verifies.
enum class UrlDialect { libpq, other };

// What to do with a parameter that is on no list. Providers add their own, which the application's
// driver ignores. One that may concern TLS or the choice of server is always rejected.
enum class UnknownParameters { reject, ignore };

// Translates the part after '?'. Values stay percent-encoded. Throws StoreError (invalid).
std::string translate_url_query(std::string_view query, UrlDialect dialect,
                                UnknownParameters unknown);

// The value that a connection would use: that of `dsn`, its service, the environment or libpq.
std::string effective_setting(const std::string& dsn, std::string_view keyword);

// A libpq before 17 does not know sslnegotiation, and can only ask the server for TLS first. That
// protects the connection equally, so the parameter is dropped after the checks of libpq 17.
void check_dropped_sslnegotiation(std::string_view value, const std::string& dsn);

bool is_libpq_keyword(std::string_view name);
bool is_libpq_sslmode(std::string_view value);

[[noreturn]] void reject_connection_string(std::string_view cause);

// Text that follows a password may be the rest of that password, so it is named only if it
// resembles a real parameter.
[[noreturn]] void reject_unknown_parameter(std::string_view name, bool follows_password);

}  // namespace ql3::input
