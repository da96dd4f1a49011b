/** Tells the form of a statement from its values, so that each form is compiled once. */
import { getOrInsert } from "../../_internal/get_or_insert.ts";
import type { Dialect } from "../dialect.ts";
import type { Executor } from "../execution/executor.ts";
import { refuseOtherHandles } from "../execution/rights.ts";
import {
  bindAll,
  inferKind,
  type NamedPlaceholder,
  type Parameter,
  type ParameterList,
  Sql,
  type SqlChunk,
  type StoredColumn,
} from "../sql.ts";
import type { TableInfo } from "../table.ts";
import { CheckedTemplate, comparedColumns } from "./foreign_values.ts";

/** A part of a statement that is sent beside its text. */
export type Argument = Parameter | ParameterList | NamedPlaceholder;

export function isArgument(chunk: SqlChunk): chunk is Argument {
  return typeof chunk !== "string" && chunk.type !== "identifier" && chunk.type !== "dialect";
}

/** Whether a chunk begins a template, which SQLite edits or refuses by the statement around it. */
export function needsStatement(dialect: Dialect, chunk: SqlChunk): boolean {
  return typeof chunk === "object" && "inDefinition" in chunk && dialect.onDifference !== undefined;
}

/** Each argument is compared with those before it, and longer statements gain little from a cache. */
const MAX_ARGUMENTS = 200;

/**
 * Pieces of SQL, taken apart. Pieces with equal tokens have the same text, and their arguments stand
 * in the same places. No token holds the value of an argument.
 */
export class SqlShape {
  readonly tokens: unknown[];
  readonly arguments: Argument[] = [];
  readonly executor: Executor;
  /** Whether the tokens cover all that the text depends on. */
  isComplete = true;

  constructor(executor: Executor) {
    this.executor = executor;
    this.tokens = [executor.dialect];
  }

  add(piece: Sql | undefined): void {
    const { tokens, executor } = this;
    tokens.push(piece?.chunks.length);
    if (piece === undefined) return;

    refuseOtherHandles(executor, piece.chunks);
    tokens.push(piece.kind);
    for (const chunk of piece.chunks) {
      if (!this.isComplete) return;

      if (typeof chunk === "string") tokens.push(chunk);
      else if (chunk.type === "identifier") {
        tokens.push(chunk.names.length, chunk.stored);
        for (const name of chunk.names) tokens.push(name);
      } else if (chunk.type !== "dialect") this.#addArgument(chunk);
      else if (needsStatement(executor.dialect, chunk)) this.isComplete = false;
      else tokens.push(null, chunk.render(executor.dialect));
    }
  }

  /** Adds a limit or an offset. Returns the piece that the statement has to be written with. */
  addCount(rows: number | Sql | undefined): Sql<number> | undefined {
    if (typeof rows === "number") {
      rows = new Sql([{ type: "parameter", value: rows, kind: "integer" }], "integer");
    } else if (rows?.chunks.length === 1) {
      // A placeholder gets its kind here, as a select would copy it for that.
      const [open] = rows.chunks;
      if (typeof open === "object" && open.type === "placeholder") {
        rows = new Sql([{ ...open, kind: open.kind ?? "integer" }], "integer");
      }
    }
    this.add(rows);
    return rows as Sql<number> | undefined;
  }

  #addArgument(argument: Argument): void {
    const { tokens, executor: { dialect } } = this;
    // An expression that is used twice has its arguments once.
    let index = this.arguments.indexOf(argument);
    if (index < 0) index = this.arguments.push(argument) - 1;
    if (index >= MAX_ARGUMENTS) this.isComplete = false;

    tokens.push(argument.type === "list", index);
    if (argument.type === "list") {
      tokens.push(argument.kind ?? inferKind(argument.values[0]), argument.negated);
      return;
    }
    if (argument.type === "parameter" && argument.shared) this.isComplete = false;

    // A value whose kind nothing else tells may be written with a cast.
    const content = argument.type === "parameter" ? argument.value : undefined;
    const isLoose = argument.kind === undefined && content !== undefined && content !== null;
    tokens.push(isLoose ? dialect.placeholder(1, inferKind(content), content) : undefined);
  }
}

/** A compiled statement. It holds no value of any call. */
interface KeptStatement {
  readonly tokens: readonly unknown[];
  readonly text: string;
  /** For each parameter, its index among the arguments of a call. */
  readonly slots: readonly number[];
  readonly columns: StoredColumn[] | undefined;
}

/** Shapes may come from a program's input, so the cache starts anew at this size. */
export const MAX_KEPT_STATEMENTS = 1_000;
const MAX_KEPT_CHARACTERS = 4_096;
/** A table's statements are searched one by one, the newest first. */
const MAX_STATEMENTS_OF_TABLE = 64;

let keptStatements = new WeakMap<TableInfo, KeptStatement[]>();
let keptCount = 0;

function findStatement(table: TableInfo, tokens: readonly unknown[]): KeptStatement | undefined {
  for (const kept of keptStatements.get(table) ?? []) {
    if (kept.tokens.length !== tokens.length) continue;
    let at = tokens.length - 1;
    while (at >= 0 && kept.tokens[at] === tokens[at]) at--;
    if (at < 0) return kept;
  }
}

function keepStatement(table: TableInfo, shape: SqlShape, { chunks }: Sql, text: string): void {
  const slots = chunks.filter(isArgument).map((argument) => shape.arguments.indexOf(argument));
  if (slots.includes(-1) || text.length > MAX_KEPT_CHARACTERS) return;

  if (++keptCount > MAX_KEPT_STATEMENTS) {
    keptStatements = new WeakMap();
    keptCount = 1;
  }
  const columns = comparedColumns(shape.executor.dialect, chunks);
  const all = getOrInsert(keptStatements, table, () => []);
  if (all.unshift({ tokens: shape.tokens, text, slots, columns }) > MAX_STATEMENTS_OF_TABLE) {
    all.pop();
  }
}

/** Compiles the statement that `write` returns, unless one of this table and shape has been. */
export function compileByShape(
  table: TableInfo,
  shape: SqlShape,
  write: () => Sql,
): CheckedTemplate {
  const { executor, isComplete } = shape;
  const kept = isComplete ? findStatement(table, shape.tokens) : undefined;
  if (kept === undefined) {
    const statement = write();
    const template = new CheckedTemplate(executor, statement);
    if (isComplete) keepStatement(table, shape, statement, template.plain.text);
    return template;
  }

  const { text, slots, columns } = kept;
  const given = slots.map((slot) => shape.arguments[slot]!);
  const bind = (values: Readonly<Record<string, unknown>>) => ({
    text,
    parameters: bindAll(executor.dialect, given, values),
  });
  return new CheckedTemplate(executor, { plain: { text, bind }, columns, write });
}
