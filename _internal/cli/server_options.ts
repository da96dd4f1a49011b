/** The options of every `serve` command. */
import { formatJsonLog, formatTextLog, type Log } from "../log.ts";
import { decodeText } from "../decode_text.ts";
import { readDuration, readNumber, readPort, readSize, UsageError } from "./command_line.ts";

/** The options of every server, with their help. */
export type ServerFlags = Record<
  | "--port <number>"
  | "--host <address>"
  | "--data <folder>"
  | "--password-file <file>"
  | "--tls-cert <file>"
  | "--tls-key <file>"
  | "--log-format <format>",
  string
>;

/** Returns the options of every server. A command may repeat one to give it another help. */
export function serverFlags(defaultPort: number): ServerFlags {
  return {
    "--port <number>": `The port; 0 picks a free one. [default: ${defaultPort}]`,
    "--host <address>": "The address to listen on. [default: 127.0.0.1]",
    "--data <folder>": "The data folder. [default: in memory]",
    "--password-file <file>": "Require the password in this file.",
    "--tls-cert <file>": "Serve TLS with this certificate.",
    "--tls-key <file>": "The certificate's private key.",
    "--log-format <format>": "text or json. [default: text]",
  };
}

/** The values of {@linkcode serverFlags}, by the names of the library. */
export interface ServerSettings {
  port?: number;
  hostname?: string;
  dataDir?: string;
  password?: string;
  tls?: { certFile: string; keyFile: string };
  log: Log;
}

type Texts = Readonly<Record<string, string | undefined>>;

/**
 * Reads a password or a token from a file, without the white space around it.
 *
 * @throws {Error} If the file cannot be read or is empty.
 */
export function readSecretFile(path: string): string {
  let bytes: Uint8Array;
  try {
    bytes = Deno.readFileSync(path);
  } catch (cause) {
    const reason = cause instanceof Deno.errors.NotFound ? "there is no such file" : cause;
    throw new Error(`Cannot read ${path}: ${reason}`, { cause });
  }
  const secret = decodeText(bytes, path).trim();
  if (secret === "") throw new Error(`Cannot use ${path}: it is empty`);
  if (secret.includes("\0")) {
    throw new Error(`Cannot use ${path}: it has NUL characters. Save it as UTF-8.`);
  }
  return secret;
}

/** Reads `--log-format`, and returns a log that hands its lines to `write`. */
export function readLog(format: string | undefined, write: (line: string) => void): Log {
  if (format === "json") return (entry) => write(formatJsonLog(entry));
  if (format === "text" || format === undefined) return (entry) => write(formatTextLog(entry));
  throw new UsageError(`--log-format needs text or json, not "${format}".`);
}

/** Reads the options of every server. Those that are not given are absent. */
export function readServerFlags(text: Texts, writeLog: (line: string) => void): ServerSettings {
  const { host, data, "tls-cert": certFile, "tls-key": keyFile, "password-file": secret } = text;
  if (!certFile !== !keyFile) throw new UsageError("--tls-cert and --tls-key go together.");
  const port = readPort("port", text.port);
  return {
    log: readLog(text["log-format"], writeLog),
    ...port !== undefined && { port },
    ...host && { hostname: host },
    ...data && { dataDir: data },
    ...secret && { password: readSecretFile(secret) },
    ...certFile && keyFile && { tls: { certFile, keyFile } },
  };
}

/** `maxHeadBytes` is `max-head-bytes`, and `queryTimeoutMs` is `query-timeout`. */
function flagOf(limit: string): string {
  return limit.replace(/Ms$/, "").replace(/[A-Z]/g, "-$&").toLowerCase();
}

/** Returns an option for each of a server's limits. */
export function limitFlags(limits: readonly string[]): Record<`--${string} <${string}>`, string> {
  return Object.fromEntries(limits.map((limit) => {
    const unit = limit.endsWith("Ms") ? "duration" : limit.includes("Bytes") ? "size" : "number";
    return [`--${flagOf(limit)} <${unit}>`, `The limit ${limit}.`];
  }));
}

/** Reads the options of {@linkcode limitFlags}. A duration without a unit is in `bareUnit`. */
export function readLimitFlags(
  limits: readonly string[],
  text: Texts,
  bareUnit?: "ms",
): Record<string, number> {
  return Object.fromEntries(limits.flatMap((limit) => {
    const flag = flagOf(limit);
    const value = limit.endsWith("Ms")
      ? readDuration(flag, text[flag], bareUnit)
      : (limit.includes("Bytes") ? readSize : readNumber)(flag, text[flag]);
    if (value === 0) throw new UsageError(`--${flag} must be above 0.`);
    return value === undefined ? [] : [[limit, value]];
  }));
}
