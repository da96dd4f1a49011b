/** `\pset` and its short forms. */
import { Failure, Unsupported } from "../errors.ts";
import { booleanOf } from "./session.ts";
import type { PrintOptions } from "./table.ts";

const FORMATS = ["aligned", "unaligned", "csv"] as const;

function toggled(name: string, value: string | undefined, isOn: boolean): boolean {
  const result = value === undefined ? !isOn : booleanOf(value);
  if (result !== undefined) return result;
  throw new Failure(`unrecognized value "${value}" for "${name}": Boolean expected`);
}

/** Changes a setting, and returns the sentence that confirms it, if there is one. */
export function changeSetting(
  options: PrintOptions,
  name: string,
  value?: string,
): string | undefined {
  const state = (isOn: boolean) => isOn ? "on" : "off";
  switch (name) {
    case "format": {
      const format = FORMATS.find((format) => format.startsWith(value ?? options.format));
      if (format === undefined) throw new Unsupported(`psql's format ${value}`);
      options.format = format;
      return `Results are now printed as ${format}.`;
    }
    case "x":
    case "expanded":
      // Without a terminal's width, a table always fits.
      options.isExpanded = value !== "auto" && toggled(name, value, options.isExpanded);
      return `One line for each column: ${value === "auto" ? "auto" : state(options.isExpanded)}.`;
    case "t":
    case "tuples_only":
      options.isTuplesOnly = toggled(name, value, options.isTuplesOnly);
      return value ? undefined : `Rows without headings: ${state(options.isTuplesOnly)}.`;
    case "footer":
      options.hasFooter = toggled(name, value, options.hasFooter);
      return value ? undefined : `The count of rows: ${state(options.hasFooter)}.`;
    case "null":
      options.nullText = value ?? options.nullText;
      return `NULL is printed as "${options.nullText}".`;
    case "fieldsep":
      options.fieldSeparator = value ?? options.fieldSeparator;
      return `Fields are separated by "${options.fieldSeparator}".`;
    case "csv_fieldsep":
      options.csvSeparator = value ?? options.csvSeparator;
      return `CSV fields are separated by "${options.csvSeparator}".`;
    case "recordsep":
      options.recordSeparator = value ?? options.recordSeparator;
      return "Records are separated by " +
        `${options.recordSeparator === "\n" ? "<newline>" : `"${options.recordSeparator}"`}.`;
    case "title":
      options.title = value;
      return value === undefined ? "Results have no title." : `Results have the title "${value}".`;
    case "pager":
      return "No pager is used.";
    default:
      throw new Unsupported(`\\pset ${name} ${value ?? ""}`.trim());
  }
}
