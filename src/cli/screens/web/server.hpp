// The HTTP server. It serves no files: every request goes to the handler.
#pragma once

#include <functional>

#include "cli/screens/web/http.hpp"

struct mg_context;

namespace ql3::cli::web {

class HttpServer {
 public:
  // Called on several threads at once.
  using Handler = std::function<Response(const Request&)>;

  // std::invalid_argument unless `address` is a free loopback HOST:PORT.
  HttpServer(const std::string& address, Handler handler);
  ~HttpServer();
  HttpServer(const HttpServer&) = delete;
  HttpServer& operator=(const HttpServer&) = delete;

  std::string url() const;

 private:
  Handler handler_;
  std::string host_;
  mg_context* context_ = nullptr;
};

}  // namespace ql3::cli::web
