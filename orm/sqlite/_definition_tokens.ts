/** The types and the classes of tokens that the rewriters of a table's definition share. */
import type { ColumnDefinition } from "../column.ts";

/** A table's columns by their names in lower case. */
export type Columns = ReadonlyMap<string, ColumnDefinition>;

/** Some SQL, and the index of the token after what it replaces. */
export interface Rewritten {
  readonly text: string;
  readonly end: number;
}

/** An expression for SQLite. */
export interface Definition {
  readonly text: string;
  /** Why its result may differ from PostgreSQL's, if it may. */
  readonly doubt?: string | undefined;
}

/** The operators that compare two values. */
export const COMPARISON = /^(?:[<>]=?|==?|<>|!=)$/;
/** The operators that calculate. */
export const ARITHMETIC = /^[-+*/%]$/;
/** The tokens before a whole operand of a comparison. */
export const BEFORE = /^(?:|[(,]|AND|OR|NOT|CASE|WHEN|THEN|ELSE|SELECT|WHERE|HAVING)$/i;
/** The tokens after a whole operand of a comparison. */
export const AFTER =
  /^(?:|[),]|AND|OR|WHEN|THEN|ELSE|END|AS|IS|FROM|GROUP|ORDER|LIMIT|RETURNING|UNION|ASC|DESC)$/i;
