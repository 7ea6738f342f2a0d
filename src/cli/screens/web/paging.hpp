// What the screens with a filter and several pages share.
#pragma once

#include "cli/screens/web/page.hpp"

namespace ql3::cli::web {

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
