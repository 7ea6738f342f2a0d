import { connector } from "./connection";
import { checkRange, Database } from "./database";
import { once } from "./once";
import { Pool } from "./pool";
import { recover } from "./recover";
import type { Action, ClientOptions, Key, OnceOptions, Probe, RecoverOptions, Recovery, Stored } from "./types";
import { parseSettings } from "./url";

export { Busy, Conflict, Failed, Halted, NotSent, OnceError, OutcomeUnknown, ResultUnavailable, SourceUnreadable } from "./errors";
export type { Status } from "./errors";
export { Found } from "./found";
export type * from "./types";

/** Create one for the process. It connects on demand, and its idle connections do not keep the process alive. */
export class Ql3 {
  readonly #database: Database;

  /** Throws a TypeError if the URL is missing or invalid. */
  constructor(url: string | undefined, { poolSize = 4, warn = console.warn }: ClientOptions = {}) {
    const pool = new Pool(connector(parseSettings(url, process.env)), checkRange("poolSize", poolSize, 1, 1000));
    this.#database = new Database(pool, warn);
  }

  /** Like the other form, but it stores no result, and never rejects with ResultUnavailable. */
  once(key: Key, action: Action<unknown>, options: OnceOptions & { discardResult: true }): Promise<void>;
  /** Runs the action at most once for the key. Resolves with the stored result only if the action succeeded, now or before. */
  once<T>(key: Key, action: Action<T>, options?: OnceOptions<T>): Promise<Stored<T>>;
  once(key: Key, action: Action<unknown>, options: OnceOptions = {}): Promise<unknown> {
    return once(this.#database, key, action, options);
  }

  /** Probes one batch of the kind's jobs, and requeues those that are `not_running`. The list is empty if none is due. */
  recover<Source = Record<string, unknown>>(kind: string, probe: Probe<Source>, options: RecoverOptions = {}): Promise<Recovery[]> {
    return recover(this.#database, kind, probe, options);
  }

  /** Closes each connection once it is idle. Calls in progress still store their outcomes. */
  close(): void {
    this.#database.pool.close();
  }
}
