#include "cli/screens/web/paging.hpp"

namespace ql3::cli::web {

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
