// One HTTP request of a probe, and its answer.
#pragma once

#include <chrono>
#include <cstddef>
#include <ctime>
#include <functional>
#include <stop_token>
#include <string>
#include <vector>

#include "client/clock.hpp"

namespace ql3 {

struct HttpRequest {
  std::string url;
  // Certificates (PEM) that vouch for the server, in place of the system's. Empty: the system's.
  std::string ca_file;
  std::vector<std::string> headers;
  // Is posted; where it is empty, it is a GET.
  std::string said;
  Clock::Length timeout;
  std::size_t answer_max;
  // Called with what has come so far of an answer with status 200, and may take it away.
  std::function<void(std::string&)> hear;
  // Whether http_proxy, https_proxy, all_proxy and no_proxy apply.
  bool uses_proxy = false;
};

struct HttpAnswer {
  std::string text;
  // Empty when the answer came whole with status 200, else why it does not count. Has no part of
  // the URL.
  std::string fault;
  // The HTTP status, or 0 without a response.
  long status = 0;
  // The Date header in seconds since 1970, or -1.
  std::time_t date = -1;
  // The Retry-After header, or 0.
  std::chrono::seconds retry_after{};
};

// On a connection of its own. The server's certificate and name are always verified; redirects are
// not followed, and nothing else is taken from the environment or .netrc. Returns at once when
// `stop` is requested, unless the system's resolver hangs.
HttpAnswer fetch(const HttpRequest& request, const std::stop_token& stop);

// "http" or "https"; empty when it is no such address with a host.
std::string scheme_of_url(const std::string& url);

}  // namespace ql3
