/** Stops a run whose tests could reach a server that it has not started, such as the developer's own. */
import { basename, relative } from "node:path";
import { UsageError } from "../../_internal/cli/command_line.ts";
import { getOrInsert } from "../../_internal/get_or_insert.ts";
import { type Address, findAddresses, isLocalHost, type Variables } from "../compose/addresses.ts";
import type { DeclaredPort, Probe } from "../compose/declared_ports.ts";
import { probePort } from "../host/probe_port.ts";
import { listInvocations, readManifest } from "../compose/package_scripts.ts";
import { expandWord } from "../compose/shell_commands.ts";
import { describeAddress } from "../host/container_spec.ts";
import { isEnvFile, readEnvFiles } from "./_env_files.ts";
import { readShared } from "./shared.ts";
import { ALLOWED_PORTS_VARIABLE as VARIABLE } from "../runtime/allowed_ports.ts";
import { TestServiceError } from "../runtime/test_service_error.ts";
import { portsOf, specOfWanted, type Wanted } from "./_wanted.ts";

// Importing `node:process` would open the standard streams, which takes 5 ms.
const { process } = globalThis;

const MAX_PORT = 65_535;
const MAX_REASONS = 8;
const NODE_PROGRAM = /^(?:node|tsx|p?np[mx]|yarn|vitest|jest|mocha|ava)$/;
/** A script of a package may run tests in another language. */
const OTHER_PROGRAM =
  /^(?:deno|bunx?|python3?|pytest|uv|poetry|go|cargo|ruby|bundle|rspec|php|mvn|gradlew?|dotnet|make)$/;

/** A run that is about to start. */
export interface Intent {
  readonly wanted: readonly Wanted[];
  /** The ports of the services, if they come from a file. */
  readonly declared?: readonly DeclaredPort[] | undefined;
  /** The variables that win over the services' own, by what messages call their source. */
  readonly overriding: Readonly<Record<string, Variables>>;
  /** The command, as a line for a shell. */
  readonly command?: string;
}

/** A way in which tests could come to use a port. */
interface Lead {
  readonly port: number;
  readonly reason: string;
  /** Whether it is so unlikely that a warning is enough. */
  readonly isUnlikely?: boolean;
}

/** An address in one of the places from which tests get variables. */
interface Mention extends Address {
  readonly source: string;
  /** Whether it is in an env file, whose loader would have to replace a variable that is set. */
  readonly isHidden?: boolean;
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

/** Lists the addresses in the command's variables, in its scripts, and in the env files. */
function listMentions({ wanted, overriding, command = "" }: Intent): Mention[] {
  const ours = ownVariablesOf(wanted);
  const env: Variables = Object.assign({}, process.env, ours, ...Object.values(overriding));
  const sourceOf = (name: string) =>
    Object.keys(overriding).findLast((source) => name in overriding[source]!) ?? "your environment";
  // npm passes the texts of scripts on, and groundwork its own settings.
  const mentions: Mention[] = findAddresses(env)
    .filter(({ name }) => !/^(?:npm_|GROUNDWORK_)/.test(name))
    .map((address) => ({ ...address, source: sourceOf(address.name) }));

  const invocations = listInvocations(command, readManifest("."));
  for (const { command: { assignments }, isInScript } of invocations) {
    const values = assignments.map(([name, source]) => [name, expandWord(source, env) ?? source]);
    const source = isInScript ? "package.json" : "the command";
    const own: Variables = Object.fromEntries(values);
    const addresses = findAddresses({ ...env, ...own }).filter(({ name }) => name in own);
    mentions.push(...addresses.map((address) => ({ ...address, source })));
  }

  const named = invocations.flatMap(({ command }) => command.words)
    .map((word) => word.replace(/^.*=/, "")).filter(isEnvFile).map((path) => relative(".", path));
  for (const [source, variables] of readEnvFiles(named)) {
    const added = findAddresses({ ...variables, ...env }).filter(({ name }) => !(name in env));
    const hidden = findAddresses({ ...env, ...variables })
      .filter(({ name }) => name in env && name in variables);
    mentions.push(
      ...added.map((address) => ({ ...address, source })),
      // A script that names the file may well read it with `source`, which replaces variables.
      ...hidden.map((address) => ({ ...address, source, isHidden: !named.includes(source) })),
    );
  }
  return mentions.filter(({ host }) => isLocalHost(host));
}

/** Returns the usual ports of the protocols that the servers speak, each with its server's name. */
function usualPortsOf(wanted: readonly Wanted[]): Map<number | undefined, string> {
  return new Map(wanted.flatMap(({ key, definition, server }) => {
    const ports = server === undefined
      ? definition.ports!.map((port) => port.default)
      : Object.values(server.spec.server!.targets);
    return ports.map((port) => [port, server?.service ?? key] as const);
  }));
}

/** Tells whether the tests seem to run on Node.js, whose connections a detour leads to the service. */
function runsOnNode({ command }: Intent): boolean {
  if (command === undefined) return false;

  const programs = listInvocations(command, readManifest("."))
    .map(({ command: { words: [program = ""] } }) => basename(program));
  return programs.some((program) => NODE_PROGRAM.test(program)) &&
    !programs.some((program) => OTHER_PROGRAM.test(program));
}

function listLeads(intent: Intent): Lead[] {
  const { wanted, declared = [] } = intent;
  const usual = usualPortsOf(wanted);
  const fateOf = ({ service, servedBy }: DeclaredPort) =>
    servedBy ? `${service} gets another port` : `nothing here serves that port of ${service}`;

  const leads = listMentions(intent).flatMap((mention): Lead[] => {
    const { source, name, port, usualPort, isHostOnly, isHidden = false } = mention;
    const own = declared.find(({ expected }) => expected === port);
    const standIn = usual.get(port) ?? usual.get(usualPort);
    if (port === undefined || own === undefined && standIn === undefined) return [];

    const fate = own === undefined ? `${standIn} gets another port` : fateOf(own);
    const verb = isHostOnly ? "implies" : "names";
    const proviso = isHidden ? ` (this matters if the file replaces the ${name} that is set)` : "";
    const reason = `${name} in ${source} ${verb} port ${port}, but ${fate}${proviso}`;
    return [{ port, reason, isUnlikely: isHidden && own === undefined }];
  });

  const isUnguarded = ({ servedBy }: DeclaredPort) => servedBy === undefined || !runsOnNode(intent);
  const assumed = declared.filter((own) => own.isAssumed && isUnguarded(own)).map((own) => ({
    port: own.expected!,
    reason: `no variable names port ${own.expected}, so it may be in the tests' code, ` +
      `but ${fateOf(own)}`,
  }));
  return [...leads, ...assumed];
}

/** Returns the words that tell how to let tests reach other programs. */
export function adviseAllowing(ports: readonly number[], isCommand: boolean): string {
  return isCommand
    ? `add ${ports.map((port) => `--allow-port ${port}`).join(" ")}`
    : `set ${VARIABLE}=${ports.join(",")}`;
}

function fixedPortsOf(wanted: readonly Wanted[]): (number | undefined)[] {
  return wanted.flatMap((service) => Object.values(portsOf(service)));
}

/** Returns the ports that the servers will have, and those that tests may reach. */
export function listHarmlessPorts(wanted: readonly Wanted[]): Set<number | undefined> {
  // Those of an enclosing run are servers for tests too.
  const shared = Object.values(readShared()).flatMap(({ port, secondPort }) => [port, secondPort]);
  return new Set([0, ...fixedPortsOf(wanted), ...shared, ...readAllowed()]);
}

function refusalOf(leads: readonly Lead[], isCommand: boolean): TestServiceError {
  const ports = [...new Set(leads.map(({ port }) => port))];
  const reasons = [...new Set(leads.map(({ reason }) => `  ${reason}`))].slice(0, MAX_REASONS);

  const listed = ports.join(" or ");
  const lines = [
    `Cannot run the tests: they could reach the program that listens on port ${listed}.`,
    ...reasons,
    "Stop that program, or let the tests read the service's address from its variables.",
    `If they never connect to it, or are meant to, ${adviseAllowing(ports, isCommand)}`,
  ];
  return new TestServiceError("failed", lines.join("\n"));
}

/**
 * Checks that no variable leads from a service to another program. It runs before the services
 * start, since their migrations may read the same variables. Returns the lines of its warnings.
 *
 * @throws {TestServiceError} If tests could reach a port that a service does not get, and that is in use.
 */
export async function refuseRealServers(
  intent: Intent,
  probe: Probe = probePort,
): Promise<string[]> {
  const harmless = listHarmlessPorts(intent.wanted);

  const states = new Map<number, ReturnType<Probe>>();
  const isInUse = async (port: number) =>
    await getOrInsert(states, port, () => probe(port)) === "in_use";

  // A server could start beside a program on ::1, and `localhost` would then lead to that one.
  for (const port of fixedPortsOf(intent.wanted)) {
    if (!port || !await isInUse(port)) continue;
    throw new TestServiceError("failed", `Cannot listen on localhost:${port}: it is in use`);
  }

  const leads: Lead[] = [];
  for (const lead of listLeads(intent)) {
    if (!harmless.has(lead.port) && await isInUse(lead.port)) leads.push(lead);
  }

  const likely = leads.filter(({ isUnlikely }) => !isUnlikely);
  if (likely.length > 0) throw refusalOf(likely, intent.command !== undefined);
  return leads.map(({ port, reason }) => `Warning: port ${port} is in use, and ${reason}.`);
}
