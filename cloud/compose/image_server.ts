/** The parts of a spec that are the same whether a file or a request of the Engine API asks for a container. */
import { defined } from "../../_internal/defined.ts";
import type { RunConfig } from "../container/images/internal.ts";
import {
  type Healthcheck,
  HOSTNAME,
  type ServerSpec,
  type Storage,
} from "../host/container_spec.ts";
import { NOT_DATA } from "../host/data_copies.ts";
import { LOCAL_NAMES } from "../host/surroundings.ts";
import type { Container, Link, Reading } from "../image_settings/container.ts";
import { contains } from "../image_settings/mounts.ts";
import { portsOf } from "../stack/defined_service.ts";
import type { ImageFamily, KnownImage } from "./images.ts";
import type { Service } from "./service.ts";

export const NANOSECONDS_PER_MS = 1e6;
const DEFAULT_INTERVAL_MS = 30_000;
const DEFAULT_TIMEOUT_MS = 30_000;
const DEFAULT_RETRIES = 3;
/** Matches the names by which a container reaches the machine that runs it. */
const MACHINE = /^(?:(?:host|gateway)\.(?:docker|containers)\.internal|172\.17\.0\.1)$/;

/** Finds the service that has a hostname, and tells whether a server here stands in for it. */
export type FindNeighbour = (host: string) => { service: Service; isServer: boolean } | undefined;

/** Returns a health check with Docker's defaults. */
export function healthcheckOf(check: NonNullable<RunConfig["Healthcheck"]>): Healthcheck {
  const { Test: test = [], Interval = 0, Timeout = 0, StartPeriod = 0, Retries } = check;
  return {
    test,
    intervalMs: Interval / NANOSECONDS_PER_MS || DEFAULT_INTERVAL_MS,
    timeoutMs: Timeout / NANOSECONDS_PER_MS || DEFAULT_TIMEOUT_MS,
    retries: Retries || DEFAULT_RETRIES,
    startPeriodMs: StartPeriod / NANOSECONDS_PER_MS,
  };
}

/** Returns the mount that holds a server's data. */
export function storageIn(container: Container, { image }: ImageFamily): Storage {
  const [path, ...others] = image.dataPaths(container).map((path) => container.resolve(path));
  return container.mounts.storageAt(path!, others);
}

/**
 * Returns a sentence about data that a Dockerfile has put where the real server would load it.
 *
 * @param loaded A file that our server loads too.
 */
export function describeCopiedData(
  container: Container,
  { image, files }: KnownImage,
  loaded?: string,
): string | undefined {
  if (files.length === 0) return undefined;
  const folders = image.dataPaths(container).map((path) => container.resolve(path));
  const copied = files.find(({ target }) =>
    folders.some((folder) => contains(folder, target)) && !NOT_DATA.test(target) &&
    target !== loaded && container.mounts.isUnopened(target)
  );
  return copied &&
    `its Dockerfile copies data to ${copied.target}, which the server here cannot read`;
}

/**
 * Sorts the addresses that a server dials. `links` lead to servers here, its own too. `addresses` has those of this machine, and
 * of skipped services, which their user runs there. Any other is dialled as it is written.
 */
function resolveLinks(
  { links: dialled = [], port: ownPort }: Reading,
  findNeighbour: FindNeighbour | undefined,
): { links: Link[]; addresses: Record<string, string> } {
  const links = new Map<string, Link>();
  const addresses: Record<string, string> = {};
  for (const link of dialled) {
    const key = `${link.host}:${link.port}`;
    const neighbour = findNeighbour?.(link.host.toLowerCase());
    if (neighbour?.isServer === false) {
      const published = neighbour.service.ports().find(({ target }) => target === link.port)
        ?.published;
      addresses[key] = `${HOSTNAME}:${published ?? link.port}`;
    } else if (MACHINE.test(link.host)) {
      addresses[key] = `${HOSTNAME}:${link.port}`;
    } else if (LOCAL_NAMES.test(link.host)) {
      if (link.port === ownPort) links.set(key, link);
    } else if (neighbour !== undefined || !/[.:]/.test(link.host)) {
      // A plain name that the file lacks may be that of a container which is started apart from it.
      links.set(key, link);
    }
  }
  return { links: [...links.values()], addresses };
}

/** @param nodes The number of the nodes that serve clients in its cluster, for all of which it answers. */
export function serverSpecOf(
  container: Container,
  known: KnownImage,
  reading: Reading,
  nodes: number,
  findNeighbour?: FindNeighbour,
): ServerSpec {
  const { definition, image, name } = known;
  const { port, otherPorts, twinPorts = [], peers, isCoordinator = false } = reading;
  const { links, addresses } = resolveLinks(reading, findNeighbour);
  const mainPort = image.protocol?.name ?? portsOf(definition)[0]!.name;
  const scripts = [container.script ?? [], reading.hooks ?? []].flat();

  return {
    kind: definition.name,
    settings: defined({
      ...reading.settings,
      ...nodes > 1 && image.clusterSettings?.(nodes),
      ...Object.keys(addresses).length > 0 && { addresses },
    }),
    storage: storageIn(container, known),
    links,
    targets: { [mainPort]: port, ...otherPorts },
    moreTargets: Object.fromEntries(twinPorts.map((twin) => [twin, mainPort])),
    mainPort,
    isLight: Boolean(image.isLight),
    dataPath: container.resolve(image.dataPaths(container)[0]!),
    ...defined({
      variables: image.protocol?.variables.source,
      node: peers && { peers, isCoordinator },
      firstStartSettings: image.firstStartSettings,
      installed: reading.installed && { image: name, settings: reading.installed },
      scripts: scripts.length > 0 ? scripts : undefined,
      pathSettings: reading.pathSettings,
      idlePorts: reading.idlePorts,
      authorityFile: reading.authorityFile,
      snapshotFile: reading.snapshotFile,
      snapshotFormat: reading.snapshotFormat,
      isAppendOnly: reading.isAppendOnly,
    }),
  };
}
