/** Compares the text of a middleware's pattern with a route's, to find slips of the pen. */

/** Shorter words differ by one letter too often, as `api` and `app` do. */
const MIN_MISSPELLED_LENGTH = 5;

const REPEATED_SEGMENTS = /((?:\/[^/]+)+)\1(?=\/|$)/;

/** Whether a route has each literal segment of a pattern, and not a parameter in its place. */
export function spellsOut(pattern: string, route: string): boolean {
  return differences(pattern, route).length === 0;
}

/** Whether a pattern differs from a route by one typing error. */
export function isMisspelled(pattern: string, route: string): boolean {
  const [pair, ...others] = differences(pattern, route);
  return pair !== undefined && others.length === 0 && isTypo(...pair);
}

/** Whether a pattern would fit a route if it did not repeat a prefix, as `/a/a/*` does. */
export function repeatsPrefix(pattern: string, route: string): boolean {
  const single = pattern.replace(REPEATED_SEGMENTS, "$1");
  return single !== pattern && spellsOut(single, route);
}

/** The literal segments of a pattern that a route does not have, each with the route's. */
function differences(pattern: string, route: string): [string, string][] {
  const segments = route.split("/");
  return pattern.split("/")
    .map((segment, index): [string, string] => [segment, segments[index] ?? ""])
    .filter(([written, meant]) => written !== meant && /^[^:*]+$/.test(written));
}

/** Whether words differ in case, or by a letter that is missing, added, wrong or swapped. */
function isTypo(written: string, meant: string): boolean {
  if (written.toLowerCase() === meant.toLowerCase()) return true;
  // Files are often served at `/uploads` beside a route `/upload`, and versions differ by a digit.
  if (written === `${meant}s` || /[\d:*]/.test(written + meant)) return false;
  if (Math.max(written.length, meant.length) < MIN_MISSPELLED_LENGTH) return false;

  let start = 0;
  while (written[start] === meant[start]) start++;
  // Another first letter makes another word, as in `files` and `tiles`.
  if (start === 0) return false;

  const left = written.slice(start);
  const right = meant.slice(start);
  const swapped = left.charAt(1) + left.charAt(0) + left.slice(2);
  return left.slice(1) === right.slice(1) || right === swapped ||
    left.slice(1) === right || left === right.slice(1);
}
