/** What migrations need of a database beyond its dialect, and the implementation for each. */
import type { SchemaDescription } from "../../ddl/schema_description.ts";
import type { Dialect } from "../../dialect.ts";
import type { DriverConnection } from "../../driver.ts";
import { SQLITE_SCHEMA } from "./sqlite_schema.ts";
import { postgresSchema } from "./postgres_schema.ts";

/** How a schema is read and changed. */
export interface SchemaDialect {
  /** Describes what is there. The tables in which tools keep their own state are left out. */
  introspect(connection: DriverConnection, schemas?: readonly string[]): Promise<SchemaDescription>;
  /** The statements that make all of a description, in an order that works. */
  statements(schema: SchemaDescription): string[];
  /**
   * Runs a function in an empty schema that nobody else sees and that is gone afterwards. The
   * connection is in no transaction, and in none afterwards.
   */
  scratch<T>(
    connection: DriverConnection,
    run: (scratch: DriverConnection) => Promise<T>,
  ): Promise<T>;
  /**
   * Runs a step's text within its transaction, and checks what it must not break. `history` are the texts
   * of the steps applied so far: what none of them made was made by hand. A trial has none.
   * `inverse` is the text of the opposite direction, which tells what the step's author saw.
   */
  apply(
    connection: DriverConnection,
    text: string,
    history?: readonly string[],
    inverse?: string,
  ): Promise<void>;
}

/** A dialect that says where its trials run. */
interface TrialDialect extends Dialect {
  readonly scratch?: SchemaDialect["scratch"];
}

/** Returns PostgreSQL's dialect with trials that run in another place than the live database. */
export function withScratch(dialect: Dialect, scratch: SchemaDialect["scratch"]): TrialDialect {
  return { ...dialect, scratch };
}

/** Returns how a dialect's schemas are read and changed. */
export function schemaDialectOf(dialect: TrialDialect): SchemaDialect {
  return dialect.name === "sqlite" ? SQLITE_SCHEMA : postgresSchema(dialect.scratch);
}
