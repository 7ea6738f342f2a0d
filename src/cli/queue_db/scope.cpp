#include "cli/queue_db/scope.hpp"

#include <fmt/format.h>

#include "cli/queue_db/script.hpp"
#include "cli/base/remedy.hpp"
#include "cli/queue_db/remote.hpp"

namespace ql3::cli::watch {

namespace {

// An owner that is a member of the current role gains nothing from having its code run.
constexpr const char* owner_check_block = R"(DO $$
DECLARE
  lost constant text := relation FROM unnest({}::text[], {}::name[]) AS wanted (relation, owner)
    WHERE (SELECT pg_get_userbyid(relowner) = owner OR pg_has_role(relowner, current_user, 'USAGE')
             FROM pg_class WHERE oid = to_regclass(relation)) IS NOT TRUE LIMIT 1;
BEGIN
  IF lost IS NOT NULL THEN
    RAISE undefined_table USING MESSAGE =
      format('relation %s does not exist or has a new owner; {}', lost);
  END IF;
END $$;)";

}  // namespace

Scope::Scope(const SourceName& source) : Scope(shared(source)) { add(source); }

Scope Scope::shared(const SourceName& source) {
  Scope scope;
  scope.role_ = source.owner;
  scope.remedy_ = source.by_wrappers() ? "run " + stored_setup_command(source.kind)
                                       : restart_advice(Party::watcher, source.kind);
  scope.require(source.schema + ".ql3_watch_sources", source.owner);
  return scope;
}

// The owners are unknown until the source has been registered and described.
void Scope::require(const std::string& relation, const std::string& owner) {
  if (owner.empty()) return;
  relations_.push_back(without_escapes(relation));
  owners_.push_back(owner);
}

std::string Scope::script() const {
  if (relations_.empty()) return set_local_role(role_);
  return set_local_role(role_) +
         fmt::format(owner_check_block, array_literal(relations_), array_literal(owners_), remedy_);
}

std::string Scope::new_owner_query() const {
  return fmt::format(R"(
      SELECT relation, pg_get_userbyid(relowner)
        FROM unnest({}::text[], {}::name[]) AS known (relation, owner)
       CROSS JOIN parse_ident(relation) AS name
        JOIN pg_namespace AS n ON nspname = name[1]::name
        JOIN pg_class ON (relnamespace, relname) = (n.oid, name[2]::name)
       WHERE pg_get_userbyid(relowner) <> owner LIMIT 1)",
                     array_literal(relations_), array_literal(owners_));
}

}  // namespace ql3::cli::watch
