/** The things that a program in a container can reach, as JSON, so that the program can run in any process. */
import { existsSync } from "node:fs";
import { join, posix } from "node:path";
import type { Endpoint, Guest } from "../programs/guest.ts";
import { OWN_FOLDER } from "./bind_places.ts";
import { type ContainerSpec, HOSTNAME, type Mount, type PublishedPort } from "./container_spec.ts";
import type { DataPath } from "./data_copies.ts";

/** A running container, as others reach it. */
export interface Peer {
  readonly hostnames: readonly string[];
  /** Its server's ports, the main one first. */
  readonly ports: readonly PublishedPort[];
  /** For RabbitMQ: the port of its management API, and the token that stands in for Erlang's cookie. */
  readonly node?: { readonly target: number; readonly secret: string };
}

/** The files, variables and neighbours of a container. */
export interface Surroundings
  extends Pick<ContainerSpec, "env" | "image" | "mounts" | "workingDir"> {
  readonly self: Peer;
  readonly peers: readonly Peer[];
  /** The password with which its own programs log in, as the image trusts local connections. */
  readonly secret?: string;
  readonly data?: DataPath;
}

/** Matches the names by which a container reaches itself. */
export const LOCAL_NAMES = /^(?:localhost|127(?:\.\d+){3}|::1|0\.0\.0\.0)$/;
/** The folders that the images have, and that people copy into. Here they are empty. */
export const IMAGE_FOLDERS =
  /^\/(?:|bin|data|docker-entrypoint-initdb\.d|etc|home|mnt|opt|root|tmp|usr(?:\/local)?(?:\/bin)?|var(?:\/lib|\/tmp)?)$/;

function endpointOf({ ports }: Peer, wanted: number | undefined): Endpoint | undefined {
  const entry = wanted === undefined ? ports[0] : ports.find(({ target }) => target === wanted);
  return entry && { hostname: HOSTNAME, port: entry.port };
}

/** The public DNS leads these names to 127.0.0.1, unless a container has one as an alias. */
function isLocalStackName(name: string, peers: readonly Peer[]): boolean {
  return /(?:^|\.)localhost\.localstack\.cloud$/.test(name) &&
    !peers.some(({ hostnames }) => hostnames.includes(name));
}

function resolve(
  { self, peers, secret }: Surroundings,
  host: string | undefined,
  port: number | undefined,
): Endpoint | undefined {
  const name = host?.toLowerCase();
  if (name === undefined || LOCAL_NAMES.test(name) || isLocalStackName(name, peers)) {
    const endpoint = endpointOf(self, port);
    if (endpoint !== undefined) return secret === undefined ? endpoint : { ...endpoint, secret };
    const machine = peers.find(({ hostnames }) => hostnames.includes("localhost"));
    return name === undefined || machine === undefined ? undefined : endpointOf(machine, port);
  }
  // Containers that share a network also share its name.
  return [self, ...peers].filter(({ hostnames }) => hostnames.includes(name))
    .map((peer) => endpointOf(peer, port)).find(Boolean);
}

function resolveNode({ self, peers }: Surroundings, host: string): Endpoint | undefined {
  const peer = LOCAL_NAMES.test(host)
    ? self
    : [self, ...peers].find(({ hostnames }) => hostnames.includes(host.toLowerCase()));
  const endpoint = peer?.node && endpointOf(peer, peer.node.target);
  return endpoint && { ...endpoint, secret: peer!.node!.secret };
}

/** Returns the mount that has a path of the container. The deepest counts. */
function mountOf({ mounts }: Surroundings, path: string): Mount | undefined {
  const inside = posix.resolve("/", path);
  const isAbove = (target: string) => `${inside}/`.startsWith(target.replace(/\/?$/, "/"));
  return mounts.filter(({ target }) => isAbove(target))
    .toSorted((a, b) => b.target.length - a.target.length)[0];
}

function pathOf(surroundings: Surroundings, path: string): string | undefined {
  const mount = mountOf(surroundings, path);
  return mount && join(mount.path, posix.relative(mount.target, posix.resolve("/", path)));
}

function hiddenDataPaths(surroundings: Surroundings): string[] {
  const inVolumes = surroundings.mounts
    .flatMap(({ target, dataPaths = [] }) => dataPaths.map((path) => posix.join(target, path)));
  const own = surroundings.data?.dataPath;
  if (own === undefined) return inVolumes;

  // A mounted folder has the data among its files.
  const mount = mountOf(surroundings, own);
  return mount && existsSync(join(mount.path, OWN_FOLDER)) ? inVolumes : [...inVolumes, own];
}

/** Returns the view of a program. It asks for the surroundings at each use, since servers come and go. */
export function guestOf(current: () => Surroundings): Guest {
  const { env, workingDir, mounts, image } = current();
  return {
    env,
    ...workingDir !== undefined && { workingDir },
    isAlpine: image.includes("alpine"),
    mountPoints: mounts.map(({ target }) => target).filter((target) => target !== "/"),
    isReadOnly: (path) => mountOf(current(), path)?.isReadOnly ?? false,
    get ports(): number[] {
      return current().self.ports.map(({ target }) => target);
    },
    pathOf: (path) => pathOf(current(), path),
    hiddenDataPaths: () => hiddenDataPaths(current()),
    resolve: (host, port) => resolve(current(), host, port),
    resolveNode: (host) => resolveNode(current(), host),
  };
}
