/** The `redis.conf` in which the stack's Redis keeps what CONFIG REWRITE has saved. */
import { join } from "@std/path";
import { existsSync, readFileSync } from "node:fs";
import { replaceContents } from "../../../_internal/disk/replace_contents.ts";
import type { ServiceContext } from "../../stack/service.ts";

export const CONFIG_FILE = "redis.conf";
const PASSWORD_LINE = /^[ \t]*requirepass[ \t].*\n?/gim;

/** Takes the stack's password, which earlier versions wrote there, out of a folder's file. Returns the rest. */
export function removePassword(folder: string): string {
  const path = join(folder, CONFIG_FILE);
  const text = existsSync(path) ? readFileSync(path, "utf8") : "";
  const rest = text.replace(PASSWORD_LINE, "");
  // A new file, since the one in a backup is a link to the original.
  if (rest !== text) replaceContents(path, rest);
  return rest;
}

/**
 * Returns the server's configuration: the stack's defaults, what CONFIG REWRITE has kept, and what the
 * stack was told, in this order, as the last line of a name counts.
 */
export function configOf(folder: string, context: ServiceContext): string {
  const { memoryBytes, isMemoryChosen, access } = context;
  const memory = memoryBytes === undefined ? [] : [`maxmemory ${memoryBytes}`];
  return [
    ...memory,
    removePassword(folder),
    ...(isMemoryChosen ? memory : []),
    requirePassword(access?.password ?? ""),
  ].join("\n");
}

/** The line of redis.conf that asks for a password, in its UTF-8 bytes, as clients send it. */
function requirePassword(password: string): string {
  const bytes = new TextEncoder().encode(password);
  return `requirepass "${bytes.toHex().replaceAll(/../g, "\\x$&")}"`;
}
