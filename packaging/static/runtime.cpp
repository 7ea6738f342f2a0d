// What the static CLI provides for the libraries that are linked into it.

#include <cstdlib>
#include <initializer_list>

#include <openssl/ssl.h>
#include <unistd.h>

#include "stderr.h"

FILE* ql3_stderr = musl_stderr();

// libcurl's default CA file (parts/curl). Without one, it uses OpenSSL's default locations.
extern "C" const char* ql3_ca_file() {
  for (const char* file : {"/etc/ssl/certs/ca-certificates.crt",  // Debian, Alpine, distroless
                           "/etc/pki/tls/certs/ca-bundle.crt",    // Red Hat, Amazon Linux
                           "/etc/ssl/ca-bundle.pem",              // SUSE
                           "/etc/ssl/cert.pem"}) {                // OpenSSL's own default
    if (access(file, R_OK) == 0) return file;
  }
  return nullptr;
}

// Loads libpq's root certificates for sslrootcert=system (parts/libpq). OpenSSL's default locations
// are empty on Red Hat's systems and in distroless images.
extern "C" int ql3_load_system_roots(SSL_CTX* context) {
  if (SSL_CTX_set_default_verify_paths(context) != 1) return 0;
  // NOLINTNEXTLINE(concurrency-mt-unsafe): the environment does not change once threads run
  if (std::getenv("SSL_CERT_FILE") != nullptr || std::getenv("SSL_CERT_DIR") != nullptr) return 1;
  const char* const file = ql3_ca_file();
  return file == nullptr ? 1 : SSL_CTX_load_verify_locations(context, file, nullptr);
}
