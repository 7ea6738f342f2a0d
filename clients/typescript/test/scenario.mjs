// The program that "Testing a client" in test/README.md describes.
import { spawn } from "node:child_process";
import { once } from "node:events";
import { appendFileSync } from "node:fs";
import { createInterface } from "node:readline";
import { Failed, Found, NotSent, OnceError, Ql3, ResultUnavailable } from "ql3-client";

const [given, item, command, ...words] = process.argv.slice(2);
const { CHECK, DATABASE, LEDGER, NESTED, OBSERVE_AFTER = 300, DEADLINE = 30, RESULT = '"ended with 0"' } = process.env;
const ql3 = new Ql3(DATABASE);
const interruption = new AbortController();
process.on("SIGINT", () => interruption.abort());

async function call(request) {
  let result = "done_before";

  async function act(signal) {
    result = "done";
    appendFileSync(LEDGER, `${request} ${item}\n`);
    if (NESTED) await ql3.once({ request: `${request}-receipt`, item, action: "test" }, () => Promise.reject(new NotSent("refused")));
    const [code] = await once(spawn(command, words, { signal, stdio: "ignore" }), "exit");
    if (code !== 0) throw new ({ 3: Failed, 5: NotSent }[code] ?? Error)(`ended with ${code}`);
    return JSON.parse(RESULT);
  }

  async function check() {
    const [code] = await once(spawn(CHECK, { env: { ...process.env, QL3_REQUEST_UID: request }, stdio: "ignore" }), "exit");
    if (code > 1) throw new Error(`the check ended with ${code}`);
    return code === 0 ? Found("found") : undefined;
  }

  try {
    const options = { signal: interruption.signal, observeAfterSeconds: Number(OBSERVE_AFTER), deadlineSeconds: Number(DEADLINE) };
    const value = await ql3.once({ request, item, action: "test" }, act, { ...options, check: CHECK && check });
    console.log(JSON.stringify({ result, value }));
  } catch (error) {
    if (!(error instanceof OnceError)) throw error;
    console.log(JSON.stringify({ result: error.status, detail: error instanceof ResultUnavailable ? error.reason : error.message }));
  }
}

for await (const request of given === "-" ? createInterface(process.stdin) : [given]) await call(request);
if (CHECK) process.exit(); // It may still be running.
