import type { Column } from "../catalog/objects.ts";
import { SqlError } from "../sql_error.ts";

/** The error for a value that a command gives to a column that is GENERATED ALWAYS. */
export function generatedError(command: string, { name, generated }: Column): SqlError {
  const isInsert = command === "insert";
  const message = isInsert
    ? `cannot insert a non-DEFAULT value into column "${name}"`
    : `column "${name}" can only be updated to DEFAULT`;
  const fields = generated
    ? { detail: `The value of "${name}" is computed from other columns.` }
    : {
      detail: `"${name}" was declared GENERATED ALWAYS AS IDENTITY.`,
      hint: isInsert ? "To set it yourself, add OVERRIDING SYSTEM VALUE." : undefined,
    };
  return new SqlError("428C9", message, fields);
}
