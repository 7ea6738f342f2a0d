#include "client/probe/page_lines.hpp"

#include <algorithm>
#include <stdexcept>
#include <utility>

#include "client/probe/json.hpp"

namespace ql3 {

namespace {

constexpr std::size_t said_at_once = 64 * 1024;
constexpr std::string_view blanks = " \t\r";

}  // namespace

PageLines::PageLines(std::span<const Target> page, const PageCall& call)
    : page_(page), call_(call), has_answer_(page.size()) {
  for (std::size_t at = 0; at < page.size(); ++at) by_id_.emplace(page[at].id, at);
}

std::string PageLines::next() {
  std::string lines;
  while (said_ <= page_.size() && lines.size() < said_at_once) {
    if (said_ < page_.size()) lines += candidate_json(page_[said_]);
    lines += '\n';
    ++said_;
  }
  return lines;
}

bool PageLines::hear(std::string& text) {
  std::size_t begin = 0;
  for (std::size_t end; !over_ && (end = text.find('\n', begin)) != std::string::npos;) {
    hear_line(std::string_view(text).substr(begin, end - begin));
    begin = end + 1;
  }
  text.erase(0, begin);
  return over_;
}

void PageLines::hear_line(std::string_view line) {
  if (line.find_first_not_of(blanks) == std::string_view::npos) {
    over_ = true;
    return;
  }
  std::size_t at = page_.size();
  ProbeAnswer answer = parse_answer(line, [&](const std::string* id) -> const Target* {
    const auto found = id == nullptr ? by_id_.end() : by_id_.find(*id);
    if (found == by_id_.end()) return nullptr;
    at = found->second;
    return &page_[at];
  });
  if (at == page_.size()) {
    if (nobodys_.empty()) nobodys_ = std::move(answer.reason);
    return;
  }
  if (!has_answer_[at]) ++answered_;
  has_answer_[at] = true;
  call_.answer(at, std::move(answer));
}

void PageLines::end(std::string_view rest, std::string fault) {
  if (!over_ && !rest.empty()) hear_line(rest);
  if (answered_ == page_.size()) return;
  const bool said_nothing = !over_ && answered_ == 0;
  // Whoever is made for one target reads and answers the first.
  const bool is_for_one = answered_ == 1 && has_answer_[0];
  if (page_.size() > 1 && (!fault.empty() || said_nothing || is_for_one)) {
    throw std::runtime_error(fault);
  }
  if (fault.empty() && page_.size() == 1) fault = nobodys_;
  if (fault.empty()) {
    fault = "not answered";
    if (!nobodys_.empty()) fault += "; a line named no job: " + nobodys_;
  }
  for (std::size_t at = 0; at < page_.size(); ++at) {
    if (!has_answer_[at]) call_.answer(at, no_answer(fault));
  }
}

bool answers_pages(std::string_view text) {
  bool has_id = false;
  const auto is_named = [&](const std::string* id) -> const Target* {
    has_id = id != nullptr;
    return nullptr;
  };
  parse_answer(text, is_named);
  const std::string_view behind = text.substr(text.find_last_not_of(" \t\r\n") + 1);
  return has_id && std::count(behind.begin(), behind.end(), '\n') > 1;
}

}  // namespace ql3
