// What routine administration can leave behind in ql3's schemas.
#include <algorithm>

#include "pg/ready/catalog.hpp"

namespace ql3::pg {

namespace {

constexpr check leftover_index_check{.name = "leftover_index", .level = level_warning, .needed_for = for_both};
constexpr check replica_identity_check{.name = "replica_identity", .level = level_error, .needed_for = for_dispatch};

// A running REINDEX CONCURRENTLY has a lock on its indexes.
constinit statement leftover_indexes{R"sql(
  SELECT c.oid::regclass::text, format('DROP INDEX CONCURRENTLY %s;', c.oid::regclass)
    FROM pg_class AS c JOIN pg_index AS x ON x.indexrelid = c.oid
   WHERE c.relnamespace IN (to_regnamespace('ql3'), to_regnamespace('ql3_ledger'))
     AND NOT x.indisvalid AND c.relname ~ '_cc(new|old)[0-9]*$'
     AND NOT EXISTS (SELECT FROM pg_locks AS l
                      WHERE l.relation = c.oid AND l.mode = 'ShareUpdateExclusiveLock'
                        AND l.database = (SELECT oid FROM pg_database WHERE datname = current_database()))
   ORDER BY 1
)sql"};

// From PostgreSQL 18 on, which has pubgencols, an UPDATE or DELETE fails if the replica identity has a generated column
// that is not published.
constinit statement unwritable_tables{R"sql(
  WITH whole AS MATERIALIZED (
    SELECT c.oid, c.relname, a.attname
      FROM pg_class AS c JOIN pg_attribute AS a ON a.attrelid = c.oid AND a.attgenerated <> ''
     WHERE c.relnamespace = to_regnamespace('ql3') AND c.relreplident = 'f')
  SELECT DISTINCT w.oid::regclass::text,
         format('ALTER TABLE %s REPLICA IDENTITY %s;', w.oid::regclass,
                CASE w.relname WHEN 'granted_profiles' THEN 'USING INDEX granted_profiles_identity' ELSE 'DEFAULT' END)
    FROM whole AS w
   WHERE EXISTS (SELECT FROM pg_publication AS p JOIN pg_publication_tables AS t ON t.pubname = p.pubname
                  WHERE (t.schemaname, t.tablename) = ('ql3', w.relname) AND (p.pubupdate OR p.pubdelete)
                    AND to_jsonb(p) ? 'pubgencols' AND NOT to_jsonb(t) -> 'attnames' ? w.attname)
   ORDER BY 1
)sql"};

// Every ql3 dispatch makes this check, so the usual case plans no query.
bool has_full_identity(const char* table) {
  return call([&] {
    HeapTuple row =
        SearchSysCache2(RELNAMENSP, CStringGetDatum(table), ObjectIdGetDatum(get_namespace_oid("ql3", true)));
    if (!HeapTupleIsValid(row)) return false;
    bool const is_full = reinterpret_cast<Form_pg_class>(GETSTRUCT(row))->relreplident == REPLICA_IDENTITY_FULL;
    ReleaseSysCache(row);
    return is_full;
  });
}

// Each row has the name of an object, and the statement that repairs it.
void report_objects(readiness& to, const check& which, statement& query, std::string_view problem,
                    std::string_view advice) {
  to.run(which, [&] {
    rows const found = query.run_unprepared(params());
    if (found.empty()) {
      to.good(which, "none");
      return;
    }
    differences seen;
    long_text remedy;
    remedy << advice;
    for (int at = 0; at < found.size(); ++at) {
      seen.note(found.text(at, 1));
      remedy << " " << found.text(at, 2);
    }
    to.bad(which, (long_text() << problem << ": " << seen.detail()).view(), remedy.view());
  });
}

}  // namespace

void check_leftover_indexes(readiness& to) {
  report_objects(to, leftover_index_check, leftover_indexes,
                 "an interrupted REINDEX CONCURRENTLY has left an invalid index, which slows down writes", "Run:");
}

void check_replica_identities(readiness& to) {
  if (std::ranges::none_of(std::array{"dispatches", "dispatch_tombstones", "granted_profiles"}, has_full_identity)) {
    to.good(replica_identity_check, "none");
    return;
  }
  report_objects(to, replica_identity_check, unwritable_tables,
                 "PostgreSQL refuses to update a published table that has REPLICA IDENTITY FULL and a generated column",
                 "Exclude the schema ql3 from the tool that sets the replica identity, and run:");
}

}  // namespace ql3::pg
