// add JOB...        migrates, and adds jobs that run until the table gate has a row
// work SLOTS        runs jobs; "own-pool" uses the application's pool
// noop COUNT BATCH  adds and runs empty jobs, then exits
// dead-letter POLICY [KEY]  fails one job into a dead letter queue of that policy, and exits while a second is active
// OWN_RECOVERY=1 enables the shortest heartbeats that pg-boss allows.
// BOSS_URL is for "ql3 run --tag-url".
import os from "node:os";
import { setTimeout as sleep } from "node:timers/promises";
import pg from "pg";
import * as library from "pg-boss";

const [what, ...words] = process.argv.slice(2);
const PgBoss = library.PgBoss ?? library.default;
const identity = { application_name: `${os.hostname()}:${process.pid}` };
const tuned = Boolean(process.env.OWN_RECOVERY);
const pool = new pg.Pool(what === "own-pool" ? identity : {});
const boss = new PgBoss({
  host: process.env.PGHOST,
  ...(tuned ? { superviseIntervalSeconds: 1, monitorIntervalSeconds: 1 } : {}),
  // Maintenance can deadlock with the creation of a queue's partition.
  ...(what === "dead-letter" ? { supervise: false, schedule: false } : {}),
  ...(process.env.BOSS_URL ? { connectionString: process.env.BOSS_URL } : PgBoss.prototype.getInstances ? {} : identity),
  ...(what === "own-pool" ? { db: { executeSql: (text, values) => pool.query(text, values) } } : {}),
});

boss.on("error", console.error);
await boss.start();
if (what === "add") {
  if (!(await boss.getQueue("job"))) await boss.createQueue("job", tuned ? { heartbeatSeconds: 10 } : {});
  for (const job of words) await boss.send("job", { job });
  process.exit();
} else if (what === "noop") {
  const [count, batchSize] = words.map(Number);
  for (let n = 0; n < count; n++) await boss.send("job", {});
  for (let n = 0; n < count; n += batchSize) {
    const jobs = await boss.fetch("job", { batchSize });
    await boss.complete("job", jobs.map((job) => job.id));
  }
  process.exit();
} else if (what === "dead-letter") {
  await boss.createQueue("last");
  await boss.createQueue("letters", {
    retryLimit: 7, retryDelay: 3, retryBackoff: true, retryDelayMax: 9, expireInSeconds: 77, partition: true,
    deadLetter: "last", policy: words[0], notify: true,
  });
  await boss.createQueue("doomed", { deadLetter: "letters", partition: true });
  for (const fails of [true, false]) {
    const id = await boss.send("doomed", { invoice: 17 }, { retryLimit: 0, priority: 4, singletonKey: words[1] });
    await boss.fetch("doomed");
    if (fails) await boss.fail("doomed", id, { message: "failed" });
  }
  process.exit();
} else {
  for (let slot = 0; slot < Number(words[0]); slot++) await boss.work("job", work);
}

async function work([{ data: { job } }]) {
  await pool.query("INSERT INTO tries VALUES ($1, $2)", [job, process.pid]);
  while ((await pool.query("SELECT FROM gate")).rowCount === 0) await sleep(200);
}
