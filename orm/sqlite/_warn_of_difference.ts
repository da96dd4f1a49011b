/** The warnings so far: one command creates its tables several times, and a query runs again. */
const warnings = new Set<string>();

/** Warns once of SQL that runs on SQLite, but may not give PostgreSQL's result. */
export function warnOfDifference(place: string, reason: string): void {
  const message = `SQLite may compute ${place} differently from PostgreSQL: ${reason}`;
  if (!warnings.has(message)) console.warn(message);
  warnings.add(message);
}
