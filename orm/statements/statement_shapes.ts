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
  type Sql,
  type SqlChunk,
  type StoredColumn,
  value,
} from "../sql.ts";
import type { TableInfo } from "../table.ts";
import { CheckedTemplate } from "./foreign_values.ts";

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
    if (typeof rows === "number") rows = value(rows, "integer");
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

/** Shapes may come from a program's input, so a table keeps only its newest, and no long ones. */
const MAX_KEPT_STATEMENTS = 64;
const MAX_KEPT_CHARACTERS = 4_096;

const KEPT_STATEMENTS = /* @__PURE__ */ new WeakMap<TableInfo, KeptStatement[]>();

function haveSameTokens(first: readonly unknown[], second: readonly unknown[]): boolean {
  // Statements of one table differ mostly in their conditions, which come last.
  let at = first.length - 1;
  while (at >= 0 && first[at] === second[at]) at--;
  return at < 0 && first.length === second.length;
}

/** The shape of a whole statement. */
class StatementShape extends SqlShape {
  /** Compiles the statement that `write` returns, unless one of this table and shape has been. */
  compile(table: TableInfo, write: () => Sql): CheckedTemplate {
    const { executor, tokens, arguments: given } = this;
    if (!this.isComplete) return new CheckedTemplate(executor, write());

    const all = getOrInsert(KEPT_STATEMENTS, table, () => []);
    const kept = all.find((other) => haveSameTokens(tokens, other.tokens));
    if (kept !== undefined) {
      const { text, slots, columns } = kept;
      const bind = (values: Readonly<Record<string, unknown>>) => ({
        text,
        parameters: bindAll(executor.dialect, slots.map((slot) => given[slot]!), values),
      });
      return new CheckedTemplate(executor, { plain: { text, bind }, columns, write });
    }

    const statement = write();
    const template = new CheckedTemplate(executor, statement);
    const { plain: { text }, columns } = template;
    const slots = statement.chunks.filter(isArgument).map((argument) => given.indexOf(argument));
    // An argument that the shape lacks would be missing in the next call.
    if (!slots.includes(-1) && text.length <= MAX_KEPT_CHARACTERS) {
      if (all.unshift({ tokens, text, slots, columns }) > MAX_KEPT_STATEMENTS) all.pop();
    }
    return template;
  }
}

const SHAPE_CLASSES = /* @__PURE__ */ new WeakMap<Dialect, typeof StatementShape>();

/**
 * Has the statements of a dialect kept. That saves a fifth of a short query on SQLite. Beside a round
 * trip it is too little to measure, so a bundle for PostgreSQL does without the code.
 */
export function keepStatements(dialect: Dialect): void {
  SHAPE_CLASSES.set(dialect, StatementShape);
}

/** Returns an empty shape, or `undefined` where no statements are kept. */
export function startShape(executor: Executor): StatementShape | undefined {
  const Shape = SHAPE_CLASSES.get(executor.dialect);
  return Shape && new Shape(executor);
}
