/**
 * Settings that hold for some URLs only, such as `http.<url>.proxy` and `credential.<url>.helper`.
 *
 * URLs are compared in a normal form (RFC 3986, section 6.2): scheme and host in lower case, no
 * default port, `.` and `..` resolved, percent escapes only where they are needed. In the URL of a
 * setting `*` stands for one label of the host.
 *
 * @module
 */
import type { ByteString } from "../_bytes.ts";
import type { Config, ConfigEntry } from "../config.ts";
import { GitError } from "../errors.ts";

/** A URL in normal form, in parts. */
interface NormalUrl {
  scheme: string;
  user: string | undefined;
  host: string;
  port: string;
  path: string;
}

const URL_PARTS =
  /^(?<scheme>[a-z][a-z0-9+.-]*):\/\/(?:(?<user>[^:@/?#]*)[^@/?#]*@)?(?<host>\[[^\]/?#]*\]|[^:/?#]*)(?::(?<port>[^/?#]*))?(?<rest>.*)$/is;
const DEFAULT_PORTS: ReadonlyMap<string, number> = new Map([["http", 80], ["https", 443]]);
const MAX_PORT = 65_535;
/** An escape, or a byte that RFC 3986 allows only as one. */
const ESCAPABLE = /%[0-9a-f]{2}|[^\w.~:/?#[\]@!$&'()*+,;=-]/gi;
const UNRESERVED = /[\w.~-]/;

function invalid(problem: string): never {
  throw new GitError("invalid", problem);
}

/** Escapes what must be, and unescapes what need not be. */
function normaliseEscapes(text: ByteString): ByteString {
  return text.replace(ESCAPABLE, (found) => {
    if (found === "%") invalid("A '%' in the URL needs two hexadecimal digits");
    const byte = found.length === 1 ? found.charCodeAt(0) : parseInt(found.slice(1), 16);
    const character = String.fromCharCode(byte);
    return UNRESERVED.test(character)
      ? character
      : `%${byte.toString(16).toUpperCase().padStart(2, "0")}`;
  });
}

/** Returns a port without leading zeros, or "" for the scheme's own. */
function normalisePort(text: string, scheme: string): string {
  if (text === "") return "";
  const port = /^\d+$/.test(text) ? Number(text) : 0;
  if (port < 1 || port > MAX_PORT) invalid(`The URL's port must be a number from 1 to ${MAX_PORT}`);
  return port === DEFAULT_PORTS.get(scheme) ? "" : String(port);
}

function normalisePathAndQuery(text: ByteString): ByteString {
  const query = /[?#]/.exec(text)?.index ?? text.length;
  const segments: string[] = [];
  const given = text.slice(text.startsWith("/") ? 1 : 0, query).split("/");
  given.forEach((raw, i) => {
    const segment = normaliseEscapes(raw);
    const last = i === given.length - 1;
    if (segment === ".") {
      if (last && segments.length > 0) segments.push("");
    } else if (segment === "..") {
      if (segments.length === 0) {
        throw new GitError("invalid", "A '..' in the URL leads above its root");
      }
      segments.pop();
      if (last && segments.length > 0) segments.push("");
    } else segments.push(segment);
  });
  const rest = normaliseEscapes(text.slice(query));
  return `/${segments.join("/")}${rest}`;
}

/** Parses a URL. With `globs`, its host may have `*`. Throws `GitError` ("invalid"). */
export function splitUrl(url: ByteString, globs: boolean): NormalUrl {
  const parts = URL_PARTS.exec(url)?.groups ??
    invalid("The URL must begin with a scheme and '://'");
  const scheme = parts.scheme!.toLowerCase();
  const host = parts.host!.toLowerCase();
  const port = normalisePort(parts.port ?? "", scheme);

  if (host === "" && (scheme !== "file" || port !== "")) invalid("The URL needs a host");
  const isPlain = /^[\w.:[\]-]*$/.test(globs ? host.replaceAll("*", "") : host);
  if (!isPlain || /^[^/?#]/.test(parts.rest!)) {
    invalid("The URL's host has a character that is not allowed");
  }

  const user = parts.user === undefined ? undefined : normaliseEscapes(parts.user);
  return { scheme, user, host, port, path: normalisePathAndQuery(parts.rest!) };
}

function hostMatches(host: string, pattern: string): boolean {
  const labels = host.split("."), wanted = pattern.split(".");
  return labels.length === wanted.length &&
    wanted.every((label, i) => label === "*" || label === labels[i]);
}

/** How much of the path a prefix matches, in characters; 0 for not at all. */
function pathMatch(path: string, prefix: string): number {
  const folder = prefix.endsWith("/") ? prefix : `${prefix}/`;
  return `${path}/`.startsWith(folder) ? folder.length : 0;
}

type Rank = readonly [host: number, path: number, user: number];

function rank(url: NormalUrl, pattern: NormalUrl): Rank | undefined {
  if (url.scheme !== pattern.scheme || url.port !== pattern.port) return undefined;
  if (pattern.user !== undefined && pattern.user !== url.user) return undefined;
  if (!hostMatches(url.host, pattern.host)) return undefined;
  const path = pathMatch(url.path, pattern.path);
  return path === 0 ? undefined : [pattern.host.length, path, pattern.user === undefined ? 0 : 1];
}

/**
 * The settings of a section that hold for a URL: of `section.key` and every `section.<url>.key`
 * whose URL matches, the most specific, and of equals the last.
 *
 * The URL with the longer host wins, then the longer path, then the one that names a user. Keys of
 * the result are the names without the section. Throws `GitError` ("invalid") when `url` is none.
 */
export function settingsForUrl(
  config: Config,
  section: ByteString,
  url: ByteString,
): Map<ByteString, ConfigEntry> {
  const wanted = splitUrl(url, false);
  const best = new Map<ByteString, { entry: ConfigEntry; rank: Rank }>();
  const prefix = `${section}.`;
  for (const entry of config.entries) {
    if (!entry.key.startsWith(prefix)) continue;
    const rest = entry.key.slice(prefix.length);
    const dot = rest.lastIndexOf(".");
    let found: Rank | undefined = [0, 0, 0];
    if (dot >= 0) {
      try {
        found = rank(wanted, splitUrl(rest.slice(0, dot), true));
      } catch (error) {
        if (!(error instanceof GitError)) throw error;
        found = undefined;
      }
    }
    if (found === undefined) continue;
    const name = rest.slice(dot + 1);
    const before = best.get(name)?.rank;
    if (before !== undefined && compare(found, before) < 0) continue;
    best.set(name, { entry, rank: found });
  }
  return new Map([...best].map(([name, { entry }]) => [name, entry]));
}

function compare(a: Rank, b: Rank): number {
  return a[0] - b[0] || a[1] - b[1] || a[2] - b[2];
}
