#include "cli/oncall/halts.hpp"

#include <fmt/format.h>

namespace ql3::cli::oncall {

std::string Halt::origin() const {
  return is_manual() ? fmt::format("by {} at {} UTC", author, since) : cause;
}

std::vector<Halt> read_halts(Connection& connection) {
  std::vector<Halt> halts;
  for (const Row& row : fetch(connection, halts_query)) {
    halts.push_back({.uuid = row.text("halt"),
                     .cause = row.text("cause"),
                     .reason = row.text("reason"),
                     .author = row.text("actor"),
                     .since = row.text("began"),
                     .age = row.age("age"),
                     .stops_new_requests = row.flag("stops_all")});
  }
  return halts;
}

std::string still_halted_text(const Halt& halt) {
  if (!halt.is_manual()) return "Dispatch is still halted: " + halt.reason;
  return fmt::format("Dispatch is still halted {}, as {}: {}", halt.origin(), halt.uuid,
                     halt.reason);
}

}  // namespace ql3::cli::oncall
