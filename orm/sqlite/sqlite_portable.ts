import { tokensOf } from "../sql_text/sql_tokens.ts";
import { writeDecimal } from "../base/decimal.ts";
import { DatabaseError } from "../errors.ts";
import { NATIVE_VALUES } from "./_native_values.ts";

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
export function globOf(pattern: string): string {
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
  ...NATIVE_VALUES,
  decimal_key: ([argument]) => `(${portableKey(argument!)})`,
  text_like([text, pattern]) {
    const constant = /^'((?:[^']|'')*)'$/.exec(pattern!)?.[1];
    return constant === undefined ? undefined : `(${text} GLOB '${globOf(constant)}')`;
  },
};

const WITH_ZERO =
  /decimal_key\(("(?:[^"]|"")+")\)\s*(<=|>=|<>|!=|=|<|>)\s*decimal_key\('?0(?:\.0*)?'?\)/g;

/** Our functions that a table cannot have, unless SQLite's own stand for them, and what they do. */
const OWN: Readonly<Record<string, string>> = {
  decimal_add: "calculate with decimals",
  decimal_subtract: "calculate with decimals",
  decimal_multiply: "calculate with decimals",
  decimal_divide: "calculate with decimals",
  decimal_fit: "calculate with decimals",
  decimal_round: "calculate with decimals",
  cast_value: "use this cast()",
  moment_add: "add to a date in a time zone, or add anything but constant milliseconds,",
  moment_trunc: "use dateTrunc() with a time zone",
  moment_day: "use localDate()",
  json_merge: "merge JSON",
  moment_bound: "compare times of different precision",
  interval_add: "calculate with intervals",
  interval_days: "calculate with intervals",
  json_sort_key: "compare JSON",
  list_key: "compare arrays of decimals, intervals or JSON",
  list_sort_key: "order arrays",
};
/** The names for which an expression is rewritten. */
const NAMES = /* @__PURE__ */ new RegExp(
  `decimal_|text_like|(?:without_key|json_as_text|${Object.keys(OWN).join("|")}) ?\\(`,
);

function refuse(what: string): never {
  throw new DatabaseError(
    "bad_query",
    `Cannot ${what} in a schema of SQLite: other programs could not open it`,
  );
}

/** Writes a call with SQLite's own functions. A view keeps ours where there are none. */
function portableCall(
  name: string,
  args: readonly string[],
  isView: boolean,
): string {
  if (name === "without_key" && !isView) return args[0]!;

  const native = Object.hasOwn(PORTABLE, name) ? PORTABLE[name]!(args) : undefined;
  if (native === undefined && Object.hasOwn(OWN, name) && !isView) refuse(OWN[name]!);
  return native ?? `${name}(${args.join(", ")})`;
}

/**
 * An expression of a schema without the functions that only our driver has. A view may keep them,
 * since other programs can open and write the file all the same.
 *
 * @throws {DatabaseError} With code `bad_query` for what SQLite's own functions cannot compute.
 */
export function portable(expression: string): string {
  if (!NAMES.test(expression)) return expression;
  const isView = /^\s*(?:SELECT|WITH)\b/i.test(expression);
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
      if (token !== "(" && tokens[at + 1] === "(") {
        const inner = read(at + 2, true);
        // It unpacks the result of a function of ours, and so goes with that function.
        const wrapped = token === "json_extract" && Object.hasOwn(OWN, tokens[at + 2] ?? "");
        text = wrapped && !inner.parts[0]!.startsWith(`${tokens[at + 2]}(`)
          ? inner.parts[0]!
          : portableCall(token, inner.parts, isView);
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
