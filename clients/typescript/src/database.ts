// Statements in autocommit mode, and their retries.
import { randomBytes } from "node:crypto";
import { hostname } from "node:os";
import { setTimeout as sleep } from "node:timers/promises";
import { REPLY_TIMEOUT_MS, type Row, sqlstateOf } from "./connection";
import { describe } from "./errors";
import type { Pool } from "./pool";

const HOST = hostname().replace(/[^A-Za-z0-9.-]/g, "-").replace(/^[.-]+/, "").slice(0, 60) || "host";

export interface Statement {
  text: string;
  /** It waits for the statements of work that has begun. */
  startsWork?: boolean;
  /** Its reply counts only if the commit reached the synchronous standbys. */
  isDurable?: boolean;
}

/** Whether a retry can help: a lost connection, a connection limit, a failover, a full disk. */
export function isTransient(error: unknown): boolean {
  return /^(08|25006|25P04|40|53|55|57|58)/.test(sqlstateOf(error) ?? "08");
}

export function checkRange(name: string, value: number, least: number, most: number): number {
  if (typeof value === "number" && value >= least && value <= most) return value;
  throw new RangeError(`${name} must be a number from ${least} to ${most}`);
}

export class Database {
  readonly caller = `${HOST}:${process.pid}:${randomBytes(4).toString("hex")}`;
  /** For each start time of the server, this client's latest success. */
  readonly successes = new Map<string, { claimed: number; key: [request: string, item: string]; place: Row }>();
  #lastFailure = "";

  constructor(readonly pool: Pool, private readonly log: (message: string) => void) {}

  warn(message: string): void {
    try {
      this.log(`ql3: ${message}`);
    } catch {
      // A broken logger must not lose an outcome.
    }
  }

  /** One try. `until` is a time of performance.now(). */
  async query(statement: Statement, values: unknown[], until: number): Promise<Row[]> {
    const timeLeft = (most: number): number => Math.max(100, Math.min(most, until - performance.now()));
    const connection = await this.pool.acquire(!statement.startsWork, timeLeft(6 * REPLY_TIMEOUT_MS));
    try {
      const rows = await connection.query(statement.text, values, timeLeft(REPLY_TIMEOUT_MS));
      if (statement.isDurable) connection.requireConfirmed();
      this.pool.release(connection);
      this.#lastFailure = "";
      return rows;
    } catch (error) {
      this.pool.discard(connection);
      throw error;
    }
  }

  /** Repeats an idempotent statement. Throws its last error at `until`, or once the signal is aborted. */
  async retry(statement: Statement, values: unknown[], until: number, signal?: AbortSignal): Promise<Row[]> {
    for (let backoff = 50, tries = 0; ; tries++) {
      let pause = backoff;
      try {
        return await this.query(statement, values, until);
      } catch (error) {
        // After an update of the extension, the server ends each of a pooler's old sessions at its next call. There can be hundreds.
        if (sqlstateOf(error) === "57P01" && tries < 500) pause = 10;
        else backoff = Math.min(2 * backoff, 2000);
        if (!isTransient(error) || signal?.aborted || performance.now() + pause >= until) throw error;
        const failure = describe(error);
        if (failure !== this.#lastFailure) this.warn(`database request failed, retrying: ${failure}`);
        this.#lastFailure = failure;
      }
      await sleep(pause * (0.5 + Math.random() / 2));
    }
  }
}
