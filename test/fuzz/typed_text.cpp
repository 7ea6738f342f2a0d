// Trimming, name matching, redaction and the escaping of unconvertible bytes.
#include "client/input/typed_text.hpp"

#include <string>

#include "client/input/names.hpp"
#include "client/input/secrets.hpp"
#include "client/input/transcoder.hpp"
#include "fuzz.hpp"

using namespace ql3::fuzz;
using namespace ql3::input;

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  const std::string text(bytes(data, size));
  require(describe_invisible_edge(text).empty() == (trimmed(text) == text),
          "exactly the text that trimming changes has an invisible edge");

  const std::string names[] = {"pg-boss", "river", "solid-queue"};
  const auto match = match_name(text, names);
  const auto suggestion = suggest_name(text, names);
  require(match == match_name(" " + lower_case(text), names), "case and spaces are ignored");
  require(!match || !suggestion || match == suggestion, "a match is the closest name");

  if (text.find("hunter2") == text.npos) {
    for (const char* secret : {"postgres://app:hunter2@db/", "password=hunter2"}) {
      require(redact_secrets(secret + text).find("hunter2") == text.npos, "secrets are redacted");
    }
  }

  const Transcoder escaping("WIN1252", [](const auto&...) { return std::nullopt; });
  const std::string escaped = escaping.from_server(text);
  require(escaping.to_server(escaped) == text, "escaping is reversible");
  require(is_valid_utf8(escaped) == is_ascii(text), "an escape cannot be mistaken for text");
  return 0;
}
