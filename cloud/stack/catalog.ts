/**
 * The services that `start` knows, without their code. A new service joins by one entry in
 * {@linkcode CATALOG}; with `thread.firstUse` it costs nothing until it is used.
 */
import { INVENTORY_FILE } from "../../_internal/disk/inventory.ts";
import { authorityOf, isAnyAddress } from "../../_internal/net/address.ts";
import { reachableAddress } from "./reachable_address.ts";
import type { ServiceSettings } from "./load_services.ts";
import type { PortChoice } from "./ports.ts";
import type { Endpoint, ServiceContext } from "./service.ts";
import type { FirstUse, ServiceOutline } from "./thread/thread_service.ts";

/** A service that `start` can run. */
export interface CatalogEntry {
  /** Its name in routes, JSON and the data folder. */
  readonly name: string;
  /** Its name on the command line and in the configuration file, where `name` works too. */
  readonly word: string;
  /** A URL, since Deno reads all that a literal `import()` leads to before the program starts. */
  readonly module: URL;
  /** The exported function that takes its settings and returns it. */
  readonly factory: string;
  /** The option that sets its port. A service without one is reached through the console. */
  readonly portOption?: string;
  /** The settings that it takes beside `port`. */
  readonly settings?: readonly (
    | "databases"
    | "init"
    | "samples"
    | "config"
    | "retentionDays"
    | "retentionBytes"
    | "scrapeStack"
    | "shipStack"
    | "kafkaPort"
  )[];
  /** Runs it in a thread of its own, unless it is the only service. */
  readonly thread?: {
    readonly outline: ServiceOutline;
    readonly firstUse?: {
      /** For a service with a `portOption`. */
      readonly defaultPort?: number;
      secondPort?(settings: ServiceSettings): PortChoice;
    } & Pick<FirstUse, "endpoints" | "hasWork">;
  };
}

export const REDIS = {
  name: "redis",
  title: "Redis",
  description: "A Redis-compatible server, kept in an append-only file.",
  memoryShare: 3,
  keepsData: true,
  page: {
    path: "/redis",
    title: "Redis",
    icon: "M12 3 21 7.500 12 12 3 7.500zM3 12l9 4.500L21 12M3 16.500 12 21l9-4.500",
  },
} as const satisfies ServiceOutline;

export const POSTGRES = {
  name: "sql",
  title: "PostgreSQL",
  description: "A PostgreSQL-compatible database, with a page for plans and locks.",
  memoryShare: 1,
  keepsData: true,
  page: { path: "/sql", title: "PostgreSQL", icon: "M4 5h16v14H4zM4 10h16M10 10v9" },
} as const satisfies ServiceOutline;

export const GIT = {
  name: "git",
  title: "Git",
  description: "Git repositories over HTTP; a push makes a new one.",
  keepsData: true,
  page: {
    path: "/git",
    title: "Git",
    servesClients: true,
    icon:
      "M7 7.500v9M7 7.500a2 2 0 1 0 0-4 2 2 0 0 0 0 4zM7 20.500a2 2 0 1 0 0-4 2 2 0 0 0 0 4zM17 10a2 2 0 1 0 0-4 2 2 0 0 0 0 4zM17 10c0 4-10 2.500-10 6.500",
  },
} as const satisfies ServiceOutline;

export const ETCD = {
  name: "raft",
  title: "etcd",
  description: "A replicated key-value store on three nodes, with etcd's API.",
  memoryShare: 1,
  keepsData: true,
  page: {
    path: "/raft",
    title: "etcd",
    icon:
      "M9.500 6a2.500 2.500 0 1 0 5 0a2.500 2.500 0 1 0-5 0M3 18a2.500 2.500 0 1 0 5 0a2.500 2.500 0 1 0-5 0M16 18a2.500 2.500 0 1 0 5 0a2.500 2.500 0 1 0-5 0M10.700 8.400l-4 7.200M13.300 8.400l4 7.200M8 18h8",
  },
} as const satisfies ServiceOutline;

export const PROMETHEUS = {
  name: "prometheus",
  title: "Prometheus",
  description: "A time-series database with PromQL, which holds the stack's own metrics.",
  memoryShare: 1,
  keepsData: true,
  page: { path: "/prometheus", title: "Prometheus", icon: "M4 4v16h16M7 15l4-5 3 3 6-7" },
} as const satisfies ServiceOutline;

export const LOGS = {
  name: "logs",
  title: "Logs",
  description: "Search and tail over the logs of the stack and of your servers.",
  keepsData: true,
  page: { path: "/logs", title: "Logs", icon: "M4 6h2M9 6h11M4 12h2M9 12h8M4 18h2M9 18h10" },
} as const satisfies ServiceOutline;

export const SEARCH = {
  name: "search",
  title: "Search",
  description: "Full-text search for Elasticsearch's clients, and a page that searches the manual.",
  keepsData: true,
  page: {
    path: "/search",
    title: "Search",
    icon: "M11 18a7 7 0 1 0 0-14 7 7 0 0 0 0 14zM16 16l5 5",
  },
} as const satisfies ServiceOutline;
export const SEARCH_PORT = 9_200;

export const SHARDED = {
  name: "sharded",
  title: "Deno KV",
  description: "A sharded key-value store on four nodes, for Deno.openKv().",
  keepsData: true,
  page: {
    path: "/sharded",
    title: "Deno KV",
    icon: "M4 5h16v14H4zM9.300 5v14M14.700 5v14M4 12h16",
  },
} as const satisfies ServiceOutline;
export const SHARDED_PORT = 4_512;

export const BROKER = {
  name: "broker",
  title: "Broker",
  description: "Queues and topics for the clients of RabbitMQ and Kafka.",
  keepsData: true,
  page: { path: "/broker", title: "Broker", icon: "M3 7h18v10H3zM8 7v10M13 7v10M17 12h4" },
} as const satisfies ServiceOutline;
export const AMQP_PORT = 5_672;
const KAFKA_PORT = 9_092;
/** The broker's user in a stack with a password. */
export const BROKER_USER = "admin";

export const CRAWLER = {
  name: "crawl",
  title: "Crawler",
  description: "Crawls a site, finds broken links and extracts values.",
  isDemo: true,
  page: {
    path: "/crawl",
    title: "Crawl",
    icon: "M9 3h6v5H9zM3 16h6v5H3zM15 16h6v5h-6zM12 8v4M6 16v-4h12v4",
  },
} as const satisfies ServiceOutline;

export const PLAYGROUND = {
  name: "playground",
  title: "Playground",
  description: "JSON and the Monkey language, to try in the browser.",
  isDemo: true,
  page: {
    path: "/playground",
    title: "Playground",
    icon: "M5 4.500v15l14-7.500z",
  },
} as const satisfies ServiceOutline;

/** Returns the Git host's endpoint, which is known once the console listens. */
export function gitEndpoints({ services }: ServiceContext): Endpoint[] {
  const console = services.find((service) => service.page?.path === "/")?.endpoints[0];
  if (console === undefined) return [];
  const url = `${console.url}git/`;
  return [{
    label: "Git over HTTP",
    url,
    command: `git push ${url}project.git HEAD`,
    hint: "a push makes a new repository",
  }];
}

/** Returns a service's URL, on the console's host if it listens on all addresses. */
function httpUrl({ hostname, services }: ServiceContext, port: number): string {
  const console = services.find((service) => service.page?.path === "/")?.endpoints[0];
  return isAnyAddress(hostname)
    ? `http://${console ? new URL(console.url).hostname : "127.0.0.1"}:${port}`
    : `http://${authorityOf(hostname, port)}`;
}

/** The access token of Deno KV in a stack without a password: the protocol needs one. */
export const OPEN_TOKEN = "groundwork";

/** Returns the sharded store's endpoint. */
export function shardedEndpoints(context: ServiceContext, port = SHARDED_PORT): Endpoint[] {
  const token = context.access?.password === undefined ? `"${OPEN_TOKEN}"` : "the password";
  return [{
    label: "Deno KV",
    url: httpUrl(context, port),
    hint: `Deno.openKv(); the token is ${token}`,
  }];
}

/** Returns the search service's endpoint. */
export function searchEndpoints(context: ServiceContext, port = SEARCH_PORT): Endpoint[] {
  const [url, { access }] = [httpUrl(context, port), context];
  const command = `curl ${access?.password === undefined ? "" : "-u admin "}${url}/_cat/indices`;
  return [{ label: "Elasticsearch", url, command, hint: "any client" }];
}

/** Returns the choice of the broker's port for Kafka, which is any if that for AMQP is. */
export function kafkaPortOf({ port, kafkaPort }: ServiceSettings): PortChoice {
  const asked = kafkaPort ?? (port === 0 ? 0 : undefined);
  return { name: "kafka", port: asked, defaultPort: KAFKA_PORT, option: "--kafka-port" };
}

/** Returns the broker's endpoints. */
export function brokerEndpoints(
  { hostname, access }: ServiceContext,
  port = AMQP_PORT,
  kafkaPort = KAFKA_PORT,
): Endpoint[] {
  const user = access?.password ? `${BROKER_USER}@` : "";
  const at = (port: number) => user + authorityOf(reachableAddress(hostname), port);
  return [
    { label: "AMQP", url: `amqp://${at(port)}`, hint: "RabbitMQ's clients" },
    { label: "Kafka", url: `kafka://${at(kafkaPort)}`, hint: "Kafka's clients" },
  ];
}

/** Whether the broker has logs, whose messages expire also while no client is connected. */
function brokerHasLogs({ dataDir }: ServiceContext): boolean {
  try {
    const entries = [...Deno.readDirSync(`${dataDir}/${BROKER.name}`)];
    return entries.some(({ name }) => name !== "LOCK" && name !== INVENTORY_FILE);
  } catch (error) {
    // The broker reports any other problem with its folder.
    return !(error instanceof Deno.errors.NotFound);
  }
}

/** In the order in which they start: the console comes last, so that it shows the others running. */
export const CATALOG: readonly CatalogEntry[] = [
  {
    name: "files",
    word: "files",
    module: new URL("../services/files/service.ts", import.meta.url),
    factory: "fileHost",
    portOption: "files-port",
  },
  {
    name: "redis",
    word: "redis",
    module: new URL("../services/redis/service.ts", import.meta.url),
    factory: "redisService",
    portOption: "redis-port",
    settings: ["init"],
    thread: { outline: REDIS },
  },
  {
    name: "kv",
    word: "kv",
    module: new URL("../services/kv/service.ts", import.meta.url),
    factory: "kvService",
    settings: ["samples"],
  },
  {
    name: "orm",
    word: "sqlite",
    module: new URL("../services/sqlite/service.ts", import.meta.url),
    factory: "ormService",
    settings: ["init", "samples"],
  },
  {
    name: "sql",
    word: "postgres",
    module: new URL("../services/postgres/service.ts", import.meta.url),
    factory: "sqlService",
    portOption: "sql-port",
    settings: ["databases", "init"],
    thread: { outline: POSTGRES },
  },
  {
    name: "git",
    word: "git",
    module: new URL("../services/git/service.ts", import.meta.url),
    factory: "gitService",
    thread: { outline: GIT, firstUse: { endpoints: gitEndpoints } },
  },
  {
    name: "proxy",
    word: "proxy",
    module: new URL("../services/proxy/service.ts", import.meta.url),
    factory: "proxyService",
  },
  {
    name: "rpc",
    word: "grpc",
    module: new URL("../services/grpc/service.ts", import.meta.url),
    factory: "rpcService",
    portOption: "grpc-port",
  },
  {
    name: "raft",
    word: "etcd",
    module: new URL("../services/etcd/service.ts", import.meta.url),
    factory: "raftService",
    portOption: "etcd-port",
    thread: { outline: ETCD },
  },
  {
    name: "sharded",
    word: "denokv",
    module: new URL("../services/denokv/service.ts", import.meta.url),
    factory: "shardedService",
    portOption: "denokv-port",
    thread: {
      outline: SHARDED,
      firstUse: { defaultPort: SHARDED_PORT, endpoints: shardedEndpoints },
    },
  },
  {
    name: "prometheus",
    word: "prometheus",
    module: new URL("../services/prometheus/service.ts", import.meta.url),
    factory: "prometheusService",
    portOption: "prometheus-port",
    settings: ["config", "retentionDays", "scrapeStack"],
    thread: { outline: PROMETHEUS },
  },
  {
    name: "logs",
    word: "logs",
    module: new URL("../services/loki/service.ts", import.meta.url),
    factory: "logsService",
    portOption: "logs-port",
    settings: ["retentionDays", "retentionBytes", "shipStack"],
    thread: { outline: LOGS },
  },
  {
    name: "search",
    word: "search",
    module: new URL("../services/elasticsearch/service.ts", import.meta.url),
    factory: "searchService",
    portOption: "search-port",
    thread: { outline: SEARCH, firstUse: { defaultPort: SEARCH_PORT, endpoints: searchEndpoints } },
  },
  {
    name: "broker",
    word: "broker",
    module: new URL("../services/broker/service.ts", import.meta.url),
    factory: "brokerService",
    portOption: "amqp-port",
    settings: ["kafkaPort"],
    thread: {
      outline: BROKER,
      firstUse: {
        defaultPort: AMQP_PORT,
        secondPort: kafkaPortOf,
        endpoints: brokerEndpoints,
        hasWork: brokerHasLogs,
      },
    },
  },
  {
    name: "containers",
    word: "containers",
    module: new URL("../services/containers/service.ts", import.meta.url),
    factory: "containersService",
  },
  {
    name: "platform",
    word: "platform",
    module: new URL("../services/platform/service.ts", import.meta.url),
    factory: "platformService",
  },
  {
    name: "limiter",
    word: "limiter",
    module: new URL("../services/limiter/service.ts", import.meta.url),
    factory: "limiterService",
  },
  {
    name: "crawl",
    word: "crawl",
    module: new URL("../services/crawl/service.ts", import.meta.url),
    factory: "crawlService",
    thread: { outline: CRAWLER, firstUse: {} },
  },
  {
    name: "playground",
    word: "playground",
    module: new URL("../services/playground/service.ts", import.meta.url),
    factory: "playgroundService",
    thread: { outline: PLAYGROUND, firstUse: {} },
  },
  {
    name: "console",
    word: "console",
    module: new URL("../services/console/service.ts", import.meta.url),
    factory: "webConsole",
    portOption: "port",
  },
];

/** Returns the entry that a word or a name stands for. */
export function findEntry(word: string): CatalogEntry | undefined {
  return CATALOG.find((entry) => entry.word === word || entry.name === word);
}
