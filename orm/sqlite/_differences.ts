/** What becomes of SQL that runs on SQLite, but may not give PostgreSQL's result. */
import { DatabaseError } from "../errors.ts";

/** Is told where such SQL stands, and what SQLite does with it. */
export type OnDifference = (place: string, reason: string) => void;

/** The warnings so far: one command creates its tables several times, and a query runs again. */
const warnings = new Set<string>();

/** Warns once, and lets the SQL run. */
export function warnOfDifference(place: string, reason: string): void {
  const message = `SQLite may compute ${place} differently from PostgreSQL: ${reason}`;
  if (!warnings.has(message)) console.warn(message);
  warnings.add(message);
}

/** Refuses the SQL, as the option `exact` asks. */
export function refuseDifference(place: string, reason: string): never {
  throw new DatabaseError(
    "bad_query",
    `Cannot compute ${place} on SQLite as PostgreSQL does: ${reason}`,
  );
}
