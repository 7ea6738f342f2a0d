// A read-only client of the Kubernetes API.
#pragma once

#include <atomic>
#include <functional>
#include <stop_token>
#include <string>

#include <nlohmann/json_fwd.hpp>

#include "client/evidence/kubernetes/facts.hpp"
#include "client/probe/exchange.hpp"

namespace ql3::kube {

// With an empty `server`, empty fields default to what Kubernetes provides to every pod.
struct Access {
  std::string server;
  std::string ca_file;
  std::string token_file;
};

// Whether this process runs in a pod that has a service account token.
bool runs_in_pod();
// The namespace of that service account, or an empty string.
std::string own_namespace();

// Thread rule: any thread.
class Api {
 public:
  struct Reply {
    std::string error;  // empty on success
    long status = 0;
    std::string version;  // the resourceVersion of a list

    bool forbidden() const { return status == 403; }
    bool not_found() const { return status == 404; }
  };
  using Visitor = std::function<void(const nlohmann::json&)>;

  // Throws std::invalid_argument if there is no server or a file cannot be read.
  explicit Api(Access access);

  // Paths begin with a slash. A `query` is empty or begins with '&'.
  Reply get(const std::string& path, const char* kind, const Visitor& visit, Clock::Length timeout,
            const std::stop_token& stop);
  // Visits each item of a consistent list. `timeout` applies to each request.
  Reply list(const std::string& path, const std::string& query, const char* kind,
             const Visitor& visit, Clock::Length timeout, const std::stop_token& stop);
  // Visits each event after `version` until the server ends the watch.
  Reply watch(const std::string& path, const std::string& version, const Visitor& visit,
              const std::stop_token& stop);

  // Identifies the cluster by its CA, because the address of the server is the same in many.
  const std::string& fingerprint() const { return fingerprint_; }
  // A lower bound on how far the server's clock is ahead of this host's; not negative.
  Duration clock_lead() const { return clock_lead_; }

 private:
  HttpAnswer request(const std::string& path, Clock::Length timeout, const std::stop_token& stop,
                     const std::function<void(std::string&)>& hear = {});

  Access access_;
  std::string fingerprint_;
  std::atomic<Duration> clock_lead_{};
};

}  // namespace ql3::kube
