/**
 * The files and folders that release 0.5.0 had elsewhere. The import maps and the upgrading guide are
 * written from this table (`deno task pack --exports`), and tests find an earlier release's files by it.
 */
import { existsSync } from "node:fs";
import { join } from "node:path";

/** The released path, and the current one. A folder ends with a slash, and the first match counts. */
export const MOVED_PATHS: readonly (readonly [released: string, current: string])[] = [
  ["cache/cli.ts", "servers/redis/cache_cli.ts"],
  ["cache/redis/", "servers/redis/"],
  ["kv/alerts/", "servers/alerts/"],
  ["kv/connect/", "servers/kv_connect/"],
  ["kv/logs/", "servers/loki/"],
  ["kv/mail/", "servers/mail/"],
  ["kv/ml/", "cloud/ml/"],
  ["kv/s3/", "servers/s3/"],
  ["kv/search/", "servers/elasticsearch/"],
  ["kv/series/", "servers/series/"],
  ["kv/tsdb/", "servers/prometheus/"],
  ["orm/engine/", "servers/postgres/"],
  ["raft/_log_store.ts", "raft/storage/log_store.ts"],
  ["raft/broker/", "servers/broker_cluster/"],
  ["raft/cli.ts", "servers/etcd/raft_cli.ts"],
  ["raft/etcd/", "servers/etcd/"],
  ["raft/multi/", "servers/multi_raft/"],
  ["raft/sharded/", "servers/denokv/"],
  ["rpc/broker/", "servers/broker/"],
];

function translate(path: string, pairs: typeof MOVED_PATHS): string {
  const pair = pairs.find(([from]) => from.endsWith("/") ? path.startsWith(from) : path === from);
  return pair === undefined ? path : pair[1] + path.slice(pair[0].length);
}

/** Returns the current path of a released file. */
export function currentPathOf(released: string): string {
  return translate(released, MOVED_PATHS);
}

/** Returns the path that a current file had in the release. */
export function releasedPathOf(current: string): string {
  return translate(current, MOVED_PATHS.map(([from, to]) => [to, from]));
}

/** Finds a file, given by its current path, in a checkout of either layout. */
export function fileIn(checkout: string, path: string): string {
  const current = join(checkout, path);
  return existsSync(current) ? current : join(checkout, releasedPathOf(path));
}
