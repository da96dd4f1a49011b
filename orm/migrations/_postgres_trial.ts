/** The common part of the trials of PostgreSQL's migrations, wherever they run. */
import { introspect } from "./_postgres_catalog.ts";
import { keyOf } from "./schema_diff.ts";
import type { DriverConnection, DriverQueryOptions, DriverResult } from "../driver.ts";
import type { CompiledQuery } from "../sql.ts";
import type { SchemaDescription } from "./schema_description.ts";

/** A connection on which scripts build a schema that nobody else sees. */
export abstract class PostgresTrial implements DriverConnection {
  protected readonly connection: DriverConnection;
  /** The keys of what only stands in for an object that was made outside the migrations. */
  protected readonly copies = new Set<string>();

  constructor(connection: DriverConnection) {
    this.connection = connection;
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
