#include "cli/notify/message.hpp"

#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include "cli/output.hpp"
#include "client/base/text.hpp"

namespace ql3::cli::notify {

namespace {

constexpr std::size_t message_lines_max = 8;
constexpr std::size_t message_line_bytes_max = 400;
constexpr std::size_t message_events_max = 100;

// For a code block. Slack reads mentions and links between angle brackets. Other services also
// read a bare @name or URL, which a zero-width space breaks.
std::string inert_text(const std::string& text) {
  std::string inert;
  for (const char character : clean_text(text, message_line_bytes_max)) {
    switch (character) {
      case '&': inert += "&amp;"; break;
      case '<': inert += "&lt;"; break;
      case '>': inert += "&gt;"; break;
      case '`': inert += '\''; break;
      case '@': inert += "@\u200b"; break;
      case '/': inert += inert.ends_with(":/") ? "\u200b/" : "/"; break;
      default: inert += character;
    }
  }
  return inert;
}

std::string message_block(const char* heading, const std::vector<Cause>& causes) {
  if (causes.empty()) return {};
  std::string block = fmt::format("\n{}:\n```\n", heading);
  for (std::size_t at = 0; at < std::min(causes.size(), message_lines_max); ++at) {
    block += inert_text(fmt::format("[{}] {}", causes[at].database, causes[at].text)) + "\n";
  }
  if (causes.size() > message_lines_max) {
    block += fmt::format("and {} more\n", causes.size() - message_lines_max);
  }
  return block + "```";
}

}  // namespace

std::string message_json(const std::string& watcher, const Changes& changes) {
  using Json = nlohmann::ordered_json;
  std::string summary = fmt::format("{} items need attention", changes.open);
  if (changes.open < 2)
    summary = changes.open == 0 ? "nothing needs attention" : "1 item needs attention";
  const std::string text =
      fmt::format("ql3 on `{}`: {}.{}{}", inert_text(watcher), summary,
                  message_block("New", changes.started), message_block("Resolved", changes.ended));
  Json events = Json::array();
  for (const auto& [event, causes] :
       {std::pair("started", &changes.started), std::pair("ended", &changes.ended)}) {
    for (const Cause& cause : *causes) {
      if (events.size() == message_events_max) break;
      events.push_back({{"event", event},
                        {"database", cause.database},
                        {"kind", cause.kind},
                        {"state", cause.state},
                        {"detail", cause.text}});
    }
  }
  return json_text(
      Json{{"text", text}, {"watcher", watcher}, {"open", changes.open}, {"events", events}});
}

}  // namespace ql3::cli::notify
