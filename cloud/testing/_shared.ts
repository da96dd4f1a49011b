/** Services that several processes use. An environment variable tells those where they are. */
import { renamed } from "../stack/renamed.ts";
import { type Descriptor, send } from "./control.ts";
import { Handle } from "./_handle.ts";
import { startService } from "./start.ts";
import { TestServiceError } from "./test_service_error.ts";
import type { Wanted } from "./_wanted.ts";

// Importing `node:process` would open the standard streams, which takes 5 ms.
const { process } = globalThis;

/** A URL, so that a run in which all goes well loads no listener. */
const FAILED_RESTART = new URL("./_failed_restart.ts", import.meta.url);

const VARIABLE = "GROUNDWORK_TEST_SERVICES";

/** The services of one project of a run, which come before the others. */
export const PROJECT_VARIABLE = "GROUNDWORK_TEST_PROJECT_SERVICES";

/** Servers by the names of their services. A further one of a kind has a longer key. */
export type Descriptors = Record<string, Descriptor>;

/** Running services, and the environment variables that lead to them. */
export interface SharedServices {
  servers: Descriptors;
  env: Record<string, string>;
  /**
   * Starts a service anew on the same ports, and resolves to whether that worked. If not, the workers get its
   * error until the next restart.
   */
  restart(service: Wanted): Promise<boolean>;
  stop(): Promise<void>;
}

/** Returns the variables by which applications find the servers, such as `DATABASE_URL`. */
export function variablesOf(servers: Descriptors): Record<string, string> {
  const offered = ({ env, compose }: Descriptor) => compose ? renamed(env, compose.variables) : env;
  return Object.assign({}, ...Object.values(servers).map(offered));
}

/** Returns those, and the variable by which {@linkcode readShared} finds them. */
export function envOf(servers: Descriptors): Record<string, string> {
  return { [VARIABLE]: JSON.stringify(servers), ...variablesOf(servers) };
}

/** Returns the services that this process has been told of. */
export function readShared(): Descriptors {
  const read = (name: string): Descriptors => JSON.parse(process.env[name] || "{}");
  return { ...read(VARIABLE), ...read(PROJECT_VARIABLE) };
}

export function notStartedError(name: string): TestServiceError {
  return new TestServiceError(
    "not_started",
    `Cannot find ${name}: use globalSetup() as the runner's global set-up, or groundwork run`,
  );
}

/** Starts services side by side. If one fails, the others are stopped. */
export async function startShared(wanted: readonly Wanted[]): Promise<SharedServices> {
  const results = await Promise.allSettled(
    wanted.map(({ definition, options }) => startService(definition, options)),
  );
  const handles = results.flatMap((one) => one.status === "fulfilled" ? [one.value] : []);
  const stops = handles.map((handle) => () => handle.stop());
  const stop = async () => void await Promise.all(stops.map((stopOne) => stopOne()));
  for (const [index, result] of results.entries()) {
    if (result.status === "fulfilled") continue;
    await stop();
    const { server } = wanted[index]!;
    if (server !== undefined && result.reason instanceof Error) {
      result.reason.message = `${server.place()}: ${server.service}: ${result.reason.message}`;
    }
    throw result.reason;
  }
  const servers: Descriptors = {};
  for (const [index, { key, server }] of wanted.entries()) {
    const compose = server && { service: server.service, variables: server.variables };
    servers[key] = { ...Handle.descriptorOf(handles[index]!), ...compose && { compose } };
  }

  const restart = async (service: Wanted): Promise<boolean> => {
    const { key, definition, options } = service;
    const index = wanted.indexOf(service);
    await stops[index]!();
    try {
      const handle = await startService(definition, options, definition.name, servers[key]);
      stops[index] = () => handle.stop();
      return true;
    } catch (error) {
      const { refuseCommands } = await import(FAILED_RESTART.href);
      stops[index] = await refuseCommands(servers[key]!, error);
      return false;
    }
  };
  // Those of an enclosing `groundwork run` stay in reach.
  return { servers, env: envOf({ ...readShared(), ...servers }), restart, stop };
}

/** Points the environment at a worker's own forks of the shared services, in their first state. */
export async function claimForks(workerVariable: string): Promise<void> {
  const shared = Object.entries(readShared());
  if (shared.length === 0) throw notStartedError("any service");
  const worker = process.env[workerVariable] ?? `process ${process.pid}`;
  const forks = await Promise.all(
    shared.map(async ([name, server]) => {
      const fork = await send(server, { name: "claim", worker });
      return [name, { ...server, ...fork }];
    }),
  );
  delete process.env[PROJECT_VARIABLE];
  Object.assign(process.env, envOf(Object.fromEntries(forks)));
}
