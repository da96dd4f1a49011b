import { checkOptions, oneOf, type OptionPolicy, type OptionRules } from "../_internal/options.ts";
import { trimBlanks } from "./request/headers.ts";

/**
 * How a cookie is set: RFC 6265 and its successor, 6265bis.
 *
 * @category Cookies and logins
 */
export interface CookieOptions {
  /**
   * How long the browser keeps the cookie, in seconds.
   *
   * @default {until `expires`, or else until the browser closes}
   */
  maxAgeSeconds?: number;
  /** When the cookie expires. `maxAgeSeconds` takes precedence. @default {none} */
  expires?: Date;
  /**
   * The path below which it is sent.
   *
   * @default {"/"}
   */
  path?: string;
  /** The domain that gets the cookie, along with its subdomains. @default {this host only} */
  domain?: string;
  /**
   * Whether the cookie is hidden from the page's scripts.
   *
   * @default {true}
   */
  httpOnly?: boolean;
  /**
   * Whether it is sent over HTTPS only.
   *
   * @default {whether the request came over HTTPS, or the name has a prefix}
   */
  secure?: boolean;
  /**
   * Whether requests that other sites start carry it: never (`"strict"`), only top-level
   * navigations (`"lax"`), or always (`"none"`).
   *
   * @default {"lax"}
   */
  sameSite?: "strict" | "lax" | "none";
  /** Whether it is kept apart for each site that embeds this one. @default {false} */
  partitioned?: boolean;
  /**
   * Puts `__Host-` (this host, whole site, HTTPS) or `__Secure-` (HTTPS) before the name: browsers
   * then refuse a cookie that was set any other way. Give it for reading and deleting as well. A
   * name that begins with a prefix has the same rules.
   *
   * @default {none}
   */
  prefix?: "host" | "secure";
  /**
   * Whether the value is signed with the application's `cookieKeys`, so that a client cannot change
   * it. It can still read it. Give it for reading as well.
   *
   * @default {false}
   */
  signed?: boolean;
}

/** The most bytes of a cookie that browsers keep: name, value and attributes. */
const MAX_COOKIE_BYTES = 4_096;
/** The most cookies that are looked at; browsers send at most some 180 for a site. */
const MAX_COOKIES = 300;

const NAME = /^[!#$%&'*+.^_`|~0-9A-Za-z-]+$/;
const PREFIXES = { host: "__Host-", secure: "__Secure-" } as const;

// Browsers recognize prefixes in any case.
const ANY_PREFIX = /^__(?:Host|Secure|Http)-/i;
const HOST_PREFIX = /^__Host-/i;
const HTTP_PREFIX = /^__(?:Host-)?Http-/i;

const RULES: OptionRules<CookieOptions> = {
  maxAgeSeconds: "number",
  expires: "object",
  path: "string",
  domain: "string",
  httpOnly: "boolean",
  secure: "boolean",
  sameSite: { ...oneOf("strict", "lax", "none"), convert: (value) => String(value).toLowerCase() },
  partitioned: "boolean",
  prefix: oneOf("host", "secure"),
  signed: "boolean",
};
const POLICY: OptionPolicy = {
  aliases: { maxAge: "maxAgeSeconds" },
  error: (message) => new TypeError(message),
};

/** Checks the options of a cookie, and returns them. */
export function checkCookieOptions(options: CookieOptions): CookieOptions {
  return checkOptions("a cookie", options, RULES, POLICY);
}

/** The name on the wire. */
export function cookieName(name: string, prefix: CookieOptions["prefix"]): string {
  return prefix === undefined ? name : PREFIXES[prefix] + name;
}

/** Whether a name on the wire has a prefix, for which browsers demand `Secure`. */
export function hasPrefix(fullName: string): boolean {
  return ANY_PREFIX.test(fullName);
}

/** The parts of a `Set-Cookie` header by which a browser tells cookies apart: RFC 6265, section 5.3. */
export function identityOf(header: string): string {
  const [pair = "", ...attributes] = header.split(";");
  const identity = { name: pair.split("=")[0], domain: "", path: "/", isPartitioned: false };
  for (const attribute of attributes) {
    const [key = "", ...rest] = attribute.split("=");
    const name = trimBlanks(key).toLowerCase();
    const value = trimBlanks(rest.join("="));
    if (name === "domain") identity.domain = value.replace(/^\./, "").toLowerCase();
    else if (name === "path") identity.path = value;
    else if (name === "partitioned") identity.isPartitioned = true;
  }
  return JSON.stringify(identity);
}

/**
 * Reads a `Cookie` header. If a name occurs twice, the first value wins, since browsers send the
 * cookie with the longer path first. Values are percent-decoded where they are encoded.
 *
 * @example
 * ```ts
 * import { parseCookies } from "@groundwork/std/web";
 * import { assertEquals } from "@std/assert";
 *
 * assertEquals(parseCookies('theme=dark; name=%C3%A4; q="x"').get("name"), "ä");
 * ```
 *
 * @category Cookies and logins
 */
export function parseCookies(header: string): Map<string, string> {
  const cookies = new Map<string, string>();
  for (let start = 0; start < header.length && cookies.size < MAX_COOKIES;) {
    let end = header.indexOf(";", start);
    if (end < 0) end = header.length;
    const equals = header.indexOf("=", start);
    if (equals >= 0 && equals < end) {
      const name = trimBlanks(header.slice(start, equals));
      if (name !== "" && !cookies.has(name)) {
        cookies.set(name, decode(header.slice(equals + 1, end)));
      }
    }
    start = end + 1;
  }
  return cookies;
}

function decode(text: string): string {
  let value = trimBlanks(text);
  if (value.length > 1 && value.startsWith('"') && value.endsWith('"')) value = value.slice(1, -1);
  if (!value.includes("%")) return value;
  try {
    return decodeURIComponent(value);
  } catch {
    return value;
  }
}

/**
 * Writes a `Set-Cookie` header. The value is percent-encoded where a cookie cannot hold it.
 *
 * @example
 * ```ts
 * import { formatCookie } from "@groundwork/std/web";
 * import { assertEquals } from "@std/assert";
 *
 * assertEquals(
 *   formatCookie("theme", "dark", { maxAgeSeconds: 60, secure: true }),
 *   "theme=dark; Max-Age=60; Path=/; HttpOnly; Secure; SameSite=Lax",
 * );
 * ```
 *
 * @throws {TypeError} If the name, the path or the domain is invalid, the cookie is too long for
 * browsers, or its options contradict each other, so that browsers would drop it.
 *
 * @category Cookies and logins
 */
export function formatCookie(name: string, value: string, options: CookieOptions = {}): string {
  const fail = (why: string): never => {
    throw new TypeError(`Cannot set the cookie "${name}": ${why}`);
  };
  options = checkCookieOptions(options);
  const { prefix, domain, maxAgeSeconds, expires, path = "/", sameSite = "lax" } = options;
  const fullName = cookieName(name, prefix);
  const { secure = hasPrefix(fullName), httpOnly = true } = options;
  if (!NAME.test(name)) fail("its name has characters that are not allowed");
  if (typeof value !== "string") fail("its value must be text");
  if (hasPrefix(fullName) && !secure) fail("its prefix needs HTTPS");
  if (HTTP_PREFIX.test(fullName) && !httpOnly) fail("its prefix needs HttpOnly");
  if (HOST_PREFIX.test(fullName) && (path !== "/" || domain !== undefined)) {
    fail("its prefix allows neither a path nor a domain");
  }
  if (!secure && (sameSite === "none" || options.partitioned)) {
    fail("SameSite=None and Partitioned need HTTPS");
  }
  let text = `${fullName}=${encode(value)}`;
  if (maxAgeSeconds !== undefined) {
    if (!Number.isSafeInteger(maxAgeSeconds)) fail("its age must be a whole number of seconds");
    text += `; Max-Age=${maxAgeSeconds}`;
  } else if (expires !== undefined) {
    text += `; Expires=${expires.toUTCString()}`;
  }
  for (const [attribute, content] of [["Domain", domain], ["Path", path]] as const) {
    if (content === undefined) continue;
    if (!/^[\x20-\x3a\x3c-\x7e]+$/.test(content)) {
      fail(`its ${attribute.toLowerCase()} is not valid`);
    }
    text += `; ${attribute}=${content}`;
  }
  if (httpOnly) text += "; HttpOnly";
  if (secure) text += "; Secure";
  text += `; SameSite=${sameSite[0]!.toUpperCase()}${sameSite.slice(1)}`;
  if (options.partitioned) text += "; Partitioned";
  if (text.length > MAX_COOKIE_BYTES) fail(`it is longer than ${MAX_COOKIE_BYTES} bytes`);
  return text;
}

/** Leaves what RFC 6265 allows in a value, apart from the percent sign. */
function encode(value: string): string {
  return value.replace(
    /[^\x21\x23\x24\x26-\x2b\x2d-\x3a\x3c-\x5b\x5d-\x7e]+/g,
    (text) => encodeURIComponent(text.toWellFormed()),
  );
}
