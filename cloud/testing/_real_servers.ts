/**
 * Keeps tests away from servers that the run has not started, such as the developer's own. Node.js
 * and Deno get a detour for each known port. If another program has one, and a step could reach it
 * even so, the run stops.
 */
import { UsageError } from "../../_internal/cli/command_line.ts";
import { isWindows } from "../../_internal/platform.ts";
import { findAddresses, type Variables } from "../compose/addresses.ts";
import { describeAddress } from "../host/container_spec.ts";
import { findTakenPorts } from "../host/taken_ports.ts";
import { DATABASE_CLIENTS } from "../programs/names.ts";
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
import { adviseRunningBeside } from "./_port_advice.ts";
import { listProjectFiles } from "./_project_files.ts";
import {
  findUnled,
  hasRestrictedScript,
  listRisks,
  withLedDeno,
  withOwnClients,
} from "./_step_risks.ts";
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
  /** Whether the user vouches that tests take their addresses from our variables. */
  readonly testsReadEnv?: boolean | undefined;
}

/** A way in which tests could come to use a port. */
interface Lead {
  readonly known: KnownPort;
  readonly reason: string;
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
function listAddressNames(servers: readonly Wanted[], { overriding }: Intent): string[] {
  const ports = [0, ...fixedPortsOf(servers)];
  const protocols = [undefined, ...servers.flatMap(usualPortsOf)];
  const ofJob = Object.values(overriding).flatMap(findAddresses)
    .filter((address) => ports.includes(address.port!) && protocols.includes(protocolOf(address)));
  const own = Object.entries(ownVariablesOf(servers)).filter(([, value]) =>
    /(?:^|:)0\b/.test(value)
  );
  return [...ofJob.map(({ name }) => name), ...own.map(([name]) => name)];
}

/** Lists the signs that tests use a port in place of the address that the run gives them. */
function listLeads(known: KnownPort, { declared }: Intent, mentions: readonly Mention[]): Lead[] {
  const { port, owner, servers: [server] } = known;
  const own = declared?.find(({ expected }) => expected === port);
  if (own === undefined && server === undefined) return [];

  const signs = mentions.filter((mention) => mention.port === port && (own || !mention.isHidden))
    .map(({ name, source, isHostOnly }) =>
      `${name} in ${source} ${isHostOnly ? "implies" : "names"} port ${port}`
    );
  if (own?.isAssumed) signs.push(`no variable names port ${port}, so it may be in the tests' code`);

  const fate = server
    ? `${nameOf(server)} gets another port`
    : `nothing here serves that port of ${owner}`;
  return signs.map((sign) => ({ known, reason: `${sign}, but ${fate}` }));
}

function fixedPortsOf(wanted: readonly Wanted[]): number[] {
  return wanted.flatMap((service) => Object.values(portsOf(service))).filter(Boolean);
}

function isServed({ servers }: KnownPort): boolean {
  return servers.length > 0;
}

/** Stops if an option asks for a taken port. Our server could start beside a program on ::1. */
async function checkFixedPorts(intent: Intent): Promise<void> {
  const blocked = await findTakenPorts(fixedPortsOf(intent.wanted));
  if (blocked.length === 0) return;

  const [variable] = listAddressNames(intent.wanted, intent);
  const lines = blocked.map((port) => `Cannot listen on localhost:${port}: it is in use`);
  if (intent.args) lines.push(...adviseRunningBeside(intent.args, blocked, variable));
  throw new TestServiceError("failed", lines.join("\n"));
}

function describeStop(leads: readonly Lead[], intent: Intent): string {
  const known = [...new Set(leads.map(({ known }) => known))];
  const ports = known.map(({ port }) => port);
  const [variable] = known.every(isServed) ? listAddressNames(known[0]!.servers, intent) : [];
  const [listed, allowing] = [ports.join(" or "), adviseAllowing(ports, !!intent.command)];
  return [
    `Cannot run the tests: they could reach the program that listens on port ${listed}.`,
    ...[...new Set(leads.map(({ reason }) => `  ${reason}`))].slice(0, MAX_REASONS),
    ...intent.args ? adviseRunningBeside(intent.args, [], variable) : [],
    `You can also stop that program. If the tests are meant to change its data, ${allowing}`,
  ].join("\n");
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
  const { wanted, overriding, command, needsDocker = false } = intent;
  const isCommand = command !== undefined;
  await checkFixedPorts(intent);

  const env = Object.assign({}, process.env, ownVariablesOf(wanted), ...Object.values(overriding));
  const files = listProjectFiles();
  const steps = listSteps(command ?? "", env, files);
  const mentions = listMentions(env, overriding, steps, files);

  // The servers of an enclosing run are for tests too.
  const shared = Object.values(readShared()).flatMap(({ port, secondPort }) => [port, secondPort]);
  const harmless = new Set([0, ...fixedPortsOf(wanted), ...shared, ...readAllowed()]);
  const known = await listKnownPorts(intent, files, mentions, steps);
  const all = known.filter(({ port }) => !harmless.has(port));
  const takenPorts = await findTaken(all.map(({ port }) => port));
  const taken = all.filter(({ port }) => takenPorts.includes(port));

  const leads = taken.flatMap((known) => listLeads(known, intent, mentions));
  // Tests that are set up for one of the developer's servers would use the others too.
  const guarded = leads.length > 0 ? taken : taken.filter(isServed);
  const isMentioned = mentions.some(({ port }) => takenPorts.includes(port!));
  const unserved = leads.filter(({ known }) => !isServed(known));
  const served = leads.find(({ known }) => isServed(known));

  const judge = (steps: readonly Step[]): Lead[] => {
    const risks = guarded.flatMap((known) =>
      listRisks(steps, known, listAddressNames(known.servers, intent), files)
        .map((reason) => ({ known, reason }))
    );
    // A client's words show where it connects, unless a variable could bring it a taken port.
    const opaque = steps.filter(({ kind, words }) =>
      kind !== "client" || isMentioned || /[$`]/.test(words.join())
    );
    const unled = served && findUnled(opaque, files);
    if (!unled) return [...risks, ...unserved];

    const reason = `only Node.js and Deno are redirected, and ${unled} may connect without them`;
    return [...risks, ...leads, ...isCommand ? [{ ...served, reason }] : []];
  };

  const led = taken.length > 0 ? await Promise.all(steps.map(withLedDeno)) : steps;
  const reasons = intent.testsReadEnv ? unserved : judge(withOwnClients(led, env["PATH"]));
  if (reasons.length > 0) throw new TestServiceError("failed", describeStop(reasons, intent));

  // Tests that rely on a detour may start a client that no step names.
  const needsOwnClients = intent.hasOwnClients || judge(led).length > 0;
  const ownClients = DATABASE_CLIENTS.filter((name) =>
    needsOwnClients || served && !steps.some(({ program }) => program === name)
  );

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
    guardsDeno: detours.some(({ isFree }) => !isFree) &&
      steps.some(({ program }) => program === "deno"),
    ownClients,
    warnings: taken.map((known) => describeTaken(known, isClosed(known), isCommand)),
  };
}
