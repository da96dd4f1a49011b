/** Quotes the name of a column or a new table. */
export function quoteName(name: string): string {
  return `"${name.replaceAll('"', '""')}"`;
}
