// Renders the embedded Mustache templates. Every value is HTML-escaped.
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

}  // namespace ql3::cli::web
