#include "cli/screens/web/page.hpp"

namespace ql3::cli::web {

namespace {

// Each file is one initializer.
const std::map<std::string, const char*> web_assets = {
#include "cli/screens/web/assets/commands.inc"
#include "cli/screens/web/assets/confirm.inc"
#include "cli/screens/web/assets/dispatch.inc"
#include "cli/screens/web/assets/dispatches.inc"
#include "cli/screens/web/assets/error.inc"
#include "cli/screens/web/assets/halt_list.inc"
#include "cli/screens/web/assets/job.inc"
#include "cli/screens/web/assets/job_buttons.inc"
#include "cli/screens/web/assets/jobs.inc"
#include "cli/screens/web/assets/layout.inc"
#include "cli/screens/web/assets/overview.inc"
#include "cli/screens/web/assets/pages.inc"
#include "cli/screens/web/assets/refresh.inc"
#include "cli/screens/web/assets/results.inc"
#include "cli/screens/web/assets/style.inc"
#include "cli/screens/web/assets/timeline.inc"
#include "cli/screens/web/assets/workers.inc"
};

}  // namespace

Response render(Page page) {
  using kainjow::mustache::partial;
  for (const char* const name : {"commands", "halt_list", "job_buttons", "pages", "timeline"}) {
    page.values.emplace(name, partial([name] { return web_assets.at(name); }));
  }
  page.values.emplace("content", partial([&] { return web_assets.at(page.name); }));
  page.values.emplace("page_title", page.title);
  page.values.emplace("on_" + page.name, true);
  kainjow::mustache::mustache layout(web_assets.at("layout"));
  std::string html = layout.render(kainjow::mustache::data(page.values));
  if (!layout.is_valid()) throw std::logic_error(layout.error_message());
  return {page.status, std::move(html)};
}

Response stylesheet() { return {200, web_assets.at("style"), {}, "text/css"}; }

Response refresh_script() { return {200, web_assets.at("refresh"), {}, "text/javascript"}; }

std::size_t requested_page(const Fields& fields) {
  const std::string text = fields.find("page").value_or("1");
  if (text.size() > 6 || text[0] == '0' ||
      text.find_first_not_of("0123456789") != std::string::npos) {
    throw HttpError(400, "The page must be a number from 1 to 999999.");
  }
  return std::stoul(text);
}

Values page_links(const char* path, QueryFields query, std::size_t page, bool has_next) {
  const auto page_link = [&](std::size_t number) {
    query["page"] = std::to_string(number);
    return link_to(path, query);
  };
  return {{"page", std::to_string(page)},
          {"here", page_link(page)},
          {"previous", page > 1 ? Value(page_link(page - 1)) : false},
          {"next", has_next ? Value(page_link(page + 1)) : false}};
}

}  // namespace ql3::cli::web
