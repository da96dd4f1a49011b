// The syntax tree of expressions and queries. `pos` is a position in the text, counted from 1.

/** Makes every property optional and allows it to be `undefined`. */
export type Optional<T> = { [K in keyof T]?: T[K] | undefined };

/** The members of a union that have one of the given kinds. */
export type Of<T extends { kind: string }, K extends T["kind"]> = T & { kind: K };

export type Name =
  & { name: string }
  & Optional<{ database: string; schema: string; pos: number; only: boolean }>;
/** With `column`, it is the type of that column of the named table. */
export type TypeName = Name & {
  modifiers: number[];
  array: boolean;
  column?: string | undefined;
  dimensions?: number;
};

/** A node with its text, for definitions that the catalog keeps. */
export interface Sourced<T> {
  node: T;
  pos: number;
  sql: string;
}

export type Subscript = { slice: boolean } & Optional<{ lower: Expression; upper: Expression }>;
/** A field name, or consecutive subscripts. */
export type Indirection = string | Subscript[];

export type Call =
  & { kind: "call"; pos: number; name: Name; args: Expression[] }
  & Optional<{
    argNames: (string | undefined)[];
    /** Whether it is written with the standard's keywords. */
    standard: boolean;
    star: boolean;
    distinct: boolean;
    variadic: boolean;
    order: SortItem[];
    withinGroup: boolean;
    filter: Expression;
    over: Window | string;
    /** The clauses of a form of SQL/JSON. */
    json: JsonClauses;
  }>;

/** FORMAT JSON. */
export interface JsonFormat {
  pos: number;
  encoding: string | undefined;
}

/** The result ON EMPTY or ON ERROR. */
export interface JsonBehavior {
  kind:
    | "error"
    | "null"
    | "true"
    | "false"
    | "unknown"
    | "empty array"
    | "empty object"
    | "default";
  pos: number;
  value?: Expression;
}

/** The clauses that say what a form of SQL/JSON, or a column of JSON_TABLE, yields. */
export type JsonOutput = Optional<{
  type: TypeName;
  format: JsonFormat;
  wrapper: "without" | "with conditional" | "with unconditional";
  quotes: "keep" | "omit";
  onEmpty: JsonBehavior;
  onError: JsonBehavior;
}>;

export interface JsonColumn extends JsonOutput {
  kind: "ordinality" | "exists" | "value";
  name: string;
  pos: number;
  path: Expression;
}

/** The rows of JSON_TABLE or of a NESTED PATH in it. */
export interface JsonRows {
  name: string | undefined;
  path: Expression;
  columns: JsonColumn[];
  nested: JsonRows[];
}

export type JsonClauses =
  & JsonOutput
  & Optional<{
    /** For each argument, its FORMAT clause. */
    formats: (JsonFormat | undefined)[];
    /** The names of the last arguments, which are variables of the path. */
    passing: string[];
    absentOnNull: boolean;
    uniqueKeys: boolean;
    /** The kind of item that IS JSON asks for. */
    item: "scalar" | "array" | "object";
    /** Whether it is the aggregate that `JSON_ARRAY(SELECT …)` stands for. */
    ofQuery: boolean;
    rows: JsonRows;
  }>;

export type Expression =
  | Call
  | { pos: number }
    & (
      | { kind: "literal"; type: "number" | "string" | "bits" | "boolean" | "null"; text: string }
      | { kind: "column"; names: string[]; star: boolean }
      | { kind: "param"; number: number }
      | { kind: "operator"; operator: string; args: Expression[] }
      | { kind: "and" | "or" | "distinct" | "row" | "array"; args: Expression[] }
      | { kind: "not"; args: Expression[]; isOfBetween?: true }
      | { kind: "coalesce" | "nullif" | "greatest" | "least" | "grouping"; args: Expression[] }
      | {
        kind: "is";
        /** It was written as IS [NOT] DISTINCT FROM NULL. */
        isOfWhole?: boolean;
        test: "null" | "true" | "false" | "unknown";
        negated: boolean;
        arg: Expression;
      }
      | { kind: "in"; arg: Expression; list: Expression[]; negated: boolean }
      | { kind: "anyArray"; operator: string; all: boolean; arg: Expression; array: Expression }
      | { kind: "anyQuery"; operator: string; all: boolean; arg: Expression; query: Query }
      | { kind: "subquery"; mode: "exists" | "scalar" | "array"; query: Query; name?: string }
      | { kind: "keyword"; name: string; text: string; value: Expression }
      | { kind: "cast"; arg: Expression; type: TypeName }
      | {
        kind: "case";
        subject: Expression | undefined;
        branches: [Expression, Expression][];
        otherwise: Expression | undefined;
      }
      | { kind: "indirection"; arg: Expression; step: Indirection }
      | { kind: "expand"; arg: Expression }
      | { kind: "collate"; arg: Expression; collation: Name }
      | { kind: "default" | "mergeAction" }
    );

export type GroupingElement =
  | { kind: "list"; keys: Expression[] }
  | { kind: "rollup" | "cube"; items: Expression[][] }
  | { kind: "sets"; elements: GroupingElement[] };
export interface GroupBy {
  distinct: boolean;
  elements: GroupingElement[];
}

export interface Direction {
  descending: boolean;
  nullsFirst: boolean;
}
export interface SortItem extends Direction {
  expr: Expression;
  /** The operator of USING, if it compares text by its bytes. */
  patternOperator?: "~<~" | "~>~";
}

/** `side` is -1 for PRECEDING, 0 for CURRENT ROW and 1 for FOLLOWING; no offset means UNBOUNDED. */
export interface FrameBound {
  side: number;
  offset?: Expression;
}
export interface Frame {
  unit: "rows" | "range" | "groups";
  start: FrameBound;
  end: FrameBound;
  /** Whether only its start was written. */
  isShort?: boolean;
  exclude: "current row" | "group" | "ties" | "no others";
}
export type Window =
  & { pos: number; partition: Expression[]; order: SortItem[] }
  & Optional<{ base: string; frame: Frame }>;

export interface Target {
  expr: Expression;
  alias?: string | undefined;
}
/** A column of an alias. In a column definition list it has a type. */
export interface AliasColumn {
  name: string;
  type: TypeName | undefined;
  collation?: Name | undefined;
}

export interface Alias {
  name: string | undefined;
  columns: AliasColumn[];
}
export type JoinType = "inner" | "left" | "right" | "full";

export interface TableSample {
  schema: string | undefined;
  method: string;
  percent: Expression;
  seed: Expression | undefined;
}

export type FromItem =
  & { alias?: Alias | undefined }
  & (
    | { kind: "table"; name: Name; sample?: TableSample | undefined }
    | { kind: "subquery"; query: Query; lateral: boolean }
    | {
      kind: "functions";
      calls: Expression[];
      ordinality: boolean;
      /** In ROWS FROM, the column definition list of each call, which may be empty. */
      definitions?: AliasColumn[][];
    }
    | { kind: "join"; type: JoinType; left: FromItem; right: FromItem; natural: boolean }
      & Optional<{ on: Expression; using: string[]; usingAlias: string }>
  );

/** A SEARCH or a CYCLE clause: the columns that identify a row, and the column that it sets. */
export interface Tracking {
  pos: number;
  columns: string[];
  set: string;
}
export interface CommonTable {
  name: string;
  pos: number;
  columns: string[] | undefined;
  materialized?: "materialized" | "not materialized" | undefined;
  query: Plannable;
  search: Tracking & { depthFirst: boolean } | undefined;
  /** `marks` is the SQL of the values for a cycle and for none. */
  cycle: Tracking & { marks: string[]; path: string } | undefined;
}
export interface With {
  recursive: boolean;
  tables: CommonTable[];
}
export type RowLockMode = "key share" | "share" | "no key update" | "update";
export interface Locking {
  mode: RowLockMode;
  tables: Name[] | undefined;
  wait: "nowait" | "skip locked" | undefined;
  /** Whether it is the clause of the query above, which locks only the rows that it keeps. */
  inherited?: boolean;
}

export type Query =
  & Optional<
    {
      with: With;
      order: SortItem[];
      limit: Expression;
      offset: Expression;
      withTies: boolean;
      locking: Locking[];
    }
  >
  & (
    | { kind: "select"; targets: Target[]; from: FromItem[] }
      & Optional<{
        distinct: true | Expression[];
        into: { name: Name; temporary: boolean };
        where: Expression;
        groupingSets: Expression[][];
        /** The clause as it was written, of which `groupingSets` is the expansion. */
        groupBy: GroupBy;
        having: Expression;
        windows: [string, Window][];
        /** Whether it is that of a cursor, which needs to know the tuples behind each row. */
        tracksRows: boolean;
      }>
    | { kind: "values"; rows: Expression[][] }
    | {
      kind: "setOperation";
      operator: "union" | "intersect" | "except";
      all: boolean;
      left: Query;
      right: Query;
    }
  );

export interface ColumnTarget {
  name: string;
  pos: number;
  path: Indirection[];
}
export interface Assignment {
  targets: ColumnTarget[];
  multiple: boolean;
  value: Expression;
}
export type Insertion = Optional<
  { columns: ColumnTarget[]; overriding: "system" | "user"; source: Query }
>;
export type OnConflict =
  & { pos: number }
  & Optional<
    {
      keys: Expression[];
      predicate: Expression;
      constraint: string;
      set: Assignment[];
      where: Expression;
    }
  >;
export type MergeClause =
  // A row that is NOT MATCHED BY SOURCE counts as `matched`, as it has a target.
  & { matched: boolean; bySource: boolean; condition: Expression | undefined }
  & (
    { kind: "insert" } & Insertion | { kind: "update"; set: Assignment[] } | {
      kind: "delete" | "nothing";
    }
  );

/** An item of RETURNING WITH. */
export interface RowAlias {
  row: "old" | "new";
  name: string;
  pos: number;
}

export type Modification =
  & { table: Name }
  & Optional<{ with: With; alias: string; returning: Target[]; rowAliases: RowAlias[] }>
  /** For the action of a rule: RETURNING is repeated for the old and the new row, each followed by that row. */
  & Optional<{ returnsVersions: boolean }>
  & (
    | { kind: "insert"; onConflict: OnConflict | undefined } & Insertion
    | {
      kind: "update" | "delete";
      set: Assignment[];
      from: FromItem[];
      where: Expression | undefined;
      currentOf?: string | undefined;
    }
    | { kind: "merge"; source: FromItem; on: Expression; clauses: MergeClause[] }
  );

/** A statement that the planner handles. */
export type Plannable = Query | Modification;

/** A name as messages print it. */
export function nameText({ schema, name }: Name): string {
  return schema === undefined ? name : `${schema}.${name}`;
}

/** The position of an expression's first token, within `depth` levels; `pos` is that of its operator. */
export function startOf(expr: Expression, depth = 32): number {
  const first = "arg" in expr ? expr.arg : "args" in expr ? expr.args[0] : undefined;
  return first && first.pos <= expr.pos && depth > 0 ? startOf(first, depth - 1) : expr.pos;
}

/** Whether a query needs parentheses as an operand of a set operation. */
export function hasClauses(query: Query): boolean {
  return (query.with ?? query.order ?? query.limit ?? query.offset ?? query.locking) !== undefined;
}

export type TableLockMode =
  | "access share"
  | "row share"
  | "row exclusive"
  | "share update exclusive"
  | "share"
  | "share row exclusive"
  | "exclusive"
  | "access exclusive";
