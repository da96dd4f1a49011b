/** The `redis.conf` in which the stack's Redis keeps what CONFIG REWRITE has saved. */
import { join } from "@std/path";
import type { ServiceContext } from "../../stack/service.ts";
import { removeLines } from "../../stack/copy.ts";
import { REDIS } from "./definition.ts";

export const CONFIG_FILE = "redis.conf";

/** Takes the stack's password, which earlier versions wrote there, out of a folder's file. Returns the rest. */
export function removePassword(folder: string): string {
  return removeLines(join(folder, CONFIG_FILE), REDIS.backup.secrets[CONFIG_FILE]);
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
