/**
 * Redis for tests, without the other servers. `@groundwork/std/testing` exports the same function.
 *
 * @example
 * ```ts
 * import { RedisClient } from "@groundwork/std/cache/redis_client";
 * import { startRedis } from "@groundwork/std/testing/redis";
 * import { assertEquals } from "@std/assert";
 *
 * await using server = await startRedis();
 * await using redis = await RedisClient.connect(server.url);
 * assertEquals(await redis.command("INCR", "visits"), 1);
 * ```
 *
 * @module
 */
import { REDIS, type RedisSettings } from "../services/redis/definition.ts";
import { inheritedHosting, launch, type ServiceOptions } from "./_launch.ts";
import type { TestService } from "./test_service.ts";

export { TestServiceError, type TestServiceErrorCode } from "../drivers/test_service_error.ts";

// Types that the signatures below name.
export { CodedError, type ErrorKind } from "../../_internal/coded_error.ts";
export type { RestartOptions } from "./test_service.ts";
export type { RedisSettings, ServiceOptions, TestService };

/** Options of {@linkcode startRedis}. */
export interface RedisOptions extends ServiceOptions, RedisSettings {}

/**
 * Starts a Redis-compatible server in memory, on a free port and a thread of its own. It does not keep
 * the process alive. Under `groundwork run --real` or `GROUNDWORK_REAL=1`, it starts the installed Redis instead.
 */
export async function startRedis(options: RedisOptions = {}): Promise<TestService> {
  const hosting = inheritedHosting(new URL("../installed/redis_driver.ts", import.meta.url));
  return await launch(REDIS, options, "startRedis()", hosting);
}
