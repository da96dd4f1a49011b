/** The leases of `redisStore()`. Those of a value are a set of tokens under another key, so that readers of the value never see one. */
import { messageOf } from "../_internal/message_of.ts";
import { warnOnce } from "../_internal/warn_once.ts";
import { keySlot } from "./_key_slot.ts";
import type { RedisStoreClient } from "./redis_store.ts";

/** A load that takes longer stores nothing. It bounds what a process that dies leaves behind. */
const LEASE_MS = 3_600_000;

const TAKE = `
redis.call("SADD", KEYS[1], ARGV[1])
return redis.call("PEXPIRE", KEYS[1], ARGV[2])`;

/** The arguments are the token, and those of `SET` if there is a value. */
const FILL = `
if redis.call("SREM", KEYS[1], ARGV[1]) == 0 then return 0 end
if #ARGV == 1 then return 1 end
redis.call("DEL", KEYS[1])
return redis.call("SET", KEYS[2], unpack(ARGV, 2)) and 1 or 0`;

/** The replies of a server, proxy or mock that lacks scripts, or whose ACL forbids them or the lease's key. Clients share no error class. */
const REFUSAL =
  /\b(ERR|NOPERM|CROSSSLOT)\b|unknown command|unsupported|not (supported|implemented)/i;

/** Returns the key of a lease, which in a cluster has the slot of the value's key. */
export function leaseKeyOf(name: string): string {
  let tag = /^[^{]*\{([^}]+)\}/.exec(name)?.[1] ?? name;
  if (tag === "" || tag.includes("}")) {
    // No braces can hold such a name, so a number with the same slot stands in.
    const slot = keySlot(name);
    let number = 0;
    while (keySlot(number) !== slot) number++;
    tag = String(number);
  }
  return `groundwork-lease:{${tag}}:${name}`;
}

/** Takes, fills and revokes leases, if the server allows that. */
export class RedisLeases {
  readonly #client: RedisStoreClient;
  readonly #warn = warnOnce("GROUNDWORK_NO_LEASES");

  constructor(client: RedisStoreClient) {
    this.#client = client;
  }

  /** Returns the token of a new lease, or nothing if there are no leases. */
  async take(name: string): Promise<string | undefined> {
    try {
      const token = crypto.randomUUID();
      // With both keys, a cluster refuses now if it would refuse to fill the value later.
      const keys = [leaseKeyOf(name), name];
      const held = await this.#client.command("EVAL", TAKE, 2, ...keys, token, LEASE_MS);
      return Number(held) === 1 ? token : undefined;
    } catch (error) {
      if (!REFUSAL.test(messageOf(error))) throw error;
      this.#warn(
        `Redis refuses the leases of a TieredCache (${
          messageOf(error)
        }), so a slow load can undo ` +
          "another process's delete(). Allow EVAL and the keys groundwork-lease:*. In a cluster, " +
          "give the prefix to redisStore(), not to the client",
      );
      return undefined;
    }
  }

  /** Ends a lease. If it was still held, runs `SET` with these arguments, if any, unless the key has a value. */
  async fill(name: string, token: string, set: readonly (string | number)[]): Promise<boolean> {
    const args = set.length === 0 ? [] : [...set, "NX"];
    const keys = [leaseKeyOf(name), name];
    return Number(await this.#client.command("EVAL", FILL, 2, ...keys, token, ...args)) === 1;
  }

  /** Revokes the leases of a value, and in the same step removes other keys of its slot. */
  async revoke(name: string, ...others: string[]): Promise<unknown> {
    try {
      return await this.#client.command("DEL", ...others, leaseKeyOf(name));
    } catch (error) {
      if (!REFUSAL.test(messageOf(error))) throw error;
      return others.length === 0 ? 0 : await this.#client.command("DEL", ...others);
    }
  }
}
