/**
 * Tells the runs of a server apart without `INFO`. Redis 7 neither saves nor replicates its script cache,
 * so a script with a random comment exists for one run only. A key gives all processes that script's hash.
 */
import { isRefusal } from "./redis_scripts.ts";
import type { RedisStoreClient } from "./redis_tier.ts";
import { newToken } from "./tier.ts";

const KEY = "groundwork-tag:run";
/** Enough to find an outdated hash, replace it, and confirm the one that has won. */
const MAX_ROUNDS = 4;

/** Returns the current hash. Given an outdated hash and its own text, the script first takes that one's place. */
const MARKER = `
if ARGV[1] and (redis.call("GET", KEYS[1]) or ARGV[1]) == ARGV[1] then
  redis.call("SET", KEYS[1], redis.sha1hex(ARGV[2]))
end
return redis.call("GET", KEYS[1])`;

/** Finds or creates the script that stands for the current run. */
export class RunMarker {
  readonly #client: RedisStoreClient;
  #hash: string | undefined;

  constructor(client: RedisStoreClient) {
    this.#client = client;
  }

  /** Returns an id of the run, or `undefined` if the server refuses the commands. */
  async read(): Promise<string | undefined> {
    try {
      this.#hash = await this.#findHash();
    } catch (error) {
      if (!isRefusal(error)) throw error;
      this.#hash = undefined;
    }
    return this.#hash?.slice(0, 12);
  }

  async #findHash(): Promise<string | undefined> {
    let hash = this.#hash ?? (await this.#client.command("GET", KEY))?.toString();
    for (let round = 0; round < MAX_ROUNDS; round++) {
      const current = hash && await this.#runScript(hash);
      if (current && current === hash) return hash;
      hash = current ?? await this.#replace(hash);
    }
    return undefined;
  }

  /** Returns the hash in the key, or `undefined` if the key or the script is gone. */
  async #runScript(hash: string): Promise<string | undefined> {
    try {
      return (await this.#client.command("EVALSHA", hash, 1, KEY))?.toString();
    } catch (error) {
      // Clients share no error class, so the server is asked whether the script is the cause.
      const [exists] = await this.#client.command("SCRIPT", "EXISTS", hash) as unknown[];
      if (Number(exists) === 0) return undefined;
      throw error;
    }
  }

  async #replace(outdated = ""): Promise<string | undefined> {
    const script = `-- ${newToken()}${MARKER}`;
    return (await this.#client.command("EVAL", script, 1, KEY, outdated, script))?.toString();
  }
}
