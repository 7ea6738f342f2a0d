#include "client/input/libpq_settings.hpp"

#include <memory>
#include <new>

namespace ql3::input {

namespace {

using LibpqOptions = std::unique_ptr<PQconninfoOption, decltype(&PQconninfoFree)>;

LibpqOptions options_in_dsn(const std::string& dsn) {
  return {PQconninfoParse(dsn.c_str(), nullptr), PQconninfoFree};
}

LibpqSettings values_of_options(const LibpqOptions& options) {
  LibpqSettings settings;
  for (const PQconninfoOption* each = options.get(); each != nullptr && each->keyword != nullptr;
       ++each) {
    if (each->val != nullptr) settings[each->keyword] = each->val;
  }
  return settings;
}

}  // namespace

std::optional<LibpqSettings> parse_with_libpq(const std::string& dsn) {
  const LibpqOptions options = options_in_dsn(dsn);
  if (!options) return std::nullopt;
  return values_of_options(options);
}

LibpqSettings libpq_defaults() { return values_of_options({PQconndefaults(), PQconninfoFree}); }

LibpqSettings libpq_settings_of(PGconn* connection) {
  const LibpqOptions options(PQconninfo(connection), PQconninfoFree);
  if (!options) throw std::bad_alloc();
  return values_of_options(options);
}

const std::vector<std::string>& libpq_keywords() {
  static const std::vector<std::string> keywords = [] {
    const LibpqOptions options = options_in_dsn("");
    if (!options) throw std::bad_alloc();
    std::vector<std::string> names;
    for (const PQconninfoOption* each = options.get(); each->keyword != nullptr; ++each) {
      names.emplace_back(each->keyword);
    }
    return names;
  }();
  return keywords;
}

}  // namespace ql3::input
