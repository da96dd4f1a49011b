import { requireBuiltIn } from "../../_internal/built_in.ts";
import { isPermitted, optionalVariable } from "../../_internal/permissions.ts";
import { decodeText, TextEncodingError } from "../../_internal/decode_text.ts";
import { ConnectError } from "./errors.ts";
import { endpointOf } from "./_transport.ts";
import type { ConnectionOptions } from "./options.ts";

/** The fields of a line: a backslash makes a colon and itself plain. */
function fieldsOf(line: string): string[] {
  const fields: string[] = [];
  let field = "";
  for (let at = 0; at < line.length; at++) {
    const sign = line.charAt(at);
    if (sign === "\\" && at + 1 < line.length) field += line.charAt(++at);
    // What follows the fourth colon is the password, with its colons.
    else if (sign === ":" && fields.length < 4) {
      fields.push(field);
      field = "";
    } else field += sign;
  }
  return [...fields, field];
}

/**
 * Looks a password up in the text of a `.pgpass` (PostgreSQL 15, section 34.16): lines of
 * `host:port:database:user:password`, where `*` fits everything; the first that fits counts.
 */
export function findPassword(text: string, options: ConnectionOptions): string | undefined {
  const { host, port, path } = endpointOf(options);
  const { user = "postgres", database = user } = options;
  // The folders where servers have their sockets by default.
  const isLocal = path !== undefined && /^\/(?:tmp|var\/run\/postgresql)\/?$/.test(host);
  const wanted = [isLocal ? "localhost" : host, String(port), database, user];
  for (const line of text.split(/\r?\n/)) {
    if (line.startsWith("#")) continue;
    const fields = fieldsOf(line);
    if (fields.length < 5) continue;
    if (wanted.every((one, at) => fields[at] === "*" || fields[at] === one)) return fields[4];
  }
  return undefined;
}

/** The file that libpq would look at, as far as the program may know it without asking anybody. */
function defaultFile(): string | undefined {
  const named = optionalVariable("PGPASSFILE");
  if (named) return named;
  const data = optionalVariable("APPDATA");
  if (globalThis.process.platform === "win32") return data && `${data}\\postgresql\\pgpass.conf`;
  const home = optionalVariable("HOME");
  return home && `${home}/.pgpass`;
}

/**
 * Reads the password from the file that the options name, or else from libpq's.
 *
 * @throws {ConnectError} If others may read the file, or one that was named cannot be read.
 */
export async function readPassword(options: ConnectionOptions): Promise<string | undefined> {
  const path = options.passwordFile ?? defaultFile();
  if (path === undefined) return undefined;
  if (options.passwordFile === undefined && !isPermitted({ name: "read", path })) return undefined;

  const { readFile, stat } = requireBuiltIn("node:fs", "read a password file").promises;
  let text: string;
  try {
    const { mode } = await stat(path);
    if (globalThis.process.platform !== "win32" && (mode & 0o077) !== 0) {
      throw new ConnectError(`Refused to use ${path}: others may read it; set its mode to 0600`);
    }
    text = decodeText(await readFile(path), path);
  } catch (cause) {
    if (options.passwordFile === undefined && (cause as { code?: string }).code === "ENOENT") {
      return undefined;
    }
    if (cause instanceof ConnectError) throw cause;
    if (cause instanceof TextEncodingError) throw new ConnectError(cause.message, { cause });
    throw new ConnectError(`Cannot read the password file ${path}`, { cause });
  }
  return findPassword(text, options);
}
