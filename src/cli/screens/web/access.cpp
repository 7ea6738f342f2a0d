#include "cli/screens/web/access.hpp"

#include <civetweb.h>
#include <fmt/format.h>
#include <openssl/crypto.h>

#include "client/claim_token.hpp"

namespace ql3::cli::web {

namespace {

constexpr std::size_t web_secret_bytes = 32;

bool matches_web_secret(std::string_view given, const std::string& secret) {
  return given.size() == secret.size() &&
         CRYPTO_memcmp(given.data(), secret.data(), secret.size()) == 0;
}

}  // namespace

std::string loopback_name(std::string_view authority) {
  for (const std::string_view name : {"localhost", "127.0.0.1", "[::1]"}) {
    if (!authority.starts_with(name)) continue;
    const std::string_view port = authority.substr(name.size());
    const bool is_port = port.size() >= 2 && port.size() <= 6 && port[0] == ':' &&
                         port.find_first_not_of("0123456789", 1) == std::string_view::npos;
    if (port.empty() || is_port) return std::string(name);
  }
  return {};
}

Access::Access()
    : login_token_(random_hex(web_secret_bytes)),
      form_token_(random_hex(web_secret_bytes)),
      prefix_("/" + random_hex(16)),
      cookie_value_(random_hex(web_secret_bytes)) {}

std::string Access::inner_path(const std::string& path) const {
  if (!matches_web_secret(path.substr(0, prefix_.size() + 1), prefix_ + "/"))
    throw HttpError(401, "Open the login link that ql3 web printed when it started.");
  return path.substr(prefix_.size());
}

bool Access::has_session(const Request& request) const {
  char value[128] = {};
  return mg_get_cookie(request.cookies.c_str(), "ql3", value, sizeof value) > 0 &&
         matches_web_secret(value, cookie_value_);
}

Response Access::log_in(const Request& request) {
  Response response = redirect_to("./");
  if (has_session(request)) return response;
  if (!matches_web_secret(request.fields.find("token").value_or(""), login_token_) ||
      logged_in_.exchange(true)) {
    throw HttpError(401,
                    "This login link is wrong or was used already. Restart ql3 web for a new one.");
  }
  response.headers += fmt::format("Set-Cookie: ql3={}; Path={}/; HttpOnly; SameSite=Strict\r\n",
                                  cookie_value_, prefix_);
  return response;
}

void Access::require_session(const Request& request) const {
  if (!has_session(request))
    throw HttpError(401, "Open the login link that ql3 web printed when it started.");
}

void Access::require_own_form(const Request& request) const {
  if (request.origin != "http://" + request.host)
    throw HttpError(403, "The form came from another origin.");
  if (!matches_web_secret(request.fields.find("token").value_or(""), form_token_)) {
    throw HttpError(403, "The form token is wrong. Reload the page.");
  }
}

}  // namespace ql3::cli::web
