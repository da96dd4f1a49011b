/** Services that several processes use. An environment variable tells those where they are. */
import { currentDetours } from "../parallel/preload/current_detours.ts";
import { currentRun } from "../parallel/preload/current_run.ts";
import { PROJECT_VARIABLE, SERVICES_VARIABLE } from "../parallel/preload/variables.ts";
import { renamed } from "../stack/renamed.ts";
import { type Descriptor, send } from "../drivers/control.ts";
import { TestServiceError } from "../drivers/test_service_error.ts";

// Importing `node:process` would open the standard streams, which takes 5 ms.
const { process } = globalThis;

/** Servers by the names of their services. A further one of a kind has a longer key. */
export type Descriptors = Record<string, Descriptor>;

/** Returns the variables by which applications find the servers, such as `DATABASE_URL`. */
export function variablesOf(servers: Descriptors): Record<string, string> {
  const offered = ({ env, compose }: Descriptor) => compose ? renamed(env, compose.variables) : env;
  return Object.assign({}, ...Object.values(servers).map(offered));
}

/** Returns those, and the variable by which {@linkcode readShared} finds them. */
export function envOf(servers: Descriptors): Record<string, string> {
  return { [SERVICES_VARIABLE]: JSON.stringify(servers), ...variablesOf(servers) };
}

/** Returns the services that this process has been told of. */
export function readShared(): Descriptors {
  const read = (name: string): Descriptors => JSON.parse(process.env[name] || "{}");
  return { ...read(SERVICES_VARIABLE), ...read(PROJECT_VARIABLE) };
}

/** In a worker of a parallel run, returns its fork of a server. */
export function parallelForkOf({ port }: Descriptor): Descriptor | undefined {
  const answer = currentRun()?.findFork(port);
  if (answer !== undefined && "refusal" in answer) {
    throw new TestServiceError("failed", answer.refusal);
  }
  return answer?.descriptor as Descriptor | undefined;
}

export function notStartedError(name: string): TestServiceError {
  return new TestServiceError(
    "not_started",
    `Cannot find ${name}: use globalSetup() as the runner's global set-up, or groundwork run`,
  );
}

/** Points the environment at a worker's own forks of the shared services, in their first state. */
export async function claimForks(workerVariable: string): Promise<void> {
  const shared = Object.entries(readShared());
  if (shared.length === 0) throw notStartedError("any service");
  const worker = process.env[workerVariable] ?? `process ${process.pid}`;
  const forks = await Promise.all(
    shared.map(async ([name, server]) => {
      const given = parallelForkOf(server);
      if (given !== undefined) await send(given, { name: "reset" });
      const fork = given ?? await send(server, { name: "claim", worker });
      return [name, { ...server, ...fork }];
    }),
  );
  delete process.env[PROJECT_VARIABLE];
  Object.assign(process.env, envOf(Object.fromEntries(forks)));
  currentDetours()?.leadTo(Object.fromEntries(forks));
}
