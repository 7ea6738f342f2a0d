#include "client/database/system_roots.hpp"

#include <cstdlib>

#include <libpq-fe.h>
#include <openssl/x509.h>
#include <unistd.h>

#include "client/input/libpq_settings.hpp"
#include "client/input/url_parameters.hpp"

namespace ql3 {

namespace {

std::string variable_or(const char* name, const char* otherwise) {
  const char* const value = std::getenv(name);
  return value != nullptr && *value != '\0' ? value : otherwise;
}

}  // namespace

std::optional<std::string> system_roots_file(const std::string& dsn) {
  if (PQlibVersion() >= 160000) return std::nullopt;
  if (input::effective_setting(dsn, "sslrootcert") != "system") return std::nullopt;

  const std::string mode = input::effective_setting(dsn, "sslmode");
  input::LibpqSettings typed = input::parse_with_libpq(dsn).value_or(input::LibpqSettings());
  const bool is_default =
      mode == "prefer" && typed["sslmode"].empty() && variable_or("PGSSLMODE", "").empty();
  if (mode != "verify-full" && !is_default) {
    input::reject_connection_string("sslrootcert=system requires sslmode=verify-full");
  }

  // This libpq reads no directory of certificates. If the file is missing, it does not connect.
  std::string file = variable_or("SSL_CERT_FILE", X509_get_default_cert_file());
  if (access(file.c_str(), R_OK) == 0) return file;
  return variable_or("SSL_CERT_DIR", X509_get_default_cert_dir()) + "/ca-certificates.crt";
}

}  // namespace ql3
