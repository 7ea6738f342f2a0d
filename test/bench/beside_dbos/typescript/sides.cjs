// The sides of test/bench/standalone/once_beside_dbos in TypeScript's client. The argument is the folder of the built client.
const { randomUUID } = require("node:crypto");
const { createInterface } = require("node:readline");
const { DBOS } = require("@dbos-inc/dbos-sdk");
const { Pool } = require("pg");
const { Ql3 } = require(process.argv[2]);

const { DATABASE } = process.env;
const results = JSON.parse(process.env.RESULTS);
const ql3 = new Ql3(DATABASE, { poolSize: 8 });
const pool = new Pool({ connectionString: DATABASE, max: 8, allowExitOnIdle: true });

const charge = async (payment) => results[payment.result];
const workflow = DBOS.registerWorkflow((payment) => DBOS.runStep(() => charge(payment), { name: "charge" }), { name: "pay" });

const sides = {
  dbos: (payment) => DBOS.withNextWorkflowID(payment.order, () => workflow(payment)),
  once: (payment) => ql3.once({ request: payment.order, item: "payment", action: "once", arguments: payment }, () => charge(payment)),
  async plain(payment) {
    const inserted = await pool.query("INSERT INTO payments VALUES ($1, 'payment') ON CONFLICT DO NOTHING", [payment.order]);
    if (inserted.rowCount === 0) return;
    const text = JSON.stringify(await charge(payment));
    await pool.query("UPDATE payments SET result = $1 WHERE request = $2 AND item = 'payment'", [text, payment.order]);
  },
};

async function main() {
  DBOS.setConfig({ name: "shop", systemDatabaseUrl: DATABASE, logLevel: "error" });
  await DBOS.launch();
  console.log();
  for await (const line of createInterface({ input: process.stdin })) {
    const [side, result, callers, calls] = line.split(" ");
    await Promise.all(Array.from({ length: Number(callers) }, async () => {
      for (let done = 0; done < Number(calls); done++) await sides[side]({ order: randomUUID(), result });
    }));
    console.log();
  }
  await DBOS.shutdown();
}

void main();
