#include "cli/run/entry_test.hpp"

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <string>
#include <system_error>

#include <fmt/format.h>

#include "cli/run/server_response.hpp"
#include "client/base/retry.hpp"

namespace ql3::cli::wrapper {

namespace {

// The result of a test connection.
enum class Entry : std::uint8_t { admitted, login_rejected, no_connection };

void report_entry(Registry& registry, TableGroup tables, Entry entry) {
  const char* const failure = entry == Entry::login_rejected ? "'login'" : "'connection'";
  const auto branch = [&](const IncarnationTable& /*table*/, std::string_view prefix) {
    return fmt::format("{}_entry($1::text, {})::text, NULL, NULL", prefix,
                       entry == Entry::admitted ? "NULL" : failure);
  };
  registry.call_each(tables, branch, false);
}

bool takes_entry_tests(const Registration& registration) { return registration.table.is_preset; }

// A password in the connection string or the environment can expire while the session lasts. That
// must show before the session is lost.
std::optional<Clock::Time> next_password_test(const Launch& launch) {
  if (launch.mode != Mode::presume || connection_setting(launch.database, "password").empty()) {
    return std::nullopt;
  }
  return launch.now() +
         jittered(std::min<Clock::Length>(5 * launch.presume_after, std::chrono::minutes(5)));
}

// Returns the reason if no connection could be had. A locked table says nothing about that.
std::optional<StoreError> try_entry(const Launch& launch, Registrations tables) {
  Registry fresh(launch);
  std::optional<StoreError> refusal;
  in_groups(
      tables, takes_entry_tests,
      [&](TableGroup group) { report_entry(fresh, group, Entry::admitted); },
      [&](const std::string& /*table*/, const StoreError& error) {
        if (is_connection_failure(error)) refusal = error;
      });
  return refusal;
}

}  // namespace

EntryTest::EntryTest(const Launch& launch, Registry& registry, Registrations& tables,
                     RoundWarnings& warnings)
    : launch_(launch),
      registry_(registry),
      tables_(tables),
      warnings_(warnings),
      due_(next_password_test(launch)) {}

void EntryTest::run(bool is_needed) {
  finish();
  if (!test_.valid() && (is_needed || (due_ && launch_.now() >= *due_))) {
    start();
    finish();
  }
  if (!refusal_) return;
  warnings_.warn(fmt::format(
      "cannot open a second connection, so this wrapper presumes no death, and might not get in "
      "again after losing its session: {}",
      refusal_->what()));
  if (is_reported_) return;
  is_reported_ = true;
  const Entry entry = is_rejected_login(*refusal_) ? Entry::login_rejected : Entry::no_connection;
  in_groups(
      tables_, takes_entry_tests, [&](TableGroup group) { report_entry(registry_, group, entry); },
      [this](const std::string& /*table*/, const StoreError& /*error*/) { is_reported_ = false; });
}

void EntryTest::start() {
  try {
    test_ = std::async(std::launch::async, try_entry, std::cref(launch_), tables_);
    // A refusal usually comes at once, and other witnesses must learn of it soon.
    test_.wait_for(Milliseconds(200));
  } catch (const std::system_error& error) {
    warnings_.warn(fmt::format("cannot start a test connection: {}", error.what()));
  }
}

void EntryTest::finish() {
  if (!test_.valid() || test_.wait_for(Milliseconds(0)) != std::future_status::ready) return;
  refusal_ = test_.get();
  is_reported_ = false;
  // A refusal is a warning of "ql3 doctor" until a test succeeds.
  due_ =
      refusal_ ? launch_.now() + jittered(std::chrono::seconds(30)) : next_password_test(launch_);
}

}  // namespace ql3::cli::wrapper
