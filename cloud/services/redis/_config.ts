/** The `redis.conf` in which the stack's Redis keeps what CONFIG REWRITE has saved. */
import { join } from "@std/path";
import type { ServiceContext } from "../../stack/service.ts";
import { removeLines } from "../../stack/copy.ts";
import { keyOf, type RedisSetup, requirePassword } from "./settings.ts";
import { REDIS } from "./definition.ts";

export const CONFIG_FILE = "redis.conf";

/** Takes the stack's password out of a folder's file, which may hold it. Returns the rest. */
export function removePassword(folder: string): string {
  return removeLines(join(folder, CONFIG_FILE), REDIS.backup.secrets[CONFIG_FILE]);
}

/**
 * Returns the server's configuration: the stack's defaults, what CONFIG REWRITE has kept, the
 * settings, and what the stack was told, in this order, as the last line of a name counts.
 */
export function configOf(folder: string, context: ServiceContext, setup: RedisSetup): string {
  const { memoryBytes, isMemoryChosen, access } = context;
  const memory = memoryBytes === undefined ? [] : [`maxmemory ${memoryBytes}`];
  // A second line for a user is an error, and one for `save` adds to the first.
  const given = new Set(setup.lines.map(keyOf));
  const kept = removePassword(folder).split("\n").filter((line) => !given.has(keyOf(line)));
  return [
    ...memory,
    ...kept,
    ...setup.lines,
    ...(isMemoryChosen ? memory : []),
    requirePassword(access?.password ?? setup.password ?? ""),
  ].join("\n");
}
