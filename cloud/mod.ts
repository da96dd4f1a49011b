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
export { Access, type AccessOptions } from "./stack/access.ts";
export * from "./stack/backup.ts";
export * from "./services/containers/service.ts";
export * from "./services/crawl/service.ts";
export * from "./services/default_services.ts";
export * from "./services/files/service.ts";
export * from "./services/git/service.ts";
export * from "./services/kv/service.ts";
export * from "./services/limiter/service.ts";
export { loadServices, type ServiceSettings } from "./stack/load_services.ts";
export * from "./stack/log.ts";
export * from "./stack/metrics.ts";
export * from "./services/platform/service.ts";
export * from "./services/playground/service.ts";
export { type PortChoice, PortMemory, type PortProblem } from "./stack/ports.ts";
export * from "./services/prometheus/service.ts";
export * from "./services/elasticsearch/index_site.ts";
export * from "./services/elasticsearch/service.ts";
export * from "./services/denokv/service.ts";
export * from "./services/loki/service.ts";
export * from "./services/broker/service.ts";
export * from "./services/proxy/service.ts";
export * from "./services/etcd/service.ts";
export * from "./services/redis/service.ts";
export * from "./services/grpc/service.ts";
export * from "./stack/service.ts";
export * from "./stack/service_app.ts";
export * from "./services/postgres/service.ts";
export * from "./stack/stack.ts";
export * from "./stack/thread/thread_service.ts";
export * from "./services/console/service.ts";
