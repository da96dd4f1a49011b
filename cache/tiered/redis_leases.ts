/** The leases of `redisStore()`. Those of a value are a set of tokens under another key, so that readers of the value never see one. */
import { messageOf } from "../../_internal/message_of.ts";
import { warnOnce } from "../../_internal/warn_once.ts";
import { keySlot } from "../redis_slots/key_slot.ts";
import { failFastCommands, type SendCommand } from "../redis_slots/moving_slots.ts";
import { createScriptRunner, isRefusal, type RunScript, type Script } from "./redis_scripts.ts";
import type { RedisStoreClient } from "./redis_tier.ts";

/** A load that takes longer stores nothing. It bounds what a process that dies leaves behind. */
const LEASE_MS = 3_600_000;

export const TAKE: Script = {
  sha1: "639ad966f6e689e41fae69d37666ec7f49ac6f18",
  source: `
redis.call("SADD", KEYS[1], ARGV[1])
return redis.call("PEXPIRE", KEYS[1], ARGV[2])`,
};

/** The arguments are the token and, if there is a value, the text to replace and those of `SET`. */
export const FILL: Script = {
  sha1: "03fb72573c0f81e4bf8a673a582488e53ea97263",
  source: `
if redis.call("SREM", KEYS[1], ARGV[1]) == 0 then return 0 end
if #ARGV == 1 then return 1 end
redis.call("DEL", KEYS[1])
if (redis.call("GET", KEYS[2]) or ARGV[2]) ~= ARGV[2] then return 0 end
redis.call("SET", KEYS[2], unpack(ARGV, 3))
return 1`,
};

/** The arguments of `SET` after the key; none for a value that is not kept. */
type Content = readonly (string | number)[];

/** A `SharedLease` for a value that is already encoded. */
interface RedisLease {
  fill(content: Content, oldText: string): Promise<boolean>;
  release(): Promise<void>;
}

/** Stands in for a lease while its slot moves: the loaded value is only cached locally. */
const LOCAL_ONLY: RedisLease = {
  fill: () => Promise.resolve(true),
  release: () => Promise.resolve(),
};

/** While a slot moves, a cluster refuses a command with two keys unless one node has both. */
function isSlotMoving(error: unknown): boolean {
  return /\bTRYAGAIN\b/.test(messageOf(error));
}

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
  readonly #send: SendCommand;
  readonly #runScript: RunScript;
  readonly #warn = warnOnce("GROUNDWORK_NO_LEASES");

  constructor(client: RedisStoreClient) {
    this.#send = failFastCommands.get(client) ?? ((...words) => client.command(...words));
    this.#runScript = createScriptRunner(this.#send);
  }

  /** Returns a new lease. If the server gives none, filling it stores nothing. */
  async take(name: string): Promise<RedisLease> {
    try {
      const token = crypto.randomUUID();
      // With both keys, a cluster refuses now if it would refuse to fill the value later.
      const keys = [leaseKeyOf(name), name];
      const held = await this.#runScript(TAKE, 2, ...keys, token, LEASE_MS);
      if (Number(held) !== 1) return this.#doWithout(name, `EVAL returned ${held}`);

      return {
        fill: (content, oldText) => this.#fill(name, token, content, oldText),
        release: () => this.#fill(name, token, [], "").then(() => {}, () => {}),
      };
    } catch (error) {
      if (isSlotMoving(error)) return LOCAL_ONLY;
      if (!isRefusal(error)) throw error;

      return this.#doWithout(name, messageOf(error));
    }
  }

  /** Without a lease, a loaded value could undo a delete, so it is not stored. */
  #doWithout(name: string, reason: string): RedisLease {
    this.#warn(
      `Redis refuses the leases of a TieredCache (${reason}), so loaded values are only cached ` +
        "in this process. To share them, allow EVAL and the keys groundwork-lease:*. In a " +
        "cluster, give the prefix to redisStore(), not to the client",
    );
    return {
      ...LOCAL_ONLY,
      // Not even a local copy is kept if the key has a new value.
      fill: async (_, oldText) => String(await this.#send("GET", name) ?? oldText) === oldText,
    };
  }

  /** Ends a lease. If it was still held, stores the content unless the key has a new value. */
  async #fill(name: string, token: string, content: Content, oldText: string): Promise<boolean> {
    const args = content.length === 0 ? [] : [oldText, ...content];
    const leaseKey = leaseKeyOf(name);
    try {
      return Number(await this.#runScript(FILL, 2, leaseKey, name, token, ...args)) === 1;
    } catch (error) {
      if (!isSlotMoving(error)) throw error;
      return Number(await this.#send("SREM", leaseKey, token)) === 1;
    }
  }

  /** Revokes the leases of a value. */
  async revoke(name: string): Promise<void> {
    try {
      await this.#send("DEL", leaseKeyOf(name));
    } catch (error) {
      if (!isRefusal(error)) throw error;
    }
  }

  /** Removes a value and revokes its leases, in one step if the server allows that. */
  async remove(name: string): Promise<unknown> {
    try {
      return await this.#send("DEL", name, leaseKeyOf(name));
    } catch (error) {
      // The leases go first, or a load could store its value between the two steps.
      if (isSlotMoving(error)) await this.revoke(name);
      else if (!isRefusal(error)) throw error;

      return await this.#send("DEL", name);
    }
  }
}
