/** Turns a request of the Engine API into a host's spec, by way of a Compose file with one service. */
import { defined } from "../../_internal/defined.ts";
import { ComposeError } from "../compose/compose_error.ts";
import { readPlan } from "../compose/plan.ts";
import { projectOf } from "../compose/project.ts";
import { specOf } from "../compose/spec.ts";
import {
  commandOf,
  type Config,
  ContainerError,
  type ContainerRecord,
  type MountPoint,
  splitPair,
} from "../container/api/internal.ts";
import type { ContainerSpec, Healthcheck, PublishedPort } from "../host/container_spec.ts";

const NANOSECONDS_PER_MS = 1e6;
const DEFAULT_INTERVAL_MS = 30_000;
const DEFAULT_TIMEOUT_MS = 30_000;
const DEFAULT_RETRIES = 3;
/**
 * Testcontainers starts Kafka with a loop that waits for a script, which it copies in once it knows the
 * published port. Our broker advertises that port by itself.
 */
const WAITS_FOR_SCRIPT =
  /^(?:echo '(?<line>[^']*)'; *)?while \[ ! -f \S+ \]; do sleep [\d.]+; done;/;

/** The part of a container's record that its client has asked for. */
export type Request = Pick<
  ContainerRecord,
  "Name" | "Config" | "HostConfig" | "Mounts" | "Networks"
>;

/** Reads a list of `NAME=value`. */
export function variablesOf(entries: readonly string[] = []): Record<string, string> {
  const pairs = entries.map(splitPair);
  return Object.fromEntries(
    pairs.filter((pair): pair is [string, string] => pair[1] !== undefined),
  );
}

function healthcheckOf({ Healthcheck: check = {} }: Config): Healthcheck | undefined {
  const { Test: test = [], Interval = 0, Timeout = 0, StartPeriod = 0, Retries } = check;
  if (test[0] !== "CMD" && test[0] !== "CMD-SHELL") return undefined;
  return {
    test,
    intervalMs: Interval / NANOSECONDS_PER_MS || DEFAULT_INTERVAL_MS,
    timeoutMs: Timeout / NANOSECONDS_PER_MS || DEFAULT_TIMEOUT_MS,
    retries: Retries || DEFAULT_RETRIES,
    startPeriodMs: StartPeriod / NANOSECONDS_PER_MS,
  };
}

/** Returns the TCP ports among keys such as `5432/tcp`. */
function tcpPorts(keys: readonly string[]): number[] {
  return keys.filter((key) => /^\d+(?:\/tcp)?$/.test(key)).map((key) => Number.parseInt(key));
}

/** @param served The ports that the image exposes. */
function publishedOf({ Config, HostConfig }: Request, served: number[] = []): PublishedPort[] {
  const bound = Object.entries(HostConfig.PortBindings ?? {}).flatMap(([key, bindings = []]) =>
    tcpPorts([key]).flatMap((target) =>
      (bindings.length > 0 ? bindings : [{}])
        .map(({ HostPort }) => ({ target, port: Number.parseInt(HostPort || "0") }))
    )
  );
  if (!HostConfig.PublishAllPorts) return bound;

  const exposed = new Set([...served, ...tcpPorts(Object.keys(Config.ExposedPorts ?? {}))]);
  const others = [...exposed].filter((port) => !bound.some(({ target }) => target === port));
  return [...bound, ...others.map((target) => ({ target, port: 0 }))];
}

/** Returns the names of a container, and the networks in which they count. */
export function addressOf(request: Request): Pick<ContainerSpec, "hostnames" | "networks"> {
  const { Name, Config, Networks } = request;
  const aliases = Object.values(Networks).flatMap(({ Aliases }) => Aliases ?? []);
  return {
    hostnames: [Name, ...Config.Hostname ? [Config.Hostname] : [], ...aliases],
    networks: Object.keys(Networks),
  };
}

/** Returns the spec of a container that runs its command as it is. */
export function plainSpecOf(request: Request): ContainerSpec {
  const { Name, Config, Mounts } = request;
  return {
    name: Name,
    image: Config.Image,
    labels: Config.Labels ?? {},
    env: variablesOf(Config.Env),
    ...addressOf(request),
    mounts: Mounts.filter(({ Type }) => Type === "bind")
      .map(({ Source, Destination, RW }) => ({
        target: Destination,
        path: Source,
        isReadOnly: !RW,
      })),
    published: publishedOf(request),
    command: commandOf(Config),
    ...defined({ healthcheck: healthcheckOf(Config), workingDir: Config.WorkingDir || undefined }),
  };
}

/** Returns what a container prints before it waits for Testcontainers' script, if it is one that waits. */
export function lineBeforeScript(config: Config): string | undefined {
  const match = WAITS_FOR_SCRIPT.exec(commandOf(config).at(-1) ?? "");
  return match ? match.groups!["line"] ?? "" : undefined;
}

/** The script would have added the listener for this machine: the first that is published. */
function withHostListener(env: Record<string, string>, ports: PublishedPort[]): object {
  const listeners = [
    ...env["KAFKA_LISTENERS"]?.matchAll(/(?<name>\w+):\/\/[^,]*:(?<port>\d+)/g) ?? [],
  ];
  const { name, port } = listeners.map(({ groups }) => groups!)
    .find(({ port }) => ports.some(({ target }) => target === Number(port))) ?? {};
  if (port === undefined) return env;

  const others = env["KAFKA_ADVERTISED_LISTENERS"]?.split(",") ?? [];
  return { ...env, KAFKA_ADVERTISED_LISTENERS: [`${name}://localhost:${port}`, ...others].join() };
}

function volumeOf({ Type, Name, Source, Destination }: MountPoint): object {
  return defined({ type: Type, source: Type === "bind" ? Source : Name, target: Destination });
}

function documentOf(request: Request, copies: ContainerSpec["mounts"]): object {
  const { Name, Config, HostConfig, Mounts } = request;
  const ports = publishedOf(request);
  const env = variablesOf(Config.Env);
  const start = lineBeforeScript(Config) === undefined
    ? {
      environment: env,
      entrypoint: Config.Entrypoint ?? undefined,
      command: Config.Cmd ?? undefined,
    }
    : { environment: withHostListener(env, ports) };

  const service = defined({
    image: Config.Image,
    ...start,
    working_dir: Config.WorkingDir || undefined,
    hostname: Config.Hostname,
    network_mode: HostConfig.NetworkMode === "host" ? "host" : undefined,
    ports: ports.map(({ target, port }) => port === 0 ? `${target}` : `${port}:${target}`),
    volumes: [
      ...Mounts.map(volumeOf),
      ...copies.map(({ target, path }) => ({ type: "bind", source: path, target })),
    ],
  });
  const volumes = Mounts.flatMap(({ Name }) => Name === undefined ? [] : [[Name, { name: Name }]]);
  return { services: { [Name]: service }, volumes: Object.fromEntries(volumes) };
}

/** The reader names a place in a file that the user has never seen. */
function explain(error: unknown, { Name, Config }: Request): unknown {
  if (!(error instanceof ComposeError)) return error;
  const [, reason = error.message] = error.message.split(`services.${Name}`, 2);
  const message = `Cannot start ${Config.Image}: ${reason.replace(/^[.:] ?/, "")}`;
  return new ContainerError("invalid", message, { cause: error });
}

/**
 * Reads what a container of a known image runs: one of our servers, or else its command.
 *
 * @param copies The files that have been copied into it.
 * @param scratch A folder for files that the reader writes.
 * @throws {ContainerError} For a mistake, or a setting that our server refuses.
 */
export async function readSpec(
  request: Request,
  copies: ContainerSpec["mounts"],
  scratch: string,
): Promise<{ spec: ContainerSpec; notes: readonly string[] }> {
  const project = projectOf(documentOf(request, copies), scratch);
  const { servers: [planned] } = await readPlan(project, { scratch, mayBeSkipped: true })
    .catch((error) => Promise.reject(explain(error, request)));
  const plain = plainSpecOf(request);
  if (planned === undefined) return { spec: plain, notes: [] };

  const { command: _, ...common } = plain;
  const { server, published: onHost } = specOf(planned);
  const published = request.HostConfig.NetworkMode === "host"
    ? onHost
    : publishedOf(request, Object.values(server!.targets));
  return { spec: { ...common, server: server!, published }, notes: planned.notes };
}
