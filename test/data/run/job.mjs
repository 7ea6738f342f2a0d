// The job of the fault test; test/lib/wrapped_queue.py describes its files.
import { appendFileSync, existsSync } from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";

export async function work({ job }) {
  const idle = new Int32Array(new SharedArrayBuffer(4));
  while (!existsSync(`${job}.finish`)) {
    appendFileSync(job, `${process.env.WORKER}\n`);
    if (existsSync(`${job}.block`)) Atomics.wait(idle, 0, 0, 100);
    else await sleep(100);
  }
  if (existsSync(`${job}.fail`)) throw new Error("the job failed");
  appendFileSync(`${job}.done`, `${process.env.WORKER}\n`);
}
