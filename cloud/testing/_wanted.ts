/** The servers that a test run asks for: by name, or through a Compose file. */
import type { ServerPorts } from "../compose/declared_ports.ts";
import type { Preparation, TestPlan, TestServer } from "../compose/for_tests.ts";
import type { ComposeSelection } from "../compose/selection.ts";
import type { findTestPlan } from "../compose/workflows/find_test_plan.ts";
import type { Detour } from "../parallel/preload/detour.ts";
import type { ServiceAddress } from "../path_programs/machine_settings.ts";
import { bareSpecOf, type ContainerSpec, type PublishedPort } from "../host/container_spec.ts";
import { secondPortOf, secondTargets } from "../host/second_port.ts";
import type { Installation } from "../installed/types.ts";
import { checkSecrets } from "../services/login_settings.ts";
import type { ServiceDefinition, Settings } from "../stack/definition.ts";
import type { Descriptors } from "./shared.ts";
import { testableNamed } from "./start.ts";

/** URLs, so that a run without a Compose file loads no YAML parser. */
const FOR_TESTS = new URL("../compose/for_tests.ts", import.meta.url);
const FIND_JOB = new URL("../compose/workflows/find_job.ts", import.meta.url);
const FIND_TEST_PLAN = new URL("../compose/workflows/find_test_plan.ts", import.meta.url);

/** A server to start. */
export interface Wanted {
  /** The name of its definition, for the first of a kind. */
  readonly key: string;
  readonly definition: ServiceDefinition;
  readonly options: object;
  /** Present if a Compose file asks for it. */
  readonly server?: TestServer;
  /** Present if an installed program runs in place of our server. */
  readonly installation?: Installation | undefined;
  /** The further ports of this machine that lead to it. */
  readonly published?: readonly PublishedPort[];
}

/** Reads the servers of a Compose file. */
export async function readCompose(selection: ComposeSelection): Promise<TestPlan> {
  return await (await import(FOR_TESTS.href)).readTestPlan(selection);
}

/** Reads the commands that CI runs before a command, in a job that need not have services. */
export async function findPreparation(command: string): Promise<Preparation | undefined> {
  return (await import(FIND_JOB.href)).findPreparation(".", command);
}

/** Reads the servers that the project in the current folder declares for a command, if any. */
export async function findDeclared(
  ...args: Parameters<typeof findTestPlan>
): Promise<TestPlan | undefined> {
  return await (await import(FIND_TEST_PLAN.href)).findTestPlan(...args);
}

/** The options of a named service are laid over those of the file's first server of that kind, if it has one. */
export function listWanted(
  named: ReadonlyMap<ServiceDefinition, object>,
  servers: readonly TestServer[] = [],
): Wanted[] {
  const wanted = new Map<string, Wanted>();
  for (const server of servers) {
    const { kind, service, settings } = server;
    const key = wanted.has(kind) ? `${kind} ${service}` : kind;
    wanted.set(key, { key, definition: testableNamed(kind), options: settings, server });
  }
  for (const [definition, own] of named) {
    const key = definition.name;
    checkSecrets(key, own as Settings);
    const first = wanted.get(key);
    wanted.set(key, { ...first, key, definition, options: { ...first?.options, ...own } });
  }
  return [...wanted.values()];
}

/** Returns the container of a service. One that no file describes has the usual port under the service's name. */
export function specOfWanted(service: Wanted): ContainerSpec {
  const { key, definition, options, server, installation, published = [] } = service;
  const settings = options as Settings;
  const installed = installation && { installed: { settings: { ...installation } } };
  if (server !== undefined) {
    return {
      ...server.spec,
      published,
      server: { ...server.spec.server!, settings, ...installed },
    };
  }

  const { name: kind, ports } = definition;
  return {
    ...bareSpecOf(key, kind),
    service: key,
    published,
    server: {
      kind,
      isInMemory: true,
      settings,
      ...installed,
      storage: { type: "tmpfs", name: key, subpath: "" },
      targets: { [kind]: ports?.[0]?.default ?? 0, ...secondTargets(definition) },
      moreTargets: {},
      mainPort: kind,
      isLight: false,
      links: [],
    },
  };
}

/** Returns a service that listens on the ports of its detours, so that any client reaches it there. */
export function withOpenPorts(service: Wanted, detours: readonly Detour[]): Wanted {
  const server = specOfWanted(service).server!;
  const targets = {
    port: server.targets[server.mainPort],
    secondPort: secondPortOf(server)?.target,
  };
  const published = detours.filter(({ key }) => key === service.key)
    .map(({ from, part }) => ({ target: targets[part]!, port: from }));
  return { ...service, published };
}

/** Returns the addresses that the running services of a file have in it, each with its port here. */
export function listAddresses(wanted: readonly Wanted[], running: Descriptors): ServiceAddress[] {
  return wanted.flatMap(({ key, server }) => {
    if (server === undefined) return [];
    const { hostnames, server: inner } = server.spec;
    return { hostnames, target: inner!.targets[inner!.mainPort]!, port: running[key]!.port };
  });
}

/** Returns the ports that a server has, or without `running` those that it asks for. */
export function portsOf(service: Wanted, running?: Descriptors): ServerPorts {
  const server = specOfWanted(service).server!;
  const started = running?.[service.key];
  // In a parallel run, the host holds the port that was asked for, and the server has another.
  const secondPort = secondPortOf(server)?.port || started?.secondPort;
  return {
    port: started?.port ?? Number(server.settings["port"] ?? 0),
    secondPort: secondPort ?? 0,
  };
}
