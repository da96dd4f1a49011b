// Compares and hashes values by a user's comparison function, which the running session calls.
//
// A hash key must be the same exactly for equal values, and no hash function promises that. So each
// transaction numbers the values that it meets, in a tree. It adopts the number that another open
// transaction has for a value, since the locks on unique keys are named by hash keys.
import type { ScalarFunction, SqlFunction } from "../functions/mod.ts";
import { SqlError } from "../sql_error.ts";
import { runningSession } from "../state/running_session.ts";
import { find, newBatch, type Tree, update } from "../storage/btree.ts";
import { type CallContext, int4, type Type, type Value } from "../types/mod.ts";
import type { Names } from "./names.ts";
import type { Routine } from "./objects.ts";
import { orderOf } from "../functions/comparison.ts";

interface ComparingSession extends CallContext {
  readonly names: Names;
  readonly transaction: { readonly id: number };
  readonly database: {
    readonly backends: ReadonlyMap<number, { readonly transactionId: number | undefined }>;
    readonly preparedTransactions: ReadonlyMap<string, { readonly id: number }>;
  };
  functionByOid(oid: number): SqlFunction;
}

interface NumberedValue {
  readonly value: Value;
  readonly number: number;
}

/** The values that one transaction has met, with a tree for each order. */
type Numbering = Map<string, Tree<NumberedValue>>;
type Compare = (a: Value, b: Value) => number;

const numberingsByDatabase = new WeakMap<object, Map<number, Numbering>>();
let nextNumber = 0;

/** The numberings by transaction. A new transaction discards those of the ones that have ended. */
function numberingsOf({ database, transaction }: ComparingSession): Map<number, Numbering> {
  const known = numberingsByDatabase.get(database);
  if (known?.has(transaction.id)) return known;

  const openIds = new Set([
    ...Array.from(database.backends.values(), ({ transactionId }) => transactionId),
    ...Array.from(database.preparedTransactions.values(), ({ id }) => id),
  ]);
  const numberings = new Map([...known ?? []].filter(([id]) => openIds.has(id)));
  numberings.set(transaction.id, new Map());
  numberingsByDatabase.set(database, numberings);
  return numberings;
}

function numberOf(value: Value, order: string, compare: Compare): number {
  const session = runningSession<ComparingSession>();
  const numberings = numberingsOf(session);
  const numbering = numberings.get(session.transaction.id)!;
  const probe = (entry: NumberedValue) => compare(entry.value, value);
  let entry = find(numbering.get(order), probe);
  if (entry) return entry.number;

  for (const other of numberings.values()) {
    if (other !== numbering) entry ??= find(other.get(order), probe);
  }
  if (!entry) {
    // A value on which the function fails must not get into a tree that others search.
    compare(value, value);
    entry = { value, number: nextNumber++ };
  }
  numbering.set(order, update(numbering.get(order), probe, entry, newBatch()));
  return entry.number;
}

function bindComparison(session: ComparingSession, type: Type, { oid, name }: Routine): Compare {
  const run = (session.functionByOid(oid) as ScalarFunction)
    .bind({ args: [type, type], result: int4, context: session });
  return (a, b) => {
    const order = run(a, b);
    if (order === null) throw new SqlError("XX000", `function ${name} returned NULL`);
    return order as number;
  };
}

/** The methods that a class with this comparison function gives a type. */
export function classMethods(
  type: Type,
  classOid: number,
  routine: Routine,
): Required<Pick<Type, "compare" | "hashKey">> {
  const compare: Compare = (a, b) => {
    const session = runningSession<ComparingSession>();
    const { names, names: { catalog } } = session;
    // A stored row carries the types of its fields, which may outlast their class.
    const bound = names.cached(
      compare,
      () =>
        catalog.find(classOid)
          ? bindComparison(session, catalog.type(type.oid), routine)
          : orderOf(catalog.type(type.oid)),
    );
    return bound(a, b);
  };

  const shape = type.labels ?? type.fields?.map((field) => field.type.oid);
  const order = JSON.stringify([classOid, routine.body, shape]);
  return { compare, hashKey: (value) => numberOf(value, order, compare) };
}
