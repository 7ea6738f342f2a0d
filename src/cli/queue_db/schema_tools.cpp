#include "cli/queue_db/schema_tools.hpp"

#include <algorithm>
#include <array>
#include <string>
#include <string_view>

#include <fmt/format.h>

#include "cli/base/log.hpp"
#include "cli/presets/quoting.hpp"
#include "cli/queue_db/script.hpp"
#include "cli/base/remedy.hpp"

namespace ql3::cli::watch {

namespace {

struct ToolSetting {
  std::string_view purpose;
  std::string_view place;
  std::string_view line;
};

struct SchemaTool {
  const char* name;
  const char* table;  // which the tool creates in every database that it migrates
  std::array<ToolSetting, 2> settings = {};  // those without a line are unused
  // No setting makes it leave ql3's tables alone in the queue's schema.
  bool needs_own_schema = false;
};

// From 7.1 on, schema.rb has a create_schema for each schema, which fails if it exists. Rails has
// no setting to leave out a schema or an extension, so this hides them from the adapter.
constexpr const char* rails_initializer =
    R"(require "active_record/connection_adapters/postgresql_adapter"; )"
    "ActiveRecord::ConnectionAdapters::PostgreSQLAdapter.prepend(Module.new { "
    "%i[schema_names tables extensions].each { |list| "
    R"(define_method(list) { super().grep_v(/(^|\.)ql3(_|$)/) } } }))";

// DBAL does not apply its filter to the names of schemas. So this adds them to the model, or each
// migration's down() would try to create them. So would doctrine:schema:create, which runs only
// where none of the model's tables exists. DBAL makes the same mistake with the schema public.
constexpr const char* doctrine_listener =
    R"(<?php namespace App\EventListener; )"
    R"(#[\Doctrine\Bundle\DoctrineBundle\Attribute\AsDoctrineListener('postGenerateSchema')] )"
    "class Ql3Schemas { public function postGenerateSchema($event): void { "
    "$model = $event->getSchema(); "
    "$database = $event->getEntityManager()->getConnection()->createSchemaManager(); "
    "if (!array_filter($database->listTableNames(), [$model, 'hasTable'])) return; "
    "foreach (preg_grep('/^(ql3(_|$)|public$)/', $database->listSchemaNames()) as $name) "
    "if (!$model->hasNamespace($name)) $model->createNamespace($name); } }";

// docs/6-reference/schema-tools.md has the same rows, and the releases that were tried.
constexpr SchemaTool schema_tools[] = {
    {.name = "Alembic",
     .table = "alembic_version",
     .settings = {{{.purpose = "to keep Alembic's autogenerate from dropping ql3's tables, as it "
                               "does with include_schemas",
                    .place = "the call of context.configure() in env.py",
                    .line =
                        R"(include_name=lambda name, *_: (name or "").split("_")[0] != "ql3")"}}}},
    {.name = "Doctrine",
     .table = "doctrine_migration_versions",
     .settings = {{{.purpose = "to keep Doctrine's schema commands from failing on ql3's tables",
                    .place = "config/packages/doctrine.yaml, under dbal",
                    .line = R"(schema_filter: '~^(?!(.*\.)?ql3[_.])~')"},
                   {.purpose = "to keep Doctrine's migrations from failing on a CREATE SCHEMA for "
                               "ql3 when they are rolled back",
                    .place = "src/EventListener/Ql3Schemas.php",
                    .line = doctrine_listener}}}},
    {.name = "Drizzle",
     .table = "__drizzle_migrations",
     .settings = {{{.purpose = "to keep drizzle-kit push from dropping ql3's views and schemas",
                    .place = "drizzle.config.ts, and add your other schemas to its schemaFilter",
                    .line = "tablesFilter: ['!ql3_*'], schemaFilter: ['public']"}}},
     .needs_own_schema = true},
    // TypeScript rejects the options of release 7 in release 6.
    {.name = "MikroORM",
     .table = "mikro_orm_migrations",
     .settings = {{{.purpose = "to keep MikroORM 7 from dropping ql3's objects (it then also stops "
                               "altering and dropping your own triggers and routines)",
                    .place = "mikro-orm.config.ts",
                    .line = "schemaGenerator: { ignoreSchema: ['ql3', 'ql3_keeps', 'ql3_ledger'], "
                            "skipTables: [/^ql3_/], skipViews: [/^ql3_/], ignoreTriggers: true, "
                            "ignoreRoutines: true }"},
                   {.purpose = "to keep MikroORM 6 from dropping ql3's tables",
                    // Its snapshots ignore skipTables.
                    .place = "mikro-orm.config.ts, and set migrations.snapshot to false there",
                    .line = "schemaGenerator: { ignoreSchema: ['ql3', 'ql3_keeps', 'ql3_ledger'], "
                            "skipTables: [/^ql3_/] }"}}}},
    {.name = "Prisma", .table = "_prisma_migrations", .needs_own_schema = true},
    {.name = "Rails",
     .table = "ar_internal_metadata",
     .settings = {
         {{.purpose = "to keep ql3 out of Rails's schema.rb, where it breaks db:schema:load",
           .place = "config/initializers/ql3.rb",
           .line = rails_initializer}}}}};

constexpr const char* present_tables_query = R"(
SELECT DISTINCT relname FROM pg_class
 WHERE relname = ANY ({}::name[]) AND EXISTS (SELECT FROM pg_proc WHERE proname ~ '^ql3_')
 ORDER BY 1)";

}  // namespace

void advise_on_schema_tools(Connection& connection, const std::vector<presets::Queue>& queues) {
  std::vector<std::string> tables;
  for (const SchemaTool& tool : schema_tools) tables.emplace_back(tool.table);
  const Result present = query_pinned(
      connection, fmt::format(present_tables_query, presets::sql_literal(array_parameter(tables))));
  const auto sharing = std::ranges::find_if(queues, [](const presets::Queue& each) {
    return each.installed_revision != 0 && !each.settings.own_schema;
  });
  for (int row = 0; row < present.rows(); ++row) {
    const SchemaTool& tool =
        *std::ranges::find(schema_tools, present.text(row, 0), &SchemaTool::table);
    for (const ToolSetting& each : tool.settings) {
      if (each.line.empty()) continue;
      log::warn("{}, put this line in {}: {}", each.purpose, each.place, each.line);
    }
    if (!tool.needs_own_schema || sharing == queues.end()) continue;
    log::warn(R"({} would drop ql3's objects in schema "{}"; to move them, run: {})", tool.name,
              sharing->schema, printed_command("setup", "--objects own-schema"));
  }
}

}  // namespace ql3::cli::watch
