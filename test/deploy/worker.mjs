// A graphile-worker process that knows nothing of ql3, and runs one job at a time. While a job runs, it appends the
// process's name to the job's file. The job ends when a file with the suffix .finish appears.
import { randomUUID } from "node:crypto";
import { appendFileSync, existsSync } from "node:fs";
import { hostname } from "node:os";
import { setTimeout } from "node:timers/promises";
import { run } from "graphile-worker";

const name = `${hostname()} ${process.pid} ${randomUUID()}`;

async function job(payload) {
  const path = `/srv/jobs/${payload.job}`;
  for (; !existsSync(`${path}.finish`); await setTimeout(200)) appendFileSync(path, `${name}\n`);
}

// graphile-worker waits for its job until it is killed. Other workers abandon theirs.
process.once("SIGTERM", () => existsSync("/srv/jobs/exit-at-once") && process.exit());

await run({ connectionString: process.env.DATABASE_URL, concurrency: 1, taskList: { job } });
