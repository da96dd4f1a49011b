// Functions that run a query: `ts_stat`, `ts_rewrite`, and those of the extension `tablefunc` (PostgreSQL 15, appendix F.43).
import { parseValue } from "../analyzer/coercion.ts";
import { prepare } from "../executor/prepared.ts";
import type { Result } from "../executor/result.ts";
import { Library, STABLE, VOLATILE } from "../functions/library.ts";
import { baseType } from "../plan/expr.ts";
import { SqlError } from "../sql_error.ts";
import { parseStatements } from "../syntax/statements.ts";
import { invalidParameter } from "../types/errors.ts";
import { type Field, SqlRow, tsquery, tsvector, type Value } from "../types/mod.ts";
import type { TsVector } from "../types/tsvector.ts";
import type { SystemContext } from "./context.ts";
import { rewriteQuery } from "../text_search/rewrite.ts";
import type { TsQuery } from "../types/tsquery.ts";
import { definer } from "./catalog_functions.ts";

type Texts = (string | null)[];

export function runQuery(backend: SystemContext, sql: string): Result {
  return backend.complete(
    prepare(backend, parseStatements(sql, backend.version), sql).runNested([]),
  );
}

/** The rows of a query as text, in which form the extension compares and passes on values. */
function queryTexts(backend: SystemContext, sql: string): Texts[] {
  const { fields = [], rows } = runQuery(backend, sql);
  return rows.map((row) =>
    row.map((value, i) => value === null ? null : fields[i]!.type.format(value, backend))
  );
}

function invalidSource(detail: string): SqlError {
  return new SqlError("22023", "invalid source data SQL statement", { detail });
}

function invalidResult(detail: string): SqlError {
  return new SqlError("42601", "invalid return type", { detail });
}

/** The runs of rows that have the same first column. */
function runsOf(rows: Texts[]): Texts[][] {
  const runs: Texts[][] = [];
  for (const row of rows) {
    if (runs.at(-1)?.[0]?.[0] === row[0]) runs.at(-1)!.push(row);
    else runs.push([row]);
  }
  return runs;
}

function crosstab(backend: SystemContext, _: number, source: string): Texts[] {
  const rows = queryTexts(backend, source);
  if (rows[0] && rows[0].length !== 3) {
    throw invalidSource(
      "The query has to give three columns: the row's name, a category and a value.",
    );
  }
  return runsOf(rows).map((run) => [run[0]![0]!, ...run.map((row) => row[2]!)]);
}

function crosstabByCategory(
  backend: SystemContext,
  width: number,
  source: string,
  listing: string,
): Texts[] {
  const listed = queryTexts(backend, listing);
  const categories = listed.flat();
  const rows = queryTexts(backend, source);
  const problem = categories.includes(null)
    ? "not return NULL values"
    : (categories.length !== listed.length || rows[0] && !listed[0]) &&
      "return 1 column of at least one row";
  if (problem) throw new SqlError("42601", `provided "categories" SQL must ${problem}`);
  if (new Set(categories).size < categories.length) {
    throw new SqlError("42710", "duplicate category name");
  }
  if (rows[0] && rows[0].length < 3) {
    throw invalidSource(
      "The query has to give three columns: the row's name, a category and a value.",
    );
  }
  const needed = rows[0] ? rows[0].length - 2 + categories.length : width;
  if (needed !== width) {
    throw invalidResult(
      `AS lists ${width} columns, and the categories make ${needed}.`,
    );
  }
  return runsOf(rows).map((run) => {
    const values = new Map(run.map((row) => [row.at(-2), row.at(-1)]));
    return [...run[0]!.slice(0, -2), ...categories.map((category) => values.get(category) ?? null)];
  });
}

/** Walks a tree depth first. A row has the key, the parent, the level, and perhaps the branch and a serial number. */
function connectBy(backend: SystemContext, width: number, ...args: (string | number)[]): Texts[] {
  const [table, key, parent] = args.splice(0, 3);
  const order = typeof args[1] === "string" ? args.shift() : undefined;
  const [start, maxDepth, delimiter] = args as [string, number, string?];
  if (width !== 3 + Number(delimiter !== undefined) + Number(order !== undefined)) {
    throw invalidResult("AS lists too few or too many columns.");
  }
  const children = Map.groupBy(
    queryTexts(
      backend,
      `SELECT ${key}, ${parent} FROM ${table} WHERE ${key} <> ${parent} ${
        order ? `ORDER BY ${order}` : ""
      }`,
    ),
    (row) => row[1],
  );
  const rows: Texts[] = [];
  for (let pending = [[start]], path; (path = pending.pop());) {
    backend.countWritten(path);
    const row = [path.at(-1)!, path.at(-2) ?? null, String(path.length - 1)];
    if (delimiter !== undefined) row.push(path.join(delimiter));
    rows.push([...row, String(rows.length + 1)]);
    if (maxDepth > 0 && path.length > maxDepth) continue;
    for (const [child] of children.get(path.at(-1)!)?.toReversed() ?? []) {
      if (path.includes(child!)) throw new SqlError("42P19", "infinite recursion detected");
      pending.push([...path, child!]);
    }
  }
  return rows;
}

/** By the method of Box and Muller. */
function* normalNumbers(count: number, mean: number, deviation: number): Iterable<number> {
  if (count < 0) throw invalidParameter("number of rows cannot be negative");
  for (let i = 0; i < count; i++) {
    const radius = Math.sqrt(-2 * Math.log(1 - Math.random()));
    yield mean + deviation * radius * Math.cos(2 * Math.PI * Math.random());
  }
}

/** For each lexeme of a query's vectors, the number of vectors and of occurrences. */
function lexemeCounts(backend: SystemContext, sql: string, weights = ""): Value[][] {
  const { fields = [], rows } = runQuery(backend, sql);
  if (fields.length !== 1 || baseType(fields[0]!.type) !== tsvector) {
    throw invalidParameter("ts_stat query must return one tsvector column");
  }
  const counts = new Map<string, [documents: number, entries: number]>();
  for (
    const [lexeme, positions] of rows.flatMap(([vector]) => [...vector as TsVector | null ?? []])
  ) {
    const found = weights
      ? positions.filter(({ weight }) => weights.toUpperCase().includes("DCBA"[weight]!)).length
      : Math.max(1, positions.length);
    const [documents, entries] = counts.get(lexeme) ?? [0, 0];
    if (found > 0) counts.set(lexeme, [documents + 1, entries + found]);
  }
  return Array.from(counts, ([lexeme, numbers]) => [lexeme, ...numbers]);
}

function rewriteByTable(backend: SystemContext, query: TsQuery, sql: string): TsQuery {
  if (!query.root) return query;
  const { fields = [], rows } = runQuery(backend, sql);
  if (fields.length !== 2 || fields.some(({ type }) => type.oid !== tsquery.oid)) {
    throw invalidParameter("ts_rewrite query must return two tsquery columns");
  }
  const rules = rows.filter((row) => !row.includes(null)) as [TsQuery, TsQuery][];
  return rewriteQuery(query, rules, true);
}

export function addTableFunctions(builtin: Library): void {
  definer(builtin, VOLATILE)("ts_rewrite(tsquery, text) -> tsquery", rewriteByTable);
  builtin.set(
    "ts_stat(text [, text]) -> (word text, ndoc int4, nentry int4)",
    ({ context, result }) => (sql, weights) =>
      lexemeCounts(context as SystemContext, sql, weights).map((row) =>
        new SqlRow(result.fields!, row)
      ),
    VOLATILE,
  );
  const library = new Library(builtin.registry, "tablefunc");
  const define = <A extends unknown[]>(
    call: string,
    run: (backend: SystemContext, width: number, ...args: A) => Texts[],
  ) =>
    library.set(`${call} -> record`, ({ context, result }) => (...args) => {
      const backend = context as SystemContext;
      const fields: readonly Field[] | undefined = result.fields;
      if (!fields) {
        throw new SqlError(
          "0A000",
          "function returning record called in context that cannot accept type record",
        );
      }
      return run(backend, fields.length, ...args as A).map((texts) =>
        new SqlRow(
          fields,
          fields.map(({ type, typmod }, i) => parseValue(backend, type, texts[i] ?? null, typmod)),
        )
      );
    }, STABLE);
  define("crosstab(text [, int4])", crosstab);
  define("crosstab(text, text)", crosstabByCategory);
  define("connectby(text, text, text, text, int4 [, text])", connectBy);
  define("connectby(text, text, text, text, text, int4 [, text])", connectBy);
  library.set("normal_rand(int4, float8, float8) -> float8", () => normalNumbers, VOLATILE);
}
