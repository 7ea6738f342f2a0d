// What the static CLI provides for the libraries that are linked into it.

#include <initializer_list>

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
