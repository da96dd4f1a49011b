/** A plan: the statements of one form of call, and how their rows are put together. */
import type { Dialect, DriverValue } from "../dialect.ts";
import type { Executor } from "../execution/executor.ts";
import type { Sql, StoredColumn } from "../sql.ts";
import type { Key, Row } from "../statements/relation_keys.ts";
import type { Fields, RelationLink, Values } from "../statements/relation_link.ts";
import type { AnyOptions, RelationRead } from "../statements/relation_options.ts";
import type { Side } from "../statements/relation_pairing.ts";
import type { SelectShape } from "../statements/select_hooks.ts";
import type { TableBase } from "../table.ts";
import type { RelationStatement } from "./_relation_statement.ts";

/** Rows as a driver gives them. */
export type Cells = DriverValue[][];

/** A relation with its names resolved. */
export interface LinkedRelation {
  readonly to: string;
  readonly kind: "one" | "many";
  readonly required?: boolean;
  readonly link: RelationLink;
}

/** The part of a schema that plans need: its models, and its way to read without a plan. */
export interface Models {
  table(name: string): TableBase;
  relation(name: string, key: string): LinkedRelation;
  /** The fields that options read; `undefined` for whole rows. */
  fields(name: string, options: AnyOptions, dialect: Dialect): Fields | undefined;
  readAll(session: Executor, name: string, options: AnyOptions, values: Values): Promise<Row[]>;
  readRelation(
    session: Executor,
    read: RelationRead,
    keys: readonly (Key | undefined)[],
    values: Values,
  ): Promise<Row[][]>;
}

/** Stands for the parents' keys among the arguments of a statement. */
export const PARENT_KEYS = -1;

/** A compiled statement. It holds no value of any call. */
export interface Statement {
  readonly text: string;
  /** For each parameter, its index among the arguments of a call, or {@linkcode PARENT_KEYS}. */
  readonly slots: readonly number[];
  readonly wide: boolean;
  /** The columns that must hold no other program's format. */
  readonly compared: readonly StoredColumn[] | undefined;
  /** Where a statement reads relations too: how many sections it has, and how many cells of data. */
  readonly layout: { readonly sections: number; readonly width: number } | undefined;
}

/** Makes the objects of one level. */
export interface Step {
  /** The table's name in the schema. */
  readonly name: string;
  /** The fields of its select that are columns. The others may hold values of a call. */
  readonly columns: readonly (Sql | undefined)[];
  readonly map: (cells: Cells) => Row[];
  /** One for each level below, in their order. */
  readonly branches: readonly Branch[];
}

/** Reads one key from each row. */
export type KeyReader = (cells: Cells) => { key: unknown }[];

/** A relation or a count. */
export interface Branch {
  readonly relation: LinkedRelation;
  /** Reads the fields that the relation needs to be read without a plan. */
  readonly keyFields: (cells: Cells) => Row[];
  /** Missing where the relation is read without a plan. */
  route: Route | undefined;
}

/** How a plan finds the rows of a relation. */
export interface Route {
  /** The rows are beside their parents, in a section of the parents' statement, or in their own. */
  readonly source: "join" | number | RelationStatement;
  /** The related column that equals the parent's, without its mapping. */
  readonly related: Side;
  /** The cell of the parent's key. */
  readonly parentCell: number;
  /** Whether a collation or padding may make different keys equal. */
  readonly isText: boolean;
  readonly parentKeys: KeyReader;
  readonly ownerKeys: KeyReader;
  readonly step: Step;
}

export interface Plan {
  readonly statement: Statement;
  readonly step: Step;
  /** All tables that it reads, to look for hooks. */
  readonly tables: SelectShape;
}
