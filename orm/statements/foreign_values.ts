/** Adapts statements to the values that `sqlite/foreign_values.ts` finds in a database. */
import type { Executor } from "../execution/executor.ts";
import { refuseOtherHandles } from "../execution/rights.ts";
import type { Dialect } from "../dialect.ts";
import {
  type CompiledQuery,
  type CompiledTemplate,
  Sql,
  type SqlChunk,
  type StoredColumn,
} from "../sql.ts";

const storedOf = (chunk: SqlChunk) =>
  typeof chunk === "object" && chunk.type === "identifier" ? chunk.stored : undefined;

/** The columns of a statement in which another program's format would change the result. */
export function comparedColumns(
  dialect: Dialect,
  chunks: readonly SqlChunk[],
): StoredColumn[] | undefined {
  if (dialect.foreignKey === undefined) return undefined;

  let columns: StoredColumn[] | undefined;
  for (let at = 0; at < chunks.length; at++) {
    const stored = storedOf(chunks[at]!);
    if (stored === undefined || !dialect.foreignKey(stored.kind, stored.scale)) continue;
    let next = chunks[at + 1];
    if (typeof next === "object" && next.type === "dialect") next = next.render(dialect);
    if (next !== " IS NULL" && next !== " IS NOT NULL") (columns ??= []).push(stored);
  }
  return columns;
}

/** A statement whose text is known. It is written only if stored values have to be converted. */
interface CompiledBefore {
  readonly plain: CompiledTemplate;
  readonly columns: StoredColumn[] | undefined;
  readonly write: () => Sql;
}

/** A compiled statement that adapts to the values in the columns that it reads. */
export class CheckedTemplate {
  /** The statement for columns whose values are all in their own form. */
  readonly plain: CompiledTemplate;
  /** The columns in which another program's format would change the result. */
  readonly columns: StoredColumn[] | undefined;
  readonly #executor: Executor;
  readonly #statement: Sql | CompiledBefore;

  constructor(executor: Executor, statement: Sql | CompiledBefore) {
    this.#executor = executor;
    this.#statement = statement;
    if (statement instanceof Sql) {
      refuseOtherHandles(executor, statement.chunks);
      this.plain = statement.prepare(executor.dialect);
      this.columns = comparedColumns(executor.dialect, statement.chunks);
    } else {
      this.plain = statement.plain;
      this.columns = statement.columns;
    }
  }

  /**
   * The statement to run now, for a result of `plain.bind()`. It is a promise only where the
   * database has to be asked; the arguments are bound before that, so that they cannot change.
   */
  adapt(query: CompiledQuery): CompiledQuery | Promise<CompiledQuery> {
    const found = this.columns && this.#executor.findForeign?.(this.columns);
    if (found === undefined) return query;
    return found instanceof Promise
      ? found.then((late) => this.#normalizing(query, late))
      : this.#normalizing(query, found);
  }

  #normalizing(query: CompiledQuery, foreign: readonly StoredColumn[]): CompiledQuery {
    if (foreign.length === 0) return query;
    const { dialect } = this.#executor;
    const { chunks } = this.#statement instanceof Sql ? this.#statement : this.#statement.write();
    const { text } = new Sql(chunks.flatMap((chunk) => {
      const stored = storedOf(chunk);
      if (stored === undefined || !foreign.includes(stored)) return [chunk];
      const [before, after] = dialect.foreignKey!(stored.kind, stored.scale)!;
      return [before, chunk, after];
    })).prepare(dialect);
    return { text, parameters: query.parameters };
  }
}
