import { checkOptions, type Rule } from "../../_internal/options.ts";
import { installedDriverOf } from "../installed/drivers.ts";
import type { BrokerSettings } from "../services/broker/definition.ts";
import { CATALOG, serviceNamed } from "../services/catalog.ts";
import type { ElasticsearchSettings } from "../services/elasticsearch/definition.ts";
import type { PostgresSettings } from "../services/postgres/definition.ts";
import type { RedisSettings } from "../services/redis/definition.ts";
import type { S3Settings } from "../services/s3/definition.ts";
import type { ServiceDefinition, Settings } from "../stack/definition.ts";
import { resolveSettings } from "../stack/resolve_settings.ts";
import { type Descriptor, send } from "../drivers/control.ts";
import { wantsInstalled } from "../drivers/installed.ts";
import { ServerThread } from "../drivers/server_thread.ts";
import { Handle } from "./_handle.ts";
import type { TestService } from "./test_service.ts";
import { TestServiceError } from "../drivers/test_service_error.ts";

/** Whether a bundler has merged this module into another file. */
const IS_BUNDLED = !/\/testing\/start\.[jt]s(?:[?#]|$)/.test(import.meta.url);

/** The options of every service. */
export interface ServiceOptions {
  /**
   * Prepares the server at the URL that it is given, after all other options have had their effect. `reset()`
   * returns to the state after it. If it fails, the server is stopped and its error passes through.
   */
  prepare?: (url: string) => unknown;
  /** A port that must be free, for tests that expect one. By default any free one, as for every fork. */
  port?: number;
}

/**
 * Options of {@linkcode startPostgres}. With `user`, `password`, `database` or `databases`, names and passwords
 * are checked as PostgreSQL checks them. Otherwise any password is accepted, and an unknown database is created
 * as the first one was after the migrations.
 */
export interface PostgresOptions extends ServiceOptions, PostgresSettings {
  /**
   * A folder of numbered SQL files, or a function that migrates the database at the URL that it is
   * given. `reset()` returns to the state after it. By default the database is empty.
   */
  migrations?: string | URL | ((url: string) => unknown);
}

/** Options of {@linkcode startRedis}. */
export interface RedisOptions extends ServiceOptions, RedisSettings {}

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

async function startThread(
  { name, testing }: ServiceDefinition,
  settings: Settings,
  { predecessor, installed }: Hosting,
): Promise<Handle> {
  if (IS_BUNDLED) {
    throw new TestServiceError(
      "failed",
      `Cannot start ${name} from a bundle, which lacks the files of its thread. ` +
        "Mark @groundwork/std as external in your bundler, and keep it installed.",
    );
  }

  const driver = (installed ? installedDriverOf(name)! : testing!.driver()).href;
  const thread = new ServerThread({
    name,
    driver,
    settings: { ...settings, ...installed && { installed } },
    first: { predecessor },
  });
  try {
    return new Handle((await thread.call("started"))!, () => thread.end());
  } catch (error) {
    await thread.end();
    throw error;
  }
}

/** The additions of a host to the options of a server. */
export interface Hosting {
  /** A stopped server whose ports and token it takes over. */
  readonly predecessor?: Descriptor | undefined;
  /** The settings that have no flag, such as those of TLS. */
  readonly settings?: Settings;
  /** Present if an installed program is to run: the setting `installed` of its driver. */
  readonly installed?: Settings | undefined;
}

/** Under `run --real`, a server that a test starts is an installed program too. */
function inheritedHosting(): Hosting {
  return wantsInstalled() ? { installed: {} } : {};
}

/**
 * Starts a service that tests can start.
 *
 * @param owner The function that took the options, for errors.
 */
export async function startService(
  definition: ServiceDefinition,
  options: object = {},
  owner = definition.name,
  hosting: Hosting = {},
): Promise<Handle> {
  const rules: Record<string, Rule> = {};
  for (const [name, { rule, flag }] of Object.entries(definition.settings ?? {})) {
    if (flag !== undefined) rules[name] = rule;
  }
  rules["prepare"] = "function";
  rules["port"] = "port";
  const settings = checkOptions(owner, resolveSettings(definition, options as Settings), rules);
  const setup: Record<string, unknown> = { ...hosting.settings };
  const preparations: ((url: string) => unknown)[] = [];
  for (const name of Object.keys(rules)) {
    const value = settings[name];
    if (typeof value === "function") preparations.push(value as (url: string) => unknown);
    if (value !== undefined) setup[name] = typeof value === "function" || value;
  }

  const service = await startThread(definition, setup, hosting);
  if (preparations.length === 0) return service;
  try {
    for (const prepare of preparations) await prepare(service.url);
    await send(Handle.descriptorOf(service), { name: "keepAsBaseline" });
    return service;
  } catch (error) {
    await service.stop();
    throw error;
  }
}

/**
 * Starts a PostgreSQL-compatible server in memory, on a free port and a thread of its own. It does not
 * keep the process alive, and takes any number of connections unless `settings` has `max_connections`.
 * Under `groundwork run --real` or `GROUNDWORK_REAL=1`, it starts the installed PostgreSQL instead.
 *
 * @throws {TestServiceError} With code `bad_migrations` or `migration_failed` for a folder of
 * migrations, and the latter for an init script. The error of a migration function passes through.
 * @throws {TypeError} For an option that is unknown or of the wrong type.
 */
export async function startPostgres(options: PostgresOptions = {}): Promise<TestService> {
  const hosting = { ...inheritedHosting(), settings: { takesAnyNumber: true } };
  return await startService(serviceNamed("postgres"), options, "startPostgres()", hosting);
}

/**
 * Starts a Redis-compatible server in memory, on a free port and a thread of its own. It does not keep
 * the process alive. Under `groundwork run --real` or `GROUNDWORK_REAL=1`, it starts the installed Redis instead.
 */
export async function startRedis(options: RedisOptions = {}): Promise<TestService> {
  return await startService(serviceNamed("redis"), options, "startRedis()", inheritedHosting());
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
