/** The detours and notes for the known ports that the run's servers do not have. */
import { preciseNow } from "../../_internal/time.ts";
import type { DetourTable, PreloadNeeds } from "../parallel/detour_table.ts";
import type { Detour } from "../parallel/preload/detour.ts";
import { ALLOWED_PORTS_VARIABLE } from "../drivers/allowed_ports.ts";
import { findListener, readProc } from "../drivers/socket_owners.ts";
import { type KnownPort, nameOf, serviceFor } from "./_known_ports.ts";
import type { Descriptors } from "./shared.ts";

/** A URL, so that a run without detours loads no preload. */
const DETOUR_TABLE = new URL("../parallel/detour_table.ts", import.meta.url);

export interface LostPorts extends PreloadNeeds {
  readonly detours: readonly Detour[];
  /** Whether the command may start Node.js, or a detour protects another program. */
  readonly needsPreload: boolean;
  /** The database clients of ours that replace the installed ones. */
  readonly ownClients: readonly string[];
  /** A line for each of the project's ports that another program has. */
  readonly notes: readonly string[];
  /** The ports that another program has, and for which the run has no server. */
  readonly closed: readonly KnownPort[];
  /** The free ports for which the run has no server, although we have one of that kind or the project has. */
  readonly vacant: readonly KnownPort[];
  /** Returns the stop for a program that a test was not allowed to start. */
  stopFor(program: { name: string; port: number }): Error;
  /** The variables for a run or a set-up that the command starts. */
  readonly env: Readonly<Record<string, string>>;
}

/** Returns the words that tell how to let tests reach other programs. */
export function adviseAllowing(ports: readonly number[], isCommand: boolean): string {
  return isCommand
    ? `add ${ports.map((port) => `--allow-port ${port}`).join(" ")}`
    : `set ${ALLOWED_PORTS_VARIABLE}=${ports.join(",")}`;
}

/** Says why nothing answers at a port, and names the safe remedy first. */
function describeRefusal(known: KnownPort, isCommand: boolean): string {
  const service = serviceFor(known);
  const starting = isCommand
    ? `add ${service} to the services of groundwork run`
    : `add ${service}: true to globalSetup()`;
  return [
    "another program has it, and this run has no server for it",
    ...service === undefined ? [] : [`To start ours, ${starting}`],
    `To let the tests change that program's data, ${adviseAllowing([known.port], isCommand)}`,
  ].join(". ");
}

/** Returns a detour to a port's server. Unless there is exactly one, it refuses connections. */
export function detourOf(known: KnownPort, isFree: boolean, isCommand: boolean): Detour {
  const { port, servers, part } = known;
  const detour = { from: port, part, isFree, sinceMs: preciseNow() };
  if (servers.length === 1) return { ...detour, key: servers[0]!.key };

  const refusal = servers.length > 1
    ? `it could mean ${servers.map(nameOf).join(" or ")}; read the address from their variables`
    : describeRefusal(known, isCommand);
  return { ...detour, key: "", refusal, isVacant: isFree && servers.length === 0 };
}

function describeHolder(port: number): string {
  const pid = findListener(port);
  const name = pid === undefined ? "" : readProc(`${pid}/comm`).trim();
  return name === "" ? "another program" : `another program (${name}, process ${pid})`;
}

/** Names the program that has a port, and says what becomes of connections to it. */
export function describeTaken({ port, servers }: KnownPort): string {
  const fate = servers.length === 1
    ? `reach our ${nameOf(servers[0]!)} instead`
    : "are refused there";
  return `groundwork: Port ${port} belongs to ${describeHolder(port)}. Node.js and Deno ${fate}.`;
}

/** Explains, after a failure, why a connection to a free port was not refused. */
export function describeFollowed(port: number): string {
  return `groundwork: Nothing listens on port ${port}, so the tests reached our server there. ` +
    `If a test expects a refusal, ${adviseAllowing([port], true)}.`;
}

/** Gives the cause of a failure: the tests have looked for a service that does not run. */
export function describeSkipped({ port, owner }: KnownPort, skipped: readonly string[]): string {
  const service = skipped.find((text) => text.startsWith(`${owner} (`)) ?? owner;
  return `groundwork: The tests need port ${port}, but the run skipped ${service}. ` +
    `To use a server that you start there, ${adviseAllowing([port], true)}.`;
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
