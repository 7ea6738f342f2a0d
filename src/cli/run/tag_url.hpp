// Tagging for drivers that override PGAPPNAME but honor their connection URL.
#pragma once

#include <optional>
#include <string>
#include <string_view>

namespace ql3::cli::wrapper {

// SQLAlchemy passes a URL's parameters to asyncpg as keyword arguments, and this one is a
// TypeError.
bool url_rejects_tag(std::string_view url);

// `url` with `name` as its only application_name, or nothing if it is not a URL.
std::optional<std::string> tagged_url(std::string_view url, std::string_view name);

}  // namespace ql3::cli::wrapper
