// A graphile-worker process that knows nothing of ql3, and runs one job at a time. While a job runs, it appends the
// process's name to the job's file. The job ends when a file with the suffix .finish appears.
import { exec } from "node:child_process";
import { randomUUID } from "node:crypto";
import { appendFileSync, existsSync } from "node:fs";
import { hostname } from "node:os";
import { setTimeout } from "node:timers/promises";
import { promisify } from "node:util";
import { run } from "graphile-worker";

const name = `${hostname()} ${process.pid} ${randomUUID()}`;

async function job(payload) {
  const path = `/srv/jobs/${payload.job}`;
  for (; !existsSync(`${path}.finish`); await setTimeout(200)) appendFileSync(path, `${name}\n`);
  appendFileSync("/srv/jobs/events", `finished ${payload.job}\n`);
}

const shell = (payload) => promisify(exec)(payload.command);

// graphile-worker waits for its job until it is killed. Other workers abandon theirs.
process.once("SIGTERM", () => {
  if (existsSync("/srv/jobs/exit-at-once")) process.exit();
  appendFileSync("/srv/jobs/events", "SIGTERM\n");
});

await run({ connectionString: process.env.DATABASE_URL, concurrency: 1, taskList: { job, shell } });
