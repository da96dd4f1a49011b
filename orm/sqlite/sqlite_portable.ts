import { tokensOf } from "../_sql_tokens.ts";
import { writeDecimal } from "../_decimal.ts";
import { DatabaseError } from "../errors.ts";

/** Digits for their complements to nine, by way of a letter: SQLite has no translate(). */
function complement(text: string): string {
  let result = text;
  for (const [one, other] of ["09", "18", "27", "36", "45"] as const) {
    result =
      `replace(replace(replace(${result}, '${one}', 'x'), '${other}', '${one}'), 'x', '${other}')`;
  }
  return `replace(${result}, '.', ':')`;
}

/** The parts of a decimal's key: how many digits stand before the point, and all that count. */
function keyOfText(written: string): string {
  const plain = written.replace("-", "");
  const digits = plain.includes(".") ? plain.replace(/0+$/, "").replace(/\.$/, "") : plain;
  const key = String(plain.split(".")[0]!.length).padStart(6, "0") + digits;
  if (!written.startsWith("-")) return `p${key}`;
  const signs = [...key].map((sign) => sign === "." ? ":" : String(9 - Number(sign)));
  return `n${signs.join("")}~`;
}

/**
 * A text that sorts as the decimals do, made of SQLite's own functions: what a schema says, every
 * program that opens the file has to compute. It takes decimals as {@linkcode writeDecimal} writes them.
 */
export function portableKey(argument: string): string {
  const constant = /^'?(-? ?[\d.]+)'?$/.exec(argument)?.[1]?.replace(" ", "");
  const written = constant === undefined ? undefined : writeDecimal(constant);
  if (written !== undefined) return `'${keyOfText(written)}'`;
  const plain = `ltrim(${argument}, '-')`;
  const digits = `CASE WHEN instr(${plain}, '.') THEN rtrim(rtrim(${plain}, '0'), '.') ` +
    `ELSE ${plain} END`;
  const key = `(printf('%06d', instr(${plain} || '.', '.') - 1) || ${digits})`;
  return `CASE WHEN ${argument} < '0' THEN 'n' || ${complement(key)} || '~' ELSE 'p' || ${key} END`;
}

/** A pattern of LIKE as one of GLOB, which heeds case, too. */
function globOf(pattern: string): string {
  return pattern.replaceAll(
    /\\([\s\S])|[%_*?[\]]/g,
    (sign, plain: string | undefined) =>
      plain !== undefined
        ? /[*?[]/.test(plain) ? `[${plain}]` : plain
        : sign === "%"
        ? "*"
        : sign === "_"
        ? "?"
        : sign === "]"
        ? "]"
        : `[${sign}]`,
  );
}

/** The functions of ours that SQLite's own can stand for. */
const PORTABLE: Readonly<Record<string, (args: readonly string[]) => string | undefined>> = {
  decimal_key: ([argument]) => `(${portableKey(argument!)})`,
  text_like([text, pattern]) {
    const constant = /^'((?:[^']|'')*)'$/.exec(pattern!)?.[1];
    return constant === undefined ? undefined : `(${text} GLOB '${globOf(constant)}')`;
  },
};

const WITH_ZERO =
  /decimal_key\(("(?:[^"]|"")+")\)\s*(<=|>=|<>|!=|=|<|>)\s*decimal_key\('?0(?:\.0*)?'?\)/g;

/** Functions of ours for which there is nothing else. */
const OWN = /^(?:decimal_(?:add|subtract|multiply|divide|fit))$/;

/**
 * An expression of a schema without the functions that only our driver has.
 *
 * @throws {DatabaseError} With code `bad_query` for arithmetic with decimals, and for letter case
 * beyond A to Z.
 */
export function portable(expression: string): string {
  if (!/decimal_|text_like|unicode_(?:lower|upper)\(/.test(expression)) return expression;
  // A double has the sign of its decimal: the most frequent check needs no more.
  const tokens = tokensOf(expression.replaceAll(WITH_ZERO, "CAST($1 AS REAL) $2 0"));
  const read = (from: number, isArgument: boolean): { parts: string[]; end: number } => {
    const parts: string[] = [""];
    let at = from;
    for (; at < tokens.length; at++) {
      const token = tokens[at]!;
      if (isArgument && token === ")") break;
      if (isArgument && token === ",") {
        parts.push("");
        continue;
      }
      let text = token;
      if (tokens[at + 1] === "(") {
        if (OWN.test(token)) {
          throw new DatabaseError(
            "bad_query",
            "Cannot calculate with decimals in a schema of SQLite: other programs could not open it",
          );
        }
        if (token === "unicode_lower" || token === "unicode_upper") {
          throw new DatabaseError(
            "bad_query",
            "Cannot use { unicode: true } in a schema of SQLite: other programs could not open it",
          );
        }
        const inner = read(at + 2, true);
        const make = Object.hasOwn(PORTABLE, token) ? PORTABLE[token] : undefined;
        text = make?.(inner.parts) ?? `${token}(${inner.parts.join(", ")})`;
        at = inner.end;
      } else if (token === "(") {
        const inner = read(at + 1, true);
        text = `(${inner.parts.join(", ")})`;
        at = inner.end;
      }
      parts[parts.length - 1] += parts.at(-1) === "" ? text : ` ${text}`;
    }
    return { parts, end: at };
  };
  return read(0, false).parts[0]!;
}
