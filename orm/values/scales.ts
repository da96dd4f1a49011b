/** The digits after the point that a decimal is known to have. */
import type { Sql, TableName } from "../sql.ts";

/** The views that are declared by their columns. PostgreSQL does not round to the scales of those. */
export const DECLARED_VIEWS: WeakSet<TableName> = new WeakSet();

/** The scale that a table gives to each value of this column; `undefined` for any other expression. */
export function storedScale({ chunks }: Sql): number | undefined {
  const [only] = chunks;
  const isName = chunks.length === 1 && typeof only === "object" && only.type === "identifier";
  return isName ? only.stored?.scale : undefined;
}
