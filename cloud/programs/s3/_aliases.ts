/** The names that `mc` has for servers. */
import type { Credentials } from "../../../servers/s3/internal.ts";
import type { Process } from "../_process.ts";
import { decode } from "../_text.ts";
import { Failure, Unsupported } from "../errors.ts";

/** It lasts as long as the container's command, like all files in `/tmp`. */
const CONFIG_FILE = "/tmp/.mc-aliases.json";
const DEFAULT_KEY = "minioadmin";

export interface Alias extends Credentials {
  readonly host: string;
  readonly port: number;
}

export function aliasOf(address: string, accessKey?: string, secretKey?: string): Alias {
  const url = URL.parse(address);
  if (url?.protocol === "https:") throw new Unsupported("an S3 endpoint with https");
  if (url?.protocol !== "http:") throw new Failure("the URL must be http://HOST:PORT");

  return {
    host: url.hostname,
    port: Number(url.port || 80),
    accessKey: accessKey ?? decodeURIComponent(url.username),
    secretKey: secretKey ?? decodeURIComponent(url.password),
  };
}

export function savedAliases({ files }: Process): Map<string, Alias> {
  return new Map(files.stat(CONFIG_FILE) ? JSON.parse(decode(files.read(CONFIG_FILE))) : []);
}

/** Saves an alias, or removes it. */
export function saveAlias(process: Process, name: string, alias: Alias | undefined): void {
  const aliases = savedAliases(process);
  if (alias === undefined) aliases.delete(name);
  else aliases.set(name, alias);
  process.files.hold(CONFIG_FILE, JSON.stringify([...aliases]));
}

/** Returns an alias that has been set by a command or by `MC_HOST_NAME`. */
export function findAlias(process: Process, name: string): Alias | undefined {
  const variable = process.env[`MC_HOST_${name}`];
  return variable ? aliasOf(variable) : savedAliases(process).get(name);
}

/**
 * Returns the server of the container itself, if it has one. Each `exec` starts without the aliases
 * of the one before, so there any other name stands for this.
 */
export function ownServer({ guest, env }: Process): Alias | undefined {
  const [port] = guest.ports;
  if (port === undefined) return undefined;
  return {
    host: "localhost",
    port,
    accessKey: env["MINIO_ROOT_USER"] || env["MINIO_ACCESS_KEY"] || DEFAULT_KEY,
    secretKey: env["MINIO_ROOT_PASSWORD"] || env["MINIO_SECRET_KEY"] || DEFAULT_KEY,
  };
}
