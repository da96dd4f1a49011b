import * as builtin from "./builtin.ts";
import { ISN_TYPES } from "./isn.ts";
import { RANGE_FAMILIES } from "./range.ts";
import type { Type } from "./type.ts";

/** The built-in types in the order of their OIDs, without the array types. */
export const BUILTIN_TYPES: readonly Type[] = Object.values<Type>(builtin).concat(
  ISN_TYPES,
  RANGE_FAMILIES.flatMap(({ range, multirange }) => [range, multirange]),
).sort((a, b) => a.oid - b.oid);
