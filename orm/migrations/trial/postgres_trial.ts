/** The common part of the trials of PostgreSQL's migrations, wherever they run. */
import { type OutsideTables, readTableChange } from "./outside_tables.ts";
import { introspect } from "../schema/postgres_catalog.ts";
import { keyOf } from "../schema_diff.ts";
import { namesIn } from "../../sql_text/sql_tokens.ts";
import type { DatabaseError } from "../../errors.ts";
import type { DriverConnection, DriverQueryOptions, DriverResult } from "../../driver.ts";
import type { CompiledQuery } from "../../sql.ts";
import type { SchemaDescription } from "../../ddl/schema_description.ts";

const UNDEFINED_TABLE = "42P01";
/** The SQLSTATEs of a column, constraint or index that is missing, or is there already. */
const OTHER_SHAPE = new Set([
  "42701",
  "42703",
  "42704",
  "42710",
  "42P07",
  "42P16",
  "42804",
  "55000",
]);

/** A connection on which scripts build a schema that nobody else sees. */
export abstract class PostgresTrial implements DriverConnection {
  protected readonly connection: DriverConnection;
  /** The keys of what only stands in for an object that was made outside the migrations. */
  protected readonly copies = new Set<string>();
  protected readonly outside: OutsideTables;

  constructor(connection: DriverConnection, outside: OutsideTables) {
    this.connection = connection;
    this.outside = outside;
  }

  #isCopy(name: string): boolean {
    return [...this.copies].some((key) => key === name || key.endsWith(`.${name}`));
  }

  /** The outside tables that a statement changes or reads, unless it shapes one of our own. */
  protected outsideIn(statement: string): string[] {
    const { altered } = this.outside;
    if (altered.size === 0 || /^CREATE\s+TABLE\b/i.test(statement)) return [];

    const change = readTableChange(statement);
    return (change ? [change.name] : namesIn(statement)).filter((name) => altered.has(name));
  }

  /** Whether a statement failed because an outside table is not as it was at the time. */
  protected isOutdated(statement: string, { sqlState = "" }: DatabaseError): boolean {
    return this.outsideIn(statement).some((name) =>
      sqlState === UNDEFINED_TABLE
        ? this.outside.transient.has(name)
        : OTHER_SHAPE.has(sqlState) && this.#isCopy(name)
    );
  }

  /** Whether a statement renames a copy, which would then pass for a table of the migrations. */
  protected movesCopy(statement: string): boolean {
    const change = readTableChange(statement);
    return change !== undefined && change.isMove && this.outside.altered.has(change.name) &&
      this.#isCopy(change.name);
  }

  abstract script(text: string): Promise<void>;

  /** The schemas to describe, besides the connection's own. */
  protected abstract schemas(): Promise<string[]>;

  async execute(query: CompiledQuery, options: DriverQueryOptions): Promise<DriverResult> {
    return await this.connection.execute(query, options);
  }

  readonly stream: DriverConnection["stream"] = (query, options) =>
    this.connection.stream(query, options);

  release(): void {}

  /** Describes what the scripts have made, without the copies. */
  async describe(): Promise<SchemaDescription> {
    const all = await introspect(this, await this.schemas());
    const isMade = (key: string) => !this.copies.has(key);
    const tables = [...all.tables].filter(([key]) => isMade(key));
    const others = [...all.others].filter(([, { table, schema }]) =>
      isMade(keyOf({ name: table, schema }))
    );

    const used = new Set(tables.map(([, { schema }]) => `schema ${schema}`));
    const types = [...all.types!].filter(([key]) => isMade(key) || used.has(key));
    return { tables: new Map(tables), others: new Map(others), types: new Map(types) };
  }
}
