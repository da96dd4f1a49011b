/** Compare-and-set in Redis: by a script, or by `WATCH` where the server refuses scripts. */
import { Mutex } from "../_internal/sync/mutex.ts";

type Send = (name: string, ...args: string[]) => Promise<unknown>;

/** A client that lends a connection for `WATCH`, as `RedisClient` and `RedisCluster` do. */
interface SessionLender {
  /** A cluster needs the key. */
  session(key?: string): Promise<
    AsyncDisposable & {
      watch(key: string): Promise<unknown>;
      get(key: string): Promise<unknown>;
      multi(): { command(...words: string[]): { exec(): Promise<unknown> } };
    }
  >;
}

/** A transaction of `RedisCluster`, which runs on the node of its keys. */
interface Transaction {
  command(...words: string[]): Transaction;
  exec(): Promise<unknown[]>;
}

/** A write that happens only if the key still has the expected value, `""` for none. */
interface Swap {
  key: string;
  expected: string;
  value: string;
  ttlMs: string;
}

const SWAP_SCRIPT = `if (redis.call("GET", KEYS[1]) or "") ~= ARGV[1] then return 0 end
redis.call("SET", KEYS[1], ARGV[2], "PX", ARGV[3])
return 1`;
const REFUSAL = /unknown command|NOPERM|no permissions|not supported|disabled/i;

export class RedisSwapper {
  readonly #client: object;
  readonly #send: Send;
  readonly #transactions = new Mutex();
  #hasScripts = true;

  constructor(client: object, send: Send) {
    this.#client = client;
    this.#send = send;
  }

  /** Tells whether the key had the expected value, and was written. */
  async swap(swap: Swap): Promise<boolean> {
    if (this.#hasScripts) {
      try {
        const { key, expected, value, ttlMs } = swap;
        return Number(await this.#send("EVAL", SWAP_SCRIPT, "1", key, expected, value, ttlMs)) ===
          1;
      } catch (error) {
        if (!isRefusal(error)) throw error;
        this.#hasScripts = false;
      }
    }
    if (lendsSessions(this.#client)) return await swapInSession(this.#client, swap);
    const run = () => this.#swapOnConnection(swap);
    return await this.#transactions.run(run);
  }

  async #swapOnConnection({ key, expected, value, ttlMs }: Swap): Promise<boolean> {
    const send = this.#send;
    const [, current] = await Promise.all([send("WATCH", key), send("GET", key)]);
    if (String(current ?? "") !== expected) return await send("UNWATCH").then(() => false);
    // Sent without a pause, so that no other command lands inside the transaction.
    const replies = [send("MULTI"), send("SET", key, value, "PX", ttlMs), send("EXEC")];
    return (await Promise.all(replies))[2] !== null;
  }
}

/** Whether the server lacks or forbids a command. A transaction has that error as its cause. */
export function isRefusal(error: unknown): boolean {
  return REFUSAL.test(`${error} ${(error as Error).cause}`);
}

export function hasMethod<Name extends string>(
  client: object,
  name: Name,
): client is Record<Name, (...args: never[]) => unknown> {
  return typeof Reflect.get(client, name) === "function";
}

/** A program's own adapter may have a `session` that means something else. */
function lendsSessions(client: object): client is SessionLender {
  return hasMethod(client, "session") && hasMethod(client, "command") &&
    !hasMethod(client, "call") && !hasMethod(client, "sendCommand");
}

export function isCluster(client: object): client is { multi(): Transaction } {
  return lendsSessions(client) && "masters" in client;
}

async function swapInSession(client: SessionLender, swap: Swap): Promise<boolean> {
  const { key, expected, value, ttlMs } = swap;
  await using session = await client.session(isCluster(client) ? key : undefined);
  const [, current] = await Promise.all([session.watch(key), session.get(key)]);
  return (current ?? "") === expected &&
    await session.multi().command("SET", key, value, "PX", ttlMs).exec() !== null;
}
