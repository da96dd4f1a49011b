// CREATE STATISTICS. The object is a hint.
import { analyzeExpr, columnName } from "../analyzer/expressions.ts";
import { enforce, firstRepeat, type Refusal } from "../refusals.ts";
import type { Name, Of } from "../syntax/ast.ts";
import { syntaxError } from "../syntax/parser.ts";
import type { Definition } from "../syntax/statement_ast.ts";
import {
  findOwnTable,
  generateName,
  placeFor,
  saveObject,
  skipsExisting,
} from "./catalog_changes.ts";
import { rowScope } from "./constraints.ts";
import type { CommandContext } from "./context.ts";
import type { StatisticsObject, StoredSql, Table } from "../catalog/objects.ts";

export const STATISTICS_KINDS = new Map([["ndistinct", "d"], ["dependencies", "f"], ["mcv", "m"]]);
const MAX_KEYS = 8;

type Node = Of<Definition, "createStatistics">;

interface Keys {
  columns: number[];
  exprs: StoredSql[];
  kinds: string[];
}

/** Too much comes before too little. */
const BAD_KEYS: Refusal<Keys>[] = [
  {
    code: "54011",
    when: ({ columns, exprs }) => columns.length + exprs.length > MAX_KEYS,
    message: `cannot have more than ${MAX_KEYS} columns in statistics`,
  },
  {
    code: "42701",
    when: ({ exprs }) => firstRepeat(exprs.map(({ sql }) => sql)),
    message: "duplicate expression in statistics definition",
  },
  {
    code: "42701",
    when: ({ columns }) => new Set(columns).size < columns.length,
    message: "duplicate column name in statistics definition",
  },
  {
    code: "0A000",
    when: ({ columns, exprs, kinds }) =>
      columns.length === 0 && exprs.length === 1 && kinds.length > 0,
    message:
      "when building statistics on a single expression, statistics kinds may not be specified",
  },
  {
    code: "42P17",
    when: ({ columns, exprs }) => columns.length < 2 && exprs.length === 0,
    message: "extended statistics require at least 2 columns",
  },
];

function keysOf(backend: CommandContext, table: Table, node: Node): Keys {
  const keys: Keys = { columns: [], exprs: [], kinds: node.kinds };
  for (const key of node.keys) {
    const [scope, stored] = rowScope(backend, table, key.sql, "statistics expression");
    const expr = analyzeExpr(scope, key.node);
    if (expr.kind === "slot" && expr.origin) keys.columns.push(expr.origin[1]);
    else keys.exprs.push(stored);
  }
  keys.columns.sort((a, b) => a - b);
  return keys;
}

/** The letters of `stxkind`. The named kinds relate keys to each other, so a single key has none of them. */
function kindLetters({ columns, exprs, kinds }: Keys): string[] {
  const isDefault = kinds.length === 0 && columns.length + exprs.length > 1;
  const letters = (isDefault ? [...STATISTICS_KINDS.keys()] : kinds).map((kind) => {
    const letter = STATISTICS_KINDS.get(kind);
    if (!letter) throw syntaxError(`unrecognized statistics kind "${kind}"`);
    return letter;
  });
  return [...new Set(letters.sort()), ...exprs.length > 0 ? ["e"] : []];
}

function defaultName(backend: CommandContext, table: Table, { keys }: Node): Name {
  const words = keys.map(({ node }) => columnName(node) ?? "expr");
  return {
    schema: backend.catalog.get(table.schema).name,
    name: generateName(backend, table, words, "stat"),
  };
}

export function createStatistics(
  backend: CommandContext,
  node: Node,
): StatisticsObject | undefined {
  const table = findOwnTable(backend, node.table, "table", "materialized view");
  backend.transaction.lockTable(table, "share update exclusive");
  const empty: StatisticsObject = {
    kind: "statistics object",
    ...placeFor(backend, node.name ?? defaultName(backend, table, node)),
    table: table.oid,
    keys: [],
    kinds: [],
    target: -1,
  };
  if (node.ifNotExists && skipsExisting(backend, empty)) return undefined;

  const keys = keysOf(backend, table, node);
  const kinds = kindLetters(keys);
  enforce(BAD_KEYS, keys);
  return saveObject(backend, { ...empty, keys: [...keys.columns, ...keys.exprs], kinds });
}
