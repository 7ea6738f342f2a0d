#include "client/input/secrets.hpp"

#include <algorithm>
#include <vector>

#include "client/input/typed_text.hpp"

namespace ql3::input {

namespace {

// Marks the secret bytes of a message.
class SecretMask {
 public:
  explicit SecretMask(std::string_view message)
      : message_(message), lower_(lower_case(message)), hidden_(message.size()) {}

  void hide_url_passwords() {
    for (std::size_t at = lower_.find("://"); at != lower_.npos; at = lower_.find("://", at)) {
      at = lower_.find_first_of(":/[ ", at + 3);
      if (at == lower_.npos || lower_[at] != ':') continue;
      const std::size_t start = at + 1;
      at = word_end(start);
      const std::string_view rest = message_.substr(start, at - start);
      if (const std::size_t at_sign = rest.rfind('@'); at_sign != rest.npos) {
        hide(start, start + at_sign);
      } else if (!starts_with_port(rest)) {
        // The password contains a space, or the message was cut before the '@'.
        at = std::min(lower_.find('@', at), lower_.size());
        hide(start, at == lower_.size() ? word_end(start) : at);
      }
    }
  }

  void hide_values_of(std::string_view key) {
    for (std::size_t at = lower_.find(key); at != lower_.npos; at = lower_.find(key, at)) {
      at = lower_.find_first_not_of(' ', at + key.size());
      if (at == lower_.npos || lower_[at] != '=') continue;
      const std::size_t start = lower_.find_first_not_of(' ', at + 1);
      if (start == lower_.npos) return;
      at = value_end(start);
      hide(start, at);
    }
  }

  // A JSON Web Token begins with {" in base64.
  void hide_web_tokens() {
    for (std::size_t at = message_.find("eyJ"); at != lower_.npos; at = message_.find("eyJ", at)) {
      const std::size_t start = at;
      at = std::min(lower_.find_first_not_of("abcdefghijklmnopqrstuvwxyz0123456789-_.", start),
                    lower_.size());
      if (at - start >= 20) hide(start, at);
    }
  }

  std::string apply() const {
    std::string redacted;
    for (std::size_t at = 0; at < message_.size(); ++at) {
      if (!hidden_[at]) {
        redacted += message_[at];
      } else if (at == 0 || !hidden_[at - 1]) {
        redacted += "***";
      }
    }
    return redacted;
  }

 private:
  static bool starts_with_port(std::string_view text) {
    const std::string_view port = text.substr(0, text.find_first_of("/?\"',:;)"));
    return port.size() <= 5 && port.find_first_not_of("0123456789") == port.npos;
  }

  std::size_t word_end(std::size_t start) const {
    return std::min(lower_.find_first_of(" \n", start), lower_.size());
  }

  std::size_t value_end(std::size_t start) const {
    const bool is_quoted = lower_[start] == '\'' || lower_[start] == '"';
    for (std::size_t at = is_quoted ? start + 1 : start; at < lower_.size(); ++at) {
      if (lower_[at] == (is_quoted ? lower_[start] : ' ')) return is_quoted ? at + 1 : at;
      if (lower_[at] == '\\') ++at;
    }
    return lower_.size();
  }

  void hide(std::size_t start, std::size_t end) {
    for (std::size_t at = start; at < end; ++at) hidden_[at] = true;
  }

  std::string_view message_;
  std::string lower_;
  std::vector<bool> hidden_;
};

}  // namespace

std::string redact_secrets(std::string_view message) {
  const auto contains = [message](const char* part) { return message.find(part) != message.npos; };
  // The supervisor logs a line for each job, and nearly all of them end here.
  if (!contains("=") && !contains("://") && !contains("eyJ")) return std::string(message);
  SecretMask mask(message);
  mask.hide_url_passwords();
  for (const char* key : {"password", "passwd", "pwd", "token", "secret", "api_key"}) {
    mask.hide_values_of(key);
  }
  mask.hide_web_tokens();
  return mask.apply();
}

}  // namespace ql3::input
