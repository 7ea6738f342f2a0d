#include "cli/run/notify_relay.hpp"

#include <algorithm>
#include <array>
#include <cerrno>
#include <csignal>
#include <cstddef>
#include <cstdlib>
#include <cstring>
#include <optional>
#include <sstream>
#include <system_error>
#include <vector>

#include <fcntl.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

#include "cli/base/log.hpp"
#include "cli/run/processes.hpp"
#include "cli/run/system.hpp"
#include "client/claim_token.hpp"

namespace ql3::cli::wrapper {

namespace {

// systemd's limit for a message, and the kernel's for the descriptors that come with one.
constexpr std::size_t notification_bytes_max = 4096;
constexpr std::size_t notification_descriptors_max = 253;
// A worker that floods the socket must not keep the keeper from freezing it.
constexpr int notifications_per_turn = 64;

struct alignas(cmsghdr) NotificationControl {
  std::array<char,
             CMSG_SPACE(sizeof(ucred)) + CMSG_SPACE(sizeof(int) * notification_descriptors_max)>
      bytes{};
};

struct Notification {
  std::string text;
  std::vector<Descriptor> descriptors;  // for FDSTORE=1 and BARRIER=1
  pid_t sender = 0;
};

// An address that starts with @ is in the abstract namespace.
struct NotifyAddress {
  explicit NotifyAddress(const std::string& text) {
    const std::size_t length = text.copy(static_cast<char*>(raw.sun_path), sizeof raw.sun_path);
    if (text.starts_with('@')) raw.sun_path[0] = '\0';
    size = static_cast<socklen_t>(offsetof(sockaddr_un, sun_path) + length);
  }
  sockaddr_un raw{AF_UNIX, {}};
  socklen_t size = 0;
};

std::optional<Notification> receive_notification(const Descriptor& socket) {
  Notification received{std::string(notification_bytes_max, '\0'), {}};
  NotificationControl control;
  iovec data{received.text.data(), received.text.size()};
  msghdr message{};
  message.msg_iov = &data;
  message.msg_iovlen = 1;
  message.msg_control = control.bytes.data();
  message.msg_controllen = control.bytes.size();
  const ssize_t size = recvmsg(socket.number(), &message, MSG_DONTWAIT | MSG_CMSG_CLOEXEC);
  if (size < 0) return std::nullopt;
  received.text.resize((message.msg_flags & MSG_TRUNC) != 0 ? 0 : static_cast<std::size_t>(size));
  for (cmsghdr* part = CMSG_FIRSTHDR(&message); part != nullptr;
       part = CMSG_NXTHDR(&message, part)) {
    if (part->cmsg_type == SCM_CREDENTIALS) {
      ucred sender{};
      std::memcpy(&sender, CMSG_DATA(part), sizeof sender);
      received.sender = sender.pid;
    } else if (part->cmsg_type == SCM_RIGHTS) {
      std::vector<int> numbers((part->cmsg_len - CMSG_LEN(0)) / sizeof(int));
      std::memcpy(numbers.data(), CMSG_DATA(part), numbers.size() * sizeof(int));
      for (const int number : numbers) received.descriptors.emplace_back(number);
    }
  }
  return received;
}

// Without `address`, the socket is connected.
void send_notification(const Descriptor& socket, const std::string& address, Notification& sent) {
  if (sent.text.empty()) return;
  NotifyAddress to(address);
  NotificationControl control;
  iovec data{sent.text.data(), sent.text.size()};
  msghdr message{};
  message.msg_name = address.empty() ? nullptr : &to.raw;
  message.msg_namelen = address.empty() ? 0 : to.size;
  message.msg_iov = &data;
  message.msg_iovlen = 1;
  if (!sent.descriptors.empty()) {
    std::vector<int> numbers(sent.descriptors.size());
    std::ranges::transform(sent.descriptors, numbers.begin(), &Descriptor::number);
    const auto bytes = static_cast<socklen_t>(numbers.size() * sizeof(int));
    cmsghdr header{};
    header.cmsg_level = SOL_SOCKET;
    header.cmsg_type = SCM_RIGHTS;
    header.cmsg_len = static_cast<socklen_t>(CMSG_LEN(bytes));
    std::memcpy(control.bytes.data(), &header, sizeof header);
    std::memcpy(&control.bytes.at(CMSG_LEN(0)), numbers.data(), bytes);
    message.msg_control = control.bytes.data();
    message.msg_controllen = static_cast<socklen_t>(CMSG_SPACE(bytes));
  }
  sendmsg(socket.number(), &message, MSG_NOSIGNAL);
}

// If the worker became the unit's main process, systemd would kill the wrapper before it could
// record the worker's exit.
std::string without_main_pid(const std::string& text) {
  if (!text.contains("MAINPID")) return text;
  std::string kept;
  std::istringstream lines(text);
  for (std::string line; std::getline(lines, line);) {
    if (!line.starts_with("MAINPID")) kept += line + "\n";
  }
  return kept;
}

// Any process of the host can send to the socket.
bool is_own_descendant(pid_t process) {
  const std::string self = std::to_string(getpid());
  if (own_proc_entry() != self) return false;
  std::optional<ProcessEntry> entry = read_proc_entry(std::to_string(process));
  while (entry && entry->parent != self) entry = read_proc_entry(entry->parent);
  return entry.has_value();
}

// Its sends wait for a receiver that is busy, but not for one that hangs.
Descriptor patient_datagram_socket(int number) {
  Descriptor socket(checked(number, "socket"));
  const timeval patience{0, 200'000};
  checked(setsockopt(number, SOL_SOCKET, SO_SNDTIMEO, &patience, sizeof patience), "setsockopt");
  return socket;
}

}  // namespace

NotifyRelay::NotifyRelay() {
  const char* const manager = std::getenv("NOTIFY_SOCKET");
  if (manager == nullptr || (*manager != '/' && *manager != '@')) return;
  manager_ = manager;
  try {
    to_manager_ = patient_datagram_socket(socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0));
    std::array<int, 2> pair{};
    checked(socketpair(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0, pair.data()), "socketpair");
    from_keeper_ = Descriptor(pair[0]);
    to_outer_ = patient_datagram_socket(pair[1]);
    checked(fcntl(from_keeper_.number(), F_SETOWN, getpid()), "fcntl(F_SETOWN)");
    checked(fcntl(from_keeper_.number(), F_SETFL, O_ASYNC), "fcntl(O_ASYNC)");
    listen();
  } catch (const std::system_error& error) {
    from_worker_.close();
    log::warn("cannot relay the worker's notifications, so its unit needs NotifyAccess=all: {}",
              error.what());
  }
}

// A file comes first, because some libraries, such as Sidekiq's, know no abstract addresses. A unit
// with ProtectSystem=strict may have no writable directory.
void NotifyRelay::listen() {
  from_worker_ = Descriptor(checked(socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0), "socket"));
  const int on = 1;
  checked(setsockopt(from_worker_.number(), SOL_SOCKET, SO_PASSCRED, &on, sizeof on), "setsockopt");
  const std::string name = "notify-" + random_hex(8);
  for (const std::string& address : {"/tmp/ql3-" + name, "/dev/shm/ql3-" + name, "@ql3-" + name}) {
    const NotifyAddress own(address);
    if (bind(from_worker_.number(), reinterpret_cast<const sockaddr*>(&own.raw), own.size) != 0)
      continue;
    // Like systemd's own socket, because the worker may switch to another user.
    if (address.starts_with('/')) chmod(address.c_str(), 0666);
    address_ = address;
    return;
  }
  throw std::system_error(errno, std::generic_category(), "bind");
}

void NotifyRelay::relay_in_keeper(pid_t command) const {
  for (int count = 0; from_worker_.open() && count < notifications_per_turn; ++count) {
    std::optional<Notification> received = receive_notification(from_worker_);
    if (!received) return;
    received->text = without_main_pid(received->text);
    if (received->sender == command) {
      send_notification(to_outer_, "", *received);
    } else if (is_own_descendant(received->sender)) {
      send_notification(to_manager_, manager_, *received);
    }
  }
}

void NotifyRelay::relay_in_outer() const {
  if (!from_keeper_.open()) return;
  while (std::optional<Notification> received = receive_notification(from_keeper_)) {
    send_notification(to_manager_, manager_, *received);
  }
}

void NotifyRelay::remove_socket() const {
  if (address_.starts_with('/')) unlink(address_.c_str());
}

}  // namespace ql3::cli::wrapper
