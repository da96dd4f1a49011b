/** Steps that the commands of lists, sets, sorted sets and hashes share. */
import { parseInteger } from "../data/numbers.ts";
import { CommandError, SYNTAX_ERROR, type Value } from "../data/values.ts";
import { timeout } from "./args.ts";
import type { Caller } from "./caller.ts";

/** Ends a command that stores an empty result: its target is deleted, and the reply is 0. */
export function storeNothing(client: Caller, target: string): void {
  const { db, engine } = client;
  if (db.peek(target) !== undefined && db.remove(target)) {
    db.touch(target);
    engine.pubsub.notify("g", "del", target, db.index);
  }
  client.int(0);
}

/** Notes that elements were removed from a collection, and deletes its key if none is left. */
export function shrunk({ db, engine }: Caller, key: string, value: Value, size: number): void {
  if (size > 0) return db.touch(key, value);
  db.remove(key);
  engine.pubsub.notify("g", "del", key, db.index);
  db.touch(key);
}

/** Reads the arguments of LMPOP, ZMPOP and their blocking forms; `endOf` reads the word after the keys. */
export function multiPopArguments<End>(
  args: string[],
  blocking: boolean,
  endOf: (word: string) => End,
): { keys: string[]; end: End; count: number; wait: number | undefined } {
  const base = blocking ? 2 : 1;
  const wait = blocking ? timeout(args[1]!) : undefined;
  const keyCount = parseInteger(args[base]!);
  if (keyCount === undefined || keyCount <= 0) {
    throw new CommandError("ERR numkeys should be greater than 0");
  }
  const endAt = base + keyCount + 1;
  if (endAt >= args.length) throw SYNTAX_ERROR;
  const end = endOf(args[endAt]!);
  let count: number | undefined;
  for (let i = endAt + 1; i < args.length; i += 2) {
    const isCount = args[i]!.toLowerCase() === "count" && i + 1 < args.length;
    if (!isCount || count !== undefined) throw SYNTAX_ERROR;
    count = parseInteger(args[i + 1]!);
    if (count === undefined || count <= 0) {
      throw new CommandError("ERR count should be greater than 0");
    }
  }
  return { keys: args.slice(base + 1, endAt), end, count: count ?? 1, wait };
}

/**
 * Pops from the first key at which `attempt` succeeds. If there is none, it blocks until one holds a
 * value of the type, unless `wait` is undefined or the client is inside a transaction.
 */
export function popFirst(
  client: Caller,
  keys: string[],
  type: abstract new (...args: never[]) => Value,
  wait: number | undefined,
  attempt: (key: string) => boolean,
): void {
  const { db, engine } = client;
  for (const key of keys) if (attempt(key)) return;
  if (wait === undefined || client.inExec) return client.nullArray();
  const retry = (key: string) => db.peek(key) instanceof type && attempt(key);
  engine.blocking.block(client, [...new Set(keys)], wait, retry, () => client.nullArray());
}
