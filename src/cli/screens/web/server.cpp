#include "cli/screens/web/server.hpp"

#include <civetweb.h>
#include <fmt/format.h>

#include <future>

#include "cli/screens/web/access.hpp"

namespace ql3::cli::web {

namespace {

constexpr int request_body_max = 128 * 1024;
constexpr std::size_t query_string_max = 4096;

constexpr const char* protective_headers =
    "Content-Security-Policy: default-src 'none'; style-src 'self'; script-src 'self'; "
    "connect-src 'self'; form-action 'self'; frame-ancestors 'none'\r\n"
    "Cache-Control: no-store\r\n"
    "X-Content-Type-Options: nosniff\r\n"
    "Referrer-Policy: same-origin\r\n";

std::string text_or_empty(const char* text) { return text == nullptr ? "" : text; }

std::string read_http_body(mg_connection* connection, long long length) {
  if (length < 0) throw HttpError(411, "The request needs a Content-Length.");
  std::string body(static_cast<std::size_t>(length), '\0');
  if (mg_read(connection, body.data(), body.size()) != length)
    throw HttpError(400, "The request body is incomplete.");
  return body;
}

Request read_http_request(mg_connection* connection) {
  const mg_request_info& info = *mg_get_request_info(connection);
  const auto header = [&](const char* name) {
    return text_or_empty(mg_get_header(connection, name));
  };
  const std::string method = info.request_method;
  const std::string query = text_or_empty(info.query_string);
  if (info.content_length > request_body_max)
    throw HttpError(413, "The request body is larger than 128 KiB.");
  if (query.size() > query_string_max)
    throw HttpError(414, "The query string is longer than 4 KiB.");
  return {method,
          text_or_empty(info.local_uri),
          header("Host"),
          header("Origin"),
          header("Cookie"),
          Fields(method == "POST" ? read_http_body(connection, info.content_length) : query)};
}

int serve_http_request(mg_connection* connection) noexcept {
  const auto& handler =
      *static_cast<HttpServer::Handler*>(mg_get_request_info(connection)->user_data);
  Response response;
  try {
    const Request request = read_http_request(connection);
    // Debian builds CivetWeb with thread stacks of 100 KiB, which the overview can exhaust.
    response = std::async(std::launch::async, [&] { return handler(request); }).get();
  } catch (const HttpError& error) {
    response = {error.status, error.what(), {}, "text/plain"};
  } catch (const std::exception& error) {
    response = {500, error.what(), {}, "text/plain"};
  }
  const std::string text = fmt::format(
      "HTTP/1.1 {} {}\r\nContent-Type: {}; charset=utf-8\r\nContent-Length: {}\r\n"
      "Connection: close\r\n{}{}\r\n{}",
      response.status, mg_get_response_code_text(connection, response.status), response.type,
      response.body.size(), protective_headers, response.headers, response.body);
  mg_write(connection, text.data(), text.size());
  return response.status;
}

}  // namespace

HttpServer::HttpServer(const std::string& address, Handler handler)
    : handler_(std::move(handler)), host_(loopback_name(address)) {
  if (host_.empty() || host_ == address) {
    throw std::invalid_argument(
        "--listen must be a loopback address with a port, such as 127.0.0.1:9189; "
        "use an SSH tunnel for remote access");
  }
  const std::string port = address.substr(host_.size());
  if (host_ == "localhost") host_ = "127.0.0.1";
  const std::string listen = host_ + port;
  // Browsers open idle connections in advance, and each occupies a thread.
  const char* settings[] = {"listening_ports",    listen.c_str(), "num_threads", "12",
                            "request_timeout_ms", "5000",         nullptr};
  mg_callbacks callbacks{};
  callbacks.begin_request = serve_http_request;
  mg_init_library(0);
  context_ = mg_start(&callbacks, &handler_, settings);
  if (context_ == nullptr) {
    mg_exit_library();
    throw std::invalid_argument("could not listen on " + address +
                                "; choose another port with --listen");
  }
}

HttpServer::~HttpServer() {
  mg_stop(context_);
  mg_exit_library();
}

std::string HttpServer::url() const {
  mg_server_port port{};
  mg_get_server_ports(context_, 1, &port);
  return fmt::format("http://{}:{}", host_, port.port);
}

}  // namespace ql3::cli::web
