/**
 * Detects that Redis may have gone back in time. A server that restarts from a snapshot, or a replica that
 * takes over, can lack the latest writes. Either has another `run_id` than the one that an entry names.
 */
import { getOrInsert } from "../../_internal/get_or_insert.ts";
import { RunMarker } from "./redis_run_marker.ts";
import { createScriptRunner, isRefusal, type Script } from "./redis_scripts.ts";
import type { RedisStoreClient } from "./redis_tier.ts";

/**
 * Unlike a plain `INFO`, a script with a key reaches that key's server through any client or proxy.
 * With an argument it also reads the key, which saves a command.
 */
export const IDENTIFY: Script = {
  sha1: "31c7565c312c0bbd952fdf5ba4b5e9d9808aa9d9",
  source: `
local info = redis.pcall("INFO", "server")
if type(info) ~= "string" then return false end
local at = string.find(info, "run_id:", 1, true)
if not at then return false end
local run = {string.sub(info, at + 7, at + 18), string.find(info, "_mode:cluster", 1, true) and 1 or 0}
local value = ARGV[1] and redis.pcall("GET", KEYS[1])
if type(value) == "string" then run[3] = value end
return run`,
};

/** One run of a server, from its start to its end. */
export interface Run {
  readonly id: string;
  readonly isInCluster: boolean;
  /** The value of the main key, if the server has sent one along. */
  readonly mainValue?: string | undefined;
}

/**
 * Returns a function that finds the run of a key's server, or `undefined` if the server does not tell.
 *
 * @param mainKey The key for which a `RunMarker` stands in if `INFO` is forbidden.
 */
export function createRunReader(
  client: RedisStoreClient,
  mainKey: string,
): (key: string) => Promise<Run | undefined> {
  const marker = new RunMarker(client);
  const runScript = createScriptRunner((...words) => client.command(...words));
  let needsMarker = false;
  const unsent = new Map<string, Promise<Run | undefined>>();

  async function read(key: string): Promise<Run | undefined> {
    // The question follows the reads that share it, so a restart between them cannot go unnoticed.
    await undefined;
    unsent.delete(key);
    try {
      const [reply, early] = await Promise.all([
        runScript(IDENTIFY, 1, key, ...key === mainKey ? ["GET"] : []),
        key === mainKey && needsMarker ? marker.read() : undefined,
      ]);
      if (Array.isArray(reply)) {
        needsMarker = false;
        const [id, isInCluster, value] = reply;
        return {
          id: String(id),
          isInCluster: Number(isInCluster) === 1,
          mainValue: value?.toString(),
        };
      }
      if (key !== mainKey) return undefined;

      const id = early ?? await marker.read();
      needsMarker = id !== undefined;
      return id === undefined ? undefined : { id, isInCluster: false };
    } catch (error) {
      if (isRefusal(error)) return undefined;
      throw error;
    }
  }

  return (key) => getOrInsert(unsent, key, () => read(key));
}
