/**
 * The shortcuts that our own drivers can take.
 *
 * A program's driver, wrapper or subclass may have members of any name, and expects each statement to
 * pass through its methods. So a shortcut is looked up here, never on the object, and holds only while
 * the method that it bypasses or relies on is ours.
 *
 * @module
 */
import type { Driver, DriverConnection } from "../driver.ts";
import type { CompiledQuery } from "../sql.ts";
import type { Executor } from "./executor.ts";
import type { MayBeRetried } from "../base/spans.ts";

/** The relations that share the statement of their parents. */
export type Combining = "none" | "joins" | "all";

/** A query that may be one of relations with their parents. */
export interface PlannedQuery extends CompiledQuery, MayBeRetried {}

/** A session whose `BEGIN` can share a round trip with the transaction's first statement. */
export interface EarlyBeginning extends DriverConnection {
  /** Sends the statement that begins a transaction, and calls a function that ends it. */
  transact<T>(begin: string, signal: AbortSignal | undefined, run: () => Promise<T>): Promise<T>;
}

type Runner = Driver | Executor;

const COMBINING = new WeakMap<Runner, { execute: unknown; choose: () => Combining }>();
const EARLY_SCRIPTS = new WeakSet<DriverConnection["script"]>();

/** Lets a driver or a database combine relations, as long as this is its `execute()`. */
export function allowCombining(runner: Runner, execute: unknown, choose: () => Combining): void {
  COMBINING.set(runner, { execute, choose });
}

/** Returns the cheapest way to read relations on PostgreSQL. */
export function combiningOf(runner: Runner): Combining {
  const allowed = COMBINING.get(runner);
  return allowed !== undefined && allowed.execute === runner.execute ? allowed.choose() : "none";
}

/** Lets the sessions of a class begin early, as long as they have its `script()`. */
export function allowEarlyBegin(prototype: EarlyBeginning): void {
  EARLY_SCRIPTS.add(prototype.script);
}

/** Whether a session can begin a transaction without a call of its `script()`. */
export function beginsEarly(connection: DriverConnection): connection is EarlyBeginning {
  return EARLY_SCRIPTS.has(connection.script);
}
