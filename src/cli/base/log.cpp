#include "cli/base/log.hpp"

#include <chrono>
#include <cstdio>
#include <ctime>
#include <map>
#include <mutex>

#include <unistd.h>

#include "cli/base/output.hpp"
#include "client/input/secrets.hpp"

namespace ql3::cli::log {

namespace {

constexpr int patience = 100;  // ms, for whoever reads
constexpr const char* names[] = {"debug", "info", "warning", "error"};

struct {
  std::mutex mutex;
  Rank least = Rank::info;
  Output output{STDERR_FILENO};
  // Since somebody last read.
  long long lost = 0;
  bool suppresses_repeats = false;
  bool is_terminal = false;
  bool is_service = false;
  std::map<std::string, std::chrono::steady_clock::time_point> warned;
} out;

// REQUIRES: out.mutex.
bool is_repeated_warning(std::string_view line) {
  constexpr std::size_t remembered_max = 1000;
  if (out.warned.size() >= remembered_max) out.warned.clear();
  const auto time = std::chrono::steady_clock::now();
  const auto [entry, is_new] = out.warned.try_emplace(std::string(line), time);
  if (!is_new && time - entry->second < std::chrono::hours(1)) return true;
  entry->second = time;
  return false;
}

// As 2026-12-17T08:30:00.123+01:00.
std::string now() {
  timespec read{};
  clock_gettime(CLOCK_REALTIME, &read);
  tm local{};
  localtime_r(&read.tv_sec, &local);
  char day[32], zone[8];
  strftime(day, sizeof day, "%FT%T", &local);
  strftime(zone, sizeof zone, "%z", &local);
  return fmt::format("{}.{:03}{:.3}:{}", day, read.tv_nsec / 1'000'000, zone, zone + 3);
}

// REQUIRES: out.mutex.
std::string line_of(Rank rank, std::string_view text, bool has_label = false) {
  const std::string safe = printable(input::redact_secrets(text));
  const char* const name = names[static_cast<int>(rank)];
  if (!out.is_terminal || (out.is_service && rank != Rank::error))
    return fmt::format("{} {} {}\n", now(), name, safe);
  if (has_label || rank == Rank::info) return safe + "\n";
  return fmt::format("{}: {}\n", name, safe);
}

void put(Rank rank, std::string_view line, bool has_label) {
  if (rank < out.least) return;
  const std::lock_guard lock(out.mutex);
  if (out.suppresses_repeats && rank >= Rank::warn && is_repeated_warning(line)) return;
  std::string text;
  if (out.lost > 0) {
    text += line_of(Rank::warn,
                    fmt::format("{} lines are missing here: the log was not being read", out.lost));
  }
  text += line_of(rank, line, has_label);
  if (out.output.put(text, out.lost == 0 ? patience : 0)) {
    out.lost = 0;
  } else {
    ++out.lost;
  }
}

// libpq prints what a server says while it connects, a collation that changed for instance.
ssize_t print(void*, const char* text, std::size_t size) {
  const std::string_view line(text, size);
  write(line.substr(0, 5) == "DEBUG" ? Rank::debug : Rank::warn, line);
  return static_cast<ssize_t>(size);
}

}  // namespace

Rank rank_of(Level level) noexcept {
  switch (level) {
    case Level::debug: return Rank::debug;
    case Level::info: return Rank::info;
    case Level::warning: return Rank::warn;
  }
  return Rank::warn;
}

void begin() {
  if (std::FILE* const stream = fopencookie(nullptr, "w", {nullptr, print, nullptr, nullptr})) {
    std::setvbuf(stream, nullptr, _IOLBF, BUFSIZ);
    stderr = stream;
  }
  out.output.open();
  out.is_terminal = isatty(STDERR_FILENO) != 0;
}

bool is_on_terminal() noexcept { return out.is_terminal; }

void begin_service() {
  const std::lock_guard lock(out.mutex);
  out.is_service = true;
}

void set_least(const std::string& least) {
  for (const Rank rank : {Rank::debug, Rank::info, Rank::warn, Rank::error}) {
    if (least == names[static_cast<int>(rank)]) out.least = rank;
  }
}

void suppress_repeats() {
  const std::lock_guard lock(out.mutex);
  out.suppresses_repeats = true;
}

void forget_repeats() {
  const std::lock_guard lock(out.mutex);
  out.warned.clear();
}

void write(Rank rank, std::string_view line) { put(rank, line, false); }

void explain(std::string_view label, std::string_view text) {
  if (!text.empty()) put(Rank::error, fmt::format("{}: {}", label, text), true);
}

}  // namespace ql3::cli::log
