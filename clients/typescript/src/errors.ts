export type Status = "failed" | "busy" | "done_before" | "conflict" | "halted" | "unknown" | "not_sent";

/** Unlike instanceof, this marks an action's error even if it comes from another copy of the package, as in a monorepo. */
export const DECLARES = Symbol.for("ql3.declares");

/** `once` has no result to return. The subclass gives the reason. */
export abstract class OnceError extends Error {
  abstract readonly status: Status;
}

/** Nothing was sent, so a retry runs the action again. An action throws it to declare this, as after HTTP 429. */
export class NotSent extends OnceError {
  override readonly name = "NotSent";
  readonly status = "not_sent";
  [DECLARES]? = "not_sent" as const;
}

/** The action had no effect, and a retry does not run it. An action throws it to declare this, as for a declined card. */
export class Failed extends OnceError {
  override readonly name = "Failed";
  readonly status: "failed" | "done_before" = "failed";
  [DECLARES]? = "failed" as const;
}

export class FailedBefore extends Failed {
  override readonly status = "done_before";
}

/** Another caller has the item, and may have died. */
export class Busy extends OnceError {
  override readonly name = "Busy";
  readonly status = "busy";

  constructor(message: string, readonly retryAfterSeconds: number) {
    super(message);
  }
}

/** Dispatch is halted until an operator resumes it. */
export class Halted extends OnceError {
  override readonly name = "Halted";
  readonly status = "halted";
  readonly retryAfterSeconds: number = 60;
}

/** The action may have run. If it threw in this call, `cause` is its error. */
export class OutcomeUnknown extends OnceError {
  override readonly name = "OutcomeUnknown";
  readonly status = "unknown";
  /** The error response that the action has returned in this call. */
  declare readonly response?: unknown;
}

/** The item is recorded with another action or other arguments. */
export class Conflict extends OnceError {
  override readonly name = "Conflict";
  readonly status = "conflict";
}

/** The action succeeded before. `reason` is too_large, not_json, truncated, unavailable or wrong_type. */
export class ResultUnavailable extends OnceError {
  override readonly name = "ResultUnavailable";
  readonly status = "done_before";

  constructor(readonly reason: string) {
    super(`the action succeeded before, but its result cannot be returned: ${reason}`);
  }
}

/** `recover` could not read the source, so jobs may be stuck. */
export class SourceUnreadable extends Error {
  override readonly name = "SourceUnreadable";
}

/** One line of text for any thrown value. */
export function describe(error: unknown): string {
  try {
    if (!(error instanceof Error)) return String(error);
    // fetch and net.connect keep the useful part in a nested error.
    const inner: unknown = error instanceof AggregateError ? error.errors[0] : error.cause;
    return `${error.message || error.name}${inner instanceof Error ? `: ${inner.message}` : ""}`;
  } catch {
    return "an error without a text";
  }
}
