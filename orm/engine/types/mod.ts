/** PostgreSQL's data types: their text and binary forms, order and hash keys. */
export { arrayOf } from "./array.ts";
export * from "./builtin.ts";
export { BUILTIN_TYPES } from "./builtin_list.ts";
export { collated, deriveCollation } from "./collation.ts";
export { compositeType } from "./row.ts";
export { canonicalSetting } from "./settings.ts";
export { enumType } from "./text.ts";
export * from "./type.ts";
