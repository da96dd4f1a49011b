import { checkOptions } from "../../_internal/options.ts";
import { portsOf } from "../stack/defined_service.ts";
import type { Settings } from "../stack/definition.ts";
import type { Service } from "../stack/service.ts";
import { CATALOG } from "./catalog.ts";
import * as factories from "./mod.ts";

/** If one of these options is 0, so are all others that are left out, but for these. */
const LEADING = ["port", "filesPort", "redisPort"];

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
  postgresPort?: number | undefined;
  /** Port of Prometheus; where another port is 0 and this is left out, any. */
  prometheusPort?: number | undefined;
  /** Port of the search service; where another port is 0 and this is left out, any. */
  elasticsearchPort?: number | undefined;
  /** Port of the log server; where another port is 0 and this is left out, any. */
  lokiPort?: number | undefined;
  /** Port for `Deno.openKv()`; 4512 or the next free one unless given. */
  denokvPort?: number | undefined;
  /** The broker's port for AMQP; where another port is 0 and this is left out, any. */
  rabbitmqPort?: number | undefined;
  /** The broker's port for Kafka; where that for AMQP is any and this is left out, any. */
  kafkaPort?: number | undefined;
  /** The broker's port for RabbitMQ's management API, likewise. */
  managementPort?: number | undefined;
  /** The mail catcher's port for SMTP; where another port is 0 and this is left out, any. */
  mailPort?: number | undefined;
  /** The port of its inbox; where that for SMTP is any and this is left out, any. */
  inboxPort?: number | undefined;
  /** Port of S3; where another port is 0 and this is left out, any. */
  s3Port?: number | undefined;
}

/**
 * The services of a plain `start`, with sample data and all in the calling thread, in the order in which
 * they start. {@linkcode loadServices} loads only some, and gives the busy ones threads.
 */
export function defaultServices(options: DefaultServicesOptions = {}): Service[] {
  const optionOf = (field: string): string => field === "consolePort" ? "port" : field;
  const names = CATALOG.flatMap(portsOf).map(({ field }) => optionOf(field));
  const rules = Object.fromEntries(names.map((name) => [name, "port"] as const));
  const ports = checkOptions("defaultServices()", options as Settings, rules);
  const otherwise = LEADING.some((name) => ports[name] === 0) ? 0 : undefined;
  return CATALOG.flatMap((definition) => {
    const settings = portsOf(definition).map(({ field, setting }) => {
      const follows = setting === "port" && !LEADING.includes(optionOf(field));
      return [setting, ports[optionOf(field)] ?? (follows ? otherwise : undefined)];
    });
    const create = Reflect.get(factories, definition.factory);
    return create?.(settings.length > 0 ? Object.fromEntries(settings) : undefined) ?? [];
  });
}
