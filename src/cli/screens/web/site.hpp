// Routes requests to screens. Each request has its own database connection.
#pragma once

#include <chrono>
#include <map>
#include <mutex>

#include "cli/findings/examiner.hpp"
#include "cli/screens/web/access.hpp"
#include "cli/screens/web/page.hpp"
#include "client/connection.hpp"

namespace ql3::cli::web {

struct SiteOptions {
  ConnectionOptions connection;
  std::string dsn;  // as the user gave it
  bool allow_actions = false;
};

class Site {
 public:
  // StoreError if the database cannot be read.
  explicit Site(SiteOptions options);

  std::string login_link() const { return access_.login_link(); }
  Response handle(Request request);

 private:
  Page respond(const Request& request);
  Page act_once(const Request& request, const std::string& form);
  Page screen_or_error(const Request& request);
  Page open_screen(const Request& request);
  std::vector<std::string> failed_checks(Connection& connection);

  SiteOptions options_;
  Access access_;
  findings::Examiner examiner_;
  std::string database_ = "the queue's database";  // under ql3 watch
  std::mutex results_mutex_;
  std::map<std::string, Page> results_;  // by the ID of the form that was submitted
  std::mutex checks_mutex_;
  std::chrono::steady_clock::time_point checks_expire_;
};

}  // namespace ql3::cli::web
