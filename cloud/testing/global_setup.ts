import { checkOptions, checkValue, either } from "../../_internal/options.ts";
import { CATALOG, wordsOf } from "../services/catalog.ts";
import type { ServiceDefinition, Settings } from "../stack/definition.ts";
import { Handle } from "./_handle.ts";
import { projectOf, publish, refuseOverlap } from "./_projects.ts";
import { notStartedError, readShared, startShared } from "./_shared.ts";
import {
  type PostgresOptions,
  type RedisOptions,
  type ServiceOptions,
  testableNamed,
} from "./start.ts";
import type { ServiceAlias, ServiceName, TestService } from "./test_service.ts";

/** The services that {@linkcode globalSetup} starts, by name or alias; at least one. */
export interface GlobalSetupOptions
  extends Partial<Record<Exclude<ServiceAlias, "postgresql" | "sql">, boolean | ServiceOptions>> {
  /** Starts PostgreSQL, with these options if any. */
  postgres?: boolean | PostgresOptions;
  /** The same as `postgres`. */
  postgresql?: boolean | PostgresOptions;
  /** The same as `postgres`. */
  sql?: boolean | PostgresOptions;
  /** Starts Redis. */
  redis?: boolean | RedisOptions;
  /** Starts etcd. */
  etcd?: boolean | ServiceOptions;
  /** Starts Prometheus. */
  prometheus?: boolean | ServiceOptions;
  /** Starts Elasticsearch. */
  elasticsearch?: boolean | ServiceOptions;
  /** Starts Deno KV. */
  denokv?: boolean | ServiceOptions;
  /** Starts the log server. */
  loki?: boolean | ServiceOptions;
  /** The same as `loki`. */
  logs?: boolean | ServiceOptions;
  /** Starts the broker, for the clients of RabbitMQ and Kafka. */
  broker?: boolean | ServiceOptions;
}

/** Returns the services that the options name, each with its own options. */
function readWanted(options: GlobalSetupOptions): Map<ServiceDefinition, object> {
  const rules = CATALOG.flatMap(wordsOf).map((word) => [word, either("boolean", "object")]);
  const checked = checkOptions("globalSetup()", options as Settings, Object.fromEntries(rules));
  const wanted = new Map<ServiceDefinition, object>();
  for (const [word, value] of Object.entries(checked ?? {})) {
    if (!value) continue;
    const definition = testableNamed(word);
    wanted.set(definition, { ...wanted.get(definition), ...typeof value === "object" && value });
  }
  return wanted;
}

/**
 * Returns the global set-up for Vitest or Jest. It starts the services, migrates once, sets their
 * environment variables, and resolves to its teardown. With `@groundwork/std/testing/vitest` or
 * `@groundwork/std/testing/jest` in `setupFiles`, each worker gets forks of its own.
 * In a run of several projects, each has the services of its own set-up.
 *
 * @throws {TypeError} For an option that is unknown or of the wrong type, or if no service is named.
 */
export function globalSetup(options: GlobalSetupOptions): () => Promise<() => Promise<void>> {
  const wanted = readWanted(options);
  const names = [...wanted.keys()].map(({ name }) => name);
  if (names.length === 0) {
    throw new TypeError("Cannot use globalSetup(): name a service, as in { postgres: true }");
  }
  const tearDowns = new Map<unknown, () => Promise<void>>();
  return async (...runner: unknown[]) => {
    const project = projectOf(runner);
    // Jest ignores the teardown, and in watch mode sets up again for each run.
    await tearDowns.get(project.id)?.();
    refuseOverlap(project, names);
    const { servers, stop } = await startShared(wanted);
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
  const definition = testableNamed(checkValue("sharedService()", "name", name, "string"));
  const server = readShared()[definition.name];
  if (server === undefined) throw notStartedError(definition.name);
  return new Handle(server);
}
