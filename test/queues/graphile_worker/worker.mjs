// add JOB...        migrates, and adds jobs that run until the table gate has a row
// work SLOTS        runs jobs; "once" uses runOnce(), and "revision-1" the option of ql3 1.0
// noop COUNT        adds and runs empty jobs, then exits
import { EventEmitter } from "node:events";
import os from "node:os";
import { setTimeout as sleep } from "node:timers/promises";
import { Logger, makeWorkerUtils, run, runOnce } from "graphile-worker";
import pg from "pg";

const pgPool = new pg.Pool();
pgPool.on("error", console.error);
const connectionString = "postgres:///";
const [what, ...words] = process.argv.slice(2);

if (what === "add") {
  await add(words);
} else if (what === "noop") {
  await add(Array(Number(words[0])).fill("noop"));
  await runOnce({ connectionString, logger: new Logger(() => () => {}), taskList: { job() {} } });
} else {
  const options = {
    connectionString,
    concurrency: Number(words[0]),
    taskList: { job: work },
    events: new EventEmitter().on("worker:create", ({ ctx, worker: { workerPool, workerId } }) =>
      workerPool._withPgClient((client) => client.query(
        `INSERT INTO graphile_worker.ql3_workers VALUES ($1, $2, $3) ON CONFLICT DO NOTHING`,
        [ctx ? workerPool.id : workerId, os.hostname(), process.pid])).catch(console.error)),
  };
  if (what === "revision-1") {
    options.events = new EventEmitter().on("pool:listen:success", ({ workerPool, client }) => client.once("drain", () => client.query(
      "INSERT INTO graphile_worker.ql3_workers VALUES ($1, $2, $3) ON CONFLICT DO NOTHING",
      [workerPool.id, os.hostname(), process.pid]).catch(console.error)));
  }
  await (what === "once" ? runOnce : run)(options);
}

async function add(jobs) {
  const utils = await makeWorkerUtils({ connectionString });
  await utils.migrate();
  for (const job of jobs) await utils.addJob("job", { job });
  await utils.release();
}

async function work({ job }) {
  await pgPool.query("INSERT INTO tries VALUES ($1, $2)", [job, process.pid]);
  while ((await pgPool.query("SELECT FROM gate")).rowCount === 0) await sleep(200);
}
