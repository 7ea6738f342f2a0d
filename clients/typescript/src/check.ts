// The option `check`: asks the external system about an unknown outcome or a missing result. It never causes a call.
import { randomUUID } from "node:crypto";
import type { Call } from "./attempt";
import type { Row } from "./connection";
import { doubtAbout } from "./doubt";
import { isQueryResult } from "./encoding";
import { describe } from "./errors";
import { isPlainObject, statusOf } from "./response";
import type { Check } from "./types";

// The three clients and ql3 dispatch have the same statements.
// An attempt that a supervisor has closed stays with the operator. So does an item that an operator has released, because the
// effect could belong to either attempt. ql3_explain also knows the releases that are pruned, or beyond the first 100 attempts.
const NOTE = {
  text: `SELECT (SELECT attempt::text FROM ql3.ql3_dispatch_observe($1, $2) AS open WHERE state = 'claimed'
    AND NOT EXISTS (SELECT FROM ql3.ql3_find_dispatches($3) WHERE item = $4 AND state = 'released' AND writer_outcome IN ('failed', 'unknown'))
    AND NOT EXISTS (SELECT FROM ql3.ql3_explain('dispatch', open.attempt::text) WHERE topic = 'released'))`,
};
const CLAIM = {
  text: `SELECT id, version::text FROM (SELECT) AS one LEFT JOIN ql3.ql3_claim_jobs($1, 1, '30 s', $2::uuid, '{dispatch}', NULL,
    '{dispatch}', ARRAY[$3::text], '{epoch}', urgent => 1) ON true`,
};
const CONCLUDE = { text: `SELECT ql3.ql3_conclude('dispatch', $1, $2, $3::uuid, $4::bigint, 'succeeded', '{"found_by": "check"}')`, isDurable: true };
const GIVE_BACK = { text: "SELECT result FROM ql3.ql3_give_back($1, $2::uuid, '{dispatch}', ARRAY[$3::text], ARRAY[$4::bigint])" };
const STATE = { text: "SELECT (SELECT state FROM ql3.ql3_dispatch_observe($1, $2))" };

/** Also true of a reply that wraps an empty result or an error, because a recorded success is final. */
function isNothing(value: unknown): boolean {
  if (typeof value !== "object" || value === null) return !value;
  if (Array.isArray(value)) return value.length === 0;
  if (value instanceof Map || value instanceof Set) return value.size === 0;
  if (isQueryResult(value)) return value.rows.length === 0;
  if (!isPlainObject(value)) return false;
  if ("data" in value) return isNothing(value.data);
  return ("error" in value && !isNothing(value.error)) || Object.values(value).every(isNothing);
}

/** A search without a match has an empty list, whatever else it says. So does many a record, but that has an ID. */
function mayBeEmptySearch(value: unknown): boolean {
  if (Array.isArray(value)) return value.length === 0 || (Array.isArray(value[0]) && value[0].length === 0); // as [rows, count]
  return typeof value === "object" && value !== null && isPlainObject(value) && !("id" in value) && Object.values(value).some(mayBeEmptySearch);
}

/** Undefined unless the check has found the effect. */
export async function find(call: Call, check: Check<unknown>): Promise<unknown> {
  const limit = new AbortController();
  const signal = AbortSignal.any([limit.signal, ...(call.signal ? [call.signal] : [])]);
  const timer = setTimeout(() => limit.abort(new Error(`it did not end within ${call.deadlineMs / 1000} s`)), Math.min(call.deadlineMs, 2 ** 31 - 1));
  try {
    signal.throwIfAborted();
    const end = new Promise<never>((_, reject) => signal.addEventListener("abort", () => reject(signal.reason as Error)));
    const value = await Promise.race([end, (async () => await check(signal))()]);
    const doubt = doubtAbout(value);
    if (doubt?.isErrorResponse) throw new TypeError(`it returned ${doubt.returned}`);
    if (doubt) return undefined;
    // A search without a match answers HTTP 200 too.
    if (statusOf(value) !== undefined) throw new TypeError("it returned a response; read its body, and return the record or undefined");
    if (isNothing(value)) return undefined;
    if (mayBeEmptySearch(value)) throw new TypeError("it returned an empty list and no id, as a search without a match does; return the record with its id");
    return value;
  } catch (error) {
    call.signal?.throwIfAborted();
    call.database.warn(`the check of ${call.key.join(" / ")} failed: ${describe(error)}`);
    return undefined;
  } finally {
    clearTimeout(timer);
  }
}

/** The open attempt, if a check may decide it. It is noted first, so that a finding cannot be recorded for a later one. */
export async function noteAttempt({ database, key, deadlineMs, signal }: Call): Promise<string | undefined> {
  try {
    const [row] = await database.retry(NOTE, [...key, ...key], performance.now() + deadlineMs, signal);
    return row?.[0] ?? undefined;
  } catch (error) {
    database.warn(`${key.join(" / ")} is not checked: ${describe(error)}`);
    return undefined;
  }
}

/** Returns the state that the server has stored, whether or not the fence has accepted the finding. */
export async function recordFinding({ database, key, deadlineMs, signal }: Call, noted: string): Promise<string> {
  const until = performance.now() + deadlineMs;
  const ask = async (statement: { text: string }, values: unknown[]): Promise<Row> => (await database.retry(statement, values, until, signal))[0] ?? [];
  const holder = [database.caller, randomUUID()];
  let state: string;
  try {
    const [claimed, version] = await ask(CLAIM, [...holder, noted]);
    if (claimed === noted) await ask(CONCLUDE, [noted, ...holder, version]);
    // If the attempt is not claimable, the server fills the batch with another one.
    else if (claimed) await ask(GIVE_BACK, [...holder, claimed, version]);
    state = String((await ask(STATE, key))[0]);
  } catch (error) {
    state = `not known (${describe(error)})`;
  }
  if (state !== "succeeded") database.warn(`the check has found the effect of ${key.join(" / ")}, but its stored state is ${state}`);
  return state;
}
