// Connection strings of .NET, as Npgsql reads them: Host=db;Username=app;Password='a;b'
#pragma once

#include <optional>
#include <string>
#include <string_view>

namespace ql3::cli::wrapper {

// `text` with `name` as its only Application Name, or nothing if it may be meant for another
// driver.
std::optional<std::string> tagged_dotnet_string(std::string_view text, std::string_view name);

}  // namespace ql3::cli::wrapper
