// A worker that knows nothing of ql3. Its argument is the concurrency.
import { run } from "graphile-worker";
import { work } from "./job.mjs";

await run({
  connectionString: process.env.DATABASE_URL,
  concurrency: Number(process.argv[2]),
  noPreparedStatements: true,
  taskList: { job: work },
});
