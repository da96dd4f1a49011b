import type { CacheRuleFile } from "./types.ts";

const YEAR_SECONDS = 31_536_000;
/** The words and numbers of a text. A hash has few characters to each, a name has many. */
const TOKEN = /[A-Z]?[a-z]+|[A-Z]+|\d+|_/g;
/** The months that are hexadecimal numbers too. */
const DATE = /^\d{0,4}(?:dec|feb)\d{0,6}$/;

/**
 * Whether a file name carries a content hash, as bundlers write them: a part between `.` or `-` and
 * the extension of 8 to 64 characters in which digits and letters are mixed, hexadecimal or
 * base64url. A word with a year (`menu-Summer2025.pdf`) or a date is not a hash. A hash that
 * happens to look like one only costs a revalidation.
 */
export function isHashedName(name: string): boolean {
  const part = /[.-]([A-Za-z0-9_]{8,64})(?:\.[A-Za-z0-9]{1,8}){1,2}$/.exec(name)?.[1];
  if (part === undefined || !/\d/.test(part) || !/[A-Za-z]/.test(part)) return false;
  const tokens = part.match(TOKEN)!.length;
  if (/^[\da-f]+$/.test(part)) return tokens >= 3 && !DATE.test(part);
  return /[A-Z]/.test(part) && /[a-z]/.test(part) && part.length / tokens <= 2;
}

/**
 * The rule used unless another is given: a year and `immutable` for hashed names
 * (such as `app.3f2a9c1b.js`), `no-cache` (keep, but revalidate) for everything else. Neither lets a
 * shared cache keep what was sent behind a password.
 *
 * @example
 * ```ts
 * import { defaultCacheRule } from "@groundwork/std/web";
 * import { assertEquals, assertStringIncludes } from "@std/assert";
 *
 * const rule = (path: string) => defaultCacheRule({ path, name: path, sizeBytes: 100 });
 * assertStringIncludes(rule("app.3f2a9c1b.js"), "immutable");
 * assertEquals(rule("index.html"), "no-cache");
 * ```
 *
 * @category Files and uploads
 */
export function defaultCacheRule(file: CacheRuleFile): string {
  return isHashedName(file.name) ? `max-age=${YEAR_SECONDS}, immutable` : "no-cache";
}
