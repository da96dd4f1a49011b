/**
 * Detects that Redis may have gone back in time. A server that restarts from a snapshot, or a replica that
 * takes over, can lack the latest writes. Either has another `run_id` than the one that an entry names.
 */
import { getOrInsert } from "../../_internal/get_or_insert.ts";
import { isRefusal } from "./redis_leases.ts";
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

/** Returns a function that finds the run of a key's server, or `undefined` if the server does not tell. */
export function createRunReader(
  client: RedisStoreClient,
): (key: string) => Promise<Run | undefined> {
  const unsent = new Map<string, Promise<Run | undefined>>();

  async function read(key: string): Promise<Run | undefined> {
    // The question follows the reads that share it, so a restart between them cannot go unnoticed.
    await undefined;
    unsent.delete(key);
    try {
      const reply = await client.command("EVAL", IDENTIFY, 1, key);
      if (!Array.isArray(reply)) return undefined;
      return { id: String(reply[0]), isInCluster: Number(reply[1]) === 1 };
    } catch (error) {
      if (isRefusal(error)) return undefined;
      throw error;
    }
  }

  return (key) => getOrInsert(unsent, key, () => read(key));
}
