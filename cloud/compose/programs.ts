/** `exec` and `run`: a program of `cloud/programs` runs in this process, and sees what a container would. */
import { mkdirSync } from "node:fs";
import { dirname } from "node:path";
import { UsageError } from "../../_internal/cli/command_line.ts";
import type { Given } from "../../_internal/cli/commands.ts";
import { defined } from "../../_internal/defined.ts";
import type { Field } from "../compose_file/field.ts";
import { readCommand, readEnvironment } from "../compose_file/values.ts";
import { execute } from "../programs/execute.ts";
import { standardStreams } from "../programs/standard_streams.ts";
import type { ContainerSpec } from "../host/container_spec.ts";
import { DataStore } from "../host/data_store.ts";
import { adviseLastingHost } from "../host/port_holders.ts";
import { runningProjects } from "../host/project_index.ts";
import { guestOf, type Surroundings } from "../host/surroundings.ts";
import { contains } from "../image_settings/mounts.ts";
import { readServices } from "./compose_service.ts";
import { type KnownImage, ownVariablesOf } from "./images.ts";
import { type EXEC_OPTIONS, readVariables } from "./options.ts";
import { describeOmissions, findKnownImage, findOutcome, refuseIncomplete } from "./plan.ts";
import { type Invocation, openExisting, openTarget, type Target, withHost } from "./session.ts";
import { commandOf } from "./service.ts";
import { bindsOf, volumesOf } from "./service_mounts.ts";
import { prepareStore } from "./store.ts";
import { checkoutOf } from "./strangers.ts";
import { plainUp, planServices } from "./up.ts";
import { noteUse } from "../host/data_users.ts";

type ExecGiven = Given<typeof EXEC_OPTIONS>;

/** The options that `run` adds to those of `exec`. */
export interface RunOptions {
  readonly entrypoint: string[] | undefined;
  readonly mounts: Surroundings["mounts"];
  readonly withoutDependencies: boolean;
}

function runProgram(
  argv: readonly string[],
  surroundings: Surroundings,
  { lists, text, flags }: ExecGiven,
): Promise<number> {
  const env = { ...surroundings.env, ...readVariables(lists.env) };
  const guest = guestOf(() => ({ ...surroundings, env, ...defined({ workingDir: text.workdir }) }));
  Object.assign(guest, defined({ user: text.user }));
  if (flags.detach) return execute(argv, guest, { stdout() {}, stderr() {} }).then(() => 0);

  return execute(argv, guest, standardStreams(flags["no-tty"] || flags["no-TTY"]));
}

function notRunningHere(service: string): Error {
  return new Error(
    `The service ${service} does not run here, since it is not a database, cache or broker that ` +
      "groundwork has. Run the command on this machine",
  );
}

function findImage(target: Target, service: string): Promise<KnownImage | undefined> {
  target.graph.fieldOf(service);
  return findKnownImage(target, service);
}

/**
 * Returns the words that `run` runs.
 *
 * @throws {Error} If the service has neither a server's image nor is a set-up container.
 */
async function commandToRun(
  target: Target,
  service: Field,
  known: KnownImage | undefined,
  words: string[],
  entrypoint: string[] | undefined,
): Promise<string[]> {
  const ownCommand = service.get("command").optional(readCommand);
  const command = words.length > 0 || entrypoint ? words : ownCommand;
  if (known !== undefined) {
    return commandOf(entrypoint ?? service.get("entrypoint").optional(readCommand), command, known);
  }

  const outcome = await findOutcome(target, service.key);
  if (outcome === undefined || !("job" in outcome)) throw notRunningHere(service.key);

  // What comes before the file's own command is the entry point, which may be the image's.
  const usual = outcome.job.spec.command!;
  const usualEntrypoint = usual.slice(0, usual.length - (ownCommand?.length ?? 0));
  return command === ownCommand ? [...usual] : [...entrypoint ?? usualEntrypoint, ...words];
}

/** Returns what the programs in a service's container can reach. It must run, unless `isForFiles`. */
export async function surroundingsOf(
  invocation: Invocation,
  service: string,
  options: { isForFiles?: boolean } = {},
): Promise<Surroundings> {
  const target = openExisting(invocation);
  if (await findImage(target, service) === undefined) throw notRunningHere(service);

  let surroundings: Surroundings | undefined;
  await withHost(target, "look", async (operations, caller) => {
    const request = { project: target.name, service, ...options };
    surroundings = await operations.surroundings(request, caller).catch((cause) => {
      const runsOutside = target.temporaryHost &&
        runningProjects().some(({ name }) => name === target.name);
      throw runsOutside ? new Error(`${cause.message}: ${adviseLastingHost()}`, { cause }) : cause;
    });
  });
  return surroundings!;
}

/** Runs a command in a service's container, and returns its exit code. */
export async function exec(invocation: Invocation, given: ExecGiven): Promise<number> {
  const [service, ...argv] = given.words as [string, ...string[]];
  if (argv.length === 0) throw new UsageError("A command is missing after the service.");
  return await runProgram(argv, await surroundingsOf(invocation, service), given);
}

/** Returns a service's named volumes as folders of this machine, which it makes if they are new. */
function mountVolumes(target: Target, service: string): Surroundings["mounts"] {
  const store = new DataStore(dirname(target.folder));
  const owner = { name: service, project: target.name, service };
  const volumes = volumesOf(target.project, service);
  if (volumes.length > 0) prepareStore(target);
  noteUse(store, owner, volumes.map(({ storage }) => storage), checkoutOf(target));

  return volumes.map(({ storage, ...mount }) => {
    const path = store.filesOf(owner, storage);
    mkdirSync(path, { recursive: true, mode: 0o700 });
    return { ...mount, path, dataPaths: store.dataPathsIn(owner, storage) };
  });
}

/** Returns the containers that `run` starts before a service. */
async function planDependencies(
  target: Target,
  service: string,
  services: readonly string[],
): Promise<ContainerSpec[]> {
  const { plan, specs } = await planServices(target, { services, mayBeSkipped: true });
  refuseIncomplete(readServices(target.project).find(({ name }) => name === service)!, plan);
  for (const line of describeOmissions(plan)) console.error(line);
  return specs;
}

/** Starts what a service depends on, runs a command as in a new container of it, and returns its exit code. */
export async function run(
  invocation: Invocation,
  given: ExecGiven,
  options: RunOptions,
): Promise<number> {
  const [service, ...words] = given.words as [string, ...string[]];
  const target = openTarget(invocation);
  const known = await findImage(target, service);
  const field = target.graph.fieldOf(service);
  const argv = await commandToRun(target, field, known, words, options.entrypoint);
  const variables = readEnvironment(field).map(({ name, read }) => [name, read()]);
  const binds = bindsOf(field);
  if (argv.length === 0) throw new UsageError(`run starts no server: start ${service} with up.`);

  const before = options.withoutDependencies
    ? []
    : target.graph.withDependencies([service]).filter((name) => name !== service);
  const specs = before.length > 0 ? await planDependencies(target, service, before) : [];

  let peers: Surroundings["peers"] = [];
  const need = specs.length > 0 ? "background" : "look";
  const exitCode = await withHost(target, need, async (operations, caller) => {
    if (specs.length > 0) await operations.up(plainUp(target, specs), caller);
    peers = await operations.peers({ project: target.name }, caller);
  });
  if (exitCode !== 0) return exitCode;

  const copied = (known?.files ?? [])
    .filter(({ target }) => !binds.some((bind) => contains(bind.target, target)))
    .flatMap(({ target, path }) => path === undefined ? [] : { target, path, isReadOnly: true });
  return await runProgram(argv, {
    image: known?.name ?? field.textAt("image") ?? "",
    env: {
      ...known && { ...known.defaults, ...ownVariablesOf(known) },
      ...Object.fromEntries(variables.filter(([, value]) => value !== undefined)),
    },
    mounts: [...options.mounts, ...binds, ...copied, ...mountVolumes(target, service)],
    ...defined({ workingDir: field.textAt("working_dir") ?? known?.config.WorkingDir }),
    self: { hostnames: [], ports: [] },
    peers,
  }, given);
}
