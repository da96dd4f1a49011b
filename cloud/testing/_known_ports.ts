/**
 * The ports at which tests may look for a server: its usual one, and each one that any file of the
 * project gives to that kind of server. A protocol is identified by its usual port.
 */
import { existsSync } from "node:fs";
import { basename, join } from "node:path";
import { type Address, isLocalHost, usualPortOf } from "../compose/addresses.ts";
import type { DeclaredPort, ServerPorts } from "../compose/declared_ports.ts";
import type { ProjectPorts } from "../compose/workflows/project_ports.ts";
import { secondPortOf } from "../host/second_port.ts";
import {
  isLoadedEnvFile,
  listAddresses,
  type Mention,
  readVariables,
  USER_SOURCE,
} from "./_env_files.ts";
import type { ServiceDefinition } from "../stack/definition.ts";
import { clientNamed } from "../parallel/preload/program_kinds.ts";
import type { Step } from "./_steps.ts";
import { foldersAbove, textOf } from "./_project_files.ts";
import { testableServices } from "./start.ts";
import { specOfWanted, type Wanted } from "./_wanted.ts";

/** A URL, so that a project without a Compose file or a CI job loads no YAML parser. */
const PROJECT_PORTS = new URL("../compose/workflows/project_ports.ts", import.meta.url);
const COMPOSE_FILE = /(?:^|[.-])compose(?:[.-].+)?\.ya?ml$/;
const CI_PATHS = [".github/workflows", ".gitlab-ci.yml"];

/** The ports of the original servers, for the services that have others in a stack. */
const ORIGINAL_PORTS: Readonly<Record<string, readonly number[]>> = { loki: [3_100], s3: [9_000] };
/** The protocols over HTTP, which only a variable's name tells apart. */
const HTTP_PROTOCOLS: readonly (readonly [name: RegExp, port: number])[] = [
  [/ELASTIC|OPENSEARCH/i, 9_200],
  [/(?:^|_)S3(?:_|$)|MINIO/i, 9_000],
  [/ETCD/i, 2_379],
  [/LOKI/i, 3_100],
  [/PROMETHEUS_URL/i, 9_090],
  [/DENO_KV/i, 4_512],
  [/MAIL(?:PIT|HOG).*URL/i, 8_025],
];
/** The services whose clients have a default address, at a port that no other kind of program uses. */
const HAVE_DEFAULTS = ["postgres", "redis", "broker", "elasticsearch", "etcd"];
const SMTP_PORT = 1_025;
/** The variables of a tool that is named after the server which it manages. */
const TOOL_NAME = /PGADMIN|PGWEB|PGRST|POSTGREST|INSIGHT|_(?:UI|CONSOLE|COMMANDER|EXPORTER|REST)_/i;
/** The variables of a port at which a server speaks another protocol than its main one. */
const SIDE_PORT = /(?:REDIS|POSTGRES|KAFKA).*_(?:HTTP|METRICS|JMX|SENTINEL|REGISTRY)_PORT/i;
const OTHER_DATABASES = ["mysql", "mongo", "mssql", "redis"].map(usualPortOf);

export interface KnownPort {
  readonly port: number;
  /** The service or variable that has it, for messages. */
  readonly owner: string;
  /** The servers of this run that it could mean: none, one or several. */
  readonly servers: readonly Wanted[];
  readonly part: keyof ServerPorts;
  /** Whether `--compose` would serve it. */
  readonly isOfNearest?: boolean;
  /** The usual port of its protocol, or 0 if that is not known. */
  readonly protocol: number;
  /** Whether its service is one that the run skips. */
  readonly isSkipped?: boolean;
  /** Whether it is only the default of some clients, which neither the run nor the project names. */
  readonly isPresumed?: boolean;
}

function originalPortsOf({ name, ports }: ServiceDefinition): readonly number[] {
  return ORIGINAL_PORTS[name] ?? ports!.map((port) => port.default);
}

/** Returns the name of the service that could stand in at a port, if we have one. */
export function serviceFor({ protocol }: KnownPort): string | undefined {
  return testableServices().find((service) => originalPortsOf(service).includes(protocol))?.name;
}

/** Returns the usual ports of the protocols that a server speaks. */
export function usualPortsOf({ definition, server }: Wanted): readonly number[] {
  const usual = originalPortsOf(definition);
  const targets = Object.values(server?.spec.server?.targets ?? {});
  if (server?.settings["isCluster"]) return targets;
  // An image of the broker is either Kafka or RabbitMQ.
  return targets.some((target) => usual.includes(target)) ? targets : [...usual, ...targets];
}

export function nameOf({ key, server }: Wanted): string {
  return server?.service ?? key;
}

/** Returns the usual port of an address's protocol, by its scheme or else by its variable. */
export function protocolOf({ name, port, usualPort }: Address): number | undefined {
  if (usualPort === usualPortOf("smtp")) return SMTP_PORT;
  const isHttp = usualPort === usualPortOf("http") || usualPort === usualPortOf("https");
  if (usualPort !== undefined && !isHttp) return usualPort;
  if (TOOL_NAME.test(name)) return undefined;

  const overHttp = HTTP_PROTOCOLS.find(([pattern]) => pattern.test(name))?.[1];
  if (isHttp || overHttp !== undefined) return overHttp;
  if (/SMTP|MAIL_PORT/i.test(name)) return SMTP_PORT;
  if (OTHER_DATABASES.includes(port) || SIDE_PORT.test(name)) return port;
  return usualPortOf(name) ??
    usualPortOf(/(?:^|_)(?:DB|DATABASE|PG)_?(?:PORT|HOST|TEST_)/i.test(name) ? "pg" : "");
}

async function readProjectPorts(
  files: readonly string[],
  needsDocker: boolean,
): Promise<ProjectPorts> {
  const composeFiles = files.filter((path) => COMPOSE_FILE.test(basename(path)));
  const hasJobs = [".", ...foldersAbove()]
    .some((folder) => CI_PATHS.some((path) => existsSync(join(folder, path))));
  const callsCompose = needsDocker || /compose /.test(textOf("package.json"));

  if (composeFiles.length === 0 && !hasJobs && !callsCompose) {
    return { services: [], variables: [] };
  }
  return await (await import(PROJECT_PORTS.href)).readProjectPorts(composeFiles);
}

/** Finds the servers that speak a protocol. Of several, one with the owner's name is meant. */
function assign(wanted: readonly Wanted[], port: number, owner: string, protocol = 0): KnownPort {
  const all = wanted.filter((service) => usualPortsOf(service).includes(protocol));
  const namesakes = all.filter((service) => nameOf(service) === owner);
  const isSecond = all.some((service) =>
    secondPortOf(specOfWanted(service).server!)?.target === protocol
  );
  const servers = namesakes.length > 0 ? namesakes : all;
  return { port, owner, servers, protocol, part: isSecond ? "secondPort" : "port" };
}

function assignMentions(wanted: readonly Wanted[], mentions: readonly Mention[]): KnownPort[] {
  return mentions.flatMap((mention) => {
    const { name, source, host, port } = mention;
    const ofStack = wanted.find(({ definition }) => definition.ports![0]!.default === port);
    const protocol = protocolOf(mention) ?? (ofStack && usualPortsOf(ofStack)[0]);
    if (!port || protocol === undefined || !isLocalHost(host)) return [];

    // The user's shell has the variables of other projects too, so a name alone says too little.
    if (source === USER_SOURCE && protocol !== mention.usualPort && !ofStack) return [];
    return assign(wanted, port, `${name} in ${source}`, protocol);
  });
}

/** The facts about a run from which its known ports follow. */
export interface PortSources {
  readonly wanted: readonly Wanted[];
  /** The ports of the services, if they come from a file. */
  readonly declared?: readonly DeclaredPort[] | undefined;
  /** Whether the command is left to start the services of the Compose file. */
  readonly needsDocker?: boolean | undefined;
}

/** Lists each port once. Where files disagree about a port, the more certain claim wins. */
export async function listKnownPorts(
  { wanted, declared = [], needsDocker = false }: PortSources,
  files: readonly string[],
  mentions: readonly Mention[],
  steps: readonly Step[],
): Promise<KnownPort[]> {
  const chosen = declared.flatMap(({ service, expected: port, target, servedBy }): KnownPort[] => {
    const servers = wanted.filter(({ server }) => server && server.service === servedBy?.service);
    const part = servedBy?.port ?? "port";
    const isSkipped = !declared.some((other) => other.service === service && other.servedBy);
    return port ? [{ port, owner: service, servers, part, protocol: target, isSkipped }] : [];
  });
  const usual = wanted.flatMap(usualPortsOf).map((port) => assign(wanted, port, "", port));

  const { services, variables } = await readProjectPorts(files, needsDocker);
  const published = services.map(({ port, service, usualPort, isOfNearest }) => (
    { ...assign(wanted, port, service, usualPort), isOfNearest }
  ));

  const envFiles = files.filter(isLoadedEnvFile).map((path) =>
    [path, readVariables(path)] as const
  );
  const addresses = [...envFiles, ...variables]
    .flatMap(([source, values]) => listAddresses(values).map((address) => ({ ...address, source })))
    .concat(mentions);
  const withSchemes = addresses.filter((address) => protocolOf(address) === address.usualPort);
  const served = [...published, ...assignMentions(wanted, withSchemes)]
    .filter(({ servers }) => servers.length > 0);

  const defaults = steps.filter(({ kind }) => kind === "client")
    .map(({ program }) => [program, clientNamed(program)!.defaultPort ?? 0] as const)
    .map(([program, port]) => assign(wanted, port, program, port));
  const presumed = testableServices().filter(({ name }) => HAVE_DEFAULTS.includes(name))
    .flatMap(originalPortsOf)
    .map((port) => ({ ...assign(wanted, port, "", port), isPresumed: true }));
  const mentioned = assignMentions(wanted, addresses);
  const claims = [chosen, usual, served, published, mentioned, defaults, presumed];

  const known = new Map<number, KnownPort>();
  for (const claim of claims.flat()) {
    if (!known.has(claim.port)) known.set(claim.port, claim);
  }
  return [...known.values()];
}
