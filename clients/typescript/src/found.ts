// Unlike instanceof, this mark also works across two copies of the package.
const FOUND = Symbol.for("ql3.found");

export interface Found<T> {
  readonly [FOUND]: true;
  readonly value: T;
}

/** What a check returns if the action took effect. `value` stands in for the action's return value. */
export function Found<T>(value: T): Found<T> {
  return { [FOUND]: true, value };
}

export function isFound(value: unknown): value is Found<unknown> {
  return FOUND in Object(value);
}
