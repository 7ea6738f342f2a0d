// A worker that knows nothing of ql3. Its argument is the concurrency.
import { PgBoss } from "pg-boss";
import { work } from "./job.mjs";

const boss = new PgBoss(process.env.DATABASE_URL);
boss.on("error", console.error);
if (process.env.GRACEFUL) process.on("SIGTERM", () => boss.stop({ timeout: 600_000 }).then(() => process.exit()));
await boss.start();
await boss.work("job", { localConcurrency: Number(process.argv[2]) }, ([job]) => work(job.data));
