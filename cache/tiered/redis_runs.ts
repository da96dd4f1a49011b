/**
 * Detects that Redis may have gone back in time. A server that restarts from a snapshot, or a replica that
 * takes over, can lack the latest writes. Either has another `run_id` than the one that an entry names.
 */
import { getOrInsert } from "../../_internal/get_or_insert.ts";
import { isRefusal } from "./redis_leases.ts";
import { RunMarker } from "./redis_run_marker.ts";
import type { RedisStoreClient } from "./redis_tier.ts";

/** Unlike a plain `INFO`, a script with a key reaches that key's server through any client or proxy. */
const IDENTIFY = `
local info = redis.pcall("INFO", "server")
if type(info) ~= "string" then return false end
local at = string.find(info, "run_id:", 1, true)
if not at then return false end
return {string.sub(info, at + 7, at + 18), string.find(info, "_mode:cluster", 1, true) and 1 or 0}`;

/** One run of a server, from its start to its end. */
export interface Run {
  readonly id: string;
  readonly isInCluster: boolean;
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
  let needsMarker = false;
  const unsent = new Map<string, Promise<Run | undefined>>();

  async function read(key: string): Promise<Run | undefined> {
    // The question follows the reads that share it, so a restart between them cannot go unnoticed.
    await undefined;
    unsent.delete(key);
    try {
      const [reply, early] = await Promise.all([
        client.command("EVAL", IDENTIFY, 1, key),
        key === mainKey && needsMarker ? marker.read() : undefined,
      ]);
      if (Array.isArray(reply)) {
        needsMarker = false;
        return { id: String(reply[0]), isInCluster: Number(reply[1]) === 1 };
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
