/** Runs the reads of one level of relations, so that they share a round trip. */
import type { Dialect } from "../dialect.ts";
import type { DatabaseError } from "../errors.ts";

/** The SQLSTATE of a statement that only failed because an earlier one aborted its transaction. */
const IN_FAILED_TRANSACTION = "25P02";

/** Returns the results in the order of the reads. No read is still running when it rejects. */
export async function readTogether<T>(
  dialect: Dialect,
  reads: readonly (() => Promise<T>)[],
): Promise<T[]> {
  const results: T[] = [];
  // SQLite has no round trips to save.
  if (dialect.name === "sqlite" || reads.length < 2) {
    for (const read of reads) results.push(await read());
    return results;
  }

  const errors: (DatabaseError | undefined)[] = [];
  for (const outcome of await Promise.allSettled(reads.map((read) => read()))) {
    if (outcome.status === "fulfilled") results.push(outcome.value);
    else errors.push(outcome.reason);
  }
  if (errors.length === 0) return results;
  throw errors.find((error) => error?.sqlState !== IN_FAILED_TRANSACTION) ?? errors[0];
}
