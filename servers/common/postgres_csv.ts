/** CSV as PostgreSQL's `COPY` reads it. `@std/csv` cannot tell NULL from an empty string. */

/** Matches a field that needs quotes with any separator. Alone on a line, `\.` ends the data. */
const NEEDS_QUOTES = /^$|["\r\n]|^\\\.$/;

/** Formats a record, without a line break. `null` is an empty field, and an empty string is `""`. */
export function formatCsvRecord(fields: readonly (string | null)[], separator = ","): string {
  return fields.map((text) => {
    if (text === null) return "";
    const isQuoted = text.includes(separator) || NEEDS_QUOTES.test(text);
    return isQuoted ? `"${text.replaceAll('"', '""')}"` : text;
  }).join(separator);
}
