#include <filesystem>
#include <fstream>
#include <stdexcept>
#include <string>
#include <utility>
#include <vector>

#include <gtest/gtest.h>
#include <nlohmann/json.hpp>

#include "client/input/connection_string.hpp"
#include "client/input/libpq_settings.hpp"
#include "client/input/names.hpp"
#include "client/input/secrets.hpp"
#include "client/input/typed_text.hpp"
#include "client/store_error.hpp"

namespace ql3::input {
namespace {

using InputCases = std::vector<std::pair<std::string, std::string>>;

TEST(InputConnectionString, LeavesLibpqStringsUnchanged) {
  for (const char* dsn :
       {"", "host=db password=a\\ ", "password='a://b'", "service=app", "postgres://",
        "postgres://a:b?c#d@db/app", "postgresql://a:1,[::1]:2/app?ssl=true",
        "postgres://%2Ftmp%2Fa%40b/app", "postgres:///app?password=a+b&host=/tmp"}) {
    EXPECT_EQ(to_libpq_dsn(dsn), dsn);
  }
}

TEST(InputConnectionString, TranslatesWithoutWeakeningTls) {
  const InputCases cases = {
      {"jdbc:postgresql://db/app?ssl=true", "sslmode=verify-full"},
      {"jdbc:postgresql://db/app?ssl", "sslmode=verify-full"},
      {"jdbc:postgresql://db/app?password=a+b=&ApplicationName=x",
       "password=a%20b%3D&application_name=x"},
      {"ecto://db/app?ssl=true&sslmode=require", "sslmode=require"},
      {"ecto://db/app?sslmode=verify-ca&ssl=false", "sslmode=verify-ca"},
      {"postgresql+asyncpg://db/app?ssl=verify-ca", "sslmode=verify-ca"},
      {"postgres://db/app?sslmode=verify-full&ssl=true&pool=5", "sslmode=verify-full"},
      {"postgres://db/app?sslmode=verify-full&ssl=true", "sslmode=verify-full"},
      {"postgres://db/app?sslaccept=strict&sslmode=require", "sslmode=verify-full"},
      {"postgres://db/app?schema=x&channelBinding=require", "channel_binding=require"}};
  for (const auto& [typed, query] : cases) {
    EXPECT_EQ(to_libpq_dsn(typed), "postgresql://db/app?" + query) << typed;
  }
}

// The three clients are tested against the same cases. Only their messages differ.
TEST(InputConnectionString, ReadsUrlsAsTheClientsDo) {
  const auto root = std::filesystem::path(__FILE__).parent_path() / "../..";
  std::ifstream file(root / "clients/go/testdata/urls.json");
  for (const auto& each : nlohmann::json::parse(file)) {
    const std::string url = each["url"];
    if (each.contains("error")) {
      EXPECT_THROW(to_libpq_dsn(url), StoreError) << url;
      continue;
    }
    const auto settings = parse_with_libpq(to_libpq_dsn(url));
    if (!each.contains("query")) continue;
    const std::string query = each["query"];
    EXPECT_EQ(settings, parse_with_libpq("postgresql://app:secret@127.0.0.1/app" + query)) << url;
  }
}

TEST(InputConnectionString, NamesTheCauseButNotThePassword) {
  const InputCases cases = {
      {"postgres://app:a@hunter2@db/app", "percent-encoding"},
      {"postgres://app:hunter2/a@db/app", "percent-encoding"},
      {"postgres://app:a/b?hunter2=c@db/app", "percent-encoding"},
      {"postgres://db/app?password=a&hunter2=b", "percent-encoding"},
      {"postgres://db/app?schema=public?sslmode=require", "separate parameters with &"},
      {"postgres://db/app?sslidentity=hunter2", "sslidentity"},
      {"ecto://db/app?ssl=true&sslmode=disable", "sslmode"},
      {"postgres://db/app?sslmode=verify-full&sslmode=prefer", "sslmode"},
      {"postgres://app:hunter2@[::1/app", "IPv6"},
      {"mysql://app:hunter2@db/app", "\"mysql\""},
      {"jdbc:postgresql:app", "jdbc:"},
      {"app:hunter2@db/app?a=b", "postgresql://"},
      {"DATABASE_URL=postgres://app:hunter2@db/app", "DATABASE_URL"},
      {"\"postgres://app:hunter2@db/app", "quote"},
      {"\"\"", "quotes"},
      {"${DATABASE_URL}", "unexpanded"},
      {"Host=db;Password=hunter2", "semicolons"},
      {"password=a hunter2", "single quotes"},
      {"password='hunter2", "closing quote"},
      {"password=hunter2 sslmdoe=require", "sslmdoe"},
      {std::string(70'000, 'a'), "64 KiB"}};
  for (const auto& [typed, cause] : cases) {
    try {
      ADD_FAILURE() << "accepted as " << to_libpq_dsn(typed);
    } catch (const StoreError& error) {
      const std::string message = error.what();
      EXPECT_NE(message.find(cause), message.npos) << typed << ": " << message;
      EXPECT_EQ(message.find("hunter2"), message.npos) << message;
    }
  }
}

TEST(InputSecrets, RedactsOnlyTheSecret) {
  const InputCases cases = {
      {"no \"postgres://app:a@b/c@db/app\"", "no \"postgres://app:***@db/app\""},
      {"postgres://app:two words@db", "postgres://app:***@db"},
      {"postgres://app:cut_of is unknown", "postgres://app:*** is unknown"},
      {"PGPASSWORD = 'a\\' b' user=app", "PGPASSWORD = *** user=app"},
      {"file eyJhbGciOiJSUzI1NiJ9.e30.c2ln is missing", "file *** is missing"},
      {"http://db:80/a and http://[::1]:80 for a@b", "http://db:80/a and http://[::1]:80 for a@b"}};
  for (const auto& [message, redacted] : cases) EXPECT_EQ(redact_secrets(message), redacted);
}

TEST(InputNames, IgnoresCaseAndSeparatorsButNeverGuesses) {
  const std::string names[] = {"pg-boss", "a_b", "ab"};
  EXPECT_EQ(match_name(" PgBoss\r", names), "pg-boss");
  EXPECT_EQ(match_name("ab", names), "ab");
  EXPECT_EQ(match_name("pg-bos", names), std::nullopt);
  EXPECT_THROW(match_name("A-B", names), std::invalid_argument);
}

TEST(InputText, FindsInvisibleEdges) {
  EXPECT_EQ(describe_invisible_edge("a\u200b"), "ends with an invisible character (U+200B)");
  EXPECT_EQ(describe_invisible_edge("\ufeffa"), "begins with an invisible character (U+FEFF)");
  for (const char* visible : {"", "a b", "voil\u00e0", "\u2764\ufe0f"}) {
    EXPECT_EQ(describe_invisible_edge(visible), "") << visible;
  }
}

}  // namespace
}  // namespace ql3::input
