/**
 * `git credential-store`: keeps credentials in a file.
 *
 * @module
 */
import { type ByteString, decodeText, encodeText, fromByteString } from "../_bytes.ts";
import { nativePath, readTextIfAny } from "../_files.ts";
import { LockFile } from "../lock_file.ts";
import { die } from "../verbs/context.ts";
import type { Cli } from "./cli.ts";
import { parseOptions, usageError } from "./_options.ts";
import { type Attributes, readAttributes, readUrl } from "./credential.ts";

/** Percent escapes for all but the unreserved characters of RFC 3986. */
function escapePart(text: string): string {
  return encodeURIComponent(text).replace(
    /[!'()*]/g,
    (one) => `%${one.charCodeAt(0).toString(16)}`,
  ).replace(/%[0-9A-F]{2}/g, (escape) => escape.toLowerCase());
}

/** `git credential-store (get|store|erase)` */
export function run(cli: Cli, args: ByteString[]): number {
  const usage = "git credential-store [--file FILE] (get | store | erase)";
  const o = parseOptions(cli, args, [{ names: ["file"], kind: "value" }], usage);
  const action = o.rest[0];
  if (o.rest.length !== 1) throw usageError("", usage);
  const wanted = readAttributes(cli);
  const home = cli.env.get("HOME");
  const given = o.text("file");
  const xdg = cli.env.get("XDG_CONFIG_HOME") ??
    (home === undefined ? undefined : `${home}/.config`);
  const files = given !== undefined ? [cli.fileArgument(given)] : [
    ...(home === undefined ? [] : [`${home}/.git-credentials`]),
    ...(xdg === undefined ? [] : [`${xdg}/git/credentials`]),
  ];
  if (files.length === 0) die("Cannot find the file of credentials: set HOME, or pass --file");
  const parse = (line: string): Attributes | undefined => {
    const known: Attributes = new Map();
    if (!/^[^:/?#]+:\/\/[^:@/]*:[^@/]*@/.test(line)) return undefined;
    readUrl(known, line);
    return known;
  };
  const matches = (known: Attributes, keys: string[]): boolean =>
    keys.every((key) => !wanted.has(key) || wanted.get(key) === known.get(key));
  const linesOf = (file: ByteString): string[] =>
    decodeText(readTextIfAny(file) ?? "").split("\n").filter((line) => line !== "");
  if (action === "get") {
    for (const file of files) {
      for (const line of linesOf(file)) {
        const known = parse(line);
        if (known === undefined || !matches(known, ["protocol", "host", "path", "username"])) {
          continue;
        }
        cli.out(
          encodeText(`username=${known.get("username")}\npassword=${known.get("password")}\n`),
        );
        return 0;
      }
    }
    return 0;
  }
  if (action !== "store" && action !== "erase") return 0;
  const complete = ["protocol", "username", "password"].every((key) => wanted.has(key)) &&
    (wanted.has("host") || wanted.has("path"));
  if (action === "store" && !complete) return 0;
  if (
    action === "erase" && !["protocol", "host", "path", "username"].some((key) => wanted.has(key))
  ) {
    return 0;
  }
  const existing = files.filter((file) => readTextIfAny(file) !== undefined);
  const targets = existing.length === 0 ? (action === "store" ? [files[0]!] : []) : existing;
  targets.forEach((file, i) => {
    const kept = linesOf(file).filter((line) => {
      const known = parse(line);
      return known === undefined || !matches(known, ["protocol", "host", "path", "username"]);
    });
    if (action === "store" && i === 0) {
      const part = (key: string): string => escapePart(wanted.get(key) ?? "");
      const path = wanted.get("path");
      kept.unshift(
        `${wanted.get("protocol")}://${part("username")}:${part("password")}@${part("host")}${
          path === undefined ? "" : `/${path.split("/").map(escapePart).join("/")}`
        }`,
      );
    }
    using lock = LockFile.take(file, 1000, 0o600);
    lock.write(fromByteString(encodeText(kept.map((line) => `${line}\n`).join(""))));
    lock.close();
    Deno.chmodSync(nativePath(`${file}.lock`), 0o600);
    lock.commit();
  });
  return 0;
}
