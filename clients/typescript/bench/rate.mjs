// Compares once() with the three bare statements on a pg.Pool of the same size. The sides alternate in short rounds.
import { randomUUID } from "node:crypto";
import pg from "pg";
import { Ql3 } from "ql3-client";

const TARGET = 0.8;
const CALLS = 128;
const { DATABASE, ROUNDS = 21 } = process.env;
const pool = new pg.Pool({ connectionString: DATABASE, max: 4, allowExitOnIdle: true });
const ql3 = new Ql3(DATABASE);

const once = () => ql3.once({ request: randomUUID(), item: "card", action: "charge" }, () => "ch_1");

async function bare() {
  const [request, token, permit] = [randomUUID(), randomUUID(), randomUUID()];
  await pool.query("SELECT * FROM ql3.ql3_dispatch_claim($1, 'card', 'charge', '{}', 'bench', $2)", [request, token]);
  await pool.query("SELECT ql3.ql3_dispatch_permit($1, 'card', 'bench', $2, $3)", [request, token, permit]);
  await pool.query("SELECT ql3.ql3_dispatch_settle($1, 'card', 'bench', $2, 'succeeded', 'ch_1')", [request, token]);
}

async function rate(call, callers, calls) {
  const start = performance.now();
  await Promise.all(Array.from({ length: callers }, async () => {
    for (let done = 0; done < calls / callers; done++) await call();
  }));
  return (1000 * calls) / (performance.now() - start);
}

for (const callers of [1, 16]) {
  const rounds = [];
  while (rounds.length < Number(ROUNDS)) rounds.push([await rate(once, callers, CALLS), await rate(bare, callers, CALLS)]);
  const [ours, theirs] = rounds.sort((a, b) => a[0] / a[1] - b[0] / b[1])[rounds.length >> 1];
  console.log(`${callers} at a time: once ${ours.toFixed()}/s, bare ${theirs.toFixed()}/s, median ratio ${(ours / theirs).toFixed(2)}`);
  if (ours / theirs < TARGET) process.exitCode = 1;
}
console.log(`1,000 concurrent calls: ${(await rate(once, 1000, 1000)).toFixed()}/s`);
