import { tryCompileFunction } from "../../_internal/generated_code.ts";
import { getOrInsert } from "../../_internal/get_or_insert.ts";
import { safeInteger } from "../values/encode.ts";
import { Column } from "../column.ts";
import type { Dialect, DriverValue } from "../dialect.ts";
import type { ValueKind } from "../values/value_kind.ts";
import { DatabaseError } from "../errors.ts";
import { dialectText, join, Sql, type SqlChunk } from "../sql.ts";
import { primaryKeyOf, TABLE, type TableBase, type TableInfo } from "../table.ts";
import { storedScale } from "../values/scales.ts";

type Decode = (kind: ValueKind, cell: unknown, index: number) => unknown;
type MapperFactory = (
  decode: Decode,
  narrow: (cell: unknown) => unknown,
) => (rows: DriverValue[][]) => unknown[];

/** Compiling a function costs about as much as a point select: those of the same shape are shared. */
const MAPPERS = new Map<string, MapperFactory>();
const MAX_MAPPERS = 1_000;

/**
 * The fields of a query: expressions, tables and objects of such, by the names they get in the
 * rows.
 *
 * @category Queries
 */
export type SelectionFields = { readonly [name: string]: Sql | TableBase | SelectionFields };

const MAX_NESTING = 16;

/** One value of a row. */
interface Leaf {
  readonly key: string;
  readonly index: number;
  readonly kind: ValueKind | undefined;
  /** Whether it is a column rather than an arbitrary expression. */
  readonly declared: boolean;
}

/** An object within a row. */
interface Group {
  readonly key: string;
  readonly leaves: readonly (Leaf | Group)[];
  /** The values that are all NULL exactly where the row of an outer join is missing. */
  readonly witnesses: readonly number[];
}

/**
 * The layout of a query's selected fields.
 *
 * @category Queries
 */
export interface Selection {
  /** The expressions in the order of the statement. */
  readonly expressions: readonly Sql[];
  /** The name of each, for the query as a subquery. */
  readonly names: readonly string[];
  /** Whether a 64-bit integer is among them, or something of unknown kind. */
  readonly wide: boolean;
  /** The expressions as a list, where they are columns: written once, since they stay the same. */
  readonly list?: Sql;
  /**
   * Makes the function that turns a driver's row into the program's. With `keepsDigits`, decimals are
   * not brought to their columns' scales. `readers` stand in for mapped expressions of another kind.
   */
  mapper(
    dialect: Dialect,
    keepsDigits?: boolean,
    readers?: readonly Sql[],
  ): (rows: DriverValue[][]) => unknown[];
}

const FIELDS = new WeakMap<TableInfo, Readonly<Record<string, Column>>>();

/** The columns of a table as fields. */
export function fieldsOf(info: TableInfo): Readonly<Record<string, Column>> {
  return getOrInsert(FIELDS, info, () => Object.fromEntries(info.columns));
}

/** The layouts of plain columns, by one column and its key after the other. */
interface ColumnsNode {
  selection?: Selection;
  next?: WeakMap<Column, Map<string, ColumnsNode>>;
}

/** Keys may come from a program's input, so the tree starts anew at this size. */
const MAX_COLUMNS_NODES = 10_000;

let columnsRoot: ColumnsNode = {};
let columnsNodes = 0;

/** Returns `undefined` unless all fields are columns: other expressions are new in each query. */
function nodeOfColumns(fields: SelectionFields): ColumnsNode | undefined {
  if (columnsNodes > MAX_COLUMNS_NODES) {
    columnsRoot = {};
    columnsNodes = 0;
  }

  let node = columnsRoot;
  for (const key of Object.keys(fields)) {
    const column = fields[key];
    if (!(column instanceof Column)) return undefined;
    const byKey = getOrInsert(node.next ??= new WeakMap(), column, () => new Map());
    node = getOrInsert(byKey, key, () => {
      columnsNodes++;
      return {};
    });
  }
  return node;
}

/** Lays out what a query reads. */
export function layOut(fields: SelectionFields): Selection {
  const node = nodeOfColumns(fields);
  return node === undefined ? layOutAnew(fields) : node.selection ??= layOutAnew(fields);
}

function layOutAnew(fields: SelectionFields): Selection {
  const expressions: Sql[] = [];
  const names: string[] = [];
  const leaf = (key: string, expression: Sql, name: string): Leaf => {
    expressions.push(expression);
    names.push(name);
    const { kind } = expression;
    const declared = "definition" in expression;
    return { key, index: expressions.length - 1, kind, declared };
  };
  const members = (object: SelectionFields, prefix: string, depth: number): (Leaf | Group)[] =>
    Object.entries(object).map(([key, field]) => {
      if (field instanceof Sql) return leaf(key, field, prefix + key);
      const inner = `${prefix}${key}.`;
      const info = (field as TableBase | undefined)?.[TABLE];
      if (info === undefined) {
        if (field?.constructor !== Object || depth === MAX_NESTING) {
          throw new DatabaseError(
            "bad_query",
            `Cannot select ${prefix}${key}: it is not an expression, a table or an object of such`,
          );
        }
        return { key, leaves: members(field as SelectionFields, inner, depth + 1), witnesses: [] };
      }
      const leaves = [...info.columns].map(([name, column]) => leaf(name, column, inner + name));
      const keys = new Set(primaryKeyOf(info).map((column) => column.key));
      const witnesses = leaves.filter((one) => keys.size === 0 || keys.has(one.key));
      return { key, leaves, witnesses: witnesses.map((one) => one.index) };
    });
  const parts = members(fields, "", 0);
  if (expressions.length === 0) throw new DatabaseError("bad_query", "Nothing is selected");
  const wide = expressions.some(({ kind }) =>
    kind === "bigint" || kind === "dynamic" || kind === undefined
  );
  let made: { dialect: Dialect; map: (rows: DriverValue[][]) => unknown[] } | undefined;
  const mapper = (dialect: Dialect, keepsDigits = false, readers?: readonly Sql[]) => {
    if (keepsDigits || readers !== undefined) {
      const scaleOf = keepsDigits ? () => undefined : columnScale;
      return generate(parts, wide, dialect, readers ?? expressions, scaleOf);
    }
    if (made?.dialect !== dialect) {
      made = { dialect, map: generate(parts, wide, dialect, expressions, columnScale) };
    }
    return made.map;
  };
  return { expressions, names, wide, mapper };
}

/** The list of a SELECT or a RETURNING. Columns that are only handed over need no check of their values. */
export function listOf({ list, expressions }: Selection): Sql {
  if (list !== undefined) return list;
  const chunks: SqlChunk[] = [];
  for (const one of expressions) {
    if (chunks.length > 0) chunks.push(", ");
    if (one instanceof Column) chunks.push({ type: "identifier", names: [one.table, one.name] });
    else chunks.push(...one.chunks);
  }
  return new Sql(chunks);
}

/** The layouts of whole tables: the most frequent ones, and always the same. */
const TABLES = new WeakMap<TableInfo, Selection>();

/** Lays out the rows of one table. */
export function layOutTable(info: TableInfo): Selection {
  return getOrInsert(TABLES, info, () => withList(layOut(fieldsOf(info))));
}

/** The layouts of joins of whole tables, by one table after the other. */
interface JoinNode {
  selection?: Selection;
  readonly next: WeakMap<TableInfo, JoinNode>;
}

const JOINS: JoinNode = { next: new WeakMap() };

/** Lays out the rows of several tables, each an object by its name. */
export function layOutJoin(sources: readonly TableInfo[]): Selection {
  let node = JOINS;
  for (const info of sources) {
    let next = node.next.get(info);
    if (next === undefined) node.next.set(info, next = { next: new WeakMap() });
    node = next;
  }
  return node.selection ??= withList(
    layOut(Object.fromEntries(sources.map((info) => [info.alias, { [TABLE]: info }]))),
  );
}

function withList(selection: Selection): Selection {
  let made: { dialect: Dialect; text: string } | undefined;
  const all = join(selection.expressions);
  const list = dialectText((dialect) => {
    if (made?.dialect !== dialect) made = { dialect, text: all.prepare(dialect).text };
    return made.text;
  });
  const isPlain = selection.expressions.every((one) => "definition" in one);
  return isPlain ? { ...selection, list } : selection;
}

/**
 * Makes the function that builds objects from some cells of a wider row. It keeps only what reading
 * needs of an expression, and so none of its values.
 */
export function cellMapper(
  cells: readonly { key: string; index: number; expression: Sql }[],
  wide: boolean,
  dialect: Dialect,
): (rows: DriverValue[][]) => unknown[] {
  const expressions: Sql[] = [];
  const leaves = cells.map(({ key, index, expression }): Leaf => {
    const { kind, codec } = expression;
    const declared = expression instanceof Column;
    expressions[index] = declared ? expression : new Sql([], kind, codec);
    return { key, index, kind, declared };
  });
  return generate(leaves, wide, dialect, expressions, columnScale);
}

/**
 * Writes the function that builds the rows. An object literal of known keys is several times faster
 * than a loop over names; keys enter the source as JSON strings only.
 */
function generate(
  parts: readonly (Leaf | Group)[],
  wide: boolean,
  dialect: Dialect,
  expressions: readonly Sql[],
  scaleOf: typeof columnScale,
): (rows: DriverValue[][]) => unknown[] {
  const read = ({ index, kind, declared }: Leaf): string => {
    const cell = `r[${index}]`;
    if (kind === undefined) return `narrow(${cell})`;
    const decoded = `decode(${JSON.stringify(kind)}, ${cell}, ${index})`;
    if (expressions[index]!.codec || !dialect.isPlain(kind, wide, declared)) {
      return `(${cell} === null ? null : ${decoded})`;
    }
    const type = dialect.plainType?.(kind);
    if (type === undefined) return cell;
    return `(typeof ${cell} === "${type}" || ${cell} === null ? ${cell} : ${decoded})`;
  };
  const literal = (leaves: readonly (Leaf | Group)[]): string => {
    const members = leaves.map((one): string => {
      // The brackets keep "__proto__" from setting the prototype.
      const name = `[${JSON.stringify(one.key)}]`;
      const key = one.key === "__proto__" ? name : JSON.stringify(one.key);
      if (!("leaves" in one)) return `${key}: ${read(one)}`;
      if (one.witnesses.length === 0) return `${key}: ${literal(one.leaves)}`;
      const missing = one.witnesses.map((index) => `r[${index}] === null`).join(" && ");
      return `${key}: ${missing} ? null : ${literal(one.leaves)}`;
    });
    return `{ ${members.join(", ")} }`;
  };
  const source = `const n = rows.length, out = new Array(n);
    for (let i = 0; i < n; i++) { const r = rows[i]; out[i] = ${literal(parts)}; }
    return out;`;
  const decode: Decode = (kind, cell, index) => {
    try {
      const expression = expressions[index]!;
      const scale = kind === "numeric" ? scaleOf(expression, cell) : undefined;
      const stored = dialect.decode(expression.kind ?? kind, cell, scale);
      return expression.codec === undefined ? stored : expression.codec.read(stored);
    } catch (error) {
      throw withColumn(error, expressions[index]);
    }
  };

  let make = MAPPERS.get(source);
  if (make === undefined) {
    const body = `return (rows) => { ${source} };`;
    make = tryCompileFunction(["decode", "narrow"], body) as MapperFactory | undefined;
    if (make === undefined) return (rows) => rows.map((row) => buildObject(parts, row, decode));
    if (MAPPERS.size >= MAX_MAPPERS) MAPPERS.clear();
    MAPPERS.set(source, make);
  }
  return make(decode, narrow);
}

/** Builds a row, or an object within it, where code generation is forbidden. */
function buildObject(parts: readonly (Leaf | Group)[], row: DriverValue[], decode: Decode): object {
  const read = (part: Leaf | Group): unknown => {
    if ("leaves" in part) {
      const { witnesses, leaves } = part;
      const isMissing = witnesses.length > 0 && witnesses.every((index) => row[index] === null);
      return isMissing ? null : buildObject(leaves, row, decode);
    }
    const { kind, index } = part;
    const cell = row[index];
    return kind === undefined || cell === null ? narrow(cell) : decode(kind, cell, index);
  };
  return Object.fromEntries(parts.map((part) => [part.key, read(part)]));
}

/** A view's scale serves only to tidy the doubles that plain SQL calculates on SQLite. */
function columnScale(expression: Sql, cell: unknown): number | undefined {
  if (!(expression instanceof Column)) return undefined;
  return typeof cell === "string" ? storedScale(expression) : expression.definition.scale;
}

/** The error of a value that cannot be read, with the column that holds it. */
function withColumn(error: unknown, expression: Sql | undefined): unknown {
  if (!(error instanceof DatabaseError) || !(expression instanceof Column)) return error;
  const { table, name } = expression;
  return new DatabaseError(error.code, `${error.message}, in ${table}.${name}`, {
    cause: error,
    table,
    column: name,
  });
}

/** A value of unknown kind: integers become numbers where that loses nothing. */
export function narrow(cell: unknown): unknown {
  if (typeof cell !== "bigint") return cell;
  const number = Number(cell);
  return Number.isSafeInteger(number) ? number : cell;
}

/** A count as the driver gave it. */
export function readCount(cell: unknown): number {
  return safeInteger(cell ?? 0);
}
