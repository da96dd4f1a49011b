/** Chooses the ports of a file's servers for a test run. */
import { listenSockets } from "../../_internal/net/listen.ts";
import { secondPortOf, secondPortSetting } from "../host/second_port.ts";
import type { Settings } from "../stack/definition.ts";
import { usualPortOf } from "./addresses.ts";
import type { DeclaredPort, Probe } from "./declared_ports.ts";
import { referenceOf } from "./images.ts";
import type { Server } from "./planned.ts";
import type { Service } from "./service.ts";

/** Says that servers get the ports at which a project expects them, if those are free. */
export interface Placement {
  readonly probe: Probe;
  /** Tells whether tests know a server by its ports in the container, and not by the published ones. */
  isInside?(server: Server): boolean;
}

/** Returns the ports of servers. Of several that expect the same port, only the first does. */
export function declaredPortsOf(servers: readonly Server[], placement?: Placement): DeclaredPort[] {
  const isInside = (server: Server) => placement?.isInside?.(server) ?? false;
  const taken = new Set<number | undefined>();

  const portsOf = (server: Server): DeclaredPort[] => {
    const { name, target: main, otherPorts, spec } = server;
    const { targets, moreTargets, joins } = spec.server;
    // A server in memory speaks all of its protocols on one port, unless it has a second one.
    const served = [main, ...Object.values(targets), ...Object.keys(moreTargets).map(Number)];
    const outer = new Map([
      ...spec.published.map(({ target, port }) => [target, port] as const),
      ...Object.entries(otherPorts).map(([key, port]) => [targets[key]!, port] as const),
      [main, server.port],
    ]);

    return [...new Set([...served, ...outer.keys()])].map((target) => {
      const wanted = isInside(server) ? target : outer.get(target) || undefined;
      const expected = taken.has(wanted) ? undefined : wanted;
      taken.add(wanted);

      const port = target === secondPortOf(spec.server)?.target ? "secondPort" : "port";
      const servedBy = { service: joins ?? name, port } as const;
      return { service: name, target, expected, ...served.includes(target) && { servedBy } };
    });
  };

  // A published port comes before another server's usual one.
  const sorted = servers.toSorted((a, b) => Number(isInside(a)) - Number(isInside(b)));
  const first = sorted.flatMap(portsOf);

  // A file may publish a port twice, as when an override adds to the list.
  const further = sorted.flatMap(({ name, spec }) =>
    spec.published.flatMap(({ target, port }) => {
      if (port === 0 || taken.has(port)) return [];
      taken.add(port);
      const twin = first.find((other) => other.service === name && other.target === target)!;
      return { ...twin, expected: port };
    })
  );
  return [...first, ...further];
}

/** Tells whether the project builds a service's image. Its own application is not a server that its tests could harm. */
export function isApplication(service: Service, services: readonly Service[]): boolean {
  return services.some((other) =>
    other.has("build") && (other === service || other.imageText === service.imageText)
  );
}

/** Returns the ports at which tests would look for services that do not run. */
export function portsOfSkipped(
  services: readonly Service[],
  names: readonly string[],
): DeclaredPort[] {
  const skipped = services.filter((service) =>
    names.includes(service.name) && !isApplication(service, services)
  );

  return skipped.flatMap((service) => {
    const mappings = service.ports();
    const usual = usualPortOf(referenceOf(service.imageText).repository);
    const ports = mappings.length > 0 || usual === undefined
      ? mappings
      : [{ target: usual, published: undefined }];
    return ports.map(({ target, published }) => ({
      service: service.name,
      target,
      expected: published || target,
    }));
  });
}

async function findFreePort(): Promise<number> {
  const listener = await listenSockets({}, (socket) => socket.destroy());
  await listener.close();
  return listener.port;
}

/**
 * Returns the settings, by the servers' names, that give them their expected ports, unless those
 * are taken, as they are while the project's own containers run. `further` has the other
 * ports that are free, such as that of RabbitMQ's management API.
 */
export async function claimPorts(
  servers: readonly Server[],
  ports: readonly DeclaredPort[],
  { probe }: Placement,
): Promise<{ settings: Map<string, Settings>; further: number[] }> {
  const settings = new Map<string, Settings>();
  const unclaimed = new Set(ports);
  const claim = async (name: string, target: number): Promise<number | undefined> => {
    const declared = ports.find((port) => port.service === name && port.target === target)!;
    unclaimed.delete(declared);
    const { expected } = declared;
    return expected !== undefined && await probe(expected) === "free" ? expected : undefined;
  };

  for (const server of servers) {
    const { name, definition } = server;
    const port = await claim(name, server.target);
    const secondTarget = secondPortOf(server.spec.server)?.target;
    // A parallel run tells nobody which second port it has chosen, so that is never left open.
    const second = secondTarget === undefined
      ? {}
      : secondPortSetting(definition, await claim(name, secondTarget) ?? await findFreePort());
    settings.set(name, { ...port && { port }, ...second });
  }

  const further: number[] = [];
  for (const { expected, servedBy } of unclaimed) {
    if (servedBy && expected && await probe(expected) === "free") further.push(expected);
  }
  return { settings, further };
}
