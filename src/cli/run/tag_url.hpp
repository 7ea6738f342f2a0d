// Tagging for drivers that ignore or override PGAPPNAME, but honor their connection string.
#pragma once

#include <string>
#include <string_view>

namespace ql3::cli::wrapper {

// Exactly one member is not empty.
struct TaggedUrl {
  std::string value;
  std::string why_not;  // follows the variable's name in a warning, and never quotes its value
};

// Makes `name` the only application name of a PostgreSQL URL, a JDBC URL or a .NET connection
// string. Other text gets no value, because an unknown parameter can make connecting fail.
TaggedUrl tagged_url(std::string_view url, std::string_view name);

// What to change if the tag has not arrived. `session_name` is the application_name of a session
// that may be the worker's, and `url` is the worker's DATABASE_URL. Both may be empty.
std::string tag_remedy(std::string_view session_name, std::string_view url);

}  // namespace ql3::cli::wrapper
