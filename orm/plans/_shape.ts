/** Separates the options of a call into the form of its statements and the caller's values. */
import { checkOptions } from "../../_internal/options.ts";
import { Column } from "../column.ts";
import type { Executor } from "../execution/executor.ts";
import { toOrder } from "../expressions/order.ts";
import { Sql, value } from "../sql.ts";
import { writtenLimit } from "../statements/limit.ts";
import type { Range } from "../statements/relation_link.ts";
import { type AnyOptions, checkDepth, FIND_RULES } from "../statements/relation_options.ts";
import { SqlShape } from "../statements/statement_shapes.ts";

/** The options for the rows of one table, or for a count of them. */
export interface Level {
  /** The relation that leads here; empty for the outermost rows. */
  readonly relation: string;
  readonly isCount: boolean;
  readonly options: AnyOptions;
  /** The option, or else that of the level above. */
  readonly withDeleted: boolean | undefined;
  /** The limit and the offset of the outermost rows. */
  limit: Sql | undefined;
  offset: Sql | undefined;
  /** The limit and the offset of a relation. */
  range: Range | undefined;
  /** The relations, and then the counts. */
  readonly below: Level[];
}

/** Thrown for a call that has to be read without a plan. */
export const UNPLANNED: unique symbol = Symbol("unplanned");

const NO_OPTIONS: AnyOptions = {};
/** Ends a list of tokens. */
const END = null;

/**
 * A call, taken apart. Calls with equal tokens have the same statements and the same form of rows,
 * and their arguments stand in the same places.
 */
export class Shape extends SqlShape {
  readonly root: Level;

  /** Throws if the options are wrong, or cannot be planned. The outermost ones have been checked. */
  constructor(session: Executor, name: string, options: AnyOptions) {
    super(session);
    this.tokens.push(name);
    this.root = this.#level("", options, undefined, 1);
    if (!this.isComplete) throw UNPLANNED;
  }

  #level(relation: string, options: AnyOptions, above: Level | undefined, depth: number): Level {
    const { tokens } = this;
    const withDeleted = present(options.withDeleted) ?? above?.withDeleted;
    const level = newLevel(relation, false, options, withDeleted);

    tokens.push(withDeleted === true);
    this.#names(present(options.columns));
    this.#names(present(options.omit));
    this.#piece(options.where);
    for (const term of present(options.orderBy) ?? []) {
      const order = toOrder(term);
      tokens.push(order.expression.kind);
      this.#piece(order.toSql(undefined, false));
    }
    tokens.push(END);

    if (above === undefined) {
      level.limit = this.#count(writtenLimit(options.limit));
      level.offset = this.#count(options.offset);
    } else level.range = this.#range(options);
    if (present(options.computed) !== undefined) this.#computed(level);
    tokens.push(END);

    if (present(options.with) !== undefined) this.#relations(level, depth);
    tokens.push(END);
    if (present(options.count) !== undefined) this.#counts(level);
    tokens.push(END);
    return level;
  }

  #relations(level: Level, depth: number): void {
    const relations = level.options.with!;
    for (const relation of Object.keys(relations)) {
      const wanted = relations[relation] as AnyOptions | boolean | undefined;
      if (wanted === undefined || wanted === false) continue;

      checkDepth(depth);
      if (wanted !== true) checkOptions(relation, wanted, FIND_RULES);
      this.tokens.push(relation);
      level.below.push(
        this.#level(relation, wanted === true ? NO_OPTIONS : wanted, level, depth + 1),
      );
    }
  }

  #counts(level: Level): void {
    const counts = level.options.count!;
    for (const relation of Object.keys(counts)) {
      const wanted = counts[relation] as Sql | boolean | undefined;
      if (wanted === undefined || wanted === false) continue;

      const options = wanted === true ? NO_OPTIONS : { where: wanted };
      this.tokens.push(relation);
      this.#piece(options.where);
      level.below.push(newLevel(relation, true, options, level.withDeleted));
    }
  }

  #computed({ options, range }: Level): void {
    // SQLite is first asked whether a field is an aggregate, and a subquery may convert its fields.
    if (this.executor.dialect.name === "sqlite" || range !== undefined) throw UNPLANNED;

    for (const [name, field] of Object.entries(options.computed!)) {
      if (!(field instanceof Sql)) throw UNPLANNED;
      // The mapping of an expression may be made for one call, from its values.
      if (field.codec !== undefined && !(field instanceof Column)) throw UNPLANNED;
      this.tokens.push(name, field instanceof Column ? field : field.kind);
      this.#piece(field);
    }
  }

  #names(names: readonly string[] | undefined): void {
    this.tokens.push(names?.length);
    if (names !== undefined) this.tokens.push(...names);
  }

  #range({ limit, offset = 0 }: AnyOptions): Range | undefined {
    if (limit === undefined && offset === 0) return undefined;
    if (!isCount(offset) || (limit !== undefined && !isCount(limit))) throw UNPLANNED;
    return {
      after: this.#count(offset)!,
      last: this.#count(limit === undefined ? undefined : offset + limit),
    };
  }

  #count(rows: number | Sql | undefined): Sql<number> | undefined {
    if (rows !== undefined && !(rows instanceof Sql) && !isCount(rows)) throw UNPLANNED;

    // A placeholder gets its kind here, as a select would copy it for that.
    return this.addCount(rows instanceof Sql ? value(rows, "integer") : rows);
  }

  #piece(piece: Sql | undefined): void {
    if (piece !== undefined && !(piece instanceof Sql)) throw UNPLANNED;
    this.add(piece);
  }
}

function newLevel(
  relation: string,
  isCount: boolean,
  options: AnyOptions,
  withDeleted: boolean | undefined,
): Level {
  return {
    relation,
    isCount,
    options,
    withDeleted,
    limit: undefined,
    offset: undefined,
    range: undefined,
    below: [],
  };
}

function isCount(rows: unknown): rows is number {
  return Number.isSafeInteger(rows) && (rows as number) >= 0;
}

/** Each option has its own answer to `null`, which reading without a plan gives. */
function present<T>(option: T): T {
  if (option === null) throw UNPLANNED;
  return option;
}
