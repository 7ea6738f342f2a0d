#include "cli/supervise/notify/message.hpp"

#include <algorithm>

#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include "cli/base/output.hpp"
#include "client/base/text.hpp"

namespace ql3::cli::notify {

namespace {

constexpr Clock::Length message_limit = std::chrono::seconds(10);
constexpr std::size_t receipt_bytes_max = std::size_t{64} * 1024;
// Discord's limit is 2,000 characters. The rest is for headings, and for the counts of other lines.
constexpr std::size_t message_bytes_max = 1'900;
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

void add_block(std::string& text, const char* heading, const std::vector<Cause>& causes) {
  if (causes.empty()) return;
  text += fmt::format("\n{}:\n```\n", heading);
  std::size_t left_out = 0;
  for (const Cause& cause : causes) {
    const std::string line = inert_text(fmt::format("[{}] {}", cause.database, cause.text)) + "\n";
    if (text.size() + line.size() > message_bytes_max) {
      ++left_out;
    } else {
      text += line;
    }
  }
  if (left_out > 0) text += fmt::format("and {} more\n", left_out);
  text += "```";
}

// A phone's notification may show nothing else.
std::string message_summary(const Changes& changes) {
  const auto announces = [&](const std::string& state) {
    return std::ranges::count(changes.started, state, &Cause::state) > 0;
  };
  if (announces("test")) return "this is a test";
  if (changes.open > 1) return fmt::format("{} items need attention", changes.open);
  if (changes.open == 1) return "1 item needs attention";
  if (announces("given_up")) return "at least one job has failed";
  if (announces("worker_restarted")) return "a stalled worker was stopped";
  if (changes.has_postponed_jobs || announces("postponed")) return "at least one job is postponed";
  if (changes.misses_a_queue || announces("other_owner")) return "a queue is not checked";
  return "nothing needs attention";
}

std::string message_json(const std::string& watcher, const Changes& changes) {
  using Json = nlohmann::ordered_json;
  std::string text = fmt::format("ql3 on `{}`: {}.", inert_text(watcher), message_summary(changes));
  add_block(text, "New", changes.started);
  add_block(text, "Resolved", changes.ended);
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

}  // namespace

HttpAnswer post_message(const std::string& url, const std::string& sender, const Changes& changes,
                        const std::stop_token& stop) {
  HttpAnswer answer = fetch({.url = url,
                             .ca_file = {},
                             .headers = {"Content-Type: application/json"},
                             .said = message_json(sender, changes),
                             .timeout = message_limit,
                             .answer_max = receipt_bytes_max,
                             .hear = {},
                             .uses_proxy = true},
                            stop);
  if (answer.status / 100 == 2) answer.fault.clear();
  return answer;
}

}  // namespace ql3::cli::notify
