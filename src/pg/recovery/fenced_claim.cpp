#include "pg/recovery/fenced_claim.hpp"

#include <algorithm>
#include <tuple>

#include "pg/session/installation.hpp"
#include "pg/session/session.hpp"

namespace ql3::pg {

namespace {

bool holds(const claim_name& name, const locked_control& row, instant clock) {
  control_row const core{row.kind,         row.id,     row.owner.value_or(std::string_view{}), row.owner.has_value(),
                         row.token_digest, row.control};
  if (row.control.st == state::claimed && same_claim(core, name.as_fence()) && row.claim_mark &&
      *row.claim_mark == transaction_mark(false))
    throw error(sqlstate::active_sql_transaction,
                (message_text<256>() << "the claim of " << name.kind << " " << quoted{name.id}
                                     << " was made in this transaction")
                    .view(),
                "Commit the claim before checking the worker. A test must commit too: see docs/5-extend/testing.md.");
  return check_fence(core, name.as_fence(), clock) == fence_result::holds;
}

}  // namespace

fenced_claim lock_claim(const char* function, const claim_name& name) {
  require_kind(runtime, name.kind);
  fenced_claim found{};
  auto wanted = [&](const locked_control& row) { return holds(name, row, clock_now()); };
  bool const locked = lock_wanted({name.kind, name.id}, found.row, wanted);
  found.clock = clock_now();
  if (!locked) return found;
  hold_to_end(function);
  found.holds = holds(name, *found.row, found.clock);
  return found;
}

bounded<fenced_claim> lock_claims(const char* function, const claim_page_names& page) {
  require_kinds(runtime, page.names);
  bounded<target_name> targets;
  for (int at : page.by_key) targets.push_back({page.names[at].kind, page.names[at].id});
  bounded<std::optional<locked_control>> rows;
  bounded<bool> const locked = lock_wanted(targets, rows, [&](std::size_t step, const locked_control& row) {
    return holds(page.names[page.by_key[step]], row, clock_now());
  });
  instant const clock = clock_now();
  bounded<fenced_claim> founds;
  for (std::size_t step = 0; step < rows.size(); ++step) {
    if (locked[step]) hold_to_end(function);
    founds.push_back({locked[step] && holds(page.names[page.by_key[step]], *rows[step], clock), rows[step], clock});
  }
  return founds;
}

std::optional<std::string_view> repeated(const fenced_claim& found, const unsigned char (&request)[digest_size]) {
  if (!found.row || found.row->ended_digest == nullptr || !found.row->ended_result) return std::nullopt;
  if (!same_digest(found.row->ended_digest, request)) return std::nullopt;
  return found.row->ended_result;
}

request_bytes request_of(std::string_view function, const claim_name& name) {
  request_bytes bytes;
  bytes.add(function).add(name.kind).add(name.id).add(name.owner);
  bytes.add(std::string_view(reinterpret_cast<const char*>(name.token_digest), digest_size)).add(name.version);
  return bytes;
}

claim_name read_claim(const arguments& given, token& with) {
  claim_name name{};
  name.kind = given.kind(0);
  name.id = given.id(1);
  name.owner = given.owner(2);
  with = read_token_bytes(given, 3);
  bind_to_installation(with);
  name.token_digest = with.digest;
  name.version = given.number(4, "version");
  return name;
}

void read_one_claim(const arguments& given, claim_page_names& to) {
  to.names.push_back(read_claim(given, to.with));
  to.by_key.push_back(0);
}

void read_claim_page(const arguments& given, claim_page_names& to) {
  std::string_view const owner = given.owner(0);
  to.with = read_token_bytes(given, 1);
  bind_to_installation(to.with);
  bounded<std::string_view> const kinds = given.texts(2, "kinds");
  bounded<std::string_view> const ids = given.texts(3, "ids");
  bounded<std::int64_t> const versions = given.numbers(4, "versions");
  auto const size = static_cast<std::int64_t>(kinds.size());
  check_same_length(static_cast<std::int64_t>(ids.size()), "ids", size, "kinds");
  check_same_length(static_cast<std::int64_t>(versions.size()), "versions", size, "kinds");
  for (std::size_t at = 0; at < kinds.size(); ++at) {
    check_kind(kinds[at], "kinds");
    check_id(ids[at], "ids");
    to.names.push_back({kinds[at], ids[at], owner, to.with.digest, versions[at]});
    to.by_key.push_back(static_cast<int>(at));
  }
  std::stable_sort(to.by_key.begin(), to.by_key.end(), [&](int a, int b) {
    return std::tie(to.names[a].kind, to.names[a].id) < std::tie(to.names[b].kind, to.names[b].id);
  });
}

}  // namespace ql3::pg
