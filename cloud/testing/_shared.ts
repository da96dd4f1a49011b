/** Services that several processes use. An environment variable tells those where they are. */
import type { ServiceDefinition } from "../stack/definition.ts";
import { type Descriptor, send } from "./control.ts";
import { Handle } from "./_handle.ts";
import { startService } from "./start.ts";
import { TestServiceError } from "./test_service_error.ts";

// Importing `node:process` would open the standard streams, which takes 5 ms.
const { process } = globalThis;

const VARIABLE = "GROUNDWORK_TEST_SERVICES";

/** The services of one project of a run, which come before the others. */
export const PROJECT_VARIABLE = "GROUNDWORK_TEST_PROJECT_SERVICES";

/** Servers by the names of their services. */
export type Descriptors = Record<string, Descriptor>;

/** Running services, and the environment variables that lead to them. */
export interface SharedServices {
  servers: Descriptors;
  env: Record<string, string>;
  stop(): Promise<void>;
}

/** Returns the variables by which applications find the servers, such as `DATABASE_URL`. */
export function variablesOf(servers: Descriptors): Record<string, string> {
  return Object.assign({}, ...Object.values(servers).map(({ env }) => env));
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
export async function startShared(
  wanted: ReadonlyMap<ServiceDefinition, object>,
): Promise<SharedServices> {
  const names = [...wanted.keys()].map(({ name }) => name);
  const results = await Promise.allSettled(
    [...wanted].map(([definition, options]) => startService(definition, options)),
  );
  const handles = results.flatMap((one) => one.status === "fulfilled" ? [one.value] : []);
  const stop = async () => void await Promise.all(handles.map((handle) => handle.stop()));
  for (const result of results) {
    if (result.status === "fulfilled") continue;
    await stop();
    throw result.reason;
  }
  const servers: Descriptors = Object.fromEntries(
    handles.map((handle, index) => [names[index], Handle.descriptorOf(handle)]),
  );
  // Those of an enclosing `groundwork run` stay in reach.
  return { servers, env: envOf({ ...readShared(), ...servers }), stop };
}

/** Points the environment at a worker's own forks of the shared services, in their first state. */
export async function claimForks(workerVariable: string): Promise<void> {
  const shared = Object.entries(readShared());
  if (shared.length === 0) throw notStartedError("any service");
  const worker = process.env[workerVariable] ?? `process ${process.pid}`;
  const forks = await Promise.all(
    shared.map(async ([name, server]) => [name, await send(server, { name: "claim", worker })]),
  );
  delete process.env[PROJECT_VARIABLE];
  Object.assign(process.env, envOf(Object.fromEntries(forks)));
}
