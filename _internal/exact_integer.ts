/** Integers beyond the safe range of a double, for every reader of JSON. */
import { setMember } from "./records.ts";

/** Longest integer that becomes a `bigint`, in digits. */
export const MAX_BIGINT_DIGITS = 100_000;

const INTEGER = /^[+-]?(?:0[xX][0-9a-fA-F]+|[0-9]+)$/;

/** Whether a number may have lost digits of an integer. */
export function isUnsafe(number: number): boolean {
  return number > Number.MAX_SAFE_INTEGER || number < Number.MIN_SAFE_INTEGER;
}

/**
 * Returns the value of a `source` beyond the safe integers: a `bigint` if it is an integer's digits, and
 * otherwise `number`, its nearest double. Returns `undefined` for an integer that is too long.
 */
export function exactValue(source: string, number: number): number | bigint | undefined {
  if (!INTEGER.test(source)) return number;
  if (source.length > MAX_BIGINT_DIGITS) return undefined;

  const magnitude = BigInt(source.replace(/^[+-]/, ""));
  return source.startsWith("-") ? -magnitude : magnitude;
}

/** The number of digits of 2^53. */
const LONG_DIGITS = 16;
const LONG_INTEGER = /(?:^|[\s:,[])-?\d{16,}(?![\d.eE])/;
/** Matches in a string too, but not in a fraction. */
const LONG_WHOLE_PART = /[^\d.]\d{16}/;

/** An escape, a quote or a number. A pattern for a whole string would overflow on a long one. */
const TOKEN = /\\.|"|-?\d[\d.eE+-]*/g;

type Members = Record<string, unknown>;

const withLongDigits = /* @__PURE__ */ new WeakSet<object>();

/**
 * Like `JSON.parse()`, but an integer from 2^53 on becomes a `bigint`.
 *
 * @throws {SyntaxError} If the text is not JSON.
 * @throws {RangeError} If an integer is too long to convert.
 */
export function parseJson(text: string): unknown {
  const value = JSON.parse(text);
  if (!hasLongDigits(text)) return value;

  if (typeof value === "object" && LONG_WHOLE_PART.test(text)) withLongDigits.add(value);
  return LONG_INTEGER.test(text) ? reviseLongNumbers(value, text, exactNumber) : value;
}

/** Like `/\d{16}/`, but reads each possible run from its end, and so skips most characters. */
function hasLongDigits(text: string): boolean {
  for (let start = 0, at = LONG_DIGITS - 1; at < text.length;) {
    const code = text.charCodeAt(at);
    if (code < 0x30 || code > 0x39) {
      start = at + 1;
      at += LONG_DIGITS;
    } else if (at-- === start) return true;
  }
  return false;
}

/** Replaces each number beyond 2^53 in the value of a JSON text by what `revise` makes of its source. */
export function reviseLongNumbers(
  value: unknown,
  text: string,
  revise: (source: string, rounded: number) => number | bigint,
): unknown {
  // A reviver would recurse, and gets no source text on Node.js 20.
  const root = { value };
  const open: [Members, Members][] = [[root, { value: JSON.parse(quoteLongNumbers(text)) }]];
  while (open.length > 0) {
    const [members, sources] = open.pop()!;
    for (const key of Object.keys(members)) {
      const member = members[key];
      if (typeof member === "object" && member !== null) {
        open.push([member as Members, sources[key] as Members]);
      } else if (typeof member === "number" && typeof sources[key] === "string") {
        setMember(members, key, revise(sources[key], member));
      }
    }
  }
  return root.value;
}

/**
 * Whether a result of {@linkcode parseJson} may hold an integer beyond 2^53, as a `bigint` or in a
 * string. This takes constant time.
 */
export function mayHaveLongInteger(value: unknown): boolean {
  return typeof value !== "object" || withLongDigits.has(value!);
}

/** Turns each number beyond 2^53 in valid JSON into a string. */
function quoteLongNumbers(text: string): string {
  let isInString = false;
  return text.replace(TOKEN, (token) => {
    if (token === '"') isInString = !isInString;
    return !isInString && isUnsafe(Number(token)) ? `"${token}"` : token;
  });
}

function exactNumber(source: string, rounded: number): number | bigint {
  const exact = exactValue(source, rounded);
  if (exact !== undefined) return exact;
  throw new RangeError(`it has an integer of more than ${MAX_BIGINT_DIGITS} digits`);
}
