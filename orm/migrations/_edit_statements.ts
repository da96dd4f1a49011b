import { splitStatements, statementsIn } from "../sql_text/statements.ts";

/**
 * Replaces each statement of a script for which `edit` returns a text. The comments between the
 * statements and the data of a `COPY` stay.
 */
export function editStatements(
  script: string,
  dialect: string,
  edit: (statement: string) => string | undefined,
): string {
  // A comment before a statement may hold a copy of it.
  const endsInComment = (gap: string) => splitStatements(`${gap} x`, dialect).rest !== "x";

  let result = "";
  let offset = 0;
  for (const { text, data } of statementsIn(script, dialect)) {
    let start = script.indexOf(text, offset);
    while (start > offset && endsInComment(script.slice(offset, start))) {
      start = script.indexOf(text, start + 1);
    }
    const end = start + text.length;
    const next = data === undefined
      ? end
      : (script.indexOf("\n", end) + 1 || script.length) + data.length + "\\.".length;

    result += script.slice(offset, start) + (edit(text) ?? text) + script.slice(end, next);
    offset = next;
  }
  return result + script.slice(offset);
}
