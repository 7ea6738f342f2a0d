#include "pg/session/separate_role.hpp"

#include "pg/server/long_text.hpp"

namespace ql3::pg {

std::string_view separate_role_remedy(std::string_view setting, std::string_view value) {
  char* const login = call([] { return GetUserNameFromId(GetSessionUserId(), false); });
  std::string_view const parent = call([&] { return quote_identifier(login); });
  // A prefix, because the server cuts a long name at its end.
  std::string_view const separate = call([&] { return quote_identifier(psprintf("ql3_%s", login)); });
  // Where transactions are read-only by default, the superuser's are too.
  bool const needs_block = setting == "default_transaction_read_only";
  long_text remedy;
  remedy << "Call ql3 as a separate role, so that the application keeps its setting. As a superuser, run "
         << (needs_block ? "BEGIN READ WRITE; " : "") << "CREATE ROLE " << separate << " LOGIN IN ROLE " << parent
         << "; ALTER ROLE " << separate << " SET " << setting << " = " << value << (needs_block ? "; COMMIT" : "")
         << ". Then give that role a password, and connect as it.";
  return remedy.view();
}

}  // namespace ql3::pg
