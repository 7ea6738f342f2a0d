// What the program prints: text made safe for a terminal, and output that may be lost.
#pragma once

#include <string>
#include <string_view>

namespace ql3::cli {

// The text in one line, with a space for every control character: an id must not steer a terminal,
// nor write a line of its own.
std::string printable(std::string_view text);

// A command is shown as it is or not at all: changed, it would do something else.
std::string printable_command(const std::string& command);

// One line of JSON, whatever bytes are in it.
template <typename Json>
std::string json_text(const Json& json) {
  return json.dump(-1, ' ', false, Json::error_handler_t::replace);
}

// Standard output or error of a command that must not stop when nobody reads them. Thread rule: one
// thread at a time.
class Output {
 public:
  explicit Output(int descriptor) : descriptor_(descriptor) {}

  // Before the first line.
  void open();
  // False when there was no room for all of it within `patience` ms. A line that was cut ends
  // before the next.
  bool put(std::string_view text, int patience);
  // Whether it can't be written, read or not: a full disk, a closed pipe.
  bool broken() const { return broken_; }

 private:
  bool write(std::string_view text, int patience);

  int descriptor_;
  bool socket_ = false;
  bool torn_ = false;
  bool broken_ = false;
};

}  // namespace ql3::cli
