import type { Namespace, NamespaceRange } from "../../kv/mod.ts";

/** A query's request to an attached table. A source may use it to skip columns and rows. */
export interface TableScan {
  /** The names of the columns that are read. */
  columns: string[];
  /** Conditions that every row of the result meets. The engine checks them again. */
  filters: { column: string; operator: "=" | "<" | "<=" | ">" | ">="; value: unknown }[];
  /** Aborts when the scan ends. */
  signal: AbortSignal;
}

/** The data behind an attached table: objects whose properties are the columns, or a `kv` namespace. */
export type TableSource =
  | Iterable<object>
  | AsyncIterable<object>
  | ((scan: TableScan) => Iterable<object> | AsyncIterable<object> | Promise<Iterable<object>>)
  | Pick<Namespace<unknown, unknown>, "iterator" | "encodeKey">
  | {
    encodeKey(key: unknown): Uint8Array;
    iterator(
      range: NamespaceRange<unknown> & { limit?: number },
    ): AsyncIterable<[unknown, unknown]>;
  };

/** Options of {@linkcode Engine.attach}. */
export interface AttachOptions {
  /** The SQL type of each column. For an array or a namespace, the first 10,000 rows give the default. */
  columns?: Record<string, string>;
  /** For a namespace, the column of the key, or one for each element of a tuple; `key` by default. */
  key?: string | readonly string[];
}

/** The body of a SQL function. It may be `async`, and for `SETOF` or `TABLE` it returns an iterable. */
// deno-lint-ignore no-explicit-any -- the SQL signature gives the types
export type HostFunction = (...args: any[]) => unknown;
