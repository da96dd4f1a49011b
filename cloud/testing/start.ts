import { resolve } from "node:path";
import { fileURLToPath } from "node:url";
import { Worker } from "node:worker_threads";
import { checkOptions, type CustomRule } from "../../_internal/options.ts";
import { type PostgresSetup, type Response, send, unwrap } from "./control.ts";
import { Handle, refuseArguments } from "./_handle.ts";
import type { ServiceName, TestService } from "./test_service.ts";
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

const MAX_NAME_BYTES = 63;
const NAME: CustomRule = {
  expected: `a name of 1 to ${MAX_NAME_BYTES} bytes`,
  test: (value) =>
    typeof value === "string" && value !== "" &&
    new TextEncoder().encode(value).length <= MAX_NAME_BYTES,
};

const MIGRATIONS: CustomRule = {
  expected: "the path or file URL of a folder, or a function",
  test: (value) =>
    typeof value === "function" || (typeof value === "string" && value !== "") ||
    (value as URL).protocol === "file:",
};

/** A file for each server, so that a thread loads no other. */
const THREADS: Readonly<Record<ServiceName, () => URL>> = {
  postgres: () => new URL("../services/postgres/testing_thread.ts", import.meta.url),
  redis: () => new URL("../services/redis/testing_thread.ts", import.meta.url),
  etcd: () => new URL("../services/etcd/testing_thread.ts", import.meta.url),
  prometheus: () => new URL("../services/prometheus/testing_thread.ts", import.meta.url),
  elasticsearch: () => new URL("../services/elasticsearch/testing_thread.ts", import.meta.url),
  denokv: () => new URL("../services/denokv/testing_thread.ts", import.meta.url),
  logs: () => new URL("../services/loki/testing_thread.ts", import.meta.url),
  broker: () => new URL("../services/broker/testing_thread.ts", import.meta.url),
};

export const SERVICE_NAMES = Object.keys(THREADS) as readonly ServiceName[];

async function startThread(name: ServiceName, setup: PostgresSetup = {}): Promise<Handle> {
  // The runner's flags would load its transpiler and its mocks into the thread.
  const worker = new Worker(THREADS[name](), { workerData: setup, execArgv: [] });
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

/** Starts a service by its name. Only PostgreSQL reads the options. */
export async function startService(name: ServiceName, options: PostgresOptions): Promise<Handle> {
  if (name !== "postgres") return await startThread(name);
  const rules = { migrations: MIGRATIONS, database: NAME, user: NAME };
  const { migrations, ...names } = checkOptions("startPostgres()", options, rules);
  if (typeof migrations !== "function") {
    const path = typeof migrations === "object" ? fileURLToPath(migrations.href) : migrations;
    return await startThread(name, { ...names, migrationsFolder: path && resolve(path) });
  }
  const service = await startThread(name, { ...names, awaitsMigrations: true });
  try {
    await migrations(service.url);
    await send(Handle.descriptorOf(service), { name: "keepAsBaseline" });
    return service;
  } catch (error) {
    await service.stop();
    throw error;
  }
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
  return startService("postgres", options);
}

/**
 * Starts a Redis-compatible server in memory, on a free port and a thread of its own. It does not keep
 * the process alive.
 */
export async function startRedis(...none: []): Promise<TestService> {
  refuseArguments("startRedis()", none);
  return await startThread("redis");
}

/**
 * Starts an etcd-compatible server in memory, on a free port and a thread of its own. It does not keep
 * the process alive.
 */
export async function startEtcd(...none: []): Promise<TestService> {
  refuseArguments("startEtcd()", none);
  return await startThread("etcd");
}

/**
 * Starts a Prometheus-compatible server in memory, on a free port and a thread of its own. It takes
 * remote write and text import, scrapes nothing, and does not keep the process alive.
 */
export async function startPrometheus(...none: []): Promise<TestService> {
  refuseArguments("startPrometheus()", none);
  return await startThread("prometheus");
}

/**
 * Starts a server for `Deno.openKv(url)` in memory, on a free port and a thread of its own. Its access
 * token is in `env`. It does not keep the process alive.
 */
export async function startDenoKv(...none: []): Promise<TestService> {
  refuseArguments("startDenoKv()", none);
  return await startThread("denokv");
}

/**
 * Starts a log server in memory, on a free port and a thread of its own. Shippers take it for Loki or
 * Elasticsearch, and `LogClient` searches it. It does not keep the process alive.
 */
export async function startLogs(...none: []): Promise<TestService> {
  refuseArguments("startLogs()", none);
  return await startThread("logs");
}

/**
 * Starts a message broker in memory, on a thread of its own. One free port serves the clients of both
 * RabbitMQ and Kafka. It does not keep the process alive.
 */
export async function startBroker(...none: []): Promise<TestService> {
  refuseArguments("startBroker()", none);
  return await startThread("broker");
}

/**
 * Starts an Elasticsearch-compatible server in memory, on a free port and a thread of its own. It does
 * not keep the process alive.
 */
export async function startElasticsearch(...none: []): Promise<TestService> {
  refuseArguments("startElasticsearch()", none);
  return await startThread("elasticsearch");
}
