#include "pg/ready/catalog.hpp"

#include <algorithm>

#include "pg/ready/catalog_form.hpp"
#include "pg/server/arguments.hpp"
#include "pg/server/own_statement.hpp"
#include "pg/session/contract.hpp"

namespace ql3::pg {

namespace {

constexpr int shown_max = 12;  // differences that a detail spells out

// In PostgreSQL 13, only a superuser may read pg_subscription.oid.
constinit statement select_subscriptions{R"sql(
  SELECT string_agg(DISTINCT quote_ident(s.subname), ', '),
         string_agg(DISTINCT format('DROP SUBSCRIPTION %I;', s.subname), ' ')
    FROM pg_stat_subscription AS s JOIN pg_subscription_rel AS r ON r.srsubid = s.subid
    JOIN pg_class AS c ON c.oid = r.srrelid
   WHERE c.relnamespace::regnamespace::text = $1 HAVING count(*) > 0
)sql",
                                         TEXTOID};

// A subscription is a difference too, but its remedy is not a new installation.
bool report_subscriptions(readiness& to, const check& which, std::string_view extension) {
  rows const found = select_subscriptions.run(params().text(extension));
  if (found.empty()) return false;
  long_text detail;
  long_text remedy;
  detail << "this database is a logical subscriber: " << found.text(0, 1) << " can overwrite the tables of "
         << extension;
  remedy << "Run ql3 on the publisher. Only if this database has replaced the publisher for good, run: "
         << found.text(0, 2);
  to.bad(which, detail.view(), remedy.view());
  return true;
}

// The table or function that a line of the contract belongs to, without its schema. Empty for the extension and the
// schema themselves.
std::string_view subject_of(const contract_line& line) {
  std::string_view name = line.object.starts_with("index ") ? line.form : line.object;
  std::size_t const dot = name.find('.');
  if (dot == std::string_view::npos) return {};
  name.remove_prefix(dot + 1);
  return name.substr(0, name.find_first_of(".( "));
}

bool next_line_in(object_scope scope, std::string_view& contract, contract_line& line) {
  while (next_line(contract, line)) {
    std::string_view const subject = subject_of(line);
    if (scope.empty() || subject.empty() || std::ranges::count(scope, subject) > 0) return true;
  }
  return false;
}

}  // namespace

long_text* differences::next() {
  if (++count_ > shown_max) return nullptr;
  if (count_ > 1) detail_ << "; ";
  return &detail_;
}

void differences::note(std::string_view text) {
  if (long_text* to = next()) *to << text;
}

std::string_view differences::detail() {
  if (count_ > shown_max) detail_ << "; and " << std::int64_t{count_ - shown_max} << " more";
  return detail_.view();
}

// Both are sorted by bytes, so one pass over the two finds all differences.
std::int64_t find_changes(differences& seen, std::string_view extension, std::string_view contract,
                          object_scope scope) {
  rows const found = read_catalog_form(extension, scope);
  contract_line line{};
  bool more = next_line_in(scope, contract, line);
  int at = 0;
  while (more || at < found.size()) {
    bool const here = at < found.size();
    std::string_view const object = here ? found.text(at, form_object) : std::string_view{};
    bool const shipped = more && (!here || line.object <= object);
    bool const present = here && (!more || object <= line.object);
    std::string_view const form = present ? found.text(at, form_text) : std::string_view{};
    if (!present || !shipped || form != line.form)
      if (long_text* text = seen.next()) {
        *text << (!present ? "missing: " : !shipped ? "unexpected: " : "changed: ") << (shipped ? line.object : object);
        if (present && shipped) *text << " (shipped: " << line.form << ") (here: " << form << ")";
      }
    if (shipped) more = next_line_in(scope, contract, line);
    if (present) ++at;
  }
  return found.size();
}

void compare_catalog(readiness& to, const check& which, std::string_view extension, std::string_view contract,
                     object_scope scope) {
  differences seen;
  std::int64_t const objects = find_changes(seen, extension, contract, scope);
  if (!seen.none()) {
    if (!report_subscriptions(to, which, extension)) to.bad(which, seen.detail(), reinstall);
    return;
  }
  long_text detail;
  detail << objects << " objects as shipped";
  if (!scope.empty()) {
    to.good(which, detail.view());
    return;
  }
  unsigned char digest[digest_size];
  digest_of(contract.data(), contract.size(), digest);
  detail << ", digest ";
  for (int byte = 0; byte < 8; ++byte) {
    constexpr char hex[] = "0123456789abcdef";
    char const two[] = {hex[digest[byte] >> 4], hex[digest[byte] & 15]};
    detail << std::string_view(two, 2);
  }
  to.good(which, detail.view());
}

}  // namespace ql3::pg
