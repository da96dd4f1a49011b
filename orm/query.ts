/** Selects and the types of their rows. */
export { PreparedQuery, type StreamOptions } from "./select/prepared_query.ts";
export { recursive } from "./select/recursive.ts";
export type {
  FieldValue,
  Nullable,
  ResultOf,
  RowOfSource,
  Scope,
  Subquery,
  SubqueryRow,
  ValueOf,
} from "./select/row_types.ts";
export { rowsByName } from "./select/rows_by_name.ts";
export { type LockOptions, Select } from "./select/select.ts";
