import { resolve } from "node:path";
import { fileURLToPath } from "node:url";
import { Worker } from "node:worker_threads";
import { checkOptions } from "../../_internal/options.ts";
import { CATALOG, serviceNamed } from "../services/catalog.ts";
import type { ServiceDefinition, Settings } from "../stack/definition.ts";
import { type Response, send, unwrap } from "./control.ts";
import { Handle, refuseArguments } from "./_handle.ts";
import type { TestService } from "./test_service.ts";
import { TestServiceError } from "./test_service_error.ts";

/** Options of {@linkcode startPostgres}. */
export interface PostgresOptions {
  /**
   * A folder of numbered SQL files, or a function that migrates the database at the URL that it is
   * given. `reset()` returns to the state after it. By default the database is empty.
   */
  migrations?: string | URL | ((url: string) => unknown);
  /**
   * The name of the database, like `POSTGRES_DB`; by default that of the user. With this or `user`, unknown
   * names are refused. Otherwise an unknown database is created as the first one was after the migrations.
   */
  database?: string;
  /** The name of the superuser, like `POSTGRES_USER`; `postgres` by default. */
  user?: string;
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
  workerData: Settings,
): Promise<Handle> {
  // The runner's flags would load its transpiler and its mocks into the thread.
  const worker = new Worker(testing!.thread(), { workerData, execArgv: [] });
  let hasStarted = false;
  try {
    const response = await new Promise<Response>((resolve, reject) => {
      const fail = (reason: string, cause?: unknown) =>
        reject(new TestServiceError("failed", `Cannot start ${name}: ${reason}`, { cause }));
      worker.once("message", resolve);
      worker.once("exit", () => fail("its thread has ended"));
      worker.on("error", (error: Error) => {
        if (hasStarted) console.error(`The ${name} server for tests has crashed:`, error);
        else fail(error.message, error);
      });
    });
    const server = unwrap(response)!;
    hasStarted = true;
    worker.unref();
    return new Handle(server, () => {
      worker.ref();
      return worker.terminate();
    });
  } catch (error) {
    await worker.terminate();
    throw error;
  }
}

/** Starts a service that tests can start. `owner` is the function that took the options, for errors. */
export async function startService(
  definition: ServiceDefinition,
  options: object = {},
  owner = definition.name,
): Promise<Handle> {
  const known = definition.testing!.options ?? {};
  const rules = Object.fromEntries(Object.entries(known).map(([name, { rule }]) => [name, rule]));
  const setup: Record<string, unknown> = {};
  const preparations: ((url: string) => unknown)[] = [];
  for (const [name, value] of Object.entries(checkOptions(owner, options as Settings, rules))) {
    if (value === undefined) continue;
    if (typeof value === "function") {
      preparations.push(value as (url: string) => unknown);
      setup[name] = true;
    } else if (known[name]!.isPath) {
      setup[name] = resolve(typeof value === "string" ? value : fileURLToPath((value as URL).href));
    } else setup[name] = value;
  }
  const service = await startThread(definition, setup);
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

function startPlain(name: string, owner: string, none: readonly unknown[]): Promise<Handle> {
  refuseArguments(owner, none);
  return startService(serviceNamed(name));
}

/**
 * Starts a PostgreSQL-compatible server in memory, on a free port and a thread of its own. It does not
 * keep the process alive.
 *
 * @throws {TestServiceError} With code `bad_migrations` or `migration_failed` for a folder of
 * migrations. The error of a migration function passes through.
 * @throws {TypeError} For an option that is unknown or of the wrong type.
 */
export function startPostgres(options: PostgresOptions = {}): Promise<TestService> {
  return startService(serviceNamed("postgres"), options, "startPostgres()");
}

/**
 * Starts a Redis-compatible server in memory, on a free port and a thread of its own. It does not keep
 * the process alive.
 */
export async function startRedis(...none: []): Promise<TestService> {
  return await startPlain("redis", "startRedis()", none);
}

/**
 * Starts an etcd-compatible server in memory, on a free port and a thread of its own. It does not keep
 * the process alive.
 */
export async function startEtcd(...none: []): Promise<TestService> {
  return await startPlain("etcd", "startEtcd()", none);
}

/**
 * Starts a Prometheus-compatible server in memory, on a free port and a thread of its own. It takes
 * remote write and text import, scrapes nothing, and does not keep the process alive.
 */
export async function startPrometheus(...none: []): Promise<TestService> {
  return await startPlain("prometheus", "startPrometheus()", none);
}

/**
 * Starts a server for `Deno.openKv(url)` in memory, on a free port and a thread of its own. Its access
 * token is in `env`. It does not keep the process alive.
 */
export async function startDenoKv(...none: []): Promise<TestService> {
  return await startPlain("denokv", "startDenoKv()", none);
}

/**
 * Starts a log server in memory, on a free port and a thread of its own. Shippers take it for Loki or
 * Elasticsearch, and `LogClient` searches it. It does not keep the process alive.
 */
export async function startLogs(...none: []): Promise<TestService> {
  return await startPlain("loki", "startLogs()", none);
}

/**
 * Starts a message broker in memory, on a thread of its own. One free port serves the clients of both
 * RabbitMQ and Kafka. It does not keep the process alive.
 */
export async function startBroker(...none: []): Promise<TestService> {
  return await startPlain("broker", "startBroker()", none);
}

/**
 * Starts an Elasticsearch-compatible server in memory, on a free port and a thread of its own. It does
 * not keep the process alive.
 */
export async function startElasticsearch(...none: []): Promise<TestService> {
  return await startPlain("elasticsearch", "startElasticsearch()", none);
}
