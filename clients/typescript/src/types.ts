import type { Found } from "./found";

export interface ClientOptions {
  /** The most connections to open. Default 4. */
  poolSize?: number;
  /** Receives retried errors. Default `console.warn`. */
  warn?: (message: string) => void;
}

/** `request` and `item` are the idempotency key. A repeat must have the same `action` and `arguments`. */
export interface Key {
  request: string;
  item: string;
  /** A name in lowercase, such as `charge`. */
  action: string;
  arguments?: object;
}

/** Returns `Found(value)` if the external system shows the action's effect, and otherwise nothing. The signal is aborted at the deadline. */
export type Check<T> = (signal: AbortSignal) => Finding<T> | PromiseLike<Finding<T>>;
type Finding<T> = Found<T> | undefined | null;

export interface OnceOptions<T = unknown> {
  /** Called where a retry would reject with OutcomeUnknown or ResultUnavailable. */
  check?: Check<T>;
  signal?: AbortSignal;
  /**
   * The time without a heartbeat after which the caller counts as gone, and from an unknown outcome until a release is advised.
   * Keep it above the provider's longest delay. Default 300.
   */
  observeAfterSeconds?: number;
  /** How long to try for a permit, and to wait for `check`. It does not limit the action. Default 30. */
  deadlineSeconds?: number;
}

export type Action<T> = (signal: AbortSignal | undefined) => T | PromiseLike<T>;

/** A value after it has passed through JSON. A response keeps only its status and its body. */
export type Stored<T> = T extends void ? null : AsJson<T>;

type StoredResponse<T> = { [Name in keyof T & ("ok" | "status" | "statusCode" | "statusText" | "data")]: AsJson<T[Name]> } & (
  T extends { bodyUsed: boolean } ? unknown : { [Name in keyof T & ("body" | "text")]: AsJson<T[Name]> });
type LibraryResponse = { headers: unknown } & ({ status: number } | { statusCode: number }) &
  ({ bodyUsed: boolean } | { config: unknown } | { request: unknown } | { req: unknown });

type AsJson<T> = T extends LibraryResponse ? StoredResponse<T> : AsPlainJson<T>;

type AsPlainJson<T> = T extends { toJSON(): infer Json }
  ? Json
  : T extends (...values: never[]) => unknown
    ? undefined
    : T extends object
      ? { [Name in keyof T]: AsJson<T[Name]> }
      : T;

export type Verdict = "running" | "not_running" | "unknown";

export interface Job<Source = Record<string, unknown>> {
  kind: string;
  id: string;
  runId: string;
  status: string;
  /** In ISO 8601, because a Date has no microseconds. */
  lostAt: string;
  /** The additional columns of the source. An integer that a number cannot hold is a string. */
  source: Source;
}

/** The signal is aborted when the probe's time is over. */
export type Probe<Source> = (job: Job<Source>, signal: AbortSignal) => Verdict | PromiseLike<Verdict>;

export interface RecoverOptions {
  /** The most jobs to claim. They are probed concurrently. Default 16. */
  batchSize?: number;
  /** Default 10. */
  probeTimeoutSeconds?: number;
  /** When a job that was not requeued is due again. By default, the server chooses. */
  recheckSeconds?: number;
  /** The supervisor's name in ql3's history. The default has the host and the process ID. */
  owner?: string;
  /**
   * The source's column with the worker's host. Only a supervisor whose owner begins with `HOST:` probes the job.
   * NULL means this host. If `source` lacks the column, the verdict is `unknown`.
   */
  hostColumn?: string;
}

export interface Recovery {
  id: string;
  verdict: Verdict;
  /** What `ql3_settle` returned. */
  result: string;
  /** Why the probe gave no verdict. */
  error?: unknown;
}
