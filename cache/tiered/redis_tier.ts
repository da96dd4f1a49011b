/**
 * The second tier in Redis.
 *
 * Format 1 is the value's JSON. Format 2 is for an entry with marks, or with types that JSON lacks:
 * `2`, the header's JSON, a line feed, and the value's JSON. That is not JSON as a whole, so a reader of
 * format 1 fails instead of returning it. A reader ignores the fields of a header that it does not know.
 */
import { stringifyWhole } from "../../_internal/json_loss.ts";
import { joinKey } from "./_prefixes.ts";
import { fromTypedJson, toTypedJson } from "./_typed_json.ts";
import { RedisLeases } from "./redis_leases.ts";
import { expiry, RedisTokens } from "./redis_tokens.ts";
import { hasMarks, type Marks, type Tier, type Written } from "./tier.ts";

const WITH_HEADER = "2{";
/** The reply of `PTTL` for a key without a lifetime. */
const NO_EXPIRY = -1;

/**
 * The part of a `RedisClient` or a `RedisCluster` that {@linkcode redisStore} uses.
 *
 * @category Two tiers
 */
export interface RedisStoreClient {
  /** Sends a command and resolves to its reply. */
  command(name: string, ...args: (string | number)[]): Promise<unknown>;
}

/** The second argument of `JSON.parse()`. */
export type Reviver = (key: string, value: unknown) => unknown;

interface Json {
  readonly text: string;
  readonly hasTypes?: boolean | undefined;
}

/** Returns the arguments of `SET` after the key; none for no entry. */
function argumentsOf(entry: Written<Json> | undefined): (string | number)[] {
  if (entry === undefined) return [];

  const { content: { text, hasTypes }, marks, ttlMs } = entry;
  const header = hasTypes || hasMarks(marks) ? `2${JSON.stringify({ ...marks, hasTypes })}\n` : "";
  return [header + text, ...expiry(ttlMs)];
}

/** Keeps entries under a prefix. With a reviver, values are plain JSON. */
export function redisTier<K, V>(
  client: RedisStoreClient,
  prefix: string,
  reviver?: Reviver,
): Tier<K, V, Json> {
  const leases = new RedisLeases(client);
  const keyOf = (key: K): string => joinKey(client, prefix, key);
  const tokens = new RedisTokens(client, prefix, keyOf);
  const decode = ({ text, hasTypes }: Json): V =>
    hasTypes ? fromTypedJson(text) as V : JSON.parse(text, reviver);

  return {
    encode: (value) =>
      reviver ? { text: stringifyWhole("keep the value in Redis", value) } : toTypedJson(value),
    decode,
    async read(key) {
      const name = keyOf(key);
      const [reply, ttl] = await Promise.all([
        client.command("GET", name),
        client.command("PTTL", name),
      ]);
      if (reply === null) return undefined;

      const text = String(reply);
      const remainingMs = Number(ttl) === NO_EXPIRY ? Infinity : Math.max(0, Number(ttl));
      if (!text.startsWith(WITH_HEADER)) return { value: decode({ text }), remainingMs, text };

      const end = text.indexOf("\n");
      const { hasTypes, ...marks }: Marks & Omit<Json, "text"> = JSON.parse(text.slice(1, end));
      const value = decode({ text: text.slice(end + 1), hasTypes });
      return { ...marks, value, remainingMs, text };
    },
    write(key, entry) {
      const name = keyOf(key);
      if (entry === undefined) return leases.remove(name);

      // The value stops a load too, but it may expire before that load ends.
      const sent = [client.command("SET", name, ...argumentsOf(entry)), leases.revoke(name)];
      // Neither command may still be on its way when the caller hears of a failure.
      return Promise.allSettled(sent).then(() => Promise.all(sent));
    },
    async takeLease(key) {
      const lease = await leases.take(keyOf(key));
      return {
        fill: (entry, old) => lease.fill(argumentsOf(entry), old?.text ?? ""),
        release: lease.release,
      };
    },
    tokens,
    lossChecks: tokens,
  };
}
