// Translation is idempotent, keeps TLS verification, and never quotes a password.
#include <optional>
#include <string>

#include "client/input/connection_string.hpp"
#include "client/store_error.hpp"
#include "fuzz.hpp"

using namespace ql3;
using namespace ql3::fuzz;

namespace {

std::optional<std::string> translate_or_reject(const std::string& typed) {
  try {
    return input::to_libpq_dsn(typed);
  } catch (const StoreError& error) {
    require(error.code() == StoreCode::invalid, "bad input is reported as invalid");
    require(std::strstr(error.what(), "hunter2") == nullptr, "no message contains the password");
    return std::nullopt;
  }
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  const std::string text(bytes(data, size));
  if (text.find("hunter2") != text.npos || size > 10'000) return 0;
  if (const auto dsn = translate_or_reject(text)) {
    require(translate_or_reject(*dsn) == dsn, "translation is idempotent");
  }
  translate_or_reject("postgres://app:" + text + "hunter2" + text + "@db/app");
  translate_or_reject("postgres://db/app?password=" + text + "hunter2" + text);
  translate_or_reject("host=db password=x" + text + "hunter2" + text);
  if (const auto dsn = translate_or_reject("ecto://db/app?sslmode=verify-full&" + text)) {
    require(dsn->ends_with("sslmode=verify-full"), "no parameter weakens TLS");
  }
  return 0;
}
