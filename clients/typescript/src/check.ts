// The option `check`: asks the external system about an unknown outcome or a missing result. It never causes a call.
import type { Call } from "./attempt";
import { describe } from "./errors";
import { type Found, isFound } from "./found";
import type { Check } from "./types";

const FOUND = { text: "SELECT ql3.ql3_dispatch_found($1, $2)", isDurable: true };

/** Undefined unless the check has found the effect. */
export async function find(call: Call, check: Check<unknown>): Promise<Found<unknown> | undefined> {
  const limit = new AbortController();
  const signal = AbortSignal.any([limit.signal, ...(call.signal ? [call.signal] : [])]);
  const timer = setTimeout(() => limit.abort(new Error(`it did not end within ${call.deadlineMs / 1000} s`)), Math.min(call.deadlineMs, 2 ** 31 - 1));
  try {
    signal.throwIfAborted();
    const end = new Promise<never>((_, reject) => signal.addEventListener("abort", () => reject(signal.reason as Error)));
    const value: unknown = await Promise.race([end, (async () => await check(signal))()]);
    if (value === undefined || value === null) return undefined;
    // A recorded success is final, and a search without a match returns a reply too. So only an explicit finding counts.
    if (!isFound(value)) throw new TypeError(`it returned a bare ${typeof value}; return Found(value) if the action took effect, and otherwise nothing`);
    return value;
  } catch (error) {
    call.signal?.throwIfAborted();
    call.database.warn(`the check of ${call.key.join(" / ")} failed: ${describe(error)}`);
    return undefined;
  } finally {
    clearTimeout(timer);
  }
}

/** Returns the state that the server has stored, whether or not it has accepted the finding. */
export async function recordFinding({ database, key, deadlineMs, signal }: Call): Promise<string> {
  const state = await database.retry(FOUND, key, performance.now() + deadlineMs, signal)
    .then(([row]) => String(row?.[0]), (error: unknown) => `not known (${describe(error)})`);
  if (state !== "succeeded") database.warn(`the check has found the effect of ${key.join(" / ")}, but its stored state is ${state}`);
  return state;
}
