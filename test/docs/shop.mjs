// send ID...   creates the queue, and adds these jobs
// work SLOTS   takes that many jobs, and never finishes them
import { writeFileSync } from "node:fs";
import { PgBoss } from "pg-boss";

const [what, ...words] = process.argv.slice(2);
const boss = await new PgBoss(process.env.DATABASE_URL).on("error", console.error).start();
if (what === "send") {
  await boss.createQueue("invoice");
  for (const id of words) await boss.send("invoice", {}, { id });
  process.exit();
}
for (let slot = 0; slot < Number(words[0]); slot++) await boss.work("invoice", () => new Promise(() => {}));
writeFileSync("worker.pid", String(process.pid));
