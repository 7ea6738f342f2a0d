// pg_boss_rounds.mjs JOBS BATCH: for each line of input, enqueue, fetch and complete that many empty jobs, and print the seconds.
import readline from "node:readline";
import { PgBoss } from "pg-boss";

const [jobs, batchSize] = process.argv.slice(-2).map(Number);
// The benchmark compares sessions that are warm, so none may close between rounds.
const boss = new PgBoss({ idleTimeoutMillis: 0, supervise: false, schedule: false, application_name: process.env.PGAPPNAME });
await boss.start();
for await (const _ of readline.createInterface({ input: process.stdin })) {
  const began = performance.now();
  for (let done = 0; done < jobs; ) {
    await boss.insert("job", Array.from({ length: batchSize }, () => ({ data: { user: 17 } })));
    const fetched = await boss.fetch("job", { batchSize });
    await boss.complete("job", fetched.map((job) => job.id));
    done += fetched.length;
  }
  console.log((performance.now() - began) / 1000);
}
await boss.stop();
