#include "client/http_probe.hpp"

#include <stdexcept>
#include <utility>

#include <fmt/format.h>
#include <unistd.h>

#include "client/probe/exchange.hpp"
#include "client/probe/json.hpp"
#include "client/probe/page_lines.hpp"

namespace ql3 {

HttpProbe::HttpProbe(const std::string& url, HttpProbeOptions options)
    : url_(url), scheme_(scheme_of_url(url)), ca_file_(std::move(options.ca_file)) {
  if (scheme_.empty()) {
    throw std::invalid_argument("the URL must use http or https and include a host");
  }
  if (ca_file_.empty()) return;
  if (scheme_ != "https") {
    throw std::invalid_argument("a CA file requires an https URL");
  }
  if (access(ca_file_.c_str(), R_OK) != 0) {
    throw std::invalid_argument(
        fmt::format("the CA file \"{}\" cannot be read", ca_file_.substr(0, 200)));
  }
}

ProbeAnswer HttpProbe::judge(const Target& target, const ProbeCall& call) {
  HttpAnswer answer = fetch({url_,
                             ca_file_,
                             {"Content-Type: application/json"},
                             candidate_json(target),
                             call.timeout,
                             answer_max,
                             {}},
                            call.stop);
  if (!answer.fault.empty()) return no_answer(std::move(answer.fault));
  if (answers_pages(answer.text)) takes_pages_ = true;
  return parse_answer(answer.text, target);
}

bool HttpProbe::judge_page(std::span<const Target> page, const PageCall& call) {
  if (!takes_pages_) return false;
  PageLines lines(page, call);
  std::string said;
  for (std::string more; !(more = lines.next()).empty();) said += more;
  HttpAnswer answer = fetch({url_,
                             ca_file_,
                             {"Content-Type: application/x-ndjson"},
                             std::move(said),
                             call.timeout,
                             answer_max,
                             [&](std::string& text) { lines.hear(text); }},
                            call.stop);
  lines.end(answer.text, std::move(answer.fault));
  return true;
}

}  // namespace ql3
