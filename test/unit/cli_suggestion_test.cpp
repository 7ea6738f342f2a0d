// Which connection strings a suggested command repeats.
#include <string>

#include <gtest/gtest.h>

#include "cli/oncall/wording.hpp"

namespace ql3::cli::oncall {
namespace {

std::string status_command_for(const std::string& dsn) {
  return command_line({{}, "status", {}}, dsn);
}

TEST(SuggestedCommand, OmitsAConnectionStringThatMayContainASecret) {
  for (const char* const dsn :
       {"host=db password=x", "host=db password \t\n= x", "dbname=compass password=x",
        "dbname=appPassword=x", "application_name=app;Pwd=x", "sslpassword=x", "scram_client_key=x",
        "oauth_client_secret=x", "options='-c app.credential=x'", "postgres://app:x@db/app",
        "postgres://db/app?password=x", "postgres://db/app?%70assword=x"}) {
    EXPECT_EQ(status_command_for(dsn), R"(ql3 status --dsn "$QL3_DSN")") << dsn;
  }
}

TEST(SuggestedCommand, RepeatsNamesThatOnlyResembleASecretParameter) {
  for (const std::string dsn :
       {"dbname=keycloak", "user=compass dbname=tokens", "host=/run/a1pwd_b port=5432",
        "postgres://secretary@db/stock_options?sslmode=require"}) {
    EXPECT_EQ(status_command_for(dsn), "ql3 status --dsn '" + dsn + "'");
  }
}

}  // namespace
}  // namespace ql3::cli::oncall
