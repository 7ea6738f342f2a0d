// The statements of one dispatch attempt. See "From SQL" in docs/4-at-most-once/dispatch.md.
import { randomUUID } from "node:crypto";
import { setTimeout as sleep } from "node:timers/promises";
import { type Row, sqlstateOf } from "./connection";
import type { Database } from "./database";
import { encodeJson, escapeNonAscii } from "./encoding";
import { describe } from "./errors";
import { findLoss, PLACE } from "./snapshot";

const CLAIM = {
  text: `SELECT verdict, state, detail, EXTRACT(epoch FROM pg_catalog.clock_timestamp() - claimed_at), pg_catalog.pg_postmaster_start_time()
           FROM ql3.ql3_dispatch_claim($1, $2, $3, $4, $5, $6, $7)`,
  startsWork: true,
  isDurable: true,
};
// Added until the first success, so that no action runs whose repeat could not read its result.
const GUARDED_CLAIM = { ...CLAIM, text: `${CLAIM.text} WHERE pg_catalog.regproc 'ql3.ql3_dispatch_result' IS NOT NULL` };
const UNDEFINED_FUNCTION = "42883";
const PERMIT = { text: "SELECT ql3.ql3_dispatch_permit($1, $2, $3, $4, $5)", isDurable: true };
const EXTEND = { text: "SELECT ql3.ql3_dispatch_extend($1, $2, $3, $4, $5)" };
const SETTLE = { text: "SELECT ql3.ql3_dispatch_settle($1, $2, $3, $4, $5, $6, $7)", isDurable: true };
const SETTLE_WITH_PLACE = { ...SETTLE, text: SETTLE.text + PLACE };
const REASSERT = { text: "SELECT ql3.ql3_dispatch_reassert($1, $2, $3, $4, $5, $6, $7)", isDurable: true };

/** `interrupted` is an unknown outcome of an action that may still be running. */
export type Outcome = "succeeded" | "failed" | "unknown" | "not_sent" | "interrupted";

/** The checked input of one call of `once`. */
export interface Call {
  database: Database;
  key: [request: string, item: string];
  identity: [action: string, json: string];
  observeAfterMs: number;
  deadlineMs: number;
  signal: AbortSignal | undefined;
}

export class Attempt {
  /** Set by the claim if the server has lost a success. No permit may be requested then. */
  loss: string | undefined;
  readonly #holder: [caller: string, token: string];
  readonly #permit = randomUUID();
  /** When the server that has the claim was started, and when its reply arrived. */
  #claim = { started: "", claimed: -Infinity };
  #permitRequested = { monotonic: -Infinity, wall: -Infinity };

  constructor(private readonly call: Call) {
    this.#holder = [call.database.caller, randomUUID()];
  }

  async claim(until: number): Promise<Row> {
    const { database, key, identity, observeAfterMs, signal } = this.call;
    const claim = database.successes.size > 0 ? CLAIM : GUARDED_CLAIM;
    try {
      const [row = []] = await database.retry(claim, [...key, ...identity, ...this.#holder, `${observeAfterMs} ms`], until, signal);
      this.#claim = { started: String(row[4]), claimed: performance.now() };
      if (row[0] === "recorded") this.loss = await findLoss(database, this.#claim.started, until, signal);
      return row;
    } catch (error) {
      if (sqlstateOf(error) === UNDEFINED_FUNCTION) {
        const message = "this client needs version 1.14.0 of the extension; run ALTER EXTENSION ql3 UPDATE";
        throw Object.assign(new Error(message, { cause: error }), { code: UNDEFINED_FUNCTION });
      }
      // The claim may still arrive. If this fails too, a later claim frees the item.
      const values = [...key, ...this.#holder, "not_sent", null, null];
      await database.query(SETTLE, values, performance.now() + 2000).catch(() => undefined);
      throw error;
    }
  }

  /** Returns why there is no permit. It is requested only once: without a clear reply, the action does not run. */
  async requestPermit(): Promise<string | undefined> {
    const { database, key, observeAfterMs } = this.call;
    this.#permitRequested = { monotonic: performance.now(), wall: Date.now() };
    try {
      const [row] = await database.query(PERMIT, [...key, ...this.#holder, this.#permit], performance.now() + observeAfterMs / 2);
      return row?.[0] === "t" ? undefined : "the permit was refused";
    } catch (error) {
      database.warn(`the permit was not confirmed, so the action is not called: ${describe(error)}`);
      return describe(error);
    }
  }

  /** The monotonic clock stops while a machine is suspended, and the wall clock can be set back. */
  isPermitFresh(): boolean {
    const { monotonic, wall } = this.#permitRequested;
    return Math.max(performance.now() - monotonic, Date.now() - wall) < this.call.observeAfterMs / 2;
  }

  startHeartbeat(): NodeJS.Timeout {
    const { database, key, observeAfterMs } = this.call;
    const extend = (): void => {
      database
        .retry(EXTEND, [...key, ...this.#holder, `${observeAfterMs} ms`], performance.now() + observeAfterMs / 3)
        .catch((error: unknown) => database.warn(`the heartbeat of ${key.join(" / ")} failed: ${describe(error)}`));
    };
    return setInterval(extend, observeAfterMs / 3).unref();
  }

  /** Retries indefinitely, as only this process knows the outcome. An operator can release only a stored `unknown`. */
  async settle(outcome: Outcome, text: string): Promise<void> {
    const { database, key, signal } = this.call;
    let detail = text.replaceAll("\0", "?");
    for (let pause = 50; ; pause = Math.min(2 * pause, 5000)) {
      try {
        return await this.#store(outcome, detail);
      } catch (error) {
        if (sqlstateOf(error)?.startsWith("22") && escapeNonAscii(detail) !== detail) {
          // Every database encoding can store ASCII.
          detail = outcome === "succeeded" ? encodeJson(detail) : escapeNonAscii(detail);
          continue;
        }
        database.warn(`the outcome of ${key.join(" / ")} is not stored yet: ${describe(error)}`);
      }
      // A cancelled call does not keep the process alive.
      await sleep(pause, undefined, { ref: !signal?.aborted });
    }
  }

  /** A role that may not read the place gets an empty one, which no server has. */
  async #settleWithPlace(values: unknown[]): Promise<Row[]> {
    const { database, signal } = this.call;
    try {
      return await database.retry(SETTLE_WITH_PLACE, values, Infinity, signal);
    } catch (error) {
      if (sqlstateOf(error) !== "42501") throw error;
    }
    return (await database.retry(SETTLE, values, Infinity, signal)).map((row) => [...row, "", ""]);
  }

  async #store(outcome: Outcome, detail: string): Promise<void> {
    const { database, key, identity, signal } = this.call;
    const values = [...key, ...this.#holder, outcome, detail, this.#permit];
    const { started, claimed } = this.#claim;
    const earlier = database.successes.get(started);
    let [reply] = earlier ? await database.retry(SETTLE, values, Infinity, signal) : await this.#settleWithPlace(values);
    // The latest claim counts, because a long action from before a snapshot can end after the revert.
    if (reply?.[0] === "recorded" && outcome === "succeeded" && (database.successes.get(started)?.claimed ?? 0) <= claimed) {
      database.successes.set(started, { claimed, key, place: earlier?.place ?? reply.slice(1) });
    }
    if (outcome === "not_sent") return;
    if (reply?.[0] === "absent" || reply?.[0] === "foreign") {
      // A failover lost the row. Recreate it, then add the detail.
      [reply] = await database.retry(REASSERT, [...key, ...identity, ...this.#holder, outcome], Infinity, signal);
      if (reply?.[0] === "recorded") [reply] = await database.retry(SETTLE, values, Infinity, signal);
    }
    if (reply?.[0] !== "recorded") {
      database.warn(`the outcome of ${key.join(" / ")} is ${outcome}, but the database has another record: ${reply?.[0]}`);
    }
  }
}
