/** The statement of a relation that is not read together with its parents. */
import type { Dialect } from "../dialect.ts";
import { Sql } from "../sql.ts";
import { comparedColumns } from "../statements/foreign_values.ts";
import { type Argument, isArgument } from "../statements/statement_shapes.ts";
import { PARENT_KEYS, type Statement } from "./_plan.ts";

type Chunk = Sql["chunks"][number];

/** A statement in which each argument is replaced by its slot, so that it holds no call's value. */
export interface Template {
  readonly pieces: readonly (Chunk | number)[];
  readonly wide: boolean;
  readonly layout: Statement["layout"];
}

/** Writes a template with a call's arguments, and a relation's with its condition on the keys. */
export function compile(
  { pieces, wide, layout }: Template,
  dialect: Dialect,
  given: readonly Argument[],
  among: readonly Chunk[] = [],
): Statement {
  const chunks: Chunk[] = [];
  const slots: number[] = [];
  for (const piece of pieces) {
    if (typeof piece !== "number") chunks.push(piece);
    else if (piece === PARENT_KEYS) {
      chunks.push(...among);
      slots.push(...among.filter(isArgument).map(() => PARENT_KEYS));
    } else {
      chunks.push(given[piece]!);
      slots.push(piece);
    }
  }

  const { text } = new Sql(chunks).prepare(dialect);
  return { text, slots, wide, compared: comparedColumns(dialect, chunks), layout };
}

/**
 * The database converts a few keys, which are separate parameters, to the column's real type. It
 * does not convert a list. So each form of the condition has its own text, as without a plan.
 */
export class RelationStatement {
  readonly #template: Template;
  /** The statements by their number of separate keys, which is 0 for a list. */
  readonly #written: (Statement | undefined)[] = [];

  constructor(template: Template) {
    this.#template = template;
  }

  /** Returns the statement for a result of `inArray()`, and the arguments that hold the keys. */
  for(
    { chunks }: Sql,
    dialect: Dialect,
    given: readonly Argument[],
  ): { statement: Statement; keys: Argument[] } {
    const keys = chunks.filter(isArgument);
    const form = keys[0]!.type === "list" ? 0 : keys.length;
    const statement = this.#written[form] ??= compile(this.#template, dialect, given, chunks);
    return { statement, keys };
  }
}
