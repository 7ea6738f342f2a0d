#include "cli/inspect/forking_workers.hpp"

#include <fmt/format.h>
#include <nlohmann/json.hpp>

namespace ql3::cli::inspect {

std::vector<std::string> read_forking_workers(QueueReader& reader, const presets::Queue& queue) {
  std::vector<std::string> names;
  if (!reader.has_table(queue, "child_exits")) return names;
  for (const nlohmann::json& row : reader.rows(queue, R"(
      SELECT host || ':' || pid AS name FROM @home@.@prefix@_incarnations
       WHERE hides_children AND ended_at IS NULL AND renewed_at + greatest(lease, '15 s') >= now()
       ORDER BY host, pid)")) {
    names.push_back(text_of(row, "name"));
  }
  return names;
}

std::string forking_fix(const presets::Queue& queue) {
  constexpr const char* general = "start each process with its own ql3 run, or set --max-runtime";
  if (!queue.settings.table) return general;
  return fmt::format("store the child's PID in the job and pass --pid COLUMN; otherwise {}",
                     general);
}

}  // namespace ql3::cli::inspect
