/**
 * Keeps tests away from servers that the run has not started, such as the developer's own. Node.js
 * and Deno get a detour for each known port, which leads to our server or refuses them. If another
 * program has such a port, and a step or a test's child follows no detours, the run moves to a
 * network of its own, or stops.
 */
import { UsageError } from "../../_internal/cli/command_line.ts";
import { isWindows } from "../../_internal/platform.ts";
import { usualPortOf, type Variables } from "../compose/addresses.ts";
import { describeAddress } from "../host/container_spec.ts";
import { findTakenPorts } from "../host/taken_ports.ts";
import type { ProgramRules } from "../parallel/preload/detour.ts";
import { DATABASE_CLIENTS } from "../programs/names.ts";
import { checkDenoVersions, withLedDeno } from "./_deno_steps.ts";
import { listMentions, listRedisSockets, type Mention } from "./_env_files.ts";
import { type KnownPort, listKnownPorts, type PortSources, serviceFor } from "./_known_ports.ts";
import { adviseAllowing, describeTaken, detourOf, type LostPorts } from "./_lost_ports.ts";
import { adviseRunningBeside, type Choice, withServices } from "./_port_advice.ts";
import { PortRiskError } from "./_port_risk_error.ts";
import { clientNamed, withoutQuotes } from "../parallel/preload/program_kinds.ts";
import { listProjectFiles } from "./_project_files.ts";
import {
  hasRestrictedScript,
  listNativeDrivers,
  listRisks,
  withOwnClients,
} from "./_step_risks.ts";
import { readSteps, type Step } from "./_steps.ts";
import { readShared } from "./shared.ts";
import { ALLOWED_PORTS_VARIABLE as VARIABLE } from "../drivers/allowed_ports.ts";
import { REMOVAL_SCRIPT } from "../drivers/remove_after_kill.ts";
import { TestServiceError } from "../drivers/test_service_error.ts";
import { portsOf, specOfWanted, type Wanted } from "./_wanted.ts";

// Importing `node:process` would open the standard streams, which takes 5 ms.
const { process } = globalThis;

const MAX_PORT = 65_535;
const MAX_REASONS = 8;
const CONTAINER_ENGINE = /^(?:docker|podman)/;
/** Is set if the user vouches that tests take their addresses from our variables. */
const READS_ENV_VARIABLE = "GROUNDWORK_TESTS_READ_ENV";
/** Has the known ports that were free when an enclosing run began. A server there is the tests' own. */
const FREE_PORTS_VARIABLE = "GROUNDWORK_FREE_PORTS";

/** A run that is about to start. */
export interface Intent extends PortSources {
  /** The variables that win over the services' own, by what messages call their source. */
  readonly overriding: Readonly<Record<string, Variables>>;
  /** Whether `docker` is ours. */
  readonly hasDocker?: boolean | undefined;
  /** The command, as a line for a shell. */
  readonly command?: string;
  /** The arguments of `run`, from which a stop makes the command that it advises. */
  readonly args?: Choice;
  /** Whether our database clients come first in `PATH`. */
  readonly hasOwnClients?: boolean | undefined;
}

/** A way in which tests could reach the program that has a port. */
interface Risk {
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

/** Puts `--tests-read-env` into its variable, so that it also counts in a `globalSetup()`. */
export function exportTestsReadEnv(): void {
  process.env[READS_ENV_VARIABLE] = "1";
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

/** Lists the variables that would lead tests to a port in place of the address that the run gives them. */
function listLeads(
  { port }: KnownPort,
  { declared }: Intent,
  mentions: readonly Mention[],
): string[] {
  const isDeclared = declared?.some(({ expected }) => expected === port);
  return mentions.filter((mention) => mention.port === port && (isDeclared || !mention.isHidden))
    .map(({ name, source, isHostOnly }) =>
      `${name} in ${source} ${isHostOnly ? "implies" : "names"} port ${port}`
    );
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

  const lines = blocked.map((port) => `Cannot listen on localhost:${port}: it is in use`);
  if (intent.args) lines.push(...adviseRunningBeside(intent.args, blocked, true));
  throw new TestServiceError("failed", lines.join("\n"));
}

/** @param mayVouch Whether the tests could take each address from a variable of ours. */
function describeStop(
  risks: readonly Risk[],
  { args, command }: Intent,
  mayVouch: boolean,
): string {
  const known = [...new Set(risks.map(({ known }) => known))];
  const ports = known.map(({ port }) => port);
  const advice = args ? adviseRunningBeside(withServices(args, known), [], mayVouch) : [];
  if (command === undefined && mayVouch) {
    advice.push(`If the tests take every address from our variables, set ${READS_ENV_VARIABLE}=1.`);
  }

  const [listed, allowing] = [ports.join(" or "), adviseAllowing(ports, command !== undefined)];
  return [
    `Cannot run the tests: they could reach the program that listens on port ${listed}.`,
    ...[...new Set(risks.map(({ reason }) => `  ${reason}`))].slice(0, MAX_REASONS),
    ...advice,
    `You can also stop that program. If the tests are meant to change its data, ${allowing}`,
  ].join("\n");
}

/**
 * Returns the detours of a run. It comes before the services start, since their migrations may
 * read the same variables.
 *
 * @throws {TestServiceError} If tests could reach another program in place of a service.
 */
export async function guardPorts(
  intent: Intent,
  findTaken: typeof findTakenPorts = findTakenPorts,
): Promise<LostPorts> {
  const { wanted, overriding, command, hasDocker } = intent;
  const isCommand = command !== undefined;
  await checkFixedPorts(intent);

  const env = Object.assign({}, process.env, ownVariablesOf(wanted), ...Object.values(overriding));
  const files = listProjectFiles();
  const { steps, lines, commands } = readSteps(command ?? "", env, files);
  const mentions = listMentions(env, overriding, steps, files);
  checkDenoVersions(steps);

  // The servers of an enclosing run are for tests too.
  const shared = Object.values(readShared()).flatMap(({ port, secondPort }) => [port, secondPort]);
  const harmless = new Set([0, ...fixedPortsOf(wanted), ...shared, ...readAllowed()]);
  const known = await listKnownPorts(intent, files, mentions, steps);
  const wereFree = process.env[FREE_PORTS_VARIABLE]?.split(",").map(Number) ?? [];
  const all = known.filter((known) =>
    !harmless.has(known.port) && (isServed(known) || !wereFree.includes(known.port))
  );
  const takenPorts = await findTaken(all.map(({ port }) => port));
  const taken = all.filter(({ port }) => takenPorts.includes(port));

  const leadsTo = (known: KnownPort) => listLeads(known, intent, mentions);
  const listRisksOf = (known: KnownPort, steps: readonly Step[]): Risk[] => {
    const leads = leadsTo(known);
    const unled = listRisks(steps, known.port, leads.length > 0);
    if (!isCommand || steps.some(({ kind }) => kind === "led")) {
      unled.push(...listNativeDrivers(known, files));
    }
    // A global set-up cannot see the steps that would read such a variable.
    const isAtRisk = unled.length > 0 || !isCommand && isServed(known);
    return isAtRisk ? [...unled, ...leads].map((reason) => ({ known, reason })) : [];
  };

  // Under --docker, that program is ours.
  const local = steps.filter(({ program }) => !(hasDocker && program.startsWith("docker")));
  const led = taken.length > 0 ? await withLedDeno(local) : local;
  const replaced = withOwnClients(led, env["PATH"]);

  // No variable of ours replaces one that names the port of a server which the run lacks.
  const isMisled = (known: KnownPort) => !isServed(known) && leadsTo(known).length > 0;
  const doubtful = process.env[READS_ENV_VARIABLE] ? taken.filter(isMisled) : taken;
  const risks = doubtful.flatMap((known) => listRisksOf(known, replaced));
  const allowedPorts = readAllowed();
  const paths = listRedisSockets(env, steps, files);
  // Another network has neither the allowed programs, nor an enclosing run's servers, nor Docker's ports.
  const canMove = allowedPorts.length === 0 && shared.length === 0 &&
    !local.some(({ program }) => CONTAINER_ENGINE.test(program));
  const stopFor = (risks: readonly Risk[], program = ""): PortRiskError => {
    const mayVouch = risks.every(({ known }) => !isMisled(known) || serviceFor(known));
    const ports = [...new Set(risks.map(({ known }) => known.port))];
    const move = canMove && !CONTAINER_ENGINE.test(program)
      ? { ports, reason: risks[0]!.reason, sockets: paths }
      : undefined;
    return new PortRiskError(describeStop(risks, intent, mayVouch), move);
  };
  if (risks.length > 0) throw stopFor(risks);

  // A test may start a client that no step names.
  const ownClients = DATABASE_CLIENTS.filter((name) => {
    const calls = led.filter(({ program }) => program === name);
    return intent.hasOwnClients ||
      taken.some((known) =>
        calls.length > 0 && listRisksOf(known, calls).length > 0 ||
        known.protocol === clientNamed(name)?.defaultPort
      );
  });

  const vacant = all.filter((known) =>
    !isServed(known) && !taken.includes(known) && (known.isSkipped || serviceFor(known))
  );
  const rulesFor = ({ protocol }: KnownPort): ProgramRules => ({
    protocol,
    replaced: hasDocker ? ["docker", "docker-compose"] : [],
    // Our own helpers start that script in a test's process.
    scripts: [...lines, REMOVAL_SCRIPT].map(withoutQuotes).filter(Boolean),
    commands: [...commands].map(withoutQuotes),
    root: process.cwd(),
  });
  const detours = all
    .filter((known) => isServed(known) || taken.includes(known) || vacant.includes(known))
    .map((known) => ({
      ...detourOf(known, !taken.includes(known), isCommand),
      allowedPorts,
      programs: isCommand && doubtful.includes(known) ? rulesFor(known) : undefined,
    }))
    .map((detour) => detour.from === usualPortOf("redis") ? { ...detour, paths } : detour);

  const free = known.map(({ port }) => port).filter((port) =>
    port > 0 && !takenPorts.includes(port)
  );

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
    notes: taken.filter(({ isPresumed }) => !isPresumed).map(describeTaken),
    env: { [FREE_PORTS_VARIABLE]: free.join(",") },
    stopFor: ({ name, port }) =>
      stopFor([{
        known: taken.find((known) => known.port === port)!,
        reason: `${name}, which a test starts, is not redirected`,
      }], name),
    vacant,
    closed: taken.filter((known) => !isServed(known)),
  };
}
