/** The ports that tests may have in their code, and that another program holds in place of a service. */
import type { DeclaredPort } from "../compose/declared_ports.ts";
import { secondPortOf } from "../host/second_port.ts";
import { findTakenPorts } from "../host/taken_ports.ts";
import type { DetourTable } from "../parallel/detour_table.ts";
import type { Detour } from "../parallel/preload/detours.ts";
import { findListener, readProc } from "../runtime/socket_owners.ts";
import { adviseAllowing, listHarmlessPorts } from "./_real_servers.ts";
import type { Descriptors } from "./shared.ts";
import { specOfWanted, type Wanted } from "./_wanted.ts";

/** A URL, so that a run in which no port is taken loads no preload. */
const DETOUR_TABLE = new URL("../parallel/detour_table.ts", import.meta.url);

/** The ports of the original servers, for the services that have others in a stack. */
const ORIGINAL_PORTS: Readonly<Record<string, readonly number[]>> = { loki: [3_100], s3: [9_000] };

/** A port at which tests expect a service. */
interface Expectation {
  readonly port: number;
  readonly service: string;
  /** A skipped service has none. */
  readonly detour: Detour | undefined;
  /** A file has it, it is only the usual port of a named service, or the run does not start the file's service. */
  readonly kind: "declared" | "usual" | "unstarted";
}

/** Both lists are empty unless another program has such a port. */
export interface LostPorts {
  readonly detours: readonly Detour[];
  /** The lines for the start and the end of the run. */
  readonly warnings: readonly string[];
}

function listDeclared(wanted: readonly Wanted[], declared: readonly DeclaredPort[]): Expectation[] {
  return declared.flatMap(({ service, expected: port, servedBy }) => {
    if (port === undefined) return [];

    const key = wanted.find(({ server }) => server && server.service === servedBy?.service)?.key;
    const detour = key === undefined ? undefined : { from: port, key, part: servedBy!.port };
    return { port, service, detour, kind: "declared" };
  });
}

function listUsual(named: Wanted): Expectation[] {
  const { key, definition } = named;
  const second = secondPortOf(specOfWanted(named).server!)?.target;
  const ports = ORIGINAL_PORTS[definition.name] ?? definition.ports!.map((port) => port.default);

  return ports.map((port) => {
    const detour: Detour = { from: port, key, part: port === second ? "secondPort" : "port" };
    return { port, service: key, detour, kind: "usual" };
  });
}

/** A detour to a server that never starts refuses its connections. */
function listUnstarted(unstarted: readonly DeclaredPort[]): Expectation[] {
  return unstarted.flatMap(({ service, expected: port, servedBy }) => {
    if (port === undefined) return [];

    const key = `the Compose file's ${service}`;
    const detour = servedBy && { from: port, key, part: servedBy.port };
    return { port, service, detour, kind: "unstarted" };
  });
}

function describeHolder(port: number): string {
  const pid = findListener(port);
  const name = pid === undefined ? "" : readProc(`${pid}/comm`).trim();
  return name === "" ? "another program" : `another program (${name}, process ${pid})`;
}

function describeRisk({ service, detour, kind }: Expectation): string {
  if (detour === undefined) {
    return `Nothing here serves that port of ${service}, so tests that use it can change that program's data.`;
  }

  const others = "Others, such as psql or Python, can change that program's data";
  return kind === "unstarted"
    ? `Node.js clients of that port are refused if they keep our NODE_OPTIONS. ${others}. ` +
      `To start our ${service}, add --compose.`
    : `Node.js clients of that port reach our ${service} instead if they keep our NODE_OPTIONS. ` +
      `${others} unless they read the service's variables.`;
}

function describe(expectation: Expectation, isCommand: boolean): string {
  const { port } = expectation;
  const risk = describeRisk(expectation);
  const permission = `If tests are meant to reach it, ${adviseAllowing([port], isCommand)}.`;
  return `groundwork: Port ${port} belongs to ${describeHolder(port)}. ${risk} ${permission}`;
}

/**
 * Looks for other programs at the services' ports, before the services start.
 *
 * @param isCommand Whether advice names flags, and not variables.
 * @param unstarted The ports of a Compose file whose services the run leaves to its command.
 */
export async function findLostPorts(
  wanted: readonly Wanted[],
  declared: readonly DeclaredPort[] | undefined,
  isCommand: boolean,
  unstarted: readonly DeclaredPort[] = [],
): Promise<LostPorts> {
  const harmless = listHarmlessPorts(wanted);
  const expected = [
    ...listDeclared(wanted, declared ?? []),
    ...wanted.filter(({ server }) => server === undefined).flatMap(listUsual),
    ...listUnstarted(unstarted),
  ].filter(({ port }, index, all) =>
    !harmless.has(port) && all.findIndex((other) => other.port === port) === index
  );

  const taken = await findTakenPorts(expected.map(({ port }) => port));
  const lost = expected.filter(({ port }) => taken.includes(port));
  // Under `--compose`, servers do not get their free ports either. Once one port has a detour, all have.
  const led = lost.some(({ detour }) => detour !== undefined)
    ? expected.filter((one) => one.kind === "declared" || lost.includes(one))
    : [];
  return {
    detours: led.flatMap(({ detour }) => detour ?? []),
    warnings: lost.map((one) => describe(one, isCommand)),
  };
}

/** Returns the detours with the ports that their servers have got. */
export function withPorts(detours: readonly Detour[], servers: Descriptors): Detour[] {
  return detours.map((detour) => ({ ...detour, to: servers[detour.key]?.[detour.part] }));
}

export async function createDetourTable(): Promise<DetourTable> {
  return new (await import(DETOUR_TABLE.href)).DetourTable();
}
