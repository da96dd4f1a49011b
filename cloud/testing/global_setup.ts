import { checkOptions, checkValue, either, oneOf } from "../../_internal/options.ts";
import { Handle } from "./_handle.ts";
import { projectOf, publish, refuseOverlap } from "./_projects.ts";
import { notStartedError, readShared, startShared } from "./_shared.ts";
import { type PostgresOptions, SERVICE_NAMES } from "./start.ts";
import type { ServiceName, TestService } from "./test_service.ts";

/** The services that {@linkcode globalSetup} starts; at least one. */
export interface GlobalSetupOptions {
  /** Starts PostgreSQL, with these options if any. */
  postgres?: boolean | PostgresOptions;
  /** Starts Redis. */
  redis?: boolean;
  /** Starts etcd. */
  etcd?: boolean;
  /** Starts Prometheus. */
  prometheus?: boolean;
  /** Starts Elasticsearch. */
  elasticsearch?: boolean;
  /** Starts the log server, which shippers take for Loki. */
  logs?: boolean;
  /** Starts a server for `Deno.openKv(url)`. */
  denokv?: boolean;
  /** Starts the broker, for the clients of RabbitMQ and Kafka. */
  broker?: boolean;
}

const RULES = {
  postgres: either("boolean", "object"),
  redis: "boolean",
  etcd: "boolean",
  prometheus: "boolean",
  elasticsearch: "boolean",
  logs: "boolean",
  denokv: "boolean",
  broker: "boolean",
} as const;

/**
 * Returns the global set-up for Vitest or Jest. It starts the services, migrates once, sets their
 * environment variables, and resolves to its teardown. With `@groundwork/std/testing/vitest` or
 * `@groundwork/std/testing/jest` in `setupFiles`, each worker gets forks of its own.
 * In a run of several projects, each has the services of its own set-up.
 *
 * @throws {TypeError} For an option that is unknown or of the wrong type, or if no service is named.
 */
export function globalSetup(options: GlobalSetupOptions): () => Promise<() => Promise<void>> {
  const checked = checkOptions("globalSetup()", options, RULES);
  const names = SERVICE_NAMES.filter((name) => checked?.[name]);
  if (names.length === 0) {
    throw new TypeError("Cannot use globalSetup(): name a service, as in { postgres: true }");
  }
  const postgres = typeof checked.postgres === "object" ? checked.postgres : {};
  const tearDowns = new Map<unknown, () => Promise<void>>();
  return async (...runner: unknown[]) => {
    const project = projectOf(runner);
    // Jest ignores the teardown, and in watch mode sets up again for each run.
    await tearDowns.get(project.id)?.();
    refuseOverlap(project, names);
    const { servers, stop } = await startShared(names, postgres);
    const withdraw = publish(project, servers);
    const tearDown = (): Promise<void> => {
      tearDowns.delete(project.id);
      withdraw();
      return stop();
    };
    tearDowns.set(project.id, tearDown);
    return tearDown;
  };
}

/**
 * Returns a service that {@linkcode globalSetup} or `groundwork run` has started: the one that this
 * process's environment variables lead to. In a worker of Vitest or Jest that is the worker's own fork.
 *
 * @throws {TestServiceError} With code `not_started` if there is none.
 */
export function sharedService(name: ServiceName): TestService {
  checkValue("sharedService()", "name", name, oneOf(...SERVICE_NAMES));
  const server = readShared()[name];
  if (server === undefined) throw notStartedError(name);
  return new Handle(server);
}
