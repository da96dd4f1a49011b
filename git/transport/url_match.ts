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
  const { path, query } = /^\/?(?<path>[^?#]*)(?<query>.*)/s.exec(normaliseEscapes(text))!.groups!;
  // A path that ends in dots names a folder.
  const segments = path!.replace(/(?:^|\/)\.\.?$/, "$&/").split("/").filter((name) => name !== ".");

  // Read from the end, each `..` cancels one of the names that are still to come.
  let owed = 0;
  let kept = "";
  for (const name of segments.reverse()) {
    if (name === "..") owed++;
    else if (owed > 0) owed--;
    else kept = `/${name}${kept}`;
  }
  return owed === 0 ? kept + query : invalid("A '..' in the URL leads above its root");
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

function asFolder(path: string): string {
  return path.endsWith("/") ? path : `${path}/`;
}

/** Whether a URL lies in the scope of a setting. */
function covers(scope: NormalUrl, url: NormalUrl): boolean {
  return `${url.path}/`.startsWith(asFolder(scope.path)) && hostMatches(url.host, scope.host) &&
    (["port", "scheme", "user"] as const).every((part) => (scope[part] ?? url[part]) === url[part]);
}

/** The URL in a subsection's name; `undefined` if it is something else. */
function scopeOf(subsection: ByteString): NormalUrl | undefined {
  try {
    return splitUrl(subsection, true);
  } catch (error) {
    if (error instanceof GitError) return undefined;
    throw error;
  }
}

/** A key by which wider scopes sort before narrower ones. */
function narrowness({ host, path, user }: NormalUrl): string {
  return [host.length, asFolder(path).length, user === undefined ? 0 : 1].map((measure) =>
    String(measure).padStart(10, "0")
  ).join("");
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
  const layerOf = new Map([[section, ""]]);
  for (const subsection of config.subsections(section)) {
    const scope = scopeOf(subsection);
    if (scope && covers(scope, wanted)) layerOf.set(`${section}.${subsection}`, narrowness(scope));
  }

  // The layers are laid over each other, so that a later entry hides an earlier one.
  const layers = Map.groupBy(
    config.entries,
    ({ key }) => layerOf.get(key.slice(0, key.lastIndexOf("."))),
  );
  const entries = [...new Set(layerOf.values())].sort().flatMap((layer) => layers.get(layer) ?? []);
  return new Map(entries.map((entry) => [entry.key.split(".").at(-1)!, entry]));
}
