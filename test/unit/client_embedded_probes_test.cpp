// The built-in probes as embedders use them, without a database.
#include <string>
#include <thread>

#include <arpa/inet.h>
#include <fmt/format.h>
#include <gtest/gtest.h>
#include <sys/socket.h>
#include <unistd.h>

#include "client/base/process.hpp"
#include "client/kubernetes_probe.hpp"
#include "client/evidence/process/procfs.hpp"
#include "client/process_probe.hpp"

namespace ql3 {
namespace {

Verdict embedded_verdict(Probe& probe, const std::string& columns) {
  Target target;
  target.source = columns;
  return probe.judge(target, {{}, std::chrono::seconds(30)}).verdict;
}

// Sends the same body in response to every request.
class FixedResponseServer {
 public:
  explicit FixedResponseServer(const std::string& body) {
    address_.sin_family = AF_INET;
    address_.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    socklen_t size = sizeof address_;
    auto* const generic = reinterpret_cast<sockaddr*>(&address_);
    EXPECT_EQ(bind(listener_.number(), generic, size), 0);
    EXPECT_EQ(listen(listener_.number(), 8), 0);
    EXPECT_EQ(getsockname(listener_.number(), generic, &size), 0);
    thread_ = std::jthread([this, response = fmt::format("HTTP/1.0 200 OK\r\n\r\n{}", body)] {
      for (;;) {
        const Descriptor client(accept(listener_.number(), nullptr, nullptr));
        if (!client.open()) return;
        char request[4096];
        if (recv(client.number(), request, sizeof request, 0) <= 0) continue;
        send(client.number(), response.data(), response.size(), MSG_NOSIGNAL);
      }
    });
  }
  ~FixedResponseServer() { ::shutdown(listener_.number(), SHUT_RDWR); }

  std::string url() const { return fmt::format("http://127.0.0.1:{}", ntohs(address_.sin_port)); }

 private:
  const Descriptor listener_{socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0)};
  sockaddr_in address_{};
  std::jthread thread_;
};

TEST(EmbeddedProbes, Process) {
  const auto columns = [](const std::string& host, int pid) {
    return fmt::format(R"({{"host":"{}","pid":{},"started_at":"2100-01-01T00:00:00Z"}})", host,
                       pid);
  };
  ProcessProbe probe(true);
  EXPECT_EQ(embedded_verdict(probe, columns(read_host_name(), getpid())), Verdict::running);
  EXPECT_EQ(embedded_verdict(probe, columns(read_host_name(), 4194303)), Verdict::not_running);
  EXPECT_EQ(embedded_verdict(probe, columns(read_host_name(), 4194305)), Verdict::unknown);
  EXPECT_EQ(embedded_verdict(probe, columns("elsewhere.example", 4194303)), Verdict::unknown);
}

TEST(EmbeddedProbes, Kubernetes) {
  const FixedResponseServer server(R"({"kind":"PodList","items":[
    {"metadata":{"name":"failed"},"status":{"phase":"Failed"}},
    {"metadata":{"name":"alive"},"status":{"phase":"Running","containerStatuses":[
      {"name":"app","state":{"running":{"startedAt":"2020-01-01T00:00:00Z"}}}]}}]})");
  KubernetesProbe probe({"jobs", "", server.url(), "", ""});
  EXPECT_EQ(embedded_verdict(probe, R"({"pod":"alive"})"), Verdict::running);
  EXPECT_EQ(embedded_verdict(probe, R"({"pod":"failed"})"), Verdict::not_running);
  EXPECT_EQ(embedded_verdict(probe, R"({"pod":"missing"})"), Verdict::unknown);
}

}  // namespace
}  // namespace ql3
