import { DatabaseError } from "../errors.ts";
import { type DialectText, Sql, type SqlChunk } from "../sql.ts";

/** An empty condition: it holds for every row, or for none. */
export interface Nothing extends DialectText {
  /** Whether it holds. */
  readonly holds: boolean;
}

/** A condition that says nothing. */
export function nothing(holds: boolean): Sql<boolean> {
  const chunk: Nothing = { type: "dialect", render: () => holds ? "1 = 1" : "1 = 0", holds };
  return new Sql<boolean>([chunk], "boolean");
}

/** The parts of a condition under a NOT, where one that held for no row holds for all. */
export function negated(chunks: readonly SqlChunk[]): SqlChunk[] {
  return chunks.map((chunk) => isNothing(chunk) ? { ...chunk, holds: !chunk.holds } : chunk);
}

/** Whether a part of a condition says nothing, and holds or not. */
export function isNothing(chunk: SqlChunk | undefined, holds?: boolean): chunk is Nothing {
  return typeof chunk === "object" && "holds" in chunk &&
    (holds === undefined || chunk.holds === holds);
}

/**
 * Whether a condition was made of nothing, or a part of it holds for every row because nothing was
 * said there.
 */
export function holdsByNothing({ chunks }: Sql): boolean {
  return (chunks.length === 1 && isNothing(chunks[0])) ||
    chunks.some((chunk) => isNothing(chunk, true));
}

/**
 * Makes sure of a condition: a JavaScript comparison (`users.id !== 1`) gives `true`, and would hold
 * for every row.
 *
 * @throws {DatabaseError} With code `bad_query`.
 */
export function conditionOf(condition: unknown, where: string): Sql {
  if (condition instanceof Sql) return condition;
  const hint = typeof condition === "boolean"
    ? "a comparison in JavaScript gives true or false: use eq(), ne(), lt() and the like"
    : "it is made by eq(), and(), sql`…` and the like";
  throw new DatabaseError("bad_query", `${where} needs a condition: ${hint}`);
}

/**
 * Refuses arguments beyond the first `count`: nothing checks types at run time, and a condition
 * among them would be dropped. The index and the array that `map()` passes are let through.
 *
 * @throws {DatabaseError} With code `bad_query`.
 */
export function refuseExtra(name: string, given: IArguments, count: number): void {
  for (let at = count; at < given.length; at++) {
    if (given[at] === undefined) continue;
    if (typeof given[1] === "number" && Array.isArray(given[2]) && count === 1) return;
    const most = count === 0 ? "no arguments" : count === 1 ? "one argument" : `${count} arguments`;
    throw new DatabaseError(
      "bad_query",
      `${name}() takes ${most}: combine conditions with and(), and put lists in an array`,
    );
  }
}

/** Refuses a condition or a key that is passed to a method which takes only a deadline. */
export function refuseAllButOptions(name: string, given: IArguments): void {
  if (given.length === 0) return;

  const options = given[0];
  const isDeadline = options?.constructor?.name === "Object" &&
    Object.keys(options).every((key) => key === "signal" || key === "timeoutMs");
  if ((options === undefined || isDeadline) && given[1] === undefined) return;

  throw new DatabaseError(
    "bad_query",
    `${name}() takes no arguments but { signal, timeoutMs }: give conditions to where()`,
  );
}

/** Like {@linkcode refuseAllButOptions}, for a method that is not `async`: returns its rejection. */
export function rejectAllButOptions(method: string, given: IArguments): Promise<never> | undefined {
  try {
    refuseAllButOptions(method, given);
  } catch (error) {
    return Promise.reject(error);
  }
}
