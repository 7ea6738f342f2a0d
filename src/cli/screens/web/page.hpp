// Renders the embedded Mustache templates, which HTML-escapes every value, and pages long lists.
#pragma once

#include <kainjow/mustache.hpp>

#include "cli/oncall/fate.hpp"
#include "cli/screens/web/http.hpp"

namespace ql3::cli::web {

using Value = kainjow::mustache::data;  // only false and an empty list hide a section
using Values = kainjow::mustache::object;
using ValueList = kainjow::mustache::list;

struct Page {
  std::string name;  // of the template
  std::string title;
  Values values;
  int status = 200;
  std::optional<oncall::ShownFates> fates = {};  // of a confirmation whose action can end jobs
};

Response render(Page page);
Response stylesheet();
Response refresh_script();

inline constexpr std::size_t rows_per_page = 100;

// From 1 on.
std::size_t requested_page(const Fields& fields);

// The values of the template "pages". `query` has the filter.
Values page_links(const char* path, QueryFields query, std::size_t page, bool has_next);

template <class Names>
ValueList select_options(const Names& names, const std::string& selected) {
  ValueList options;
  for (const auto& name : names)
    options.emplace_back(Values{{"name", name}, {"selected", name == selected}});
  return options;
}

}  // namespace ql3::cli::web
