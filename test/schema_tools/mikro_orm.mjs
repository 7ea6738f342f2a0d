// mikro_orm.mjs migrate|rollback|difference. The test puts the printed setting in place of SETTING.
import { Migrator } from "@mikro-orm/migrations";
import { EntitySchema, MikroORM } from "@mikro-orm/postgresql";

const { MORE_COLUMNS: more, PGHOST: host, PGPORT: port, PGUSER: user, PGDATABASE: dbName } = process.env;
const properties = { id: { type: "integer", primary: true }, status: { type: "text" } };
if (more) properties[more] = { type: "text", nullable: true };
const orm = await MikroORM.init({
  host, port: Number(port), user, dbName,
  entities: [new EntitySchema({ name: "Job", tableName: "jobs", properties })],
  extensions: [Migrator],
  migrations: { emit: "js", silent: true, path: "./migrations", snapshot: !process.env.NO_SNAPSHOT },
  // SETTING
});
try {
  if (process.argv[2] === "migrate") {
    await (orm.migrator.create ?? orm.migrator.createMigration).call(orm.migrator, undefined, false, false, more || "first");
    await orm.migrator.up();
  } else if (process.argv[2] === "rollback") {
    await orm.migrator.down();
  } else {
    // The first compares with the latest snapshot, if there is one, and the second with the database.
    const { diff } = await (orm.migrator.create ?? orm.migrator.createMigration).call(orm.migrator);
    process.stdout.write([...diff.up, await orm.schema.getUpdateSchemaSQL({ wrap: false })].join(""));
  }
} finally {
  await orm.close();
}
