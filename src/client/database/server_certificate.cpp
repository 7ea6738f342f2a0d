#include "client/database/server_certificate.hpp"

#include <iterator>
#include <memory>

#include <libpq-fe.h>
#include <openssl/ssl.h>
#include <poll.h>

#include "client/clock.hpp"

namespace ql3 {

bool certificate_has_expired(std::vector<const char*> names, std::vector<const char*> values) {
  // What lies in the home directory would be used otherwise.
  constexpr const char* nowhere = "/dev/null/none";
  constexpr const char* unchecked[] = {"sslmode", "require",    "sslrootcert", nowhere, "sslcert",
                                       nowhere,   "gssencmode", "disable",     nullptr, nullptr};
  names.pop_back();
  values.pop_back();
  for (std::size_t at = 0; at < std::size(unchecked); at += 2) {
    names.push_back(unchecked[at]);
    values.push_back(unchecked[at + 1]);
  }
  const std::unique_ptr<PGconn, decltype(&PQfinish)> link(
      PQconnectStartParams(names.data(), values.data(), 1), PQfinish);
  const Clock::Time until = BootClock::now() + std::chrono::seconds(5);
  PostgresPollingStatusType next = PGRES_POLLING_WRITING;
  while (PQstatus(link.get()) != CONNECTION_MADE || PQsslInUse(link.get()) == 0) {
    if (next != PGRES_POLLING_WRITING && next != PGRES_POLLING_READING) return false;
    if (BootClock::now() >= until) return false;
    const short event = next == PGRES_POLLING_READING ? POLLIN : POLLOUT;
    pollfd ready{PQsocket(link.get()), event, 0};
    if (poll(&ready, 1, 1000) > 0) next = PQconnectPoll(link.get());
  }
  const std::unique_ptr<X509, decltype(&X509_free)> certificate(
      SSL_get_peer_certificate(static_cast<SSL*>(PQsslStruct(link.get(), "OpenSSL"))), X509_free);
  return certificate && X509_cmp_current_time(X509_get0_notAfter(certificate.get())) < 0;
}

}  // namespace ql3
