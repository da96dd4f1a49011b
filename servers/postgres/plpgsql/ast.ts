// The syntax tree of PL/pgSQL. An expression is kept as the SELECT that computes it.
import type { VariableConflict } from "../analyzer/scope.ts";
import type { SqlError } from "../sql_error.ts";
import type { ColumnTarget, Name, Of, Optional, TypeName } from "../syntax/ast.ts";
import type { Statement } from "../syntax/statement_ast.ts";

/** A piece of SQL in a routine, as messages quote it. */
export interface QueryText {
  role: "statement" | "expression" | "assignment";
  text: string;
  /** What to add to a position in the syntax tree to get the same place in `text`. */
  shift: number;
}

export interface Query extends QueryText {
  /** In a body that was not validated, it may be the syntax error to raise if the query runs. */
  statement: Statement | SqlError;
  /**
   * Whether it is an expression without FROM or a subquery. PostgreSQL evaluates those directly, so
   * they have no line in a context and leave ROW_COUNT alone.
   */
  isSimple: boolean;
}

/** The expressions for the text and the parameters of a dynamic statement. */
export interface Dynamic {
  command: Query;
  using: Query[];
}

export type Source = Query | Dynamic;

/** A type by its name, or that of a variable, a column (`%TYPE`) or a table (`%ROWTYPE`). */
export type DeclaredType =
  | { kind: "named"; name: TypeName }
  | { kind: "type" | "rowtype"; names: string[]; array: boolean };

/** `pos` is a position in the body. */
export type Declaration =
  & { name: string; pos: number }
  & (
    | { kind: "alias"; original: string[] }
    | { kind: "variable"; type: DeclaredType; constant: boolean; notNull: boolean }
      & Optional<{ collation: Name; initial: Query; cursor: BoundCursor }>
  );

export interface BoundCursor {
  parameters: { name: string; type: DeclaredType; pos: number }[];
  query: Query;
  scroll: boolean;
}

export interface CursorArgument {
  name: string | undefined;
  value: Query;
}

export type Iteration =
  | { kind: "while"; condition: Query | undefined }
  | { kind: "range"; targets: ColumnTarget[]; reverse: boolean; bounds: Query[] }
  | { kind: "query"; targets: ColumnTarget[]; source: Source }
  | { kind: "cursor"; targets: ColumnTarget[]; name: string; args: CursorArgument[] }
  | { kind: "array"; targets: ColumnTarget[]; array: Query; slice: number };

/** `pos` is its position in the body, and `keyword` its first word. */
export type Step = Action & { pos: number; keyword: string };

export type Action =
  | {
    kind: "block";
    label: string | undefined;
    declarations: Declaration[];
    body: Step[];
    handlers: { conditions: string[]; body: Step[] }[];
  }
  | { kind: "assign"; target: ColumnTarget; value: Query }
  | {
    kind: "branch";
    conditions: Query[];
    bodies: Step[][];
    otherwise: Step[] | undefined;
    subject?: Query | undefined;
  }
  | { kind: "loop"; label: string | undefined; iteration: Iteration; body: Step[] }
  | { kind: "exit" | "continue"; label: string | undefined; condition: Query | undefined }
  | { kind: "return" | "returnNext"; value: Query | undefined }
  | { kind: "returnQuery"; source: Source }
  | { kind: "raise"; level: string; args: Query[]; options: [string, Query][] }
    & Optional<{ condition: string; format: string }>
  | { kind: "sql"; source: Source }
    & Optional<{ into: ColumnTarget[]; strict: boolean; discard: boolean }>
  // The statement has the name of the variable, and 1 in the place of `count`.
  | { kind: "useCursor"; name: string; statement: Of<Statement, "fetch" | "close"> }
    & Optional<{ count: Query; into: ColumnTarget[] }>
  | { kind: "open"; name: string; scroll: boolean; args: CursorArgument[] }
    & Optional<{ source: Source }>
  | { kind: "assert"; condition: Query; message: Query | undefined }
  | { kind: "commit" | "rollback"; chain: boolean }
  | { kind: "diagnostics"; stacked: boolean; items: [ColumnTarget, string][] };

/** A body, with the settings that its compiler options override. */
export interface Program {
  root: Step;
  conflict: VariableConflict | undefined;
  printsParameters: boolean | undefined;
}

/** The variable that holds the subject of a simple CASE. */
export const CASE_SUBJECT = "case subject";
