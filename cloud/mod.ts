/**
 * The stack: services composed into one program, and its web console.
 *
 * It is one process on one machine, without containers, scheduler or TLS.
 *
 * @example
 * ```ts
 * import { redisService, Stack, webConsole } from "@groundwork/std/cloud";
 * import { assert } from "@std/assert";
 *
 * const dataDir = await Deno.makeTempDir();
 * const stack = new Stack([redisService({ port: 0 }), webConsole({ port: 0 })], { dataDir });
 * await stack.start();
 * assert(stack.health().ok);
 * await stack.stop();
 * await Deno.remove(dataDir, { recursive: true });
 * ```
 *
 * @module
 */
export { Access, type AccessOptions } from "./access.ts";
export * from "./backup.ts";
export * from "./container/containers_service.ts";
export * from "./crawl_service.ts";
export * from "./default_services.ts";
export * from "./file_host.ts";
export * from "./git_service.ts";
export * from "./kv_service.ts";
export * from "./limiter_service.ts";
export { loadServices, type ServiceSettings } from "./load_services.ts";
export * from "./log.ts";
export * from "./metrics.ts";
export * from "./platform/console/platform_service.ts";
export * from "./playground_service.ts";
export { type PortChoice, PortMemory, type PortProblem } from "./ports.ts";
export * from "./prometheus/prometheus_service.ts";
export * from "./search/index_site.ts";
export * from "./search/search_service.ts";
export * from "./sharded/sharded_service.ts";
export * from "./logs/logs_service.ts";
export * from "./broker/broker_service.ts";
export * from "./proxy_service.ts";
export * from "./raft_service.ts";
export * from "./redis_service.ts";
export * from "./rpc_service.ts";
export * from "./service.ts";
export * from "./service_app.ts";
export * from "./sql_service.ts";
export * from "./stack.ts";
export * from "./thread/thread_service.ts";
export * from "./web_console.ts";
