import { ownerOf } from "../catalog/acl.ts";
import { columnIndex } from "../catalog/names.ts";
import type { Sequence } from "../catalog/objects.ts";
import { SqlError } from "../sql_error.ts";
import { toName } from "../syntax/parser.ts";
import type { SequenceOptions } from "../syntax/statement_ast.ts";
import * as t from "../types/mod.ts";
import { findOwnTable, type Place, saveObject } from "./catalog_changes.ts";
import type { CommandContext } from "./context.ts";

export const INTEGER_TYPES: readonly t.Type[] = [t.int2, t.int4, t.int8];

function check(holds: boolean, message: string): void {
  if (!holds) throw new SqlError("22023", message);
}

function limitsOf({ length }: t.Type): [bigint, bigint] {
  const size = 1n << BigInt(length * 8 - 1);
  return [-size, size - 1n];
}

function ownership(
  backend: CommandContext,
  { schema, owner = backend.settings.currentRole }: Place & Partial<Sequence>,
  names: string[],
): Pick<Sequence, "parent" | "column"> {
  if (names.length === 0) return { parent: 0, column: undefined };
  if (names.length === 1) {
    throw new SqlError("42601", "invalid OWNED BY option", {
      hint: "OWNED BY takes a table and its column, or NONE.",
    });
  }
  const table = findOwnTable(backend, toName(names.slice(0, -1)), "table");
  if (ownerOf(backend.catalog, table) !== owner) {
    throw new SqlError("55000", "sequence must have same owner as table it is linked to");
  }
  if (table.schema !== schema) {
    throw new SqlError("55000", "sequence must be in same schema as table it is linked to");
  }
  return { parent: table.oid, column: columnIndex(table, names.at(-1)!) };
}

/** Creates a sequence, or changes an existing one. It gets a new counter, so a rollback restores the old. */
export function alterSequence(
  backend: CommandContext,
  old: Place & Partial<Sequence>,
  options: SequenceOptions,
): Sequence {
  const { database, catalog } = backend;
  const number = (text: string | bigint) => BigInt(t.int8.parse(String(text), backend));
  const oldType = catalog.type(old.type ?? t.int8.oid);
  const type = options.type ? backend.names.type(options.type) : oldType;
  check(INTEGER_TYPES.includes(type), "sequence type must be smallint, integer, or bigint");
  const increment = number(options.increment ?? old.increment ?? 1n);
  check(increment !== 0n, "INCREMENT must not be zero");
  const limits = limitsOf(type);
  const bound = (key: "min" | "max", side: 0 | 1, standard: bigint) => {
    const kept = old[key] === String(limitsOf(oldType)[side]) ? limits[side] : old[key];
    const value = number((key in options ? options[key] : kept) ?? standard);
    check(
      value >= limits[0] && value <= limits[1],
      `${key.toUpperCase()}VALUE (${value}) is out of range for sequence data type ${type.sqlName}`,
    );
    return value;
  };
  const max = bound("max", 1, increment > 0 ? limits[1] : -1n);
  const min = bound("min", 0, increment > 0 ? 1n : limits[0]);
  check(min < max, `MINVALUE (${min}) must be less than MAXVALUE (${max})`);
  const start = number(options.start ?? old.start ?? (increment > 0 ? min : max));
  const state = old.counter && !("restart" in options)
    ? database.counters.get(old.counter)!
    : { last: number(options.restart ?? start), called: false };
  for (const [label, value] of Object.entries({ START: start, RESTART: state.last })) {
    check(value >= min, `${label} value (${value}) cannot be less than MINVALUE (${min})`);
    check(value <= max, `${label} value (${value}) cannot be greater than MAXVALUE (${max})`);
  }
  const cache = options.cache ?? old.cache ?? "1";
  check(number(cache) > 0, `CACHE (${cache}) must be greater than zero`);
  // A change of the owner alone leaves the counter, whose advance no rollback undoes.
  const keepsCounter = old.counter && Object.keys(options).join() === "ownedBy";
  const counter = keepsCounter ? old.counter! : database.newOid();
  if (!keepsCounter) database.setCounter(counter, state);
  return saveObject(backend, {
    ...old,
    kind: "sequence",
    type: type.oid,
    start: String(start),
    increment: String(increment),
    min: String(min),
    max: String(max),
    cache,
    counter,
    cycle: options.cycle ?? old.cycle ?? false,
    ...(options.ownedBy && ownership(backend, old, options.ownedBy)),
  });
}
