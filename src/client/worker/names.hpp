// Parses and compares the names that queues give their workers.
#pragma once

#include <string>
#include <string_view>

#include "client/worker/worker.hpp"

namespace ql3 {

// Understands HOST, HOST:PID, [IPV6]:PID, each of them after "APP@", and River's default client
// id. Sets host, pid, host_truncated and named_at; sets nothing for any other text.
Worker parse_worker_name(std::string_view name);

// In lower case and without a final dot; an IP address in its canonical form.
std::string normalized_host(std::string_view host);

// In lower case and without surrounding white space.
std::string normalized_id(std::string_view id);

// "pid:[4026531836]" becomes "4026531836". Other text is returned unchanged.
std::string namespace_number(const std::string& link);

bool is_ip_address(const std::string& host);
bool is_uuid(std::string_view id);

// The first label of a normalized name, or a whole IP address.
std::string short_host(const std::string& host);

// Whether two normalized names are equal, or one is the unqualified form of the other.
bool may_be_same_host(const std::string& one, const std::string& other);

}  // namespace ql3
