// Requests and responses, independent of the HTTP server.
#pragma once

#include <map>
#include <optional>
#include <stdexcept>
#include <string>
#include <string_view>
#include <vector>

namespace ql3::cli::web {

// Ends a request with this status and an explanation for the user.
struct HttpError : std::runtime_error {
  HttpError(int code, const std::string& message) : std::runtime_error(message), status(code) {}
  int status;
};

// The fields of a query string or form. An empty field counts as absent.
class Fields {
 public:
  explicit Fields(std::string_view encoded = {});

  std::vector<std::string> all(const std::string& name) const;
  std::optional<std::string> find(const std::string& name) const;
  std::string require(const std::string& name) const;

 private:
  std::map<std::string, std::vector<std::string>> values_;
};

struct Request {
  std::string method;
  std::string path;
  std::string host;
  std::string origin;
  std::string cookies;
  Fields fields;
};

struct Response {
  int status = 200;
  std::string body = {};
  std::string headers = {};  // complete lines
  std::string type = "text/html";
};

using QueryFields = std::map<std::string, std::string>;

std::string percent_encode(const std::string& text);
std::string percent_decode(std::string_view text);
std::string link_to(std::string path, const QueryFields& fields);
Response redirect_to(const std::string& link);

}  // namespace ql3::cli::web
