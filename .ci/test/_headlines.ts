/** The row that stands for each system, and the tables of them that open `docs/reference/benchmarks.md`. */

/** A figure of a benchmark. Without a peer it has no ratio. */
export interface Row {
  group: string;
  unit: string;
  ours: number;
  peer?: string;
  peerValue?: number;
  ratio?: number;
  /** The ratio of the first calls, or of a load's first round. */
  coldRatio?: number | undefined;
}

export interface Headline {
  /** A link to its section. */
  system: string;
  work: string;
  /** The file, and its arguments. */
  command: string;
  group: string;
  peers: readonly string[];
  /** The operations in one iteration of `Deno.bench()`. */
  operations?: number;
}

/** These need no installed program. A peer that is one, such as etcd, takes part if it is there. */
export const MODULES: readonly Headline[] = [
  {
    system: "[parser](#other-libraries)",
    work: "A grammar for JSON",
    command: "bench/parser/toolkit_bench.ts",
    group: "toolkit: a JSON grammar",
    peers: ["chevrotain", "peggy"],
    operations: 1,
  },
  {
    system: "[web](#web)",
    work: "Requests with cookies and validated JSON",
    command: "bench/web/app_bench.ts",
    group: "app: cookies and validated JSON",
    peers: ["hono"],
    operations: 1,
  },
  {
    system: "[kv](#kv)",
    work: "A random write in a batch",
    command: "bench/kv/fill.ts",
    group: "kv: write",
    peers: ["classic-level"],
  },
  {
    system: "[rpc](#rpc)",
    work: "Calls, 1,000 in flight",
    command: "bench/rpc/rpc_bench.ts",
    group: "RPC: 1,000 calls at once",
    peers: ["birpc"],
    operations: 1_000,
  },
  {
    system: "[raft](#raft-and-etcd)",
    work: "Puts, 200 clients",
    command: "bench/raft/raft_bench.ts",
    group: "1000 times put, 200 clients",
    peers: ["etcd"],
    operations: 1_000,
  },
  {
    system: "[cache](#caches-and-lua)",
    work: "Requests to `LruCache`, Zipf",
    command: "bench/cache/cache_bench.ts",
    group: "cache zipf x200000",
    peers: ["lru-cache", "mnemonist LRUMap", "quick-lru"],
    operations: 200_000,
  },
  {
    system: "[orm](#orm)",
    work: "Prepared point selects",
    command: "bench/orm/orm_bench.ts",
    group: "point select by key, prepared, x100",
    peers: ["drizzle-orm"],
    operations: 100,
  },
  {
    system: "[git](#git)",
    work: "`status()` of 3,000 files",
    command: "bench/git/library_bench.ts",
    group: "git library: status",
    peers: ["isomorphic-git", "git"],
    operations: 1,
  },
];

/** These need their peers' programs, and tools such as `wrk`. */
export const SERVERS: readonly Headline[] = [
  {
    system: "[PostgreSQL](#postgresql)",
    work: "A transaction of `pgbench`, 4 clients",
    command: "bench/servers/postgres_bench.ts pgbench",
    group: "pgbench transaction, clients: 4",
    peers: ["PostgreSQL"],
  },
  {
    system: "[Redis](#redis)",
    work: "`SET`, 16 in flight",
    command: "bench/load/redis.ts --pipeline=16 --commands=set",
    group: "redis: set, pipeline 16",
    peers: ["redis-server"],
  },
  {
    system: "[RabbitMQ](#kafka-and-rabbitmq)",
    work: "Confirmed publishes",
    command: "bench/servers/broker_bench.ts",
    group: "broker: confirmed publishes",
    peers: ["RabbitMQ"],
  },
  {
    system: "[Kafka](#kafka-and-rabbitmq)",
    work: "Records from kcat",
    command: "bench/servers/broker_bench.ts",
    group: "broker: kcat's produce",
    peers: [],
  },
  {
    system: "[Elasticsearch](#search)",
    work: "Searches for two words",
    command: "bench/load/elasticsearch.ts",
    group: "search over HTTP, two words",
    peers: ["OpenSearch"],
  },
  {
    system: "[Deno KV](#deno-kv)",
    work: "Puts, 200 clients",
    command: "bench/servers/denokv_bench.ts",
    group: "2000 times put, 200 at once",
    peers: ["etcd"],
    operations: 2_000,
  },
  {
    system: "[Prometheus](#prometheus)",
    work: "Remote write of 5.76 million samples",
    command: "bench/servers/prometheus_bench.ts",
    group: "tsdb remote write",
    peers: ["prometheus"],
  },
  {
    system: "[Loki](#loki)",
    work: "A rare word in a million lines",
    command: "bench/servers/loki_bench.ts",
    group: "logs search for a rare word",
    peers: ["zgrep"],
  },
  {
    system: "[HTTP/1.1](#web)",
    work: "Plain text",
    command: "bench/load/web_http.ts --deno-only",
    group: "HTTP/1.1 plaintext",
    peers: ["Deno.serve"],
  },
  {
    system: "[Proxy](#web)",
    work: "13 bytes",
    command: "bench/load/web_proxy.ts --nginx-only",
    group: "reverse proxy, 13 B",
    peers: ["nginx"],
  },
  {
    system: "[Git](#git)",
    work: "`status` of 100,000 files",
    command: "bench/git/scale.ts",
    group: "git: status",
    peers: ["git"],
  },
  {
    system: "[Containers](#containers)",
    work: "`docker run --rm … true`",
    command: "bench/cloud/container_bench.ts",
    group: "docker run --rm",
    peers: ["dockerd"],
  },
  {
    system: "[Platform](#platform)",
    work: "Deploying 3 replicas",
    command: "bench/cloud/platform_bench.ts swarm",
    group: "3 replicas responding",
    peers: ["Docker Swarm"],
  },
];

function figureOf({ operations }: Headline, { ours, unit }: Row): string {
  const value = operations ? operations * 1e9 / ours : ours;
  const digits = value.toLocaleString("en-US", { maximumSignificantDigits: 3 });
  return `${digits} ${operations ? "a second" : unit.replace(/^.*\/s$/, "a second")}`;
}

/** Returns the cells of a system's line, from the rows that its benchmark has printed. */
export function describeHeadline(headline: Headline, rows: readonly Row[]): string[] {
  const { system, work, group, peers } = headline;
  const measured = rows.filter((row) => row.group === group);
  if (measured.length === 0) return [system, work, "not measured", ""];

  const ratios = peers.map((peer) => {
    const { ratio, coldRatio } = measured.find((row) => row.peer === peer) ?? {};
    const cold = coldRatio === undefined ? "" : ` (cold ${coldRatio.toFixed(2)})`;
    return `${peer} ${ratio?.toFixed(2) ?? "not measured"}${cold}`;
  });
  return [system, work, figureOf(headline, measured[0]!), ratios.join(", ")];
}
