import { createHash } from "node:crypto";
import { checkOptions } from "../../_internal/options.ts";
import type { RedisReply } from "./reply.ts";
import { SCRIPT_RULES } from "./_option_rules.ts";

/** Options of {@linkcode defineScript}. */
export interface RedisScriptOptions<T> {
  /** Whether it only reads, so that it can run on replicas (Redis 7). Default false. */
  readOnly?: boolean;
  /** Makes the value of the reply. Default: the reply as it is. */
  decode?: (reply: RedisReply) => T;
}

/** A script that is sent by its hash. */
export interface RedisScript<T = RedisReply> {
  /** Its text. */
  readonly source: string;
  /** The hash that the server knows it by. */
  readonly sha1: string;
  /** Whether it only reads. */
  readonly readOnly: boolean;
  /** Makes the value of the reply. */
  readonly decode: ((reply: RedisReply) => T) | undefined;
}

/**
 * Defines a script in Lua, to be run by {@linkcode RedisCommands.eval}: its hash is sent, and its text only to a
 * server that does not know it.
 *
 * @example A lock that only its owner can release
 * ```ts
 * import { RedisServer } from "@groundwork/std/servers/redis";
 * import { defineScript, RedisClient } from "@groundwork/std/cache/redis_client";
 * import { assertEquals } from "@std/assert";
 *
 * const unlock = defineScript(
 *   `if redis.call("GET", KEYS[1]) == ARGV[1] then return redis.call("DEL", KEYS[1]) end return 0`,
 *   { decode: (reply) => reply === 1 },
 * );
 *
 * await using server = await RedisServer.start({ port: 0 });
 * await using redis = await RedisClient.connect({ port: server.port });
 * await redis.set("lock", "me", { only: "nx", px: 10_000 });
 * assertEquals(await redis.eval(unlock, ["lock"], ["somebody"]), false);
 * assertEquals(await redis.eval(unlock, ["lock"], ["me"]), true);
 * ```
 *
 * @param source The text.
 * @param options What it does, and what its reply means.
 */
export function defineScript<T = RedisReply>(
  source: string,
  options: RedisScriptOptions<T> = {},
): RedisScript<T> {
  options = checkOptions("defineScript()", options, SCRIPT_RULES);
  return {
    source,
    sha1: createHash("sha1").update(source).digest("hex"),
    readOnly: options.readOnly ?? false,
    decode: options.decode,
  };
}
