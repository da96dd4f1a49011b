/** Templates for numbers (PostgreSQL 15, table 9.29). */
import { SqlError } from "../sql_error.ts";
import { memoize } from "../types/memoize.ts";
import { splitTemplate, type TemplateItem } from "./template.ts";

export interface NumberTemplate {
  /** `D` has become `.`, and `G` has become `,`: the locale is `C`. */
  readonly items: readonly TemplateItem[];
  readonly keys: ReadonlySet<string>;
  /** The patterns `9` and `0` before the decimal point, and after it. */
  readonly whole: string;
  readonly fraction: string;
  /** The number of digits after `V`. */
  readonly shift: number;
  /** Whether `S` stands for a sign after the digits. */
  readonly signLast: boolean;
}

const PATTERNS = "9 0 . , B C D EEEE FM G L MI PL PR RN SG SP S TH V".split(" ");

/** Patterns, those that must not come before them, and the error. */
const CONFLICTS: [RegExp, string[], string, string?][] = [
  [/./, ["EEEE"], '"EEEE" must be the last pattern used'],
  [/^[90]$/, ["PR"], '"$&" must be ahead of "PR"'],
  [/^\.$/, ["."], "multiple decimal points"],
  [/^\.$/, ["V"], 'cannot use "V" and decimal point together'],
  [/^V$/, ["."], 'cannot use "V" and decimal point together'],
  [/^S$/, ["S"], 'cannot use "S" twice'],
  [/^S$/, ["PL", "MI", "SG", "PR"], 'cannot use "S" and "PL"/"MI"/"SG"/"PR" together'],
  [/^(MI|PL|SG)$/, ["S"], 'cannot use "S" and "$&" together'],
  [/^PR$/, ["S", "PL", "MI", "SG"], 'cannot use "PR" and "S"/"PL"/"MI"/"SG" together'],
  [
    /^EEEE$/,
    ["B", "FM", "S", "PR", "MI", "PL", "SG", "RN", "V"],
    '"EEEE" is incompatible with other formats',
    'Beside "EEEE", use only digits and a decimal point.',
  ],
];

export const parseNumberTemplate: (text: string) => NumberTemplate = memoize((text: string) => {
  const items = splitTemplate(text, PATTERNS).map((item) => ({
    ...item,
    key: { D: ".", G: "," }[item.key] ?? item.key,
  }));
  const keys = new Set<string>();
  for (const { key } of items) {
    for (const [pattern, earlier, message, detail] of CONFLICTS) {
      if (pattern.test(key) && earlier.some((other) => keys.has(other))) {
        throw new SqlError("42601", message.replace("$&", key), { detail });
      }
    }
    keys.add(key);
  }
  const outline = items.map(({ key }) => key).filter((key) => /^[90.VS]$/.test(key)).join("");
  const [whole = "", fraction = ""] = outline.replace(/[VS]/g, "").split(".");
  const shift = outline.split("V")[1]?.replace(/[^9]/g, "").length ?? 0;
  return { items, keys, whole, fraction, shift, signLast: /\..*S|S(?![90])/.test(outline) };
});
