/** Steps that the commands of lists, sets, sorted sets and hashes share. */
import { SYNTAX_ERROR, type Value } from "../data/values.ts";
import { positive, timeout } from "./args.ts";
import type { Caller } from "./caller.ts";
import { onlyIf, OptionTable, valued } from "./_options.ts";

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

const POP_OPTIONS = new OptionTable<{ count?: number }>({
  count: onlyIf(
    ({ count }) => count === undefined,
    valued("count", (text) => positive(text, "count")),
  ),
});

/** Reads the arguments of LMPOP, ZMPOP and their blocking forms; `endOf` reads the word after the keys. */
export function multiPopArguments<End>(
  client: Caller,
  args: string[],
  blocking: boolean,
  endOf: (word: string) => End,
): { keys: string[]; end: End; count: number; wait: number | undefined } {
  const [keyCount, ...words] = args.slice(blocking ? 2 : 1);
  const keys = words.splice(0, positive(keyCount!, "numkeys"));
  if (words.length === 0) throw SYNTAX_ERROR;

  const end = endOf(words[0]!);
  const { count = 1 } = POP_OPTIONS.read(client, words, 1, {});
  return { keys, end, count, wait: blocking ? timeout(args[1]!) : undefined };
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
