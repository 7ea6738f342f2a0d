#include "pg/session/test_database.hpp"

#include <algorithm>

extern "C" {
#include "commands/dbcommands.h"
}

namespace ql3::pg {

namespace {

bool is_test_server = false;

constexpr std::string_view test_words[] = {"test", "tests", "testing", "testdb", "regression"};

// Any character outside ASCII counts as a letter, so that the result depends on no locale.
bool continues_word(char each) noexcept {
  return (each >= 'a' && each <= 'z') || (each >= 'A' && each <= 'Z') || IS_HIGHBIT_SET(each);
}

bool is_test_word(std::string_view word) noexcept {
  return std::any_of(std::begin(test_words), std::end(test_words), [&](std::string_view each) {
    return each.size() == word.size() && pg_strncasecmp(each.data(), word.data(), word.size()) == 0;
  });
}

// Whole words only: "latest" and "testimonials" are names of production databases.
bool is_named_for_tests(std::string_view name) noexcept {
  while (!name.empty()) {
    auto const length =
        static_cast<std::size_t>(std::find_if_not(name.begin(), name.end(), continues_word) - name.begin());
    if (is_test_word(name.substr(0, length))) return true;
    name.remove_prefix(std::min(length + 1, name.size()));
  }
  return false;
}

std::string_view own_database_name() {
  return call([] { return get_database_name(MyDatabaseId); });
}

}  // namespace

bool has_test_name() { return is_named_for_tests(own_database_name()); }

bool is_test_database() { return is_test_server && has_test_name(); }

void require_test_database(const char* what) {
  if (is_test_database()) return;
  std::string_view const name = own_database_name();
  // The name comes first, so that nobody is advised to change the setting of a production server.
  throw error(sqlstate::insufficient_privilege,
              (message_text<256>() << what << "() needs a test database, and " << quoted{name} << " is not one").view(),
              is_named_for_tests(name)
                  ? "If this server holds no production data, set ql3.testing = on in postgresql.conf, and reload. See "
                    "docs/5-extend/testing.md."
                  : "Check the URL that your tests use. The name of a test database has the word test or regression. "
                    "See docs/5-extend/testing.md.");
}

void define_testing_settings() {
  // Not PGC_SUSET: pg_dump and migrations carry the settings of a role or a database.
  DefineCustomBoolVariable("ql3.testing", "Enables the ql3_test functions in databases that are named for tests.",
                           "They let actions run again. Never turn this on in production.", &is_test_server, false,
                           PGC_SIGHUP, 0, nullptr, nullptr, nullptr);
}

}  // namespace ql3::pg
