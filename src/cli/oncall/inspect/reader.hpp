// Reads a queue's own tables, with or without the extension, and changes nothing. This folder has
// what a source does not list, such as waiting jobs. The queries are in queues/inspect.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include <nlohmann/json_fwd.hpp>

#include "cli/queue_db/script.hpp"
#include "cli/presets/damage.hpp"
#include "cli/presets/queue.hpp"

namespace ql3::cli::inspect {

// The result of one detection. Its queues stay valid for as long as any copy of it exists.
// Copies share them, because each queue holds the scripts of its preset.
class QueueSnapshot {
 public:
  explicit QueueSnapshot(std::vector<presets::Queue> queues = {})
      : queues_(std::make_shared<const std::vector<presets::Queue>>(std::move(queues))) {}

  auto begin() const { return queues_->begin(); }
  auto end() const { return queues_->end(); }

 private:
  std::shared_ptr<const std::vector<presets::Queue>> queues_;
};

// Every call throws StoreError. Thread rule: one thread at a time.
class QueueReader {
 public:
  explicit QueueReader(ConnectionOptions options);

  Connection& connection() { return connection_; }

  // The queues that are set up or could be. They are detected again after half a minute.
  QueueSnapshot queues();

  // Makes the next call of queues() detect them.
  void forget_queues() { queues_.reset(); }

  // During `use`, the first call of queues() detects them, and all others return that snapshot.
  void with_one_snapshot(const std::function<void()>& use);

  // Whether ql3's table PREFIX_`suffix` exists.
  bool has_table(const presets::Queue& queue, const std::string& suffix);

  // See presets::assess_damage().
  presets::Damage damage(const presets::Queue& queue);

  // A view of the preset's file in queues/inspect; empty if there is none.
  static std::string section(const presets::Queue& queue, const std::string& name);

  // Runs a query as the owner of the queue's table, and returns a JSON array of objects. The query
  // may use the placeholders of presets and of queues/README.md, and `values`.
  nlohmann::json rows(const presets::Queue& queue, const std::string& query,
                      watch::ScriptValues values = {});

  // The same for a query that writes. Its commit is flushed.
  nlohmann::json changed_rows(const presets::Queue& queue, const std::string& query,
                              const watch::ScriptValues& values);

  // Runs statements that write nothing, for the error that they may raise.
  void try_script(const presets::Queue& queue, const std::string& script);

 private:
  ConnectionOptions collecting_results(ConnectionOptions options);
  bool owns_table(const presets::Queue& queue, const std::string& schema, const std::string& name);
  void add_optional_tables(const presets::Queue& queue, const std::string& query,
                           watch::ScriptValues& values);
  std::string evaluate(const presets::Queue& queue, const std::string& query,
                       const watch::ScriptValues& values, bool writes,
                       const std::string& prelude = {});
  nlohmann::json as_rows(const presets::Queue& queue, const std::string& query,
                         const watch::ScriptValues& values, bool writes);

  std::string raised_result_;
  Connection connection_;
  std::optional<QueueSnapshot> queues_;
  bool keeps_snapshot_ = false;
  std::map<std::string, std::string> obstacles_;  // by owner
  std::set<std::string> intact_kinds_;            // at their last check
  Clock::Time expires_;
};

// The text of a field of a row; empty for NULL or an absent field.
std::string text_of(const nlohmann::json& row, const char* field);
// Likewise, rounded down to a whole number.
std::optional<std::int64_t> number_of(const nlohmann::json& row, const char* field);

// SQL for the seconds since a time; NULL if that is infinite.
std::string seconds_since(const std::string& time);

}  // namespace ql3::cli::inspect
