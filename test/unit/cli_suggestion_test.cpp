// Which connection strings a suggested command repeats.
#include <string>
#include <utility>

#include <gtest/gtest.h>

#include "cli/oncall/wording.hpp"

namespace ql3::cli::oncall {
namespace {

std::string status_command_for(const std::string& dsn) {
  return command_line({{}, "status", {}}, dsn);
}

TEST(SuggestedCommand, HasTheUrlWithoutItsSecrets) {
  for (const char* const dsn :
       {"host=db dbname=app password=x", "host=db dbname=app password \t\n= x",
        "sslpassword=x host=db dbname=app", "host=db dbname=app options='-c app.credential=x'",
        R"(host=db dbname=app options='-c app.credential=x\\ role=y')", "postgres://:x@db/app",
        "postgres://db/app?password=x", "postgres://db/app?%70assword=x", "\"ecto://db/app\"\n",
        "jdbc:postgresql://db/app?password=x"}) {
    EXPECT_EQ(status_command_for(dsn), "ql3 status --dsn postgresql://db/app") << dsn;
  }
}

TEST(SuggestedCommand, KeepsWhatSelectsOrVerifiesTheServer) {
  for (const auto& [dsn, shown] :
       {std::pair("postgres://app:x@db:6432/app?sslmode=verify-full",
                  "app@db:6432/app?sslmode=verify-full"),
        std::pair("postgres://app:x@a:1,[::1]:2/app", "app@/app?host=a%2C%3A%3A1&port=1%2C2"),
        std::pair("host=/run/db dbname='my app' password=x", "?dbname=my%20app&host=%2Frun%2Fdb"),
        std::pair("service=staging passfile=/etc/pass", "?passfile=%2Fetc%2Fpass&service=staging"),
        std::pair("host=db options='endpoint=one -c app.token=x'", "db?options=endpoint%3Done")}) {
    EXPECT_EQ(status_command_for(dsn),
              std::string("ql3 status --dsn 'postgresql://") + shown + "'");
  }
}

TEST(SuggestedCommand, HasAPlaceholderIfASecretMayBeMisplaced) {
  for (const char* const dsn : {"dbname=appPassword=x", "application_name=app;Pwd=x",
                                "postgres://app:12/x@db/app", "api_token=x"}) {
    EXPECT_EQ(status_command_for(dsn), "ql3 status --dsn URL") << dsn;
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
