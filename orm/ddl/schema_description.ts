import type { ValueKind } from "../values/value_kind.ts";
import type { TableName } from "../sql.ts";

/**
 * A column as the database describes it.
 *
 * @category Migrations
 */
export interface ColumnDescription {
  /** Its name. */
  readonly name: string;
  /** Its type, as the database writes it. */
  readonly type: string;
  /** Whether NULL is refused. */
  readonly notNull: boolean;
  /** The expression of its default, as SQL; of a generated column its expression. */
  readonly default: string | null;
  /** Its place in the primary key from 1; 0 where it is not in it. */
  readonly primaryKey: number;
  /** Whether the database computes it. */
  readonly generated: boolean;
  /** Whether it is an identity column. SQLite does not report this. */
  readonly identity?: boolean;
  /** Whether its identity refuses explicit values. */
  readonly always?: boolean;
  /** Whether PostgreSQL computes it at each read rather than storing it. */
  readonly virtual?: boolean;
  /** Its collation on PostgreSQL, as SQL, where it is not the type's own. */
  readonly collation?: string;
  /** Whether a model chose that collation, so that an existing column must take it. */
  readonly isCollationNamed?: boolean;
  /** The sequence that a serial column owns, as SQL. */
  readonly sequence?: string;
  /**
   * What a column of SQLite's really holds, whatever its type says, where {@linkcode introspect} was
   * asked to look: a kind of values, or `mixed`; undefined for nothing.
   */
  readonly holds?: ValueKind | "mixed";
  /**
   * The kind that such a column probably stands for, where its rows do not prove it: the format of
   * an empty `DATETIME`, or the dates in an `INTEGER`.
   */
  readonly resembles?: ValueKind;
}

/**
 * A foreign key of one column.
 *
 * @category Migrations
 */
export interface ReferenceDescription {
  /** The referencing column. */
  readonly column: string;
  /** The referenced table. */
  readonly table: string;
  /** The referenced column; null for the primary key. */
  readonly target: string | null;
  /** What happens when the target is deleted: `CASCADE`, `SET NULL` …; null for nothing. */
  readonly onDelete: string | null;
  /** What happens when the target's key changes; null for nothing. */
  readonly onUpdate: string | null;
}

/**
 * A constraint that has a name of its own.
 *
 * @category Migrations
 */
export interface ConstraintDescription {
  /** `primary key`, `unique`, `check`, `foreign key` or `exclusion`. */
  readonly type: string;
  /** Its definition, as the database writes it. */
  readonly sql: string;
  /** The columns in this table. */
  readonly columns: readonly string[];
  /** The table that a foreign key leads to. */
  readonly target: string | null;
  /** The columns that a foreign key leads to. */
  readonly targetColumns?: readonly string[];
}

/**
 * A table as the database describes it.
 *
 * @category Migrations
 */
export interface TableDescription {
  /** Its name. */
  readonly name: string;
  /** Its schema, where that is not the connection's own. */
  readonly schema?: string;
  /** The statement that makes it; on PostgreSQL without its constraints. */
  readonly sql: string;
  /** Its columns, in order. */
  readonly columns: readonly ColumnDescription[];
  /** Its foreign keys. */
  readonly references: readonly ReferenceDescription[];
  /** The statements of its indexes by their names. */
  readonly indexes: ReadonlyMap<string, string>;
  /** Its constraints by their names; empty on SQLite, where they are in the statement. */
  readonly constraints: ReadonlyMap<string, ConstraintDescription>;
  /**
   * Set in the target of a diff to drop every index that it lacks. Otherwise an index with a method,
   * an expression or an order stays.
   */
  readonly listsAllIndexes?: boolean;
}

/**
 * A privilege that a model grants.
 *
 * @category Migrations
 */
export interface GrantDescription {
  /** The table or the view. */
  readonly table: TableName;
  /** The role that gets it. */
  readonly role: string;
  /** `select`, `insert` and so on. */
  readonly privilege: string;
}

/**
 * A view or a trigger.
 *
 * @category Migrations
 */
export interface OtherDescription {
  /** `view`, `trigger`, `virtual table`, `partition`, `policy`, `rule`, or a partition's `index` or `constraint`. */
  readonly type: string;
  /** The trigger's table; the view's own name. */
  readonly table: string;
  /** That table's schema, where it is not the connection's own. */
  readonly schema?: string;
  /** The statement that made it. */
  readonly sql: string;
  /** A view's columns, where {@linkcode introspect} was asked for them. */
  readonly columns?: readonly Pick<ColumnDescription, "name" | "type">[];
}

/**
 * The schema of a database.
 *
 * @category Migrations
 */
export interface SchemaDescription {
  /** The tables by their names; `auth.users` outside the connection's own schema. */
  readonly tables: ReadonlyMap<string, TableDescription>;
  /** The views and the triggers by their names. */
  readonly others: ReadonlyMap<string, OtherDescription>;
  /** The statements that make the types and functions of PostgreSQL's, by their names. */
  readonly types?: ReadonlyMap<string, string>;
  /**
   * In a description of models for PostgreSQL, the guards that they turn on or off. Each is the JSON
   * of a table or view and a name, such as `["tickets","policy own"]`. A diff leaves others alone.
   */
  readonly guards?: ReadonlySet<string>;
  /** In a description of models for PostgreSQL, the privileges that they grant. */
  readonly grants?: readonly GrantDescription[];
  /** In a description of models for PostgreSQL, the names of the indexes to build concurrently. */
  readonly concurrentIndexes?: readonly string[];
}

/**
 * Renamed tables, columns and values. An undeclared rename drops the old object, with its data.
 *
 * @category Migrations
 */
export interface Renames {
  /** New names of tables by their old ones. */
  tables?: Readonly<Record<string, string>>;
  /** New names of columns by `table.column`, with the table's new name and the column's old one. */
  columns?: Readonly<Record<string, string>>;
  /** New values of enumerations by `table.column.value`, with the new names and the old value. */
  values?: Readonly<Record<string, string>>;
  /**
   * The kinds that columns have held so far, by `table.column` with the old names: for a table of
   * SQLite's that does not record them. PostgreSQL ignores them.
   */
  kinds?: Readonly<Record<string, ValueKind>>;
}

/**
 * The statements that turn one schema into another, and the data that they lose.
 *
 * @category Migrations
 */
export interface SchemaDiff {
  /** The statements; empty where there is nothing to do. */
  readonly statements: readonly string[];
  /** Descriptions of the data that is permanently lost. */
  readonly losses: readonly string[];
}
