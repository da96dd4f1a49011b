/**
 * `git credential-store`: keeps credentials in a file.
 *
 * @module
 */
import { type ByteString, decodeText, encodeText } from "../_bytes.ts";
import { nativePath, readTextIfAny } from "../_files.ts";
import { LockFile } from "../lock_file.ts";
import { die } from "../verbs/context.ts";
import type { Cli } from "./cli.ts";
import { parseOptions, usageError } from "../verbs/option_parser.ts";
import { type Attributes, readAttributes, readUrl } from "./credential.ts";

/** Percent escapes for all but the unreserved characters of RFC 3986. */
function escapePart(text: string): string {
  return encodeURIComponent(text).replace(
    /[!'()*]/g,
    (one) => `%${one.charCodeAt(0).toString(16)}`,
  ).replace(/%[0-9A-F]{2}/g, (escape) => escape.toLowerCase());
}

/** The attributes that tell one login from another. */
const IDENTITY = ["host", "path", "protocol", "username"];
const LOGIN_URL = /^[^:/?#]+:\/\/[^:@/]*:[^@/]*@/;

/** A file of credentials, divided by a query. */
interface Shelf {
  path: ByteString;
  exists: boolean;
  matches: Attributes[];
  otherLines: string[];
}

function readShelf(path: ByteString, query: Attributes): Shelf {
  const text = readTextIfAny(path);
  const shelf: Shelf = { path, exists: text !== undefined, matches: [], otherLines: [] };
  const keys = IDENTITY.filter((key) => query.has(key));

  for (const line of decodeText(text ?? "").match(/[^\n]+/g) ?? []) {
    const login: Attributes = new Map();
    if (LOGIN_URL.test(line)) readUrl(login, line);
    if (login.size > 0 && keys.every((key) => login.get(key) === query.get(key))) {
      shelf.matches.push(login);
    } else shelf.otherLines.push(line);
  }
  return shelf;
}

/** Replaces the matches in a file by some lines. */
function writeShelf({ path, matches, otherLines }: Shelf, lines: readonly string[]): void {
  if (matches.length + lines.length === 0) return;

  using lock = LockFile.take(path, 1000, 0o600);
  lock.write(encodeText([...lines, ...otherLines].map((line) => `${line}\n`).join("")));
  lock.close();
  Deno.chmodSync(nativePath(`${path}.lock`), 0o600);
  lock.commit();
}

/** The line for a login; `undefined` if a part of it is missing. */
function formatLogin(login: Attributes): string | undefined {
  const { protocol, username, password, host, path } = Object.fromEntries(login);
  if ([protocol, username, password, host ?? path].some((part) => part === undefined)) {
    return undefined;
  }

  const place = [host ?? "", ...path?.split("/") ?? []].map(escapePart).join("/");
  return `${protocol}://${escapePart(username!)}:${escapePart(password!)}@${place}`;
}

/** The default files, by precedence (git-credential-store, "Files"). */
function defaultPaths({ env }: Cli): ByteString[] {
  const home = env.get("HOME");
  const settings = env.get("XDG_CONFIG_HOME") || (home && `${home}/.config`);
  const paths = [home && `${home}/.git-credentials`, settings && `${settings}/git/credentials`]
    .flatMap((path) => path || []);
  return paths.length > 0
    ? paths
    : die("Cannot find the file of credentials: set HOME, or pass --file");
}

/** `git credential-store (get|store|erase)` */
export function run(cli: Cli, args: ByteString[]): number {
  const usage = "git credential-store [--file FILE] (get | store | erase)";
  const o = parseOptions(cli, args, [{ names: ["file"], kind: "value" }], usage);
  if (o.rest.length !== 1) throw usageError("", usage);

  const [action] = o.rest;
  const query = readAttributes(cli);
  const file = o.text("file");
  const shelves = (file === undefined ? defaultPaths(cli) : [cli.fileArgument(file)]).map((path) =>
    readShelf(path, query)
  );

  // To store is to erase with a replacement. A query for nothing must not erase everything.
  const added = action === "store" ? formatLogin(query) : undefined;
  if (added || (action === "erase" && IDENTITY.some((key) => query.has(key)))) {
    const main = shelves.find(({ exists }) => exists) ?? shelves[0];
    for (const shelf of shelves) writeShelf(shelf, added && shelf === main ? [added] : []);
  }

  const [login] = action === "get" ? shelves.flatMap(({ matches }) => matches) : [];
  if (login) {
    cli.out(encodeText(`username=${login.get("username")}\npassword=${login.get("password")}\n`));
  }
  return 0;
}
