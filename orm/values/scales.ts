/** The digits after the point that a decimal is known to have. */
import { isInteger } from "./integer_sums.ts";
import type { Sql, TableName } from "../sql.ts";

/** The views that are declared by their columns. PostgreSQL does not round to the scales of those. */
export const DECLARED_VIEWS: WeakSet<TableName> = new WeakSet();

/** The scale that a table gives to each value of this column; `undefined` for any other expression. */
export function storedScale({ chunks }: Sql): number | undefined {
  const [only] = chunks;
  const isName = chunks.length === 1 && typeof only === "object" && only.type === "identifier";
  return isName ? only.stored?.scale : undefined;
}

/** The scales of calculated decimals, where all of their values have the same. */
export const SCALES: WeakMap<Sql, number> = new WeakMap();

/** The scale of each value of a number; `undefined` if it may vary. */
export function fixedScale(number: Sql): number | undefined {
  return isInteger(number) ? 0 : storedScale(number) ?? SCALES.get(number) ?? constantScale(number);
}

function constantScale({ chunks }: Sql): number | undefined {
  const [only] = chunks;
  if (chunks.length > 1 || typeof only !== "object" || only.type !== "parameter") return undefined;
  const plain = /^-?\d+(?:\.(?<fraction>\d+))?$/.exec(String(only.value));
  return plain === null ? undefined : plain.groups!.fraction?.length ?? 0;
}
