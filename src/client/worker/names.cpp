#include "client/worker/names.hpp"

#include <algorithm>
#include <charconv>
#include <optional>

#include <arpa/inet.h>
#include <netinet/in.h>

namespace ql3 {

namespace {

constexpr std::size_t dns_name_max = 254;
constexpr std::size_t river_host_max = 60;

// In a pattern, '9' stands for a decimal digit and 'f' for a hexadecimal one.
bool fits_name_pattern(std::string_view text, std::string_view pattern) {
  return std::equal(text.begin(), text.end(), pattern.begin(), pattern.end(), [](char c, char p) {
    const bool digit = c >= '0' && c <= '9';
    if (p == '9') return digit;
    if (p == 'f') return digit || (c >= 'a' && c <= 'f');
    return c == p;
  });
}

bool is_plausible_host(const std::string& host) {
  if (host.empty() || host.size() > dns_name_max) return false;
  const bool plain = std::none_of(host.begin(), host.end(), [](unsigned char c) {
    return c <= ' ' || c == ':' || c == '=' || c == '/';
  });
  return plain || is_ip_address(host);
}

// River replaces the dots of the host name with underscores, truncates it, and appends the time in
// UTC. Older versions omit the microseconds.
std::optional<Worker> parse_river_id(std::string_view name) {
  for (const std::string_view pattern : {"_9999_99_99T99_99_99_999999", "_9999_99_99T99_99_99"}) {
    if (name.size() <= pattern.size()) continue;
    const std::size_t host_size = name.size() - pattern.size();
    if (!fits_name_pattern(name.substr(host_size), pattern)) continue;
    std::string time(name.substr(host_size + 1));
    const char* separator = "--::.";
    for (char& c : time) {
      if (c == '_') c = *separator++;
    }
    Worker worker;
    worker.host = name.substr(0, host_size);
    std::replace(worker.host.begin(), worker.host.end(), '_', '.');
    worker.host_truncated = host_size == river_host_max;
    worker.named_at = unix_time(time + "Z");
    return worker;
  }
  return std::nullopt;
}

Worker parse_host_and_pid(std::string_view name) {
  if (const std::size_t at = name.rfind('@'); at != std::string_view::npos) {
    name.remove_prefix(at + 1);
  }
  Worker worker;
  const std::size_t colon = name.rfind(':');
  if (colon != std::string_view::npos && !is_ip_address(std::string(name))) {
    int pid = 0;
    const char* const end = name.data() + name.size();
    const auto parsed = std::from_chars(name.data() + colon + 1, end, pid);
    if (parsed.ec == std::errc() && parsed.ptr == end && pid >= 0) {
      worker.pid = pid;
      worker.pid_is_from_name = true;
      name = name.substr(0, colon);
    }
  }
  if (name.starts_with('[') && name.ends_with(']')) name = name.substr(1, name.size() - 2);
  worker.host = name;
  return worker;
}

}  // namespace

Worker parse_worker_name(std::string_view name) {
  const std::optional<Worker> river = parse_river_id(name);
  const Worker worker = river ? *river : parse_host_and_pid(name);
  return is_plausible_host(worker.host) ? worker : Worker();
}

std::string normalized_id(std::string_view id) {
  constexpr std::string_view space = " \t\r\n";
  const std::size_t first = id.find_first_not_of(space);
  if (first == std::string_view::npos) return {};
  std::string result(id.substr(first, id.find_last_not_of(space) - first + 1));
  for (char& c : result) {
    if (c >= 'A' && c <= 'Z') c = static_cast<char>(c - 'A' + 'a');
  }
  return result;
}

std::string normalized_host(std::string_view host) {
  std::string name = normalized_id(host);
  if (name.ends_with('.')) name.pop_back();
  in6_addr address{};
  char text[INET6_ADDRSTRLEN] = {};
  if (inet_pton(AF_INET6, name.c_str(), &address) == 1 &&
      inet_ntop(AF_INET6, &address, text, sizeof text) != nullptr) {
    return text;
  }
  return name;
}

std::string namespace_number(const std::string& link) {
  constexpr std::string_view prefix = "pid:[";
  if (!link.starts_with(prefix) || !link.ends_with(']')) return link;
  return link.substr(prefix.size(), link.size() - prefix.size() - 1);
}

bool is_ip_address(const std::string& host) {
  in6_addr address{};
  return inet_pton(AF_INET, host.c_str(), &address) == 1 ||
         inet_pton(AF_INET6, host.c_str(), &address) == 1;
}

bool is_uuid(std::string_view id) {
  return fits_name_pattern(id, "ffffffff-ffff-ffff-ffff-ffffffffffff");
}

std::string short_host(const std::string& host) {
  return is_ip_address(host) ? host : host.substr(0, host.find('.'));
}

bool may_be_same_host(const std::string& one, const std::string& other) {
  return one == other || one == short_host(other) || other == short_host(one);
}

}  // namespace ql3
