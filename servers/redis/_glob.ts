/**
 * Glob patterns of KEYS, SCAN, PSUBSCRIBE and CONFIG GET: `*`, `?`, `[a-z]`, `[^a]` and backslash.
 */

function lower(code: number): number {
  return code >= 65 && code <= 90 ? code + 32 : code;
}

/** The characters that a member of a set takes: `\x`, `x-y` or `x`. */
function memberLength(pattern: string, at: number): number {
  const left = pattern.length - at;
  if (left >= 2 && pattern[at] === "\\") return 2;
  return left >= 3 && pattern[at + 1] === "-" ? 3 : 1;
}

/**
 * Matches a character against the set that starts at `start`, after its `[`. Returns where the
 * pattern goes on, or -1. A set without a `]` ends with the pattern.
 */
function matchSet(pattern: string, start: number, target: number, ignoreCase: boolean): number {
  const isNegated = pattern[start] === "^";
  let at = isNegated ? start + 1 : start;
  let isMember = false;

  while (at < pattern.length && pattern[at] !== "]") {
    // Every member is a range, in either direction; a single character is both of its ends.
    const length = memberLength(pattern, at);
    const to = pattern.charCodeAt(at + length - 1);
    const from = length === 3 ? pattern.charCodeAt(at) : to;
    isMember ||= ignoreCase
      ? isBetween(target, lower(from), lower(to))
      : isBetween(target, from, to);
    at += length;
  }
  return isMember === isNegated ? -1 : Math.min(at + 1, pattern.length);
}

function isBetween(code: number, from: number, to: number): boolean {
  return Math.min(from, to) <= code && code <= Math.max(from, to);
}

/** Steps after which a match is given up: the product of a long pattern and a long text. */
const MAX_STEPS = 200_000_000;
/** Groups of `*` after which nothing matches, as in Redis. */
const MAX_STARS = 1000;

/**
 * Whether `text` matches `pattern`, byte by byte.
 *
 * Keeps one point to return to, the latest `*`, so the cost is at most pattern length times text length.
 */
export function globMatch(pattern: string, text: string, ignoreCase = false): boolean {
  let p = 0;
  let t = 0;
  let starPattern = -1;
  let starText = 0;
  let steps = 0;
  let stars = 0;
  const patternLength = pattern.length;
  const textLength = text.length;
  while (t < textLength) {
    if (++steps > MAX_STEPS) return false;
    let matched = false;
    let next = p;
    if (p < patternLength) {
      const code = pattern.charCodeAt(p);
      if (code === 42) {
        while (p < patternLength && pattern.charCodeAt(p) === 42) p++;
        if (p === patternLength) return true;
        if (++stars > MAX_STARS) return false;
        starPattern = p;
        starText = t;
        continue;
      }
      const target = ignoreCase ? lower(text.charCodeAt(t)) : text.charCodeAt(t);
      if (code === 63) {
        matched = true;
        next = p + 1;
      } else if (code === 91) {
        next = matchSet(pattern, p + 1, target, ignoreCase);
        matched = next >= 0;
      } else {
        let literal = code;
        next = p + 1;
        if (code === 92 && p + 1 < patternLength) {
          literal = pattern.charCodeAt(p + 1);
          next = p + 2;
        }
        matched = (ignoreCase ? lower(literal) : literal) === target;
      }
    }
    if (matched) {
      p = next;
      t++;
    } else if (starPattern >= 0) {
      p = starPattern;
      t = ++starText;
    } else return false;
  }
  while (p < patternLength && pattern.charCodeAt(p) === 42) p++;
  return p === patternLength;
}

/** Whether a pattern is one literal, so that a direct look-up can replace a scan. */
export function isLiteral(pattern: string): boolean {
  return !/[*?[\\]/.test(pattern);
}
