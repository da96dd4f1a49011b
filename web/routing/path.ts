/**
 * Paths of requests: split while they are raw, decoded once, segment by segment, so that an encoded
 * slash never becomes a separator (RFC 3986 section 2.2).
 */

/**
 * A path that is not valid percent-encoded UTF-8. Answered with 400.
 *
 * @example
 * ```ts
 * import { MalformedPathError, Router } from "@groundwork/std/web";
 * import { assertThrows } from "@std/assert";
 *
 * const router = new Router<string>();
 * router.add("GET", "/files/:name", "file");
 * assertThrows(() => router.match("GET", "/files/%ff"), MalformedPathError);
 * ```
 *
 * @category Routing
 */
export class MalformedPathError extends Error {
  /** The stable name of the class. */
  override name = "MalformedPathError";
  /** The stable code of the failure. */
  readonly code = "ERR_MALFORMED_PATH";
  /** The status to answer with. */
  readonly status = 400;
  /** The raw path. */
  readonly path: string;

  /** Makes an error for the raw `path`. */
  constructor(path: string) {
    super("Cannot decode the path: it is not valid percent-encoded UTF-8");
    this.path = path;
  }
}

/**
 * Splits a raw path into decoded segments.
 *
 * @throws {MalformedPathError} If a segment is not valid percent-encoding, or not UTF-8.
 */
export function decodeSegments(path: string): string[] {
  const segments = path.slice(1).split("/");
  if (!path.includes("%")) return segments;
  for (let index = 0; index < segments.length; index++) {
    const segment = segments[index]!;
    if (!segment.includes("%")) continue;
    try {
      segments[index] = decodeURIComponent(segment);
    } catch {
      throw new MalformedPathError(path);
    }
  }
  return segments;
}

/**
 * The one form of a path that everything below an application sees: dot segments are resolved and
 * backslashes are slashes, as in a `URL`, and empty segments are left out, as files know none. So a
 * middleware for `/private/*` runs whatever way the path is written, and no handler behind it can
 * read the path in another way than the router did. Behind a colon empty segments stay: in
 * `/proxy/https://example.com/` they belong to a URL.
 */
export function normalizePath(path: string): string {
  if (!MAY_BE_ABNORMAL.test(path)) return path;
  const resolved: string[] = [];
  const segments = path.replaceAll("\\", "/").split("/");
  for (let index = 1; index < segments.length; index++) {
    const segment = segments[index]!;
    const dots = DOTS.exec(segment);
    if (dots === null) {
      resolved.push(segment);
      continue;
    }
    if (dots[1] !== undefined) resolved.pop();
    // A path that ends with dots names a directory.
    if (index === segments.length - 1) resolved.push("");
  }
  let normal = "";
  for (let index = 0; index < resolved.length; index++) {
    const segment = resolved[index]!;
    const isKept = segment !== "" || index === resolved.length - 1 || normal.endsWith(":") ||
      normal.endsWith(":/");
    if (isKept) normal += `/${segment}`;
  }
  return normal;
}

/** One dot or two, each of them as it is or encoded. */
const DOTS = /^(?:\.|%2e)(\.|%2e)?$/i;
/** An empty segment, a dot segment or a backslash. */
const MAY_BE_ABNORMAL = /\/[/.]|\\|%2e/i;

/** The raw path of an absolute URL or an origin-form target, without query and fragment. */
export function pathOf(url: string): string {
  let start = 0;
  if (url.charCodeAt(0) !== 47 /* / */) {
    const scheme = url.indexOf("://");
    start = scheme < 0 ? -1 : url.indexOf("/", scheme + 3);
    if (start < 0) return "/";
  }
  for (let index = start; index < url.length; index++) {
    const code = url.charCodeAt(index);
    if (code === 63 /* ? */ || code === 35 /* # */) {
      return index === start ? "/" : url.slice(start, index);
    }
  }
  return start === 0 ? url : url.slice(start);
}

/** The raw query of a URL, without the question mark. */
export function queryOf(url: string): string {
  const start = url.indexOf("?");
  const end = url.indexOf("#");
  if (start < 0 || (end >= 0 && end < start)) return "";
  return end < 0 ? url.slice(start + 1) : url.slice(start + 1, end);
}

/**
 * The first value of a query parameter where nothing in the query is encoded, which is a tenth of
 * the work of parsing it; `false` where something is, or could be.
 */
export function plainQueryValue(url: string, name: string): string | undefined | false {
  const query = queryOf(url);
  if (name === "" || query.includes("%") || query.includes("+")) return false;
  let start = 0;
  while (start < query.length) {
    let end = query.indexOf("&", start);
    if (end < 0) end = query.length;
    const valueStart = start + name.length;
    if (query.startsWith(name, start)) {
      if (valueStart === end) return "";
      if (query.charCodeAt(valueStart) === 61 /* = */) return query.slice(valueStart + 1, end);
    }
    start = end + 1;
  }
  return undefined;
}

/** A header holds ASCII: the rest is encoded as a browser would, and so is the backslash. */
export function encodeLocation(location: string): string {
  return location.toWellFormed().replace(/[^\x21-\x7e]|\\/gu, encodeURIComponent);
}
