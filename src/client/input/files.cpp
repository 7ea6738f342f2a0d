#include "client/input/files.hpp"

#include <algorithm>
#include <filesystem>
#include <fstream>
#include <optional>
#include <sstream>
#include <stdexcept>
#include <string_view>

#include <fmt/format.h>
#include <unistd.h>

#include "client/base/process.hpp"
#include "client/base/text.hpp"
#include "client/input/typed_text.hpp"

namespace ql3::input {

namespace {

std::optional<std::string> read_file_prefix(const std::string& path, std::size_t size) {
  std::ifstream file(path, std::ios::binary);
  if (!file) return std::nullopt;
  std::string content(size, '\0');
  file.read(content.data(), static_cast<std::streamsize>(size));
  if (file.bad()) return std::nullopt;
  content.resize(static_cast<std::size_t>(file.gcount()));
  return content;
}

bool has_utf16_bom(std::string_view content) {
  return content.starts_with("\xFF\xFE") || content.starts_with("\xFE\xFF");
}

std::string locate_script(const std::string& program) {
  for (const std::string& path : program_paths(program)) {
    if (access(path.c_str(), X_OK) == 0) return path;
  }
  return {};
}

}  // namespace

std::string read_token_file(const std::string& path) {
  constexpr std::size_t size_limit = 65'536;
  const std::optional<std::string> content = read_file_prefix(path, size_limit + 1);
  if (!content) {
    throw std::invalid_argument(
        "the token file cannot be read: the option takes the path of a readable file, not the "
        "token itself");
  }
  if (content->size() > size_limit) throw std::invalid_argument("the token file exceeds 64 KiB");
  if (has_utf16_bom(*content)) {
    throw std::invalid_argument("the token file is encoded in UTF-16: save it as UTF-8");
  }
  const std::string_view token = trimmed(*content);
  if (token.empty()) throw std::invalid_argument("the token file is empty");
  if (!std::all_of(token.begin(), token.end(), [](char c) { return c > ' ' && c <= '~'; })) {
    throw std::invalid_argument(
        "the token file must contain one token of printable ASCII characters, without spaces");
  }
  return std::string(token);
}

std::string describe_script_problem(const std::string& program) {
  const std::string path = locate_script(program);
  std::error_code ignored;
  if (!std::filesystem::is_regular_file(path, ignored)) return {};
  // Linux reads no more than this of a #! line.
  const std::string head = read_file_prefix(path, 256).value_or("");
  if (has_utf16_bom(head)) return "its #! line is encoded in UTF-16; save it as UTF-8";
  if (!without_bom(head).starts_with("#!")) return {};
  if (!head.starts_with("#!")) {
    return "a byte order mark (BOM) precedes its #! line; save it without one";
  }
  const std::string line = head.substr(0, head.find('\n'));
  if (line.contains('\r')) {
    return "its #! line ends with a carriage return; convert the line ends from CRLF to LF";
  }
  std::string interpreter;
  std::istringstream(line.substr(2)) >> interpreter;
  if (access(interpreter.c_str(), F_OK) == 0) return {};
  return fmt::format("the interpreter \"{}\" in its #! line does not exist",
                     clean_text(interpreter, 128));
}

}  // namespace ql3::input
