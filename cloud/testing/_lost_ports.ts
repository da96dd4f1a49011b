/** The detours and warnings for the known ports that the run's servers do not have. */
import type { DetourTable, PreloadNeeds } from "../parallel/detour_table.ts";
import type { Detour } from "../parallel/preload/detours.ts";
import { ALLOWED_PORTS_VARIABLE } from "../drivers/allowed_ports.ts";
import { findListener, readProc } from "../drivers/socket_owners.ts";
import { type KnownPort, nameOf } from "./_known_ports.ts";
import type { Descriptors } from "./shared.ts";

/** A URL, so that a run without detours loads no preload. */
const DETOUR_TABLE = new URL("../parallel/detour_table.ts", import.meta.url);

export interface LostPorts extends PreloadNeeds {
  readonly detours: readonly Detour[];
  /** Whether the command may start Node.js, or a detour protects another program. */
  readonly needsPreload: boolean;
  /** The database clients of ours that replace the installed ones. */
  readonly ownClients: readonly string[];
  /** A line for each port that another program has, for the start and the end of the run. */
  readonly warnings: readonly string[];
}

/** Returns the words that tell how to let tests reach other programs. */
export function adviseAllowing(ports: readonly number[], isCommand: boolean): string {
  return isCommand
    ? `add ${ports.map((port) => `--allow-port ${port}`).join(" ")}`
    : `set ${ALLOWED_PORTS_VARIABLE}=${ports.join(",")}`;
}

/** Returns a detour to a port's server. Unless there is exactly one, it refuses connections. */
export function detourOf(known: KnownPort, isFree: boolean, isCommand: boolean): Detour {
  const { port, owner, servers, part, isOfNearest } = known;
  if (servers.length === 1) return { from: port, key: servers[0]!.key, part, isFree };

  const refusal = servers.length > 1
    ? `it could mean ${servers.map(nameOf).join(" or ")}; read the address from their variables`
    : `it leads to ${isOfNearest ? "the Compose file's " : ""}${owner}, which has not started; ` +
      `to reach the other program, ${adviseAllowing([port], isCommand)}`;
  return { from: port, key: "", part, isFree, refusal };
}

function describeHolder(port: number): string {
  const pid = findListener(port);
  const name = pid === undefined ? "" : readProc(`${pid}/comm`).trim();
  return name === "" ? "another program" : `another program (${name}, process ${pid})`;
}

function describeRisk({ owner, servers, isOfNearest }: KnownPort, isClosed: boolean): string {
  if (servers.length === 0 && !isClosed) {
    return `Nothing here serves that port of ${owner}, ` +
      "so tests that use it can change that program's data.";
  }

  const fate = servers.length === 1 ? `reach our ${nameOf(servers[0]!)} instead` : "are refused";
  const risk = `Node.js and Deno clients of that port ${fate} if they keep our NODE_OPTIONS. ` +
    "Others, such as psql or Python, can change that program's data";
  if (servers.length > 0) return `${risk} unless they read the service's variables.`;
  return isOfNearest ? `${risk}. To start our ${owner}, add --compose.` : `${risk}.`;
}

/**
 * Names the program that has a port, and says who can reach it.
 *
 * @param isClosed Whether Node.js is refused if nothing here serves the port.
 * @param isCommand Whether advice names flags, and not variables.
 */
export function describeTaken(known: KnownPort, isClosed: boolean, isCommand: boolean): string {
  const { port } = known;
  const risk = describeRisk(known, isClosed);
  const permission = `If tests are meant to reach it, ${adviseAllowing([port], isCommand)}.`;
  return `groundwork: Port ${port} belongs to ${describeHolder(port)}. ${risk} ${permission}`;
}

/** Explains, after a failure, why a connection to a free port was not refused. */
export function describeFollowed(port: number): string {
  return `groundwork: Nothing listens on port ${port}, so the tests reached our server there. ` +
    `If a test expects a refusal, ${adviseAllowing([port], true)}.`;
}

/** Returns the detours with the ports that their servers have got. */
export function withPorts(detours: readonly Detour[], servers: Descriptors): Detour[] {
  return detours.map((detour) => ({ ...detour, to: servers[detour.key]?.[detour.part] }));
}

export async function createDetourTable(needs?: PreloadNeeds): Promise<DetourTable> {
  return new (await import(DETOUR_TABLE.href)).DetourTable(needs);
}

/** Returns the table for a command's detours, if it needs one. */
export async function createCommandTable(lost: LostPorts): Promise<DetourTable | undefined> {
  try {
    return lost.needsPreload ? (await createDetourTable(lost)).guard() : undefined;
  } catch (error) {
    // Unless data is at risk, a temporary folder that is full or read-only stops no run.
    const isOfDisk = (error as { code?: string }).code !== undefined;
    if (isOfDisk && lost.detours.every(({ isFree }) => isFree)) return undefined;
    throw error;
  }
}
