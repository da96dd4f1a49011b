/**
 * A replicated key-value store with etcd's API: `etcdctl` and etcd's clients work with it.
 *
 * {@linkcode EtcdServer} is a member with its ports, {@linkcode EtcdMember} one without, and
 * {@linkcode LocalCluster} three in one process. Left out: the v2 API, the proxies, and clusters mixed with etcd.
 *
 * @example
 * ```ts
 * import { EtcdServer } from "@groundwork/std/raft/etcd";
 * import { assertEquals } from "@std/assert";
 *
 * await using server = await EtcdServer.start({ port: 0 });
 * const response = await fetch(`http://127.0.0.1:${server.port}/health`);
 * assertEquals(await response.json(), { health: "true" });
 * ```
 *
 * @module
 */
export * from "./bootstrap.ts";
export * from "./local_cluster.ts";
export * from "./member.ts";
export {
  DEFAULT_ETCD_LIMITS,
  type EtcdAuthOptions,
  type EtcdLimits,
  type EtcdMemberOptions,
  type EtcdOptions,
  type ExternalAuth,
} from "./member_options.ts";
export * from "./repair.ts";
export * from "./restore.ts";
export * from "./server.ts";
