/** Turns a request of the Engine API into a host's spec. */
import { messageOf } from "../../_internal/message_of.ts";
import { describeCopiedData, healthcheckOf, serverSpecOf } from "../compose/image_server.ts";
import { type KnownImage, withoutIdleClient } from "../compose/images.ts";
import {
  commandOf,
  type Config,
  ContainerError,
  type ContainerRecord,
  type MountPoint,
  splitPair,
} from "../container/api/internal.ts";
import type { ContainerSpec, PublishedPort, Storage } from "../host/container_spec.ts";
import { Container } from "../image_settings/container.ts";
import type { ContainerInput, Mounted, Place } from "../image_settings/container_input.ts";
import { argumentsAfterWait } from "./_late_file.ts";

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

/** Returns the TCP ports among keys such as `5432/tcp`. */
function tcpPorts(keys: readonly string[]): number[] {
  return keys.filter((key) => /^\d+(?:\/tcp)?$/.test(key)).map((key) => Number.parseInt(key));
}

/** Returns the ports that a request names one by one. */
function boundPortsOf({ HostConfig }: Request): PublishedPort[] {
  return Object.entries(HostConfig.PortBindings ?? {}).flatMap(([key, bindings = []]) =>
    tcpPorts([key]).flatMap((target) =>
      (bindings.length > 0 ? bindings : [{}])
        .map(({ HostPort }) => ({ target, port: Number.parseInt(HostPort || "0") }))
    )
  );
}

/** @param served The ports that the image exposes. */
function publishedOf(request: Request, served: number[] = []): PublishedPort[] {
  const { Config, HostConfig } = request;
  const bound = boundPortsOf(request);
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
  const { Name: policy, MaximumRetryCount: retries = 0 } = request.HostConfig.RestartPolicy ?? {};
  const isChecked = /^CMD(?:-SHELL)?$/.test(Config.Healthcheck?.Test?.[0] ?? "");
  const volumes = Mounts.filter((mount) => mount.Name && mount.Destination).map((mount) => (
    { target: mount.Destination, storage: storageOf(mount, Name), isReadOnly: !mount.RW }
  ));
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
    ...volumes.length > 0 && { volumes },
    published: publishedOf(request),
    command: commandOf(Config),
    ...policy === "on-failure" && { restart: { retries } },
    ...(policy === "always" || policy === "unless-stopped") &&
      { restart: { name: policy, retries: 0 } },
    ...isChecked && { healthcheck: healthcheckOf(Config.Healthcheck!) },
    ...Config.WorkingDir && { workingDir: Config.WorkingDir },
  };
}

/** Returns what a container prints before it waits for Testcontainers' script, if it is one that waits. */
export function lineBeforeScript(config: Config): string | undefined {
  const match = WAITS_FOR_SCRIPT.exec(commandOf(config).at(-1) ?? "");
  return match ? match.groups!["line"] ?? "" : undefined;
}

/** The script would have added the listener for this machine: the first that is published. */
function withHostListener(
  env: Record<string, string>,
  ports: PublishedPort[],
): Record<string, string> {
  const listeners = [
    ...env["KAFKA_LISTENERS"]?.matchAll(/(?<name>\w+):\/\/[^,]*:(?<port>\d+)/g) ?? [],
  ];
  const { name, port } = listeners.map(({ groups }) => groups!)
    .find(({ port }) => ports.some(({ target }) => target === Number(port))) ?? {};
  if (port === undefined) return env;

  const others = env["KAFKA_ADVERTISED_LISTENERS"]?.split(",") ?? [];
  return { ...env, KAFKA_ADVERTISED_LISTENERS: [`${name}://localhost:${port}`, ...others].join() };
}

/** A request has no file and line, so its errors name its image. */
function placeOf({ Config }: Request): Place {
  const fail = (reason: string): never => {
    throw new ContainerError("invalid", `Cannot start ${Config.Image}: ${reason}`);
  };
  return {
    fail,
    blame(step) {
      try {
        return step();
      } catch (error) {
        return fail(messageOf(error));
      }
    },
  };
}

function storageOf({ Type, Name, Source }: MountPoint, container: string): Storage {
  if (Type === "bind") return { type: "bind", name: Source, subpath: "", path: Source };
  if (Name !== undefined) return { type: "volume", name: Name, subpath: "", isGlobal: true };
  return { type: Type === "tmpfs" ? "tmpfs" : "anonymous", name: container, subpath: "" };
}

function inputOf(
  request: Request,
  known: KnownImage,
  copies: ContainerSpec["mounts"],
): ContainerInput {
  const { Name, Config, Mounts } = request;
  const place = placeOf(request);
  const published = publishedOf(request);
  const waitsForScript = lineBeforeScript(Config) !== undefined;
  const given = variablesOf(Config.Env);
  const env = waitsForScript ? withHostListener(given, published) : given;

  const mounts = Mounts.map((mount): Mounted => ({
    field: place,
    target: mount.Destination,
    storage: storageOf(mount, Name),
    ...mount.Type === "bind" && { path: mount.Source, isReadOnly: !mount.RW },
  }));
  return {
    name: Name,
    hostnames: () => addressOf(request).hostnames,
    place,
    reference: known.reference,
    ports: published.map(({ target, port }) => (
      { target, published: port || undefined, hostname: undefined, protocol: "tcp" }
    )),
    variables: Object.entries(env).filter(([name, value]) => known.defaults[name] !== value).map((
      [name, value],
    ) => ({
      name,
      field: place,
      read: () => value,
    })),
    mounts: [...mounts, ...copies.map((copy) => ({ ...copy, field: place }))],
    command: () =>
      waitsForScript ? [] : argumentsAfterWait(commandOf(Config), copies) ?? commandOf(Config),
    folders: known.folders,
    commandPlace: place,
    workingDir: () => Config.WorkingDir || undefined,
    unread: () => [],
  };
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
  known: KnownImage,
  copies: ContainerSpec["mounts"],
  scratch: string,
): Promise<{ spec: ContainerSpec; notes: readonly string[] }> {
  const plain = plainSpecOf(request);
  const container = new Container(inputOf(request, known, copies), known.image, scratch);
  const reading = await container.findServer() ? known.image.read(container) : undefined;
  const isSkipped = reading?.reasonToSkip !== undefined && !reading.startsAlone;
  if (reading === undefined || isSkipped) {
    return { spec: { ...plain, command: withoutIdleClient(plain.command!, known) }, notes: [] };
  }

  // The other nodes of its cluster are known only by their names.
  const server = serverSpecOf(container, known, reading, new Set(reading.peers).size);
  const targets = Object.values(server.targets);
  const published = request.HostConfig.NetworkMode === "host"
    ? targets.map((target) => ({ target, port: target }))
    : publishedOf(request, targets);
  const { command: _, ...common } = plain;

  const opened = { ...server.moreTargets, ...server.idlePorts };
  // `-P` also publishes the ports that an image exposes only in case, such as those for TLS.
  for (const { target } of boundPortsOf(request)) {
    if (targets.includes(target) || target in opened) continue;
    container.notes.add(`nothing listens on its port ${target}, so a wait for that cannot succeed`);
  }

  const copiedData = describeCopiedData(container, known, reading.snapshotFile);
  if (copiedData !== undefined) container.notes.add(copiedData);
  return { spec: { ...common, server, published }, notes: [...known.notes, ...container.notes] };
}
