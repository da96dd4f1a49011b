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

function limitsOf({ length }: t.Type): [bigint, bigint] {
  const size = 1n << BigInt(length * 8 - 1);
  return [-size, size - 1n];
}

/** The column after OWNED BY. A sequence goes with its table, so they must agree in schema and owner. */
function owningColumn(
  backend: CommandContext,
  sequence: Place & Partial<Sequence>,
  path: string[],
): Pick<Sequence, "parent" | "column"> {
  const tablePath = path.slice(0, -1);
  if (tablePath.length === 0) {
    throw new SqlError("42601", "invalid OWNED BY option", {
      hint: "OWNED BY takes a table and its column, or NONE.",
    });
  }
  const table = findOwnTable(backend, toName(tablePath), "table");
  const link = { parent: table.oid, column: columnIndex(table, path.at(-1)!) };

  const unmet = [
    { demand: "be in same schema", actual: sequence.schema, wanted: table.schema },
    {
      demand: "have same owner",
      actual: sequence.owner ?? backend.settings.currentRole,
      wanted: ownerOf(backend.catalog, table),
    },
  ].find(({ actual, wanted }) => actual !== wanted);
  if (unmet) throw new SqlError("55000", `sequence must ${unmet.demand} as table it is linked to`);
  return link;
}

type Numbers = Record<"cache" | "increment" | "min" | "max" | "start", bigint>;

/** Lays the statement's numbers over the old ones, and fills the gaps. NO MINVALUE and NO MAXVALUE make a gap. */
function numbersOf(
  backend: CommandContext,
  old: Partial<Sequence>,
  options: SequenceOptions,
  type: t.Type,
): Numbers {
  const [least, greatest] = limitsOf(type);
  const [oldLeast, oldGreatest] = limitsOf(backend.catalog.type(old.type ?? type.oid)).map(String);
  // A bound at the limit of the type moves with the type.
  const layers = {
    ...old,
    ...old.min === oldLeast && { min: least },
    ...old.max === oldGreatest && { max: greatest },
    ...options,
  };
  const read = (key: keyof Numbers, gap: bigint) =>
    BigInt(t.int8.parse(String(layers[key] ?? gap), backend));

  const increment = read("increment", 1n);
  const usual = increment < 0
    ? { min: least, max: -1n, from: "max" } as const
    : { min: 1n, max: greatest, from: "min" } as const;
  const bounds = { min: read("min", usual.min), max: read("max", usual.max) };
  return {
    ...bounds,
    increment,
    cache: read("cache", 1n),
    start: read("start", bounds[usual.from]),
  };
}

/** The faults of single numbers, and then of the nested ranges: the type's holds the bounds, which hold the values. */
function* faultsOf(
  { cache, increment, min, max, start }: Numbers,
  last: bigint,
  type: t.Type,
): Generator<string> {
  if (cache < 1) yield `CACHE (${cache}) must be greater than zero`;
  if (!increment) yield "INCREMENT must not be zero";

  const lower = `MINVALUE (${min})`;
  const upper = `MAXVALUE (${max})`;
  for (const [label, value] of [[lower, min], [upper, max]] as const) {
    if (BigInt.asIntN(type.length * 8, value) !== value) {
      yield `${label} is out of range for sequence data type ${type.sqlName}`;
    }
  }
  if (min >= max) yield `${lower} must be less than ${upper}`;

  const stray = [start, last].find((value) => value < min || value > max);
  if (stray === undefined) return;
  yield `${stray === start ? "START" : "RESTART"} value (${stray}) cannot be ${
    stray < min ? `less than ${lower}` : `greater than ${upper}`
  }`;
}

/** Creates a sequence, or changes an existing one. It gets a new counter, so a rollback restores the old. */
export function alterSequence(
  backend: CommandContext,
  old: Place & Partial<Sequence>,
  options: SequenceOptions,
): Sequence {
  const { database, catalog } = backend;
  const type = options.type
    ? backend.names.type(options.type)
    : catalog.type(old.type ?? t.int8.oid);
  if (!INTEGER_TYPES.includes(type)) {
    throw new SqlError("22023", "sequence type must be smallint, integer, or bigint");
  }

  const numbers = numbersOf(backend, old, options, type);
  const { start, increment, min, max, cache } = numbers;
  const state = old.counter && !("restart" in options)
    ? database.counters.get(old.counter)!
    : { last: BigInt(t.int8.parse(String(options.restart ?? start), backend)), called: false };
  const [fault] = faultsOf(numbers, state.last, type);
  if (fault) throw new SqlError("22023", fault);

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
    cache: String(cache),
    counter,
    cycle: options.cycle ?? old.cycle ?? false,
    ...options.ownedBy &&
      (options.ownedBy.length > 0
        ? owningColumn(backend, old, options.ownedBy)
        : { parent: 0, column: undefined }),
  });
}
