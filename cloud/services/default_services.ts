import { checkOptions, numeric } from "../../_internal/options.ts";
import { brokerService } from "./broker/service.ts";
import { containersService } from "./containers/service.ts";
import { crawlService } from "./crawl/service.ts";
import { fileHost } from "./files/service.ts";
import { gitService } from "./git/service.ts";
import { kvService } from "./kv/service.ts";
import { limiterService } from "./limiter/service.ts";
import { logsService } from "./loki/service.ts";
import { ormService } from "./sqlite/service.ts";
import { platformService } from "./platform/service.ts";
import { playgroundService } from "./playground/service.ts";
import { prometheusService } from "./prometheus/service.ts";
import { proxyService } from "./proxy/service.ts";
import { raftService } from "./etcd/service.ts";
import { redisService } from "./redis/service.ts";
import { rpcService } from "./grpc/service.ts";
import { searchService } from "./elasticsearch/service.ts";
import type { Service } from "../stack/service.ts";
import { shardedService } from "./denokv/service.ts";
import { sqlService } from "./postgres/service.ts";
import { webConsole } from "./console/service.ts";

/** Ports of {@linkcode defaultServices}; each that is left out has a default that may move. */
export interface DefaultServicesOptions {
  /** Port of the console. */
  port?: number | undefined;
  /** Port of the file host. */
  filesPort?: number | undefined;
  /** Port of the Redis server. */
  redisPort?: number | undefined;
  /** Port of gRPC and the registry; where another port is 0 and this is left out, any. */
  grpcPort?: number | undefined;
  /** Port of etcd's API; where another port is 0 and this is left out, any. */
  etcdPort?: number | undefined;
  /** Port of the SQL engine; where another port is 0 and this is left out, any. */
  sqlPort?: number | undefined;
  /** Port of Prometheus; where another port is 0 and this is left out, any. */
  prometheusPort?: number | undefined;
  /** Port of the search service; where another port is 0 and this is left out, any. */
  searchPort?: number | undefined;
  /** Port of the log server; where another port is 0 and this is left out, any. */
  logsPort?: number | undefined;
  /** Port for `Deno.openKv()`; 4512 or the next free one unless given. */
  denokvPort?: number | undefined;
  /** The broker's port for AMQP; where another port is 0 and this is left out, any. */
  amqpPort?: number | undefined;
  /** The broker's port for Kafka; where that for AMQP is any and this is left out, any. */
  kafkaPort?: number | undefined;
}

/**
 * The services of a plain `start`, with sample data and all in the calling thread, in the order in which
 * they start. {@linkcode loadServices} loads only some, and gives the busy ones threads.
 */
export function defaultServices(options: DefaultServicesOptions = {}): Service[] {
  const rule = numeric("port");
  options = checkOptions("defaultServices()", options, {
    port: rule,
    filesPort: rule,
    redisPort: rule,
    grpcPort: rule,
    etcdPort: rule,
    sqlPort: rule,
    prometheusPort: rule,
    searchPort: rule,
    logsPort: rule,
    denokvPort: rule,
    amqpPort: rule,
    kafkaPort: rule,
  });
  const { port, filesPort, redisPort } = options;
  const isAnywhere = port === 0 || filesPort === 0 || redisPort === 0;
  const grpcPort = options.grpcPort ?? (isAnywhere ? 0 : undefined);
  const etcdPort = options.etcdPort ?? (isAnywhere ? 0 : undefined);
  const sqlPort = options.sqlPort ?? (isAnywhere ? 0 : undefined);
  const prometheusPort = options.prometheusPort ?? (isAnywhere ? 0 : undefined);
  const denokvPort = options.denokvPort ?? (isAnywhere ? 0 : undefined);
  const logsPort = options.logsPort ?? (isAnywhere ? 0 : undefined);
  const searchPort = options.searchPort ?? (isAnywhere ? 0 : undefined);
  const { amqpPort = isAnywhere ? 0 : undefined, kafkaPort } = options;
  return [
    fileHost(filesPort === undefined ? {} : { port: filesPort }),
    redisService(redisPort === undefined ? {} : { port: redisPort }),
    kvService(),
    ormService(),
    sqlService(sqlPort === undefined ? {} : { port: sqlPort }),
    gitService(),
    proxyService(),
    rpcService(grpcPort === undefined ? {} : { port: grpcPort }),
    raftService(etcdPort === undefined ? {} : { port: etcdPort }),
    shardedService(denokvPort === undefined ? {} : { port: denokvPort }),
    prometheusService(prometheusPort === undefined ? {} : { port: prometheusPort }),
    logsService(logsPort === undefined ? {} : { port: logsPort }),
    searchService(searchPort === undefined ? {} : { port: searchPort }),
    brokerService({
      ...amqpPort !== undefined && { port: amqpPort },
      ...kafkaPort !== undefined && { kafkaPort },
    }),
    containersService(),
    platformService(),
    limiterService(),
    crawlService(),
    playgroundService(),
    webConsole(port === undefined ? {} : { port }),
  ];
}
