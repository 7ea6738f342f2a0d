// The part of ql3 status that is read from the views: what the tables know.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include <nlohmann/json.hpp>

#include "cli/oncall/stores/job_stores.hpp"
#include "client/connection.hpp"

namespace ql3::cli {

// One block of the screen: rows of a view, the worst first, at most a few.
struct Section {
  std::string name;
  std::string title;  // empty: only in JSON, because the overview covers it
  std::vector<std::string> columns;
  nlohmann::ordered_json rows = nlohmann::ordered_json::array();
  // What a person does next about a row, or nothing; shown for the first that has it.
  std::string (*next)(const nlohmann::ordered_json& row, const std::string& dsn);
};

// Every section, also empty ones. Nothing when the role may not read the views.
std::optional<std::vector<Section>> read_sections(Connection& connection);

// The same sections without rows.
std::vector<Section> empty_sections();

// Both throw StoreError.
void add_shared_rows(stores::SharedStore& store, std::vector<Section>& sections);
// A job at its limit of deaths is among the findings, and kills no more workers.
void drop_stopped_loops(stores::JobStores& stores, std::vector<Section>& sections);

void print_sections(const std::vector<Section>& sections, const std::string& dsn);

}  // namespace ql3::cli
