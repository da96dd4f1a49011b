import { DatabaseError } from "../errors.ts";

/**
 * The result of awaiting a change: its rows after `returning()`, otherwise their count. The `run()`
 * of rows is not in their type, so that a test may compare them with rows that it writes out.
 *
 * @category Queries
 */
export type Outcome<Row> = [Row] extends [never] ? number & {
    /** @deprecated The change has already run, and this number is its result. */
    run(): Promise<number>;
  }
  : Row[];

/**
 * Gives a change's outcome the `run()` that gives the outcome itself.
 *
 * An `async` function that returns a builder awaits it, and nothing in JavaScript tells that from an
 * `await`. Programs that were written when such a function gave the builder itself go on to call
 * `run()`, so the outcome has one. A number can have it through its prototype only; it is put there
 * when the first number is given, where no loop and no comparison shows it. The option
 * `legacyRun: false` turns this off.
 */
export function withRun<T extends number | unknown[]>(outcome: T): T {
  const target: object = typeof outcome === "number" ? Number.prototype : outcome as unknown[];
  if (!Object.hasOwn(target, "run") && Object.isExtensible(target)) {
    Object.defineProperty(target, "run", { value: run, configurable: true, writable: true });
  }
  return outcome;
}

function run(this: unknown): Promise<unknown> {
  return Promise.resolve(this instanceof Number ? this.valueOf() : this);
}

/** Returns the row of `firstOrThrow()`, or fails with code `not_found`. */
export function requireRow<Row>(row: Row | undefined, table: string | undefined): Row {
  if (row !== undefined) return row;
  const subject = table === undefined ? "No row" : `No row of ${table}`;
  throw new DatabaseError("not_found", `${subject} matches the query`, { table });
}
