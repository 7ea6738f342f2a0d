#include "pg/ready/privilege_faults.hpp"

#include <algorithm>

#include "pg/ready/catalog_scan.hpp"
#include "pg/ready/form_text.hpp"
#include "pg/ready/secured_objects.hpp"
#include "pg/server/extension.hpp"
#include "pg/server/long_text.hpp"
#include "pg/table/table.hpp"

namespace ql3::pg {

namespace {

constinit statement select_profiles{"SELECT role, role_name, profile FROM ql3.granted_profiles"};
constinit statement select_profile_rights{"SELECT profile, privilege, object, id FROM ql3.profile_rights()"};

struct granted_profile {
  Oid role;
  const char* recorded_name;
  std::string_view profile;
};

struct profile_right {
  std::string_view profile;
  AclMode mode;
  const char* text;  // the privilege and its object
  Oid id;
};

struct privilege_word {
  AclMode mode;
  const char* word;
};

constexpr privilege_word privilege_words[] = {
    {ACL_INSERT, "INSERT"},     {ACL_SELECT, "SELECT"},         {ACL_UPDATE, "UPDATE"},   {ACL_DELETE, "DELETE"},
    {ACL_TRUNCATE, "TRUNCATE"}, {ACL_REFERENCES, "REFERENCES"}, {ACL_TRIGGER, "TRIGGER"}, {ACL_EXECUTE, "EXECUTE"},
    {ACL_USAGE, "USAGE"},       {ACL_CREATE, "CREATE"},
#ifdef ACL_MAINTAIN
    {ACL_MAINTAIN, "MAINTAIN"},
#endif
};

AclMode mode_of_word(std::string_view word) noexcept {
  const auto* const found = std::ranges::find(privilege_words, word, &privilege_word::word);
  return found == std::end(privilege_words) ? ACL_NO_RIGHTS : found->mode;
}

AclMode privileges_of(std::span<const AclItem> items, Oid role) noexcept {
  AclMode all = ACL_NO_RIGHTS;
  for (const AclItem& item : items)
    if (item.ai_grantee == role) all |= ACLITEM_GET_PRIVS(item);
  return all;
}

// All methods run inside a leaf.
struct privilege_comparison {
  std::span<const secured_object> objects;
  std::span<const granted_profile> profiles;  // ordered by role
  std::span<const profile_right> rights;
  List* faults = NIL;

  void note(privilege_fault_kind kind, const char* detail, const char* revocation = "") {
    faults = list_with(faults, privilege_fault{kind, detail, revocation});
  }

  AclMode given_to(Oid role, const secured_object& object) const {
    AclMode given = ACL_NO_RIGHTS;
    if (object.is_column) return given;
    for (const granted_profile& granted : std::ranges::equal_range(profiles, role, {}, &granted_profile::role))
      for (const profile_right& right : rights)
        if (right.id == object.id && right.profile == granted.profile) given |= right.mode;
    return given;
  }

  void find_excess(const secured_object& object, const AclItem& item) {
    if (item.ai_grantee == object.owner) return;
    AclMode const given = given_to(item.ai_grantee, object);
    for (const auto& [mode, word] : privilege_words) {
      bool const is_given = (given & mode) != 0;
      bool const is_grantable = (ACLITEM_GET_GOPTIONS(item) & mode) != 0;
      if ((ACLITEM_GET_PRIVS(item) & mode) == 0 || (is_given && !is_grantable)) continue;
      bool const is_public = item.ai_grantee == ACL_ID_PUBLIC;
      const char* const role = is_public ? "PUBLIC" : role_text(item.ai_grantee);
      note((object.read_only & mode) != 0 ? privilege_fault_kind::excess_to_read : privilege_fault_kind::excess,
           psprintf("%s has %s on %s%s", role, word, object.name, is_grantable ? " and may grant it" : ""),
           psprintf("REVOKE %s%s %s FROM %s%s;", is_given ? "GRANT OPTION FOR " : "", word, object.target,
                    is_public ? role : quote_identifier(role), is_grantable ? " CASCADE" : ""));
    }
  }

  void find_missing_of_owner(const secured_object& object) {
    AclMode const missing =
        privileges_of(object.by_default, object.owner) & ~privileges_of(object.granted, object.owner);
    for (const auto& [mode, word] : privilege_words)
      if ((missing & mode) != 0)
        note(privilege_fault_kind::missing, psprintf("the owner lacks %s on %s", word, object.name));
  }

  bool has_right(Oid role, const profile_right& right) const {
    return std::ranges::any_of(objects, [&](const secured_object& object) {
      return object.id == right.id && !object.is_column && (privileges_of(object.granted, role) & right.mode) != 0;
    });
  }

  void find_missing_of(const granted_profile& granted, const char* role) {
    const char* first = nullptr;
    int count = 0;
    for (const profile_right& right : rights) {
      if (right.profile != granted.profile || has_right(granted.role, right)) continue;
      if (count++ == 0 || strcmp(right.text, first) < 0) first = right.text;
    }
    if (count == 0) return;
    // A superuser has the privileges of every role, but relies on none.
    Oid const caller = GetOuterUserId();
    bool const is_callers =
        caller == granted.role || (!superuser_arg(caller) && has_privs_of_role(caller, granted.role));
    note(is_callers ? privilege_fault_kind::missing : privilege_fault_kind::missing_to_other,
         psprintf("%s (%s) lacks %s%s", role, granted.profile.data(), first,
                  count > 1 ? psprintf(" and %d more", count - 1) : ""));
  }

  void compare() {
    for (const secured_object& object : objects) {
      CHECK_FOR_INTERRUPTS();
      for (const AclItem& item : object.granted) find_excess(object, item);
      find_missing_of_owner(object);
    }
    for (const granted_profile& granted : profiles) {
      CHECK_FOR_INTERRUPTS();
      const char* const role = GetUserNameFromId(granted.role, true);
      if (role == nullptr) {
        note(privilege_fault_kind::lost_role,
             psprintf("%s (%s) is not here", granted.recorded_name, granted.profile.data()));
        continue;
      }
      if (strcmp(role, granted.recorded_name) != 0)
        note(privilege_fault_kind::lost_role,
             psprintf("%s (%s) was called %s then", role, granted.profile.data(), granted.recorded_name));
      find_missing_of(granted, role);
    }
  }
};

std::span<const granted_profile> read_granted_profiles() {
  rows const found = select_profiles.run(params(), 0, sight::stable);
  List* all = NIL;
  for (int at = 0; at < found.size(); ++at) {
    granted_profile const row{DatumGetObjectId(found.datum(at, 1, OIDOID)), keep_text(found.text(at, 2)).data(),
                              keep_text(found.text(at, 3))};
    all = call([&] { return list_with(all, row); });
  }
  std::span<granted_profile> const profiles = call([&] { return array_of<granted_profile>(all); });
  std::ranges::sort(profiles, {}, &granted_profile::role);
  return profiles;
}

List* read_profile_rights() {
  rows const found = select_profile_rights.run(params(), 0, sight::stable);
  List* all = NIL;
  for (int at = 0; at < found.size(); ++at) {
    std::string_view const word = found.text(at, 2);
    profile_right const row{keep_text(found.text(at, 1)), mode_of_word(word),
                            (long_text() << word << " on " << found.text(at, 3)).view().data(),
                            DatumGetObjectId(found.datum(at, 4, OIDOID))};
    all = call([&] { return list_with(all, row); });
  }
  return all;
}

// The functions of a dispatch belong to the profile runtime, and no profile writes to its tables. So that scope needs
// no list of all profiles' privileges. REQUIRES: inside a leaf.
List* dispatch_rights(std::span<const secured_object> objects) {
  List* all = NIL;
  for (const secured_object& object : objects)
    if (object.catalog == ProcedureRelationId)
      all = list_with(all, profile_right{"runtime", ACL_EXECUTE, psprintf("EXECUTE on %s", object.name), object.id});
  return all;
}

}  // namespace

std::span<const privilege_fault> find_privilege_faults(object_scope scope) {
  as_extension_owner const now;
  // With one snapshot, a concurrent ql3_grant shows both its profile and its privileges, or neither.
  Snapshot const snapshot = fresh_snapshot();
  call([&] { PushActiveSnapshot(snapshot); });
  privilege_comparison compared{};
  compared.objects = call([&] { return array_of<secured_object>(secured_objects(snapshot, scope)); });
  compared.profiles = read_granted_profiles();
  List* const rights = scope.empty() ? read_profile_rights() : call([&] { return dispatch_rights(compared.objects); });
  std::span<privilege_fault> const faults = call([&] {
    PopActiveSnapshot();
    compared.rights = array_of<profile_right>(rights);
    compared.compare();
    return array_of<privilege_fault>(compared.faults);
  });
  release_snapshot(snapshot);
  // A role can have the same privilege from several grantors.
  std::ranges::sort(faults, {}, &privilege_fault::detail);
  return faults.first(faults.size() - std::ranges::unique(faults, {}, &privilege_fault::detail).size());
}

}  // namespace ql3::pg
