// A worker that knows nothing of ql3. Its argument is the concurrency.
import { PgBoss } from "pg-boss";
import { work } from "./job.mjs";

const boss = new PgBoss(process.env.DATABASE_URL);
boss.on("error", console.error);
await boss.start();
await boss.work("job", { localConcurrency: Number(process.argv[2]) }, ([job]) => work(job.data));
