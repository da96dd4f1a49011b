/**
 * `git credential`: user names and passwords from helpers or from the user.
 *
 * @module
 */
import { type ByteString, decodeText, encodeText } from "../_bytes.ts";
import { CommandCredentials, percentDecoded } from "../verbs/credentials.ts";
import { die } from "../verbs/context.ts";
import type { Cli } from "./cli.ts";
import { parseOptions, usageError } from "../verbs/option_parser.ts";

/** The attributes of one credential, written as one `key=value` per line. */
export type Attributes = Map<string, string>;

/** The most lines that are read. */
const MAX_LINES = 1000;

export function readAttributes(cli: Cli): Attributes {
  const out: Attributes = new Map();
  let lines = 0;
  for (const raw of cli.stdinLines()) {
    const line = decodeText(raw.replace(/\r$/, ""));
    if (line === "" || ++lines > MAX_LINES) break;
    const equals = line.indexOf("=");
    if (equals < 0) die(`Expected KEY=VALUE, but read '${encodeText(line)}'`);
    const key = line.slice(0, equals), value = line.slice(equals + 1);
    if (key === "url") readUrl(out, value);
    else out.set(key, value);
  }
  return out;
}

export function readUrl(out: Attributes, text: string): void {
  const match = /^([^:/?#]+):\/\/(?:([^:@/]*)(?::([^@/]*))?@)?([^/]*)(?:\/(.*))?$/s.exec(text);
  if (match === null) die(`'${encodeText(text)}' is not a URL`);

  for (const key of ["protocol", "host", "path", "username", "password"]) out.delete(key);
  const [, protocol, username, password, host, path] = match;
  out.set("protocol", protocol!);
  out.set("host", percentDecoded(host!));
  if (username !== undefined) out.set("username", percentDecoded(username));
  if (password !== undefined) out.set("password", percentDecoded(password));
  if (path !== undefined && path !== "") out.set("path", percentDecoded(path).replace(/\/+$/, ""));
  if ([...out.values()].some((value) => /[\n\0]/.test(value))) {
    die("A credential's URL may not contain a line break");
  }
}

function urlOf(attributes: Attributes): URL {
  const protocol = attributes.get("protocol"), host = attributes.get("host");
  if (protocol === undefined || protocol === "") {
    die("The credential needs a 'protocol'");
  }
  if (host === undefined) die("The credential needs a 'host'");
  // A URL would drop them without a word, and so name another host.
  if (/[\t\r]/.test(protocol + host)) {
    die("A credential's host may not contain a control character");
  }
  try {
    return new URL(
      `${protocol}://${host}/${encodeURI(attributes.get("path") ?? "")}`,
    );
  } catch {
    die(`not an address: ${encodeText(`${protocol}://${host}`)}`);
  }
}

/** `git credential (fill|approve|reject)` */
export async function run(cli: Cli, args: ByteString[]): Promise<number> {
  const usage = "git credential (fill | approve | reject) < DESCRIPTION";
  const o = parseOptions(cli, args, [], usage);
  const action = o.rest[0];
  if (o.rest.length !== 1 || !/^(fill|approve|reject)$/.test(action!)) throw usageError("", usage);
  const attributes = readAttributes(cli);
  const url = urlOf(attributes);
  const source = new CommandCredentials(cli, cli.config);
  const username = attributes.get("username"), password = attributes.get("password");
  if (action === "fill") {
    const found = username !== undefined && password !== undefined
      ? { username, password }
      : await source.fill(url, username);
    if (found === undefined) {
      die(
        `No helper has the ${username === undefined ? "Username" : "Password"} for ` +
          `'${
            encodeText(
              `${url.protocol}//${username === undefined ? "" : `${username}@`}${url.host}`,
            )
          }', ` +
          "and no prompt supplied it",
      );
    }
    const http = /^https?:$/.test(url.protocol);
    const keepPath = !http || source.usesPath(url);
    const path = attributes.get("path");
    const lines = [
      `protocol=${attributes.get("protocol")}`,
      `host=${attributes.get("host")}`,
      ...(path !== undefined && keepPath ? [`path=${path}`] : []),
      `username=${found.username}`,
      `password=${found.password}`,
    ];
    cli.out(encodeText(lines.map((line) => `${line}\n`).join("")));
    return 0;
  }
  if (action === "reject") await source.reject(url, { username, password });
  else if (username !== undefined && password !== undefined) {
    await source.approve(url, { username, password });
  }
  return 0;
}
