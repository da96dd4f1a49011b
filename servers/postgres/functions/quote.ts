/** Quoting for SQL text, and the function `format` (PostgreSQL 15, section 9.4.1). */
import { SqlError } from "../sql_error.ts";
import { quoteIdentifier } from "../syntax/quote.ts";
import { checkLength, invalidParameter, outOfRange, raise } from "../types/errors.ts";
import { int4 } from "../types/integer.ts";
import { characterCount } from "../types/text.ts";
import type { CallContext } from "../types/type.ts";

/** Writes a string constant, or NULL. */
export function quoteLiteral(text: string | null): string {
  return text === null
    ? "NULL"
    : `${text.includes("\\") ? "E" : ""}'${text.replace(/['\\]/g, "$&$&")}'`;
}

const SPECIFIER = /%%|%(?:(\d+)\$)?(-*)(?:(\*)(?:(\d+)(\$?))?|(\d+))?(.?)/gsu;
const HINT = { hint: 'Write "%%" to get a percent sign.' };

function numberOf(digits: string): number {
  return Number(digits) > 0x7fffffff ? raise(outOfRange("number is")) : Number(digits);
}

function convert(type: string, value: string | null): string {
  if (type === "s") return value ?? "";
  if (type === "L") return quoteLiteral(value);
  return quoteIdentifier(
    value ?? raise(new SqlError("22004", "null values cannot be formatted as an SQL identifier")),
  );
}

/** Fills a template with the text forms of the arguments. */
export function formatTemplate(
  template: string,
  args: (string | null)[],
  context: CallContext,
): string {
  let last = 0;
  let length = 0;
  const take = (position: string | undefined) => {
    last = position === undefined ? last + 1 : numberOf(position);
    return last > args.length
      ? raise(invalidParameter("too few arguments for format()"))
      : args[last - 1] as string | null;
  };
  return template.replace(
    SPECIFIER,
    (all, position, left, star, widthPosition, dollar, digits = "0", type) => {
      if (all === "%%") return "%";
      if (Number(position) === 0 || Number(widthPosition) === 0) {
        throw invalidParameter("format specifies argument 0, but arguments are numbered from 1");
      }
      if (type === "") throw invalidParameter("unterminated format() type specifier", HINT);
      if (dollar === "") throw invalidParameter('width argument position must be ended by "$"');
      if (!"sIL".includes(type)) {
        throw invalidParameter(
          `unrecognized format() type specifier "${type}"`,
          HINT,
        );
      }
      const width = star ? int4.parse(take(widthPosition) ?? "0", context) : numberOf(digits);
      const text = convert(type, take(position));
      checkLength(length += Math.abs(width) + text.length);
      const padding = " ".repeat(Math.max(Math.abs(width) - characterCount(text), 0));
      return left || width < 0 ? text + padding : padding + text;
    },
  );
}
