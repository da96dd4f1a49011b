/** Runs a compiled select. */
import { refuseMembers } from "../../_internal/refuse_members.ts";
import type { DeadlineOptions } from "../base/deadline.ts";
import { bounded, type Executor, GUARDS } from "../execution/executor.ts";
import type { CheckedTemplate } from "../statements/foreign_values.ts";
import type { Selection } from "../statements/mapper.ts";
import { MISSING_IN_PREPARED } from "../base/missing_members.ts";
import { withBatchRows } from "../_options.ts";
import { requireRow } from "../statements/outcome.ts";
import {
  hasSelectHooks,
  runAfterSelect,
  runBeforeSelect,
  type SelectShape,
} from "../statements/select_hooks.ts";
import type { DriverValue } from "../dialect.ts";
import type { DriverResult } from "../driver.ts";
import type { CompiledQuery, Sql } from "../sql.ts";

/** A select that is ready to run. */
export interface Compiled {
  readonly shape: SelectShape & {
    readonly where: Sql | undefined;
    readonly deleted: boolean | readonly string[];
  };
  readonly template: CheckedTemplate;
  readonly selection: Selection;
  /** Whether a read replica may serve it. */
  readonly replica: boolean;
  readonly map: (rows: DriverValue[][]) => unknown[];
}

/**
 * Options of a stream.
 *
 * @category Queries
 */
export interface StreamOptions {
  /** How many rows are read at a time; 256 by default. */
  batchRows?: number;
  /** Ends the stream and frees its connection, even while nobody reads. @default {none} */
  signal?: AbortSignal;
  /**
   * Ends the stream this many milliseconds after the first read; 0 for no limit.
   *
   * @default {the database's `timeoutMs`}
   */
  timeoutMs?: number;
}

/**
 * A query that was compiled once and runs often.
 *
 * @see {@linkcode placeholder} for an example.
 *
 * @category Queries
 */
export class PreparedQuery<Row> {
  readonly #executor: Executor;
  readonly #compiled: Compiled;

  /** Programs call {@linkcode Select.prepare}. */
  constructor(executor: Executor, compiled: Compiled) {
    this.#executor = executor;
    this.#compiled = compiled;
  }

  /**
   * Returns all rows, for the values of the named placeholders.
   *
   * @example
   * ```ts
   * import { eq, integer, open, placeholder, table, text } from "@groundwork/std/orm";
   * import { assertEquals } from "@std/assert";
   *
   * const users = table("users", { id: integer().primaryKey(), name: text() });
   * await using db = open("sqlite::memory:");
   * await db.createTables(users);
   * await db.insert(users).values([{ name: "Ada" }, { name: "Alan" }]).run();
   *
   * const byId = db.select().from(users).where(eq(users.id, placeholder<number>("id"))).prepare();
   * assertEquals(await byId.find({ id: 1 }), [{ id: 1, name: "Ada" }]);
   * ```
   */
  find(values: Readonly<Record<string, unknown>> = {}, options?: DeadlineOptions): Promise<Row[]> {
    return read(bounded(this.#executor, options), this.#compiled, values) as Promise<Row[]>;
  }

  /**
   * Returns the first row, or `undefined`. The query itself should say `limit(1)`.
   *
   * @example
   * ```ts
   * import { eq, integer, open, placeholder, table, text } from "@groundwork/std/orm";
   * import { assertEquals } from "@std/assert";
   *
   * const users = table("users", { id: integer().primaryKey(), name: text() });
   * await using db = open("sqlite::memory:");
   * await db.createTables(users);
   * await db.insert(users).values([{ name: "Ada" }, { name: "Alan" }]).run();
   *
   * const byId = db.select().from(users).where(eq(users.id, placeholder<number>("id"))).prepare();
   * assertEquals(await byId.first({ id: 1 }), { id: 1, name: "Ada" });
   * ```
   */
  async first(
    values: Readonly<Record<string, unknown>> = {},
    options?: DeadlineOptions,
  ): Promise<Row | undefined> {
    return (await read(bounded(this.#executor, options), this.#compiled, values, 1))[0] as
      | Row
      | undefined;
  }

  /**
   * Returns the first row, which must exist. The query itself should say `limit(1)`.
   *
   * @throws {DatabaseError} With code `not_found` if there is no row.
   *
   * @example
   * ```ts
   * import { eq, integer, open, placeholder, table } from "@groundwork/std/orm";
   * import { assertEquals } from "@std/assert";
   *
   * const users = table("users", { id: integer().primaryKey() });
   * await using db = open("sqlite::memory:");
   * await db.createTables(users);
   * await db.insert(users).values({ id: 1 }).run();
   *
   * const byId = db.select().from(users).where(eq(users.id, placeholder<number>("id"))).prepare();
   * assertEquals(await byId.firstOrThrow({ id: 1 }), { id: 1 });
   * ```
   */
  async firstOrThrow(
    values: Readonly<Record<string, unknown>> = {},
    options?: DeadlineOptions,
  ): Promise<Row> {
    return requireRow(await this.first(values, options), this.#compiled.shape.source?.name);
  }

  /** The rows, read in batches. */
  async *stream(
    values: Readonly<Record<string, unknown>> = {},
    options: StreamOptions = {},
  ): AsyncIterableIterator<Row> {
    const { template, selection, shape, map, replica } = this.#compiled;
    const query = template.plain.bind(values);
    const hasHooks = hasSelectHooks(this.#executor, shape);
    if (hasHooks) await runBeforeSelect(this.#executor, shape);

    const batches = this.#executor.stream(await template.adapt(query), selection.wide, {
      ...withBatchRows(options),
      replica,
    });
    for await (const batch of batches) {
      const rows = map(batch);
      if (hasHooks) await runAfterSelect(this.#executor, shape, rows);
      yield* rows as Row[];
    }
  }
}

refuseMembers("prepared", PreparedQuery.prototype, MISSING_IN_PREPARED);

function execute(
  executor: Executor,
  { template, selection, replica }: Compiled,
  query: CompiledQuery,
): DriverResult | Promise<DriverResult> {
  const current = template.adapt(query);
  return current instanceof Promise
    ? current.then((late) => executor.execute(late, selection.wide, replica))
    : executor.execute(current, selection.wide, replica);
}

/** Runs a select with its hooks, and returns its rows. */
export async function read(
  executor: Executor,
  compiled: Compiled,
  values: Readonly<Record<string, unknown>>,
  maxRows = Infinity,
): Promise<unknown[]> {
  const { shape, map } = compiled;
  const query = compiled.template.plain.bind(values);
  const guard = GUARDS.get(executor);
  // The caller may change the values while the statement runs.
  const bound = guard === undefined ? values : { ...values };
  const hasHooks = hasSelectHooks(executor, shape);
  if (hasHooks) await runBeforeSelect(executor, shape);

  const result = execute(executor, compiled, query);
  const { rows: all } = result instanceof Promise ? await result : result;
  const cells = all.length > maxRows ? all.slice(0, maxRows) : all;
  guard?.noteRead({
    text: query.text,
    parameters: query.parameters,
    fields: compiled.selection.expressions,
    where: shape.where,
    hidesDeleted: !shape.deleted,
    values: bound,
    rows: cells,
  });

  const rows = map(cells);
  if (hasHooks) await runAfterSelect(executor, shape, rows);
  return rows;
}
