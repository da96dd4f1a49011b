import { checkOptions, checkValue, either, integer, oneOf } from "../../_internal/options.ts";
import type { Variables } from "../compose/addresses.ts";
import type { ComposeSelection } from "../compose/selection.ts";
import { currentRun } from "../parallel/preload/current_run.ts";
import { CATALOG, wordsOf } from "../services/catalog.ts";
import type { MailOptions } from "./start_mail.ts";
import type { ServiceDefinition, Settings } from "../stack/definition.ts";
import { useDocker } from "./_docker.ts";
import { Handle } from "./_handle.ts";
import { askForInstalled, chooseInstalled } from "./_installed.ts";
import { waitForGuard } from "../drivers/remove_after_kill.ts";
import { withDeclaredNames } from "./_declared_names.ts";
import { explainAtExit } from "./_refusal_log.ts";
import { guardPorts } from "./_real_servers.ts";
import { SetUpDetours } from "./_setup_detours.ts";
import { projectOf, publish, refuseOverlap } from "./projects.ts";
import { notStartedError, parallelForkOf, readShared } from "./shared.ts";
import {
  type BrokerOptions,
  type ConfigOptions,
  type ElasticsearchOptions,
  type PasswordOptions,
  type PostgresOptions,
  type RedisOptions,
  type S3Options,
  testableNamed,
} from "./start.ts";
import { startShared } from "./_shared_host.ts";
import type { ServiceName, TestService } from "./test_service.ts";
import { listWanted, readCompose } from "./_wanted.ts";
import { followFiles, isWatching } from "./_watch_mode.ts";

/** A URL, so that a serial run loads no preload. */
const PARALLEL_SETUP = new URL("./_parallel_setup.ts", import.meta.url);

/** The services that {@linkcode globalSetup} starts, by name or alias; at least one, or `docker`. */
export interface GlobalSetupOptions {
  /**
   * Starts the services of a Compose file: of this one, or with `true` of the nearest. The options of a service
   * that is also named here apply to the file's first server of that kind.
   */
  compose?: boolean | string | ComposeSelection;
  /**
   * Stands in for Docker: Testcontainers, `docker` and `docker compose` start our servers in place of images.
   * It sets `DOCKER_HOST` and `PATH`. See `docs/guides/docker.md`.
   */
  docker?: boolean;
  /**
   * Runs test files in parallel, as `groundwork run --parallel` does: in so many workers, or with
   * `true` in one for each core. See `docs/guides/parallel.md`.
   */
  parallel?: boolean | number;
  /** With `parallel`: whether each worker has forks of its own, which is the default, or each file. */
  isolate?: "worker" | "file";
  /**
   * With `parallel`: keeps Vitest's workers from one test file to the next, as `--reuse-workers` does. Each
   * worker then loads a package once, so a package's own state outlives a file.
   */
  reuseWorkers?: boolean;
  /**
   * With `reuseWorkers`: the test files that always get a new process, as with `--fresh`. Each pattern is a
   * part of a path, and may contain `*` and `**`.
   */
  fresh?: readonly string[];
  /**
   * Runs the installed PostgreSQL and Redis in place of ours, as `groundwork run --real` does. `"any"` accepts
   * another version than the declared one. `GROUNDWORK_REAL` has the same effect. See `docs/guides/real.md`.
   */
  real?: boolean | "any";
  /** Starts PostgreSQL, with these options if any. */
  postgres?: boolean | PostgresOptions;
  /** The same as `postgres`. */
  postgresql?: boolean | PostgresOptions;
  /** Starts Redis. */
  redis?: boolean | RedisOptions;
  /** Starts etcd. */
  etcd?: boolean | PasswordOptions;
  /** Starts Prometheus. */
  prometheus?: boolean | ConfigOptions;
  /** Starts Elasticsearch. */
  elasticsearch?: boolean | ElasticsearchOptions;
  /** Starts Deno KV. */
  denokv?: boolean | PasswordOptions;
  /** Starts the log server. */
  loki?: boolean | ConfigOptions;
  /** Starts S3. */
  s3?: boolean | S3Options;
  /** The same as `s3`. */
  minio?: boolean | S3Options;
  /** Starts the broker, for the clients of RabbitMQ and Kafka. */
  broker?: boolean | BrokerOptions;
  /** The same as `broker`. */
  kafka?: boolean | BrokerOptions;
  /** The same as `broker`. */
  rabbitmq?: boolean | BrokerOptions;
  /** Starts the mail catcher. */
  mail?: boolean | MailOptions;
  /** The same as `mail`. */
  smtp?: boolean | MailOptions;
  /** The same as `mail`. */
  mailpit?: boolean | MailOptions;
}

function readSelection(compose: GlobalSetupOptions["compose"]): ComposeSelection | undefined {
  if (typeof compose === "string") return { files: [compose] };
  if (typeof compose !== "object") return compose ? {} : undefined;
  return checkOptions("the compose of globalSetup()", compose, {
    files: "strings",
    envFiles: "strings",
    profiles: "strings",
    services: "strings",
    allowShell: "boolean",
  });
}

/** Returns the services that the options name, each with its own options, and the Compose project. */
function readWanted(
  options: GlobalSetupOptions,
): { named: Map<ServiceDefinition, object>; selection: ComposeSelection | undefined } {
  const rules = CATALOG.flatMap(wordsOf).map((word) => [word, either("boolean", "object")]);
  rules.push(["compose", either("boolean", "string", "object")], ["docker", "boolean"]);
  rules.push(["parallel", either("boolean", integer(1))], ["isolate", oneOf("worker", "file")]);
  rules.push(["reuseWorkers", "boolean"], ["fresh", "strings"]);
  rules.push(["real", either("boolean", oneOf("any"))]);
  const checked = checkOptions("globalSetup()", options as Settings, Object.fromEntries(rules));
  const { compose, docker: _, real: _real, parallel, isolate, reuseWorkers, fresh, ...services } =
    checked ?? {};
  if (isolate && !parallel) throw new TypeError("Cannot use globalSetup(): isolate needs parallel");
  if (reuseWorkers && !parallel) {
    throw new TypeError("Cannot use globalSetup(): reuseWorkers needs parallel");
  }
  if (fresh && !reuseWorkers) {
    throw new TypeError("Cannot use globalSetup(): fresh needs reuseWorkers");
  }

  const wanted = new Map<ServiceDefinition, object>();
  for (const [word, value] of Object.entries(services)) {
    if (!value) continue;
    const definition = testableNamed(word);
    wanted.set(definition, { ...wanted.get(definition), ...typeof value === "object" && value });
  }
  return { named: wanted, selection: readSelection(compose as GlobalSetupOptions["compose"]) };
}

/** Returns the variables that Vitest gives to its workers, over those of the process. */
function configuredVariablesOf(runner: unknown): Variables {
  const { config } = runner as { config?: { env?: object } } | undefined ?? {};
  const entries = Object.entries(config?.env ?? {});
  return Object.fromEntries(entries.map(([name, value]) => [name, String(value)]));
}

/**
 * Returns the global set-up for Vitest or Jest. It starts the services, migrates once, sets their
 * environment variables, and resolves to its teardown. With `@groundwork/std/testing/vitest` or
 * `@groundwork/std/testing/jest` in `setupFiles`, each worker gets forks of its own.
 * In a run of several projects, each has the services of its own set-up. In watch mode, a service starts
 * anew when its migrations or other files have changed.
 *
 * The set-up fails with a `TestServiceError` if a variable or an env file leads from a service to
 * another program on this machine, or a native driver could reach that program. Otherwise its port leads to
 * the service from then on, and is refused if the set-up has no such service. `GROUNDWORK_ALLOW_PORTS` lists
 * the ports for which none of that happens.
 *
 * @throws {TypeError} For an option that is unknown or of the wrong type, or if no service is named.
 */
export function globalSetup(options: GlobalSetupOptions): () => Promise<() => Promise<void>> {
  const { named, selection } = readWanted(options);
  if (named.size === 0 && selection === undefined && !options.docker) {
    throw new TypeError("Cannot use globalSetup(): name a service, as in { postgres: true }");
  }
  const tearDowns = new Map<unknown, () => Promise<void>>();
  return async (...runner: unknown[]) => {
    const project = projectOf(runner);
    // Jest ignores the teardown, and in watch mode sets up again for each run.
    await tearDowns.get(project.id)?.();
    using files = new DisposableStack();
    using request = new DisposableStack();
    if (options.real) request.defer(askForInstalled(options.real));
    const plan = files.use(selection && await readCompose(selection));
    const chosen = await chooseInstalled(listWanted(named, plan?.servers), options.docker ?? false);
    refuseOverlap(project, chosen.map(({ key }) => key));
    for (const line of plan?.omissions ?? []) console.warn(line);

    const overriding = { "Vitest's test.env": configuredVariablesOf(runner[0]) };
    const lost = await guardPorts({ wanted: chosen, declared: plan?.ports, overriding });

    // Under `run --parallel`, its workers need forks of these services too.
    const setup: typeof import("./_parallel_setup.ts") | undefined =
      options.parallel || currentRun()?.settings ? await import(PARALLEL_SETUP.href) : undefined;
    const workers = typeof options.parallel === "number" ? options.parallel : undefined;
    const { isolate, reuseWorkers, fresh } = options;
    const parallel = setup?.joinRun({ workers, isolate, reuseWorkers, fresh });
    setup?.liftConfiguration(runner[0], parallel!);

    // Docker's commands read the request for installed programs too. Otherwise it is for this project alone.
    using kept = options.docker ? request.move() : new DisposableStack();
    request.dispose();
    kept.defer(explainAtExit(chosen));
    const detours = kept.use(await SetUpDetours.start(lost));
    const wanted = withDeclaredNames(chosen, configuredVariablesOf(runner[0]))
      .map((service) => detours.whileStarting(service));

    const releaseDocker = options.docker ? await useDocker(parallel) : undefined;
    const started = setup?.startOnThread(wanted, plan?.others, parallel!) ??
      startShared(wanted, plan?.others);
    const { servers, restart, stop } = await started.catch(async (error) => {
      await releaseDocker?.();
      kept.dispose();
      await waitForGuard();
      throw error;
    });
    for (const line of plan?.missing ?? []) console.warn(line);
    detours.leadTo(servers);
    const withdraw = publish(project, servers);

    // A restart reads the plan's files again.
    const keptFiles = isWatching(runner[0]) ? files.move() : undefined;
    if (isWatching(runner[0])) followFiles(runner[0], wanted, restart);

    const held = kept.move();
    const tearDown = async (): Promise<void> => {
      tearDowns.delete(project.id);
      withdraw();
      keptFiles?.dispose();
      await Promise.all([stop(), releaseDocker?.()]).finally(() => held.dispose());
      await waitForGuard();
    };
    tearDowns.set(project.id, tearDown);
    return tearDown;
  };
}

/**
 * Returns a service that {@linkcode globalSetup} or `groundwork run` has started: the one that this
 * process's environment variables lead to. In a worker of Vitest or Jest that is the worker's own fork.
 * A server of a Compose file also goes by its name there.
 *
 * @throws {TestServiceError} With code `not_started` if there is none.
 */
export function sharedService(name: ServiceName | (string & Record<never, never>)): TestService {
  checkValue("sharedService()", "name", name, "string");
  const shared = readShared();
  const own = Object.values(shared).find(({ compose }) => compose?.service === name);
  if (own !== undefined) return new Handle(parallelForkOf(own) ?? own);
  const definition = testableNamed(name);
  const server = shared[definition.name];
  if (server === undefined) throw notStartedError(definition.name);
  return new Handle(parallelForkOf(server) ?? server);
}
