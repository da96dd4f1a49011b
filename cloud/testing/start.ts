import type { BrokerSettings } from "../services/broker/definition.ts";
import { CATALOG, serviceNamed } from "../services/catalog.ts";
import type { ElasticsearchSettings } from "../services/elasticsearch/definition.ts";
import type { S3Settings } from "../services/s3/definition.ts";
import type { ServiceDefinition } from "../stack/definition.ts";
import type { TestService } from "./test_service.ts";
import { installedDriverOf } from "../installed/drivers.ts";
import type { Handle } from "./_handle.ts";
import { type Hosting, launch, type ServiceOptions } from "./_launch.ts";

export type { ServiceOptions };
export { type PostgresOptions, startPostgres } from "./postgres.ts";
export { type RedisOptions, startRedis } from "./redis.ts";

/** Options of {@linkcode startBroker}. */
export interface BrokerOptions extends ServiceOptions, BrokerSettings {}

/** Options of {@linkcode startElasticsearch}. */
export interface ElasticsearchOptions extends ServiceOptions, ElasticsearchSettings {}

/** Options of {@linkcode startS3}. */
export interface S3Options extends ServiceOptions, S3Settings {}

/** Options of {@linkcode startPrometheus} and {@linkcode startLogs}. */
export interface ConfigOptions extends ServiceOptions {
  /** The path of a `prometheus.yml`, or of Loki's configuration file. */
  config?: string | URL;
  /** A version to insist on. Each server has only one, so any other is an error. */
  version?: string | number;
}

/** Options of {@linkcode startEtcd} and {@linkcode startDenoKv}. */
export interface PasswordOptions extends ServiceOptions {
  /** The password of etcd's user `root`, or Deno KV's access token. */
  password?: string;
  /** A version of etcd to insist on. There is only one, so any other is an error. */
  version?: string | number;
}

/** Returns the services that tests can start. */
export function testableServices(): ServiceDefinition[] {
  return CATALOG.filter(({ testing }) => testing !== undefined);
}

/**
 * Returns the service that a name or an alias stands for.
 *
 * @throws {TypeError} If there is none, or tests cannot start it.
 */
export function testableNamed(word: string): ServiceDefinition {
  const testable = testableServices();
  const definition = serviceNamed(word, testable);
  if (definition.testing !== undefined) return definition;
  const names = testable.map(({ name }) => name).join(", ");
  throw new TypeError(
    `${definition.name} runs only in a stack. The services for tests are ${names}.`,
  );
}

/**
 * Starts a service that tests can start.
 *
 * @param owner The function that took the options, for errors.
 */
export function startService(
  definition: ServiceDefinition,
  options: object = {},
  owner = definition.name,
  hosting: Hosting = {},
): Promise<Handle> {
  const installedDriver = installedDriverOf(definition.name);
  return launch(definition, options, owner, { ...hosting, installedDriver });
}

/**
 * Starts an etcd-compatible server in memory, on a free port and a thread of its own. It does not keep
 * the process alive.
 */
export function startEtcd(options: PasswordOptions = {}): Promise<TestService> {
  return startService(serviceNamed("etcd"), options, "startEtcd()");
}

/**
 * Starts a Prometheus-compatible server in memory, on a free port and a thread of its own. It takes
 * remote write and text import, scrapes only what `config` names, and does not keep the process alive.
 */
export function startPrometheus(options: ConfigOptions = {}): Promise<TestService> {
  return startService(serviceNamed("prometheus"), options, "startPrometheus()");
}

/**
 * Starts a server for `Deno.openKv(url)` in memory, on a free port and a thread of its own. Its access
 * token is in `env`. It does not keep the process alive.
 */
export function startDenoKv(options: PasswordOptions = {}): Promise<TestService> {
  return startService(serviceNamed("denokv"), options, "startDenoKv()");
}

/**
 * Starts a log server in memory, on a free port and a thread of its own. Shippers take it for Loki or
 * Elasticsearch, and `LogClient` searches it. It does not keep the process alive.
 */
export function startLogs(options: ConfigOptions = {}): Promise<TestService> {
  return startService(serviceNamed("loki"), options, "startLogs()");
}

/**
 * Starts a message broker in memory, on a thread of its own. One free port serves the clients of both
 * RabbitMQ and Kafka, and RabbitMQ's management API. It does not keep the process alive.
 */
export function startBroker(options: BrokerOptions = {}): Promise<TestService> {
  return startService(serviceNamed("broker"), options, "startBroker()");
}

/**
 * Starts an Elasticsearch-compatible server in memory, on a free port and a thread of its own. It does
 * not keep the process alive.
 */
export function startElasticsearch(options: ElasticsearchOptions = {}): Promise<TestService> {
  return startService(serviceNamed("elasticsearch"), options, "startElasticsearch()");
}

/**
 * Starts an S3-compatible server in memory, on a free port and a thread of its own. Its `env` has the
 * endpoint and the credentials under the names that AWS's SDKs read. It does not keep the process alive.
 */
export function startS3(options: S3Options = {}): Promise<TestService> {
  return startService(serviceNamed("s3"), options, "startS3()");
}
