#include "cli/screens/web/site.hpp"

#include "cli/routing/routing.hpp"
#include "cli/base/database_in_use.hpp"
#include "cli/base/readiness.hpp"
#include "cli/screens/web/screens.hpp"
#include "client/base/caches.hpp"
#include "client/store_error.hpp"

namespace ql3::cli::web {

namespace {

struct WebRoute {
  const char* method;
  const char* path;
  Page (*screen)(const Visit&);
};

constexpr WebRoute web_routes[] = {{"GET", "/", overview_screen},
                                   {"GET", "/jobs", jobs_screen},
                                   {"GET", "/workers", workers_screen},
                                   {"GET", "/job", job_screen},
                                   {"GET", "/dispatch", dispatch_screen},
                                   {"GET", "/search", search_screen},
                                   {"GET", "/dispatches", dispatches_screen},
                                   {"POST", "/confirm", confirm_action},
                                   {"POST", "/act", perform_action}};

constexpr const char* web_session_statement =
    "SELECT CURRENT_USER, pg_catalog.current_database(),"
    " pg_catalog.to_char(pg_catalog.statement_timestamp() AT TIME ZONE 'UTC', 'HH24:MI:SS'),"
    " pg_catalog.current_setting('transaction_read_only') = 'on',"
    " SESSION_USER, pg_catalog.pg_is_in_recovery()";

// Only a member of their owner sees the tables ql3_watch_*, and it may also change them.
bool may_operate(stores::JobStores& stores) {
  const char* const statement =
      "SELECT pg_catalog.has_function_privilege('ql3.ql3_requeue(text,text,text,text,boolean)', "
      "'EXECUTE')";
  return !stores.shared().empty() ||
         (stores.control() != nullptr && oncall::fetch(*stores.control(), statement).at(0).flag(0));
}

// Null if there is none. The option comes last, because it would not help against the others.
const char* obstacle_to_actions(const SiteOptions& options, const stores::JobStores& stores,
                                bool is_operator, bool is_read_only) {
  if (is_read_only) return "this server is a standby, or accepts no writes";
  if (!is_operator && stores.control() == nullptr) return "this login can read no queue";
  if (options.allow_actions) return is_operator ? nullptr : "actions need the operator profile";
  return is_operator ? "to make changes, restart ql3 web with --allow-actions"
                     : "actions need the operator profile, and ql3 web --allow-actions";
}

const WebRoute& find_web_route(const Request& request) {
  for (const WebRoute& route : web_routes) {
    if (request.path != route.path) continue;
    if (request.method == route.method) return route;
    throw HttpError(405, std::string("This address accepts only ") + route.method + ".");
  }
  throw HttpError(404, "This page does not exist.");
}

const char* http_error_title(int status) {
  if (status == 401) return "Login required";
  if (status == 404) return "Not found";
  return status == 504 ? "No response" : "Request rejected";
}

Page database_error_page(const StoreError& error, const Request& request) {
  std::string message = error.server().message.empty() ? error.what() : error.server().message;
  const auto page = [&](int status, const char* title) {
    return Page{"error", title, {{"message", message}}, status};
  };
  switch (error.code()) {
    case StoreCode::denied: return page(403, "Permission denied");
    case StoreCode::unknown_kind: return page(404, "Unknown kind");
    case StoreCode::bad_text:
    case StoreCode::invalid: return page(400, "Invalid request");
    case StoreCode::not_possible: return page(409, "Not possible now");
    default: break;
  }
  const bool watcher_stopped = watch::is_routed() && error.code() == StoreCode::unreachable;
  if (watcher_stopped) message = "Without a watcher, the jobs of dead workers are not requeued";
  if (request.path == "/act")
    message += ". The action may have been applied: check before you repeat it.";
  return page(503, watcher_stopped ? "ql3 watch is not running" : "The database is unavailable");
}

}  // namespace

Site::Site(SiteOptions options)
    : options_(std::move(options)),
      examiner_(*oncall::queue_facts(), findings::headline_options(5)) {
  try {
    oncall::queue_facts()->read([this](inspect::QueueReader& reader) {
      database_ =
          oncall::fetch(reader.connection(), "SELECT pg_catalog.current_database()").at(0)[0];
    });
  } catch (const StoreError&) {
    // The page must start during an outage, which it then reports.
  }
  options_.connection.read_write = false;
  Connection connection(options_.connection);
  auto stores = stores::JobStores::visible(connection);
  stores.kinds();
  if (stores.control() != nullptr) failed_checks(connection);
}

// ql3_ready compares the whole catalog, which is too slow for every refresh. Only a success is
// cached, because a failure may have been repaired.
std::vector<std::string> Site::failed_checks(Connection& connection) {
  const std::lock_guard lock(checks_mutex_);
  const auto now = std::chrono::steady_clock::now();
  if (now < checks_expire_ && !discards_caches()) return {};
  std::vector<std::string> failed;
  for (const ReadyCheck& check : ask_ready(connection, ReadyExtent::errors)) {
    // A halt has a finding of its own.
    if (!check.forbids(watch::is_routed() ? "recovery" : "") || check.name == "dispatch_halt")
      continue;
    const char* const server = watch::is_routed() ? "private server of ql3 watch: " : "";
    failed.push_back(check.name + ": " + server + check.detail);
  }
  if (failed.empty()) checks_expire_ = now + std::chrono::minutes(1);
  return failed;
}

Page Site::open_screen(const Request& request) {
  const WebRoute& route = find_web_route(request);
  const bool is_action = request.method == "POST";
  Connection connection(options_.connection);
  const oncall::Row session = oncall::fetch(connection, web_session_statement).at(0);
  const bool is_read_only = session.flag(3);
  oncall::queue_facts()->refresh();
  auto stores = stores::JobStores::visible(connection);
  const bool is_operator = may_operate(stores);
  if (is_action && is_read_only)
    throw HttpError(409, "This server is a standby or read-only. Connect to the primary.");
  if (is_action && !is_operator) throw HttpError(403, "Actions need the operator profile.");

  const char* const obstacle = obstacle_to_actions(options_, stores, is_operator, is_read_only);
  const bool can_act = obstacle == nullptr;
  Page page = route.screen({connection, stores, request.fields, options_.dsn, examiner_, can_act});
  page.values.emplace("session", Values{{"role", watch::is_routed() ? session[4] : session[0]},
                                        {"database", watch::is_routed() ? database_ : session[1]},
                                        {"place", place_in_use()},
                                        {"read_at", session[2]}});
  page.values.emplace("standby", session.flag(5));
  if (!can_act) page.values.emplace("read_only", obstacle);
  const bool shows_dispatches = page.name == "overview" || page.name.starts_with("dispatch");
  page.values.emplace("can_act", can_act);
  page.values.emplace("can_dispatch", can_act && shows_dispatches && stores.control() != nullptr &&
                                          !watch::is_routed() &&
                                          oncall::sees_dispatches(connection) &&
                                          oncall::operates_dispatches(connection));
  page.values.emplace("token", access_.form_token());
  if (request.path == "/" && stores.control() != nullptr) {
    const std::vector<std::string> checks = failed_checks(connection);
    page.values.emplace("failed_checks", ValueList(checks.begin(), checks.end()));
    if (!checks.empty()) page.values.erase("clear");
  }
  return page;
}

Page Site::screen_or_error(const Request& request) {
  try {
    return open_screen(request);
  } catch (const StoreError& error) {
    return database_error_page(error, request);
  }
}

// A reload or a double click submits a form again. That must not undo what was done in between.
Page Site::act_once(const Request& request, const std::string& form) {
  const std::lock_guard lock(results_mutex_);
  if (const auto earlier = results_.find(form); earlier != results_.end()) return earlier->second;
  Page page = screen_or_error(request);
  if (page.name == "confirm") return page;  // It asks for a correction, and has applied nothing.
  results_.emplace(form, page)
      .first->second.values.emplace(
          "repeated",
          "This form was submitted before, and was not applied again. This is what happened then.");
  return page;
}

Page Site::respond(const Request& request) {
  access_.require_session(request);
  find_web_route(request);
  if (request.method != "POST") return screen_or_error(request);
  access_.require_own_form(request);
  if (!options_.allow_actions)
    throw HttpError(403, "This page is read-only. Restart ql3 web with --allow-actions.");
  const std::optional<std::string> form = request.fields.find("form");
  return form && request.path == "/act" ? act_once(request, *form) : screen_or_error(request);
}

Response Site::handle(Request request) {
  // Another name that resolves to this machine is a DNS rebinding attempt.
  if (loopback_name(request.host).empty())
    throw HttpError(403, "The Host header must be localhost, 127.0.0.1 or [::1].");
  request.path = access_.inner_path(request.path);
  Page page;
  try {
    if (request.method == "GET" && request.path == "/style.css") return stylesheet();
    if (request.method == "GET" && request.path == "/refresh.js") return refresh_script();
    if (request.method == "GET" && request.path == "/login") return access_.log_in(request);
    page = respond(request);
  } catch (const HttpError& error) {
    return render(
        {"error", http_error_title(error.status), {{"message", error.what()}}, error.status});
  }
  page.values.emplace("refresh", request.path == "/" && !request.fields.find("still"));
  return render(std::move(page));
}

}  // namespace ql3::cli::web
