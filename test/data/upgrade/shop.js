// A long-lived caller for test/t/upgrades/upgrade_load, which says what it takes and prints.
const { promisify } = require("node:util");
const execFile = promisify(require("node:child_process").execFile);
const { Ql3 } = require("ql3-client");

const [url, provider] = process.argv.slice(2);
const ql3 = new Ql3(url);
require("node:readline").createInterface({ input: process.stdin }).on("line", async (request) => {
  const status = await ql3.once({ request, item: "card", action: "charge" }, async () => (await execFile(provider, [request])).stdout)
    .then(() => "done", (error) => error.status ?? error.name);
  console.log(request, status);
});
