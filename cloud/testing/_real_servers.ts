/**
 * Keeps tests away from servers that the run has not started, such as the developer's own. Node.js
 * gets a detour for each known port. If another program has one, and a step could reach it even so,
 * the run stops.
 */
import { UsageError } from "../../_internal/cli/command_line.ts";
import { isWindows } from "../../_internal/platform.ts";
import { findAddresses, type Variables } from "../compose/addresses.ts";
import { describeAddress } from "../host/container_spec.ts";
import { probePort } from "../host/probe_port.ts";
import { findTakenPorts } from "../host/taken_ports.ts";
import type { RunArguments } from "./_advice.ts";
import { listMentions, type Mention } from "./_env_files.ts";
import {
  type KnownPort,
  listKnownPorts,
  nameOf,
  type PortSources,
  protocolOf,
  usualPortsOf,
} from "./_known_ports.ts";
import { adviseAllowing, describeTaken, detourOf, type LostPorts } from "./_lost_ports.ts";
import { adviseDetours, adviseTakingOver } from "./_port_advice.ts";
import { listProjectFiles } from "./_project_files.ts";
import { findRisk, findUnled, hasRestrictedScript, listReplaceable } from "./_step_risks.ts";
import { listSteps, type Step } from "./_steps.ts";
import { readShared } from "./shared.ts";
import { ALLOWED_PORTS_VARIABLE as VARIABLE } from "../drivers/allowed_ports.ts";
import { TestServiceError } from "../drivers/test_service_error.ts";
import { portsOf, specOfWanted, type Wanted } from "./_wanted.ts";

// Importing `node:process` would open the standard streams, which takes 5 ms.
const { process } = globalThis;

const MAX_PORT = 65_535;
const MAX_REASONS = 8;

/** A run that is about to start. */
export interface Intent extends PortSources {
  /** The variables that win over the services' own, by what messages call their source. */
  readonly overriding: Readonly<Record<string, Variables>>;
  /** The command, as a line for a shell. */
  readonly command?: string;
  /** The arguments of `run`, from which a stop makes the command that it advises. */
  readonly args?: RunArguments;
  /** Whether our database clients come first in `PATH`. */
  readonly hasOwnClients?: boolean | undefined;
}

/** A way in which tests could come to use a port. */
interface Lead {
  readonly known: KnownPort;
  readonly reason: string;
  readonly isOfStep?: boolean;
}

function readPorts(values: readonly string[], source: string): number[] {
  return values.map((value) => {
    if (/^[1-9]\d*$/.test(value) && Number(value) <= MAX_PORT) return Number(value);
    throw new UsageError(`${source} needs a port from 1 to ${MAX_PORT}, not "${value}".`);
  });
}

function readAllowed(): number[] {
  return readPorts(process.env[VARIABLE]?.split(",").filter(Boolean) ?? [], VARIABLE);
}

/** Adds the values of `--allow-port` to the variable, so that they also count in a `globalSetup()`. */
export function exportAllowedPorts(values: readonly string[]): void {
  if (values.length === 0) return;
  process.env[VARIABLE] = [...readAllowed(), ...readPorts(values, "--allow-port")].join(",");
}

/** Returns the variables that the servers will set, with a port that no other program can have. */
function ownVariablesOf(wanted: readonly Wanted[]): Variables {
  const each = wanted.map((service) => {
    const { env } = describeAddress(service.definition, specOfWanted(service).server!, 0);
    const names = Object.entries(service.server?.variables ?? {});
    return names.length === 0
      ? env
      : Object.fromEntries(names.map(([as, name]) => [as, env[name]]));
  });
  return Object.assign({}, ...each);
}

/** Returns the names of the variables that will have the address of a port's servers. */
function listAddressNames({ servers }: KnownPort, { overriding }: Intent): string[] {
  const ports = [0, ...fixedPortsOf(servers)];
  const protocols = [undefined, ...servers.flatMap(usualPortsOf)];
  const ofJob = Object.values(overriding).flatMap(findAddresses)
    .filter((address) => ports.includes(address.port) && protocols.includes(protocolOf(address)));
  const own = Object.entries(ownVariablesOf(servers)).filter(([, value]) =>
    /(?:^|:)0\b/.test(value)
  );
  return [...ofJob.map(({ name }) => name), ...own.map(([name]) => name)];
}

/** Lists the signs that tests use a port in place of the address that the run gives them. */
function listLeads(
  known: KnownPort,
  { declared, wanted }: Intent,
  mentions: readonly Mention[],
): Lead[] {
  const { port, owner, servers: [server] } = known;
  const own = declared?.find(({ expected }) => expected === port);
  if (own === undefined && server === undefined) return [];

  const signs = mentions.filter((mention) => mention.port === port && (own || !mention.isHidden))
    .map(({ name, source, isHostOnly }) =>
      `${name} in ${source} ${isHostOnly ? "implies" : "names"} port ${port}`
    );
  if (own?.isAssumed) signs.push(`no variable names port ${port}, so it may be in the tests' code`);
  if (fixedPortsOf(wanted).includes(port)) signs.push(`an option asks for port ${port}`);

  const fate = server
    ? `${nameOf(server)} gets another port`
    : `nothing here serves that port of ${owner}`;
  return signs.map((sign) => ({ known, reason: `${sign}, but ${fate}` }));
}

/** Lists the database clients and other runtimes that would not get our address for a port. */
function listRisks(
  known: KnownPort,
  intent: Intent,
  steps: readonly Step[],
  files: readonly string[],
): Lead[] {
  const names = listAddressNames(known, intent);
  return steps.flatMap((step) => {
    const risk = findRisk(step, known, names, files);
    if (risk === undefined) return [];
    return { known, reason: `${step.program} in ${step.source} ${risk}`, isOfStep: true };
  });
}

function fixedPortsOf(wanted: readonly Wanted[]): (number | undefined)[] {
  return wanted.flatMap((service) => Object.values(portsOf(service)));
}

/** Returns the ports that the servers will have, and those that tests may reach. */
function listHarmlessPorts(
  wanted: readonly Wanted[],
  blocked: readonly number[],
): Set<number | undefined> {
  // Those of an enclosing run are servers for tests too.
  const shared = Object.values(readShared()).flatMap(({ port, secondPort }) => [port, secondPort]);
  const own = fixedPortsOf(wanted).filter((port) => !blocked.includes(port!));
  return new Set([0, ...own, ...shared, ...readAllowed()]);
}

function isServed({ servers }: KnownPort): boolean {
  return servers.length > 0;
}

function describeLeads(
  leads: readonly Lead[],
  isCommand: boolean,
  unled: string | undefined,
): string[] {
  const ports = [...new Set(leads.map(({ known }) => known.port))];
  const reasons = [...new Set(leads.map(({ reason }) => `  ${reason}`))].slice(0, MAX_REASONS);

  const listed = ports.join(" or ");
  return [
    `Cannot run the tests: they could reach the program that listens on port ${listed}.`,
    ...reasons,
    ...leads.some(({ isOfStep }) => isOfStep)
      ? ["  a step counts even in a branch that never runs"]
      : [],
    ...isCommand && unled
      ? [`  only Node.js is redirected, and ${unled} may connect without it`]
      : [],
    "Stop that program, or let the tests read the service's address from its variables.",
    `If they never connect to it, or are meant to, ${adviseAllowing(ports, isCommand)}`,
  ];
}

/** A server could start beside a program on ::1, and `localhost` would then lead to that one. */
async function listBlockedPorts(wanted: readonly Wanted[]): Promise<number[]> {
  const blocked: number[] = [];
  for (const port of new Set(fixedPortsOf(wanted))) {
    if (port && await probePort(port) === "in_use") blocked.push(port);
  }
  return blocked;
}

/**
 * Returns the detours and warnings of a run. It comes before the services start, since their
 * migrations may read the same variables.
 *
 * @throws {TestServiceError} If tests could reach another program in place of a service.
 */
export async function guardPorts(
  intent: Intent,
  findTaken: typeof findTakenPorts = findTakenPorts,
): Promise<LostPorts> {
  const { wanted, overriding, command, args, needsDocker = false } = intent;
  const isCommand = command !== undefined;
  const blocked = await listBlockedPorts(wanted);
  const harmless = listHarmlessPorts(wanted, blocked);

  const env = Object.assign({}, process.env, ownVariablesOf(wanted), ...Object.values(overriding));
  const files = listProjectFiles();
  const steps = listSteps(command ?? "", env, files);

  const mentions = listMentions(env, overriding, steps);
  const all = (await listKnownPorts(intent, files, mentions, steps)).filter(({ port }) =>
    !harmless.has(port)
  );
  const takenPorts = await findTaken(all.map(({ port }) => port));
  const taken = all.filter(({ port }) => takenPorts.includes(port));

  const leads = taken.flatMap((known) => listLeads(known, intent, mentions));
  // Tests that are set up for one of the developer's servers would use the others too.
  const guarded = leads.length > 0 ? taken : taken.filter(isServed);
  const isMentioned = mentions.some(({ port }) => takenPorts.includes(port!));

  const judge = (steps: readonly Step[]) => {
    // A client's words show where it connects, unless a variable could bring it a taken port.
    const opaque = steps.filter(({ kind, words }) =>
      kind !== "client" || isMentioned || /[$`]/.test(words.join())
    );
    const unled = leads.some(({ known }) => isServed(known)) ? findUnled(opaque, files) : undefined;
    const reasons = [
      ...guarded.flatMap((known) => listRisks(known, intent, steps, files)),
      ...leads.filter(({ known }) => unled !== undefined || !isServed(known)),
    ];
    return { reasons, unled };
  };

  // Our own clients follow detours, as Node.js does.
  const replaceable = listReplaceable(steps, env["PATH"]);
  const withOwnClients = steps.map((step): Step =>
    replaceable.includes(step) ? { ...step, kind: "node" } : step
  );
  const { reasons, unled } = judge(intent.hasOwnClients ? withOwnClients : steps);
  if (reasons.length > 0 || blocked.length > 0) {
    const lines = blocked.length > 0
      ? blocked.map((port) => `Cannot listen on localhost:${port}: it is in use`)
      : describeLeads(reasons, isCommand, unled);

    // Tests have a blocked port in their code, so only a detour to its server makes another safe.
    const hasDetour = (port: number) =>
      taken.some(({ port: from, servers }) =>
        from === port && servers.length === 1 && fixedPortsOf(servers).includes(port)
      );
    const ports = [...new Set(reasons.map(({ known }) => known))];
    const canRunBeside = blocked.every(hasDetour) &&
      ports.every(({ servers }) => servers.length === 1) &&
      judge(withOwnClients).reasons.length === 0;

    if (args && canRunBeside) lines.push(...adviseDetours(args, blocked, reasons.length > 0));
    else if (args) lines.push(...adviseTakingOver(args, blocked, ports));
    throw new TestServiceError("failed", lines.join("\n"));
  }

  const isClosed = (known: KnownPort) =>
    guarded.includes(known) || needsDocker && taken.includes(known) && known.isOfNearest === true;
  const detours = all.filter((known) => isServed(known) || isClosed(known))
    .map((known) => detourOf(known, !taken.includes(known), isCommand));

  // A global set-up has no steps. It cannot unload the preload, so free ports alone do not load it.
  const mayStartNode = steps.some(({ kind }) => kind !== "utility" && kind !== "client");
  const isRestricted = hasRestrictedScript(steps, files);
  // Windows has no inline preload, so Node.js 20 would fail in such a script.
  const leadsFreePorts = mayStartNode && !(isRestricted && isWindows());
  return {
    detours,
    needsPreload: detours.some(({ isFree }) => leadsFreePorts || !isFree),
    hasRestrictedScript: isRestricted,
    warnings: taken.map((known) => describeTaken(known, isClosed(known), isCommand)),
  };
}
