#include "pg/ready/setting_remedy.hpp"

#include "pg/server/long_text.hpp"
#include "pg/server/statement.hpp"
#include "pg/session/granted_kinds.hpp"
#include "pg/session/separate_role.hpp"

namespace ql3::pg {

namespace {

enum origin_column : int { origin_source = 1, origin_command, origin_needs_new_session };

constinit statement select_origin{R"sql(
  SELECT source,
         CASE source WHEN 'global' THEN 'ALTER ROLE ALL'
                     WHEN 'database' THEN format('ALTER DATABASE %I', current_database())
                     WHEN 'user' THEN format('ALTER ROLE %I', session_user)
                     WHEN 'database user' THEN format('ALTER ROLE %I IN DATABASE %I', session_user, current_database())
         END,
         context = 'backend'
    FROM pg_settings WHERE name = $1
)sql",
                                  TEXTOID};

}  // namespace

std::string_view setting_remedy(std::string_view setting, std::string_view value, changed_for whom) {
  rows const origin = select_origin.run(params().text(setting));
  std::string_view const source = origin.text(0, origin_source);
  long_text remedy;
  if (source == "client" || source == "session") {
    remedy << (source == "client" ? "The connection's options set it, as PGOPTIONS does." : "This session has set it.")
           << " Call ql3 on a connection that does not set " << setting << ".";
  } else if (whom == changed_for::callers_only) {
    // A member of another role could not call ql3, or would get far more than that needs.
    if (granted_kinds(runtime).any() && !call([] { return superuser(); })) return separate_role_remedy(setting, value);
    remedy << "Run ql3 ready as the role that claims jobs or dispatches, which has the profile runtime. It prints the "
              "remedy for that role.";
  } else if (source == "command line") {
    remedy << "The server's command line sets it. Change it there to -c " << setting << "=" << value
           << ", and restart the server.";
  } else if (std::optional<std::string_view> const command = origin.maybe_text(0, origin_command)) {
    remedy << "As a superuser, run " << *command << " SET " << setting << " = " << value << ". Then reconnect.";
  } else {
    remedy << "As a superuser, run ALTER SYSTEM SET " << setting << " = " << value
           << ". Then run SELECT pg_reload_conf()"
           << (origin.boolean(0, origin_needs_new_session) ? ", and reconnect." : ".");
  }
  return remedy.view();
}

bool is_set_for_this_login(std::string_view setting) {
  rows const origin = select_origin.run(params().text(setting));
  std::string_view const source = origin.text(0, origin_source);
  return source == "user" || source == "database user" || source == "client" || source == "session";
}

}  // namespace ql3::pg
