// Login and request forgery protection. A process has one session.
#pragma once

#include <atomic>

#include "cli/screens/web/http.hpp"

namespace ql3::cli::web {

// The HOST of HOST[:PORT] if it is localhost, 127.0.0.1 or [::1]; otherwise empty.
std::string loopback_name(std::string_view authority);

class Access {
 public:
  Access();

  std::string login_link() const { return prefix_ + "/login?token=" + login_token_; }
  // The path without this process's prefix. All links are relative, so no response reveals it.
  std::string inner_path(const std::string& path) const;
  const std::string& form_token() const { return form_token_; }

  // Exchanges the login token for the session cookie, once.
  Response log_in(const Request& request);
  void require_session(const Request& request) const;
  void require_own_form(const Request& request) const;

 private:
  bool has_session(const Request& request) const;

  const std::string login_token_;
  const std::string form_token_;
  // Browsers share cookies between ports, so the cookie is valid only below this secret path.
  const std::string prefix_;
  const std::string cookie_value_;
  std::atomic<bool> logged_in_ = false;
};

}  // namespace ql3::cli::web
