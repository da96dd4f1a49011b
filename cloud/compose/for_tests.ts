/** The servers of a Compose file or a CI job as `cloud/testing/` starts them: in memory. */
import { rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import process from "node:process";
import { type Project, readProject } from "../compose_file/project.ts";
import type { ContainerSpec, Healthcheck, ServerSpec } from "../host/container_spec.ts";
import { variableNames } from "../host/variables.ts";
import type { Settings } from "../stack/definition.ts";
import type { Variables } from "./addresses.ts";
import type { DeclaredPort, ServerPorts } from "./declared_ports.ts";
import { envHints } from "./_env_hints.ts";
import {
  describeOmissions,
  type PlanOptions,
  readPlan,
  type SelectOptions,
  selectServices,
} from "./plan.ts";
import type { Planned, Server } from "./planned.ts";
import type { ComposeSelection } from "./selection.ts";
import type { ServiceSet } from "./service.ts";
import { claimPorts, declaredPortsOf, type Placement, portsOfSkipped } from "./test_ports.ts";

/** A server of the file. */
export interface TestServer {
  /** The name of its definition. The npm package has two copies of those, so it is not the object. */
  readonly kind: string;
  /** Its name in the file. */
  readonly service: string;
  readonly spec: ContainerSpec;
  readonly settings: Settings;
  /** The names under which its variables are offered, each with the variable's own name. */
  readonly variables: Record<string, string>;
  /** Returns its file and line. */
  place(): string;
}

/** Its disposal deletes the files whose text is in the Compose file. Servers read them as they start. */
export interface TestPlan extends Disposable {
  readonly servers: readonly TestServer[];
  /** The set-up containers, and the further nodes of clusters. */
  readonly others: readonly ContainerSpec[];
  /** The lines that name what is skipped and what has no effect. */
  readonly omissions: readonly string[];
  /** The services that do not run, each with the reason. */
  readonly skipped: readonly string[];
  /** Sentences about what the skipped set-up containers would create. */
  readonly missing: readonly string[];
  /** The ports of the servers and of the skipped services, as the file has them. */
  readonly ports: readonly DeclaredPort[];
  /** Those of them that are to be open, although no setting of a server asks for them. */
  readonly furtherPorts: readonly number[];
  /** Returns further variables for the tests, given the ports of the servers by their names. */
  variablesFor?(running: ReadonlyMap<string, ServerPorts>): Variables;
  /** For a CI job: what it does before the tests. */
  readonly preparation?: Preparation;
}

/** The commands of a CI job that come before its tests, and that the user's command lacks. */
export interface Preparation {
  /** The options of `run` that choose the same job. */
  readonly jobOptions: readonly string[];
  /** Each is a command for a shell in the current folder. */
  readonly commands: readonly string[];
  /** The names of the steps that have commands which are not safe or not possible here. */
  readonly leftOut: readonly string[];
  /** Whether the job runs the very tests of the user's command. */
  readonly hasCommand: boolean;
}

/** Options of {@linkcode planForTests}. */
export interface TestPlanOptions
  extends Pick<PlanOptions, "services" | "allowShell" | "mayBeSkipped"> {
  /** Without it, each server has a free port. */
  readonly placement?: Placement;
  /** The names of further variables that the tests get. */
  readonly setNames?: readonly string[];
}

/** The settings that clients would miss, and that a server in memory lacks, each with what it stands for. */
const ONLY_IN_STACKS: Readonly<Record<string, string>> = {
  replicaOf: "a replica",
  sentinel: "a Sentinel",
};

/** They have no flags, since only an image gives them to a server in memory. */
const IMAGE_SETTINGS = [
  "tls",
  "requiresTls",
  "isCluster",
  "hba",
  "superuser",
  "initUser",
  "disabledApis",
  "isRustFs",
  "routePrefix",
  "retentionDays",
  "retentionBytes",
];

function checkServer({ spec, service }: Server): void {
  const what = Object.entries(ONLY_IN_STACKS).find(([name]) => name in spec.server.settings)?.[1];
  const advice = "start it with up, or name only the other services";
  if (what !== undefined) {
    service.place.fail(`${what} cannot run in memory; ${advice}`, "unsupported");
  }
}

/** A test run checks no health, but some checks are there to create a bucket. */
function withCreatingCheck(server: ServerSpec, check: Healthcheck | undefined): ServerSpec {
  const [kind, ...words] = check?.test ?? [];
  if (!/\b(?:mb|create-bucket|mkdir)\s/.test(words.join(" "))) return server;
  const command = kind === "CMD-SHELL" ? ["sh", "-c", ...words] : words;
  return { ...server, scripts: [...server.scripts ?? [], { command, serverCalls: [] }] };
}

function inMemory({ spec: { healthcheck, server, ...spec } }: Planned): ContainerSpec {
  if (server === undefined) return { ...spec, published: [] };
  return {
    ...spec,
    published: [],
    server: { ...withCreatingCheck(server, healthcheck), isInMemory: true },
  };
}

/** @throws {ComposeError} For a mistake in a service that would run. */
export async function planForTests(
  set: ServiceSet,
  { placement, setNames = [], ...selection }: TestPlanOptions,
): Promise<TestPlan> {
  const scratch = join(tmpdir(), `groundwork-compose-${crypto.randomUUID()}`);
  const close = () => rmSync(scratch, { recursive: true, force: true });
  const plan = await readPlan(set, { ...selection, scratch, checkServer }).catch((error) => {
    close();
    throw error;
  });

  const specs = plan.servers.map(inMemory);
  const firstNodes = plan.servers.filter(({ spec }) => !spec.server.joins);
  const ports = declaredPortsOf(plan.servers, placement);
  const claimed = placement && await claimPorts(firstNodes, ports, placement);
  const servers = firstNodes.map(({ definition, name, spec, service }): TestServer => {
    const taken = Object.entries(spec.server.settings)
      .filter(([key]) => definition.settings?.[key]?.flag || IMAGE_SETTINGS.includes(key));
    const nodes = specs.filter((spec) => (spec.server!.joins ?? spec.service) === name);
    return {
      kind: definition.name,
      service: name,
      spec: nodes.find((node) => node.service === name)!,
      settings: { ...Object.fromEntries(taken), ...claimed?.settings.get(name) },
      variables: Object.assign({}, ...nodes.map((node) => variableNames(node, specs))),
      place: () => service.place.place(),
    };
  });
  const others = [...specs.filter(({ server }) => server!.joins), ...plan.jobs.map(inMemory)];
  const ownNames = servers.flatMap(({ variables }) => Object.keys(variables));
  const notes = envHints(set.files, plan.servers, [...ownNames, ...setNames]);
  return {
    servers,
    others,
    missing: plan.missing,
    omissions: describeOmissions({ ...plan, notes }, true),
    skipped: plan.skipped,
    ports: [...ports, ...portsOfSkipped(set.services, [...plan.obstacles.keys()])],
    furtherPorts: claimed?.further ?? [],
    [Symbol.dispose]: close,
  };
}

/** @throws {ComposeError} For a mistake in a service that would run. */
export async function planProject(
  project: Project,
  options: TestPlanOptions & SelectOptions,
): Promise<TestPlan> {
  return await planForTests(selectServices(project, options), options);
}

/** Reads a project's files with this process's variables. */
export function readFiles(selection: ComposeSelection): Project {
  const warn = (line: string) => console.warn(`Warning: ${line}`);
  return readProject({ ...selection, env: process.env, warn });
}

/** @throws {ComposeError} For a mistake in a file or in a service that would run, or if none would. */
export async function readTestPlan(selection: ComposeSelection): Promise<TestPlan> {
  return await planProject(readFiles(selection), selection);
}
