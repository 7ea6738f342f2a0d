#include "cli/run/restarts.hpp"

#include <algorithm>
#include <array>
#include <chrono>
#include <sstream>

#include <unistd.h>

namespace ql3::cli::wrapper {

namespace {

constexpr auto known_restarters = std::to_array<std::string_view>(
    {"circusd", "forever", "monit", "nodemon", "pm2-runtime", "runsv", "s6-supervise", "supervise",
     "supervisord", "watchmedo"});
// A shell script takes its job with psql, and runs it after psql has ended.
constexpr auto database_tools =
    std::to_array<std::string_view>({"pg_dump", "pg_isready", "pg_restore", "psql"});
// The report's delay must not make the successor's first job look like an earlier one.
constexpr auto replacement_margin = std::chrono::milliseconds(50);
constexpr auto ended_client_memory = std::chrono::hours(1);

std::vector<std::string> command_words_of(pid_t process) {
  std::istringstream line(proc_entry_file(std::to_string(process), "cmdline").value_or(""));
  std::vector<std::string> words;
  for (std::string word; std::getline(line, word, '\0');) words.push_back(word);
  return words;
}

// The program, or the script that an interpreter runs, if it is one of `names`.
std::string program_among(std::span<const std::string> words,
                          std::span<const std::string_view> names) {
  for (const std::string& word : words) {
    if (word.starts_with('-')) continue;
    std::string name = word.substr(word.rfind('/') + 1);
    if (std::ranges::count(names, name) > 0) return name;
    if (!name.starts_with("python") && name != "node" && name != "perl") break;
  }
  return {};
}

// Workers put their PID or their number of jobs into their title.
std::string command_without_numbers(std::span<const std::string> words) {
  std::string command;
  for (const std::string& word : words) command += word;
  std::erase_if(command, [](char each) { return each >= '0' && each <= '9'; });
  return command;
}

Clock::Time start_of_process(const ProcessKey& process) {
  const auto ticks = static_cast<std::int64_t>(process.second);
  return Clock::Time(std::chrono::milliseconds(ticks * 1000 / sysconf(_SC_CLK_TCK)));
}

}  // namespace

std::string restarter_name(std::span<const std::string> words) {
  if (words.size() < 3 || !words[0].ends_with("sh") || words[1] != "-c") {
    return program_among(words, known_restarters);
  }
  // A loop that only waits for the database is followed by the worker's command.
  const std::string script = words[2].substr(0, words[2].find_last_not_of(" ;\n") + 1);
  const bool has_loop =
      script.find("while ") != std::string::npos || script.find("until ") != std::string::npos;
  return has_loop && script.ends_with("done") ? "a shell loop" : "";
}

void Restarts::scan(const Children& children) {
  const Clock::Time now = BootClock::now();
  std::set<pid_t> connected;
  for (auto& [process, client] : clients_) {
    if (children.living().contains(process)) {
      connected.insert(process.first);
    } else if (!client.ended_at) {
      client.ended_at = now;
    }
  }
  std::erase_if(clients_, [&](const auto& each) {
    return each.second.ended_at.value_or(now) + ended_client_memory < now;
  });
  if (children.living().size() < 2) return;

  std::multimap<std::size_t, ProcessKey> by_depth;
  for (const auto& [process, child] : children.living())
    by_depth.emplace(child.ancestors.size(), process);
  const auto is_connected = [&](pid_t each) { return connected.contains(each); };
  for (const auto& [depth, process] : by_depth) {
    const Children::Child& child = children.living().at(process);
    if (is_connected(process.first) || std::ranges::any_of(child.ancestors, is_connected) ||
        !has_database_socket(std::to_string(process.first))) {
      continue;
    }
    const std::vector<std::string> words = command_words_of(process.first);
    if (words.empty() || !restarter_name(words).empty() ||
        !program_among(words, database_tools).empty())
      continue;
    connected.insert(process.first);
    add_client(process, child, command_without_numbers(words));
  }
}

void Restarts::add_client(const ProcessKey& process, const Children::Child& child,
                          const std::string& command) {
  std::string known;
  for (const pid_t ancestor : child.ancestors)
    known = std::max(known, restarter_name(command_words_of(ancestor)));
  if (!known.empty()) restarter_ = known;

  std::optional<Clock::Time> ended_at;
  std::erase_if(clients_, [&](const auto& each) {
    if (each.second.command != command || !each.second.ended_at) return false;
    ended_at = std::max(ended_at, each.second.ended_at);
    return true;
  });
  // Beside a client that stays, this may be a periodic helper, or a child that a pool has recycled.
  // Celery's and gunicorn's children are forks, which children.hpp covers.
  const bool is_alone = std::ranges::all_of(
      clients_, [](const auto& each) { return each.second.ended_at.has_value(); });
  const bool is_fork =
      read_proc_entry(std::to_string(process.first)).value_or(ProcessEntry()).forked;
  clients_[process] = {command};
  if (!ended_at || is_fork || (known.empty() && !is_alone)) return;
  if (restarter_.empty()) restarter_ = "another program";
  replaced_at_ = std::min(*ended_at, start_of_process(process)) - replacement_margin;
}

}  // namespace ql3::cli::wrapper
