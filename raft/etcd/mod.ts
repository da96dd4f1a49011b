/**
 * A replicated key-value store with etcd's API: `etcdctl` and etcd's clients work with it.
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
  type EtcdOptions,
  type ExternalAuth,
} from "./member_options.ts";
export * from "./restore.ts";
export * from "./server.ts";
