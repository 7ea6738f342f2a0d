// Notices that the server was reverted to a disk snapshot. The server cannot tell that from a restart, but a caller that has outlived it can.
import { sqlstateOf } from "./connection";
import type { Database, Statement } from "./database";

/** The database with its server, and a file whose name has the timeline. They are costly, so only the first success after a start asks for them. */
export const PLACE = `, pg_catalog.current_database() || ' of ' || (pg_catalog.pg_control_system()).system_identifier,
    pg_catalog.pg_walfile_name(pg_catalog.pg_current_wal_insert_lsn())`;

// The three clients have the same statements. The server itself halts after a promotion, which begins a later timeline.
// A test database may have been reset.
const IS_MISSING = {
  text: `SELECT pg_catalog.current_database() || ' of ' || (pg_catalog.pg_control_system()).system_identifier = $1
    AND pg_catalog.left(pg_catalog.pg_walfile_name(pg_catalog.pg_current_wal_insert_lsn()), 8) <= pg_catalog.left($2, 8) COLLATE "C"
    AND NOT (pg_catalog.current_setting('ql3.testing', true) IS NOT DISTINCT FROM 'on' AND pg_catalog.current_database() ~* 'test|regression')
    AND NOT EXISTS (SELECT FROM ql3.ql3_dispatch_observe($3, $4) WHERE 'succeeded' IN (state, writer_outcome))`,
};
// Only ql3_forget is audited under the request's name.
const IS_FORGOTTEN = { text: "SELECT EXISTS (SELECT FROM ql3.ql3_explain('dispatch', $1) WHERE topic = 'operator')" };

/** Describes a success that the server has lost since its restart. Without a restart, it runs no statement. */
export async function findLoss(database: Database, started: string, until: number, signal: AbortSignal | undefined): Promise<string | undefined> {
  async function isTrue(statement: Statement, values: unknown[]): Promise<boolean> {
    try {
      return (await database.retry(statement, values, until, signal))[0]?.[0] === "t";
    } catch (error) {
      // A limited role is refused if an operator has recorded the item, and may not read the audit log.
      if (sqlstateOf(error) === "42501") return false;
      throw error;
    }
  }

  for (const [earlier, { key, place }] of database.successes) {
    if (earlier === started) continue;
    if ((await isTrue(IS_MISSING, [...place, ...key])) && !(await isTrue(IS_FORGOTTEN, [key[0]]))) {
      return (
        `the server has restarted without the success of item ${JSON.stringify(key[1])} of request ${JSON.stringify(key[0])}, as after a reverted disk snapshot. ` +
        "Stop every caller with: ql3 halt-dispatch --reason 'reverted to a snapshot'. Then record the lost actions with ql3 record"
      );
    }
    database.successes.delete(earlier);
  }
  return undefined;
}
