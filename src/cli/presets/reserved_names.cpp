#include "cli/presets/reserved_names.hpp"

#include <algorithm>
#include <cctype>

namespace ql3::cli::presets {

namespace {

struct ReservedName {
  std::string_view name;
  std::string_view placeholder;
};

// The first entry that fits applies. One that ends with a dot or an underscore begins a name.
constexpr ReservedName reserved_names[] = {
    {"ql3_home.records", "@home@.@records@"},
    {"ql3_home.source", "@source@"},
    {"ql3_home.requeue", "@transition@"},
    {"ql3_home.ql3_", "@home@.ql3_"},
    {"ql3_home.", "@home@.@prefix@_"},
    {"ql3_home_", "@prefix@_"},
    {"ql3_queue.jobs", "@table@"},
    {"ql3_queue.id_type", "@id_type@"},
    {"ql3_queue.source", "@schema@.@view_name@"},
    {"ql3_queue.requeue", "@schema@.@transition_name@"},
    {"ql3_queue.", "@schema@."},
    {"ql3_cache.worker", "@cache@"},
    {"ql3_cache.", "@cache@_"},
    {"ql3_optional.records", "@optional_records@"},
    {"ql3_optional.queue_takes", "@optional_queue_takes@"},

    // Where the objects are, and what they are called
    {"ql3_given.home()", "@home_name@"},
    {"ql3_given.schema()", "@schema_name@"},
    {"ql3_given.own_schema()", "@own_schema@"},
    {"ql3_given.table_name()", "'@table_name@'::name"},
    {"ql3_given.view_name()", "'@view_name@'::name"},
    {"ql3_given.transition_name()", "'@transition_name@'::name"},
    {"ql3_given.index_name()", "'@index_name@'::name"},
    {"ql3_given.home_names()", "@home_names@"},
    // What an earlier attach has left
    {"ql3_given.places()", "@places@"},
    {"ql3_given.retired_names()", "@retired_names@"},
    {"ql3_given.all_names()", "@all_names@"},
    {"ql3_given.former_owner()", "@former_owner@"},
    {"ql3_given.installed_revision()", "@installed_revision@"},
    {"ql3_given.home_changes()", "@home_changes@"},
    {"ql3_given.adds_tables()", "@adds_tables@"},
    // What the checks compare with, and what they advise
    {"ql3_given.settings()", "@settings@"},
    {"ql3_given.scripts_hash()", "'@templates@'"},
    {"ql3_given.has_fence()", "@has_fence@"},
    {"ql3_given.has_own_requeue()", "@has_own_requeue@"},
    {"ql3_given.columns()", "'{@columns@}'::text[]"},
    {"ql3_given.table_columns()", "@required_columns@::jsonb"},
    {"ql3_given.key_names()", "@key_names@"},
    {"ql3_given.releases()", "'@releases@'"},
    {"ql3_given.repair()", "'@repair@'"},
    {"ql3_given.job_id()", "@id@"},
    {"ql3_given.job_queue()", "@queue_name@"},
    {"ql3_given.column_remedy()", "'@column_remedy@'"},
    // The arguments of the queries in queues/inspect
    {"ql3_given.since()", "@since@"},
    {"ql3_given.ids()", "@ids@"},
    {"ql3_given.noted_take()", "@noted_take@"},
};

constexpr std::string_view optional_schema = "ql3_optional.";

bool continues_name(std::string_view text, std::size_t at) {
  return at < text.size() &&
         (std::isalnum(static_cast<unsigned char>(text[at])) != 0 || text[at] == '_');
}

}  // namespace

std::string_view name_at(std::string_view text) {
  std::size_t size = 0;
  while (continues_name(text, size)) ++size;
  return text.substr(0, size);
}

std::string replace_reserved_names(std::string_view text) {
  std::string result;
  std::size_t copied = 0;
  for (auto at = text.find("ql3_"); at != std::string_view::npos; at = text.find("ql3_", at + 1)) {
    if (at < copied || (at > 0 && continues_name(text, at - 1))) continue;
    const auto* const found = std::ranges::find_if(reserved_names, [&](const ReservedName& each) {
      return text.substr(at).starts_with(each.name) &&
             (each.name.ends_with('_') ||
              each.name.ends_with('.') == continues_name(text, at + each.name.size()));
    });
    if (found != std::end(reserved_names)) {
      result.append(text.substr(copied, at - copied)).append(found->placeholder);
      copied = at + found->name.size();
    } else if (text.substr(at).starts_with(optional_schema)) {
      const std::string_view table = name_at(text.substr(at + optional_schema.size()));
      result.append(text.substr(copied, at - copied)).append("@optional:").append(table) += '@';
      copied = at + optional_schema.size() + table.size();
    }
  }
  return result.append(text.substr(copied));
}

}  // namespace ql3::cli::presets
