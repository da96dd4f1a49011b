/** Finds the empty inputs that a form's author most likely takes for absent. */
import { describePath, type SchemaResult } from "../../_internal/standard_schema.ts";
import { isEmptyFile, isEmptyInput } from "../request/empty_input.ts";

/** Whether an empty input has failed its form, or reaches the handler as a file. */
export function hasStrayEmptyInput(
  fields: Record<string, unknown>,
  result: SchemaResult<unknown>,
): boolean {
  if (result.issues !== undefined) {
    return Array.from(result.issues, ({ path }) => fields[describePath(path?.slice(0, 1))])
      .flat().some(isEmptyInput);
  }

  return Object.keys(fields).some((name) =>
    [fields[name]].flat().some(isEmptyFile) && [Object(result.value)[name]].flat().some(isEmptyFile)
  );
}
