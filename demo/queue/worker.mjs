// A worker that knows nothing of ql3. Its argument is the concurrency.
import { setTimeout as sleep } from "node:timers/promises";
import { run } from "graphile-worker";

await run({
  connectionString: process.env.DATABASE_URL,
  concurrency: Number(process.argv[2]),
  taskList: {
    async job({ job }, { query }) {
      await query("INSERT INTO tries VALUES ($1, $2)", [job, process.pid]);
      await sleep(3_600_000);
    },
  },
});
