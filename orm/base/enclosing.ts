import { AsyncLocalStorage } from "node:async_hooks";
import { asCallerError } from "../../_internal/sync/caller_error.ts";
import { DatabaseError } from "../errors.ts";

/** The part of a transaction that fails it for a refusal which nobody has handled. */
interface Refusals {
  follow(error: unknown): void;
  add<T>(call: Promise<T>, mayHandleLate: boolean): Promise<T>;
}

/** The transactions that the code now running is within, innermost first. */
interface Enclosing {
  /** The session whose handle the code has left behind. */
  readonly session: object;
  /** What encloses that. */
  readonly outer: Enclosing | undefined;
  /** Whether the transaction is over. Work that it started may still be running. */
  hasEnded: boolean;
  readonly refusals: Refusals | undefined;
}

/** Where the code now running is. */
const enclosing = new AsyncLocalStorage<Enclosing | undefined>();

/** Runs a transaction, during which its code may not use `session`. `refusals` hears of each try. */
export async function runEnclosed<T>(
  session: object,
  run: () => T | Promise<T>,
  refusals?: Refusals,
): Promise<T> {
  // A job that schedules its next run from a transaction must not build an endless chain.
  let outer = enclosing.getStore();
  while (outer?.hasEnded) outer = outer.outer;

  const context = { session, outer, hasEnded: false, refusals };
  try {
    return await enclosing.run(context, run);
  } finally {
    context.hasEnded = true;
  }
}

/**
 * Runs a function as if no transaction enclosed it, so that it may use the database's own handle.
 * Its statements commit by themselves, and do not see what the transaction has written.
 *
 * They need a connection of their own. On SQLite, and while a pool has none to spare, they wait for
 * the transaction to end, so the transaction must not wait for them.
 *
 * @example
 * ```ts
 * import { open, outsideTransaction, sql } from "@groundwork/std/orm";
 * import { assertEquals } from "@std/assert";
 *
 * await using db = open("engine::memory:");
 * const rates = await db.transaction(() => {
 *   return outsideTransaction(() => db.query(sql`SELECT 19 AS rate`));
 * });
 * assertEquals(rates, [{ rate: 19 }]);
 * ```
 *
 * @category Database
 */
export function outsideTransaction<T>(run: () => T): T {
  return enclosing.getStore() === undefined ? run() : enclosing.run(undefined, run);
}

/** Returns the running transaction that forbids the caller to use a session. */
function enclosingOf(session: object): Enclosing | undefined {
  let at = enclosing.getStore();
  while (at !== undefined && (at.session !== session || at.hasEnded)) at = at.outer;
  return at;
}

/** Refuses what would leave the transaction that the caller is in. */
export function refuseWithin(session: object): void {
  const transaction = enclosingOf(session);
  if (transaction === undefined) return;

  const error = asCallerError(
    new DatabaseError(
      "bad_query",
      "Refused to leave the transaction: use the handle that its function is given, " +
        "or outsideTransaction()",
    ),
  );
  transaction.refusals?.follow(error);
  throw error;
}

/**
 * Has the caller's transaction report a call that {@linkcode refuseWithin} has refused. The call must
 * have checked at once, since the transaction waits for it.
 */
export function watchWithin<T>(session: object, call: Promise<T>): Promise<T> {
  return enclosingOf(session)?.refusals?.add(call, true) ?? call;
}
