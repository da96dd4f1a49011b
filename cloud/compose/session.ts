/** Finds or starts the host of a project for the time of one command. */
import { existsSync } from "node:fs";
import { dirname, join, relative } from "node:path";
import process from "node:process";
import { UsageError } from "../../_internal/cli/command_line.ts";
import { commandLine } from "../../_internal/cli/command_name.ts";
import { withStopSignal } from "../../_internal/platform.ts";
import { ComposeError } from "../compose_file/compose_error.ts";
import { projectOf } from "../compose_file/project.ts";
import type { VolumeMount } from "../host/container_spec.ts";
import {
  connectToHost,
  HOST_VARIABLE,
  type HostAddress,
  parseTemporaryHost,
} from "../host/project_channel.ts";
import type {
  Caller,
  ContainerView,
  ProjectEvent,
  ProjectOperations,
  ServiceFailure,
  Storages,
} from "../host/project_operations.ts";
import { readOrigin } from "../host/project_index.ts";
import type { ServeEngine } from "../host/project_stack.ts";
import { readRecords, tryReadRecords } from "../host/records.ts";
import { NO_ROOM } from "../stack/bin_room.ts";
import { isFrom, type KeptData } from "../stack/kept_data.ts";
import { pointOutUnpurged, watchBin } from "../stack/watch_bin.ts";
import { type Command, newCommand } from "../stack/deletion_gate.ts";
import { type Behaviour, type BehaviourFlags, readBehaviour } from "./compose_variables.ts";
import {
  checkoutOfProject,
  findOtherProject,
  findProjectFolder,
  nameOf,
  type OpenProject,
  openProject,
  undoCommandFor,
} from "./folders.ts";
import type { ProjectArguments } from "./options.ts";
import { ServiceGraph } from "./service_graph.ts";
import { place, type Placement } from "./store.ts";
import { readTreatAs, type TreatAs } from "./treat_as.ts";

/** URLs, since Deno reads all that a literal `import()` leads to before the program starts. */
const DRY_RUN = new URL("./dry_run.ts", import.meta.url);
const FOLDER_HOST = new URL("./folder_host.ts", import.meta.url);

const dryRun = (): Promise<typeof import("./dry_run.ts")> => import(DRY_RUN.href);

/** How a command was called. */
export interface Invocation {
  readonly options: ProjectArguments;
  /** Whether it is a short form such as `groundwork up`, and not one of `groundwork compose`. */
  readonly isShort: boolean;
  /** Whether it only tells what it would do. */
  readonly isDryRun?: boolean;
  /** The words by which `undo` names it, if it removes data. */
  readonly title?: string;
  /** Whether the data that it removes skips the bin. */
  readonly hasPurgeFlag?: boolean;
  /** Whether it also works on a project that has neither files nor containers. */
  readonly needsOnlyData?: boolean;
  readonly flags?: BehaviourFlags;
}

/** The project of a command. */
export interface Target extends Invocation, Placement {
  readonly project: OpenProject;
  readonly graph: ServiceGraph;
  readonly behaviour: Behaviour;
  readonly treatAs: TreatAs;
  /** The project's name, with only the characters that Compose keeps. */
  readonly name: string;
  /** Marks the data that the command removes. */
  readonly command: Command;
  /** Where its containers have their data, if its files are gone. */
  readonly storages?: Storages;
  /** The named volumes of its containers by their services, if its files are gone. */
  readonly volumes?: Readonly<Record<string, readonly VolumeMount[]>>;
  /** Present if the command is an `up`, which creates containers and may be their host. */
  readonly up?: { readonly serveEngine: ServeEngine };
  /** Collects the sentences about what set-ups have left undone, with which the command ends. */
  readonly lastLines: string[];
  /** The host of `run --docker`, if the command runs under that. */
  readonly temporaryHost?: HostAddress;
}

type Found = Pick<Target, "project"> & Partial<Target>;

/** The effect of a command: it only looks, changes what is there, or starts services in the background or until it ends. */
export type Need = "look" | "change" | "background" | "foreground";

/** The work of a command. `signal` is aborted when the user or the host ends it. */
export type Work<Result = number> = (
  operations: ProjectOperations,
  signal: AbortSignal,
) => Promise<Result>;

/** As in Compose, a project whose files are gone can still be named. Its containers then stand for the file. */
function recallProject(
  { options, needsOnlyData }: Invocation,
): Pick<Target, "project" | "folder" | "storages" | "volumes"> | undefined {
  if (options.name === undefined || options.files !== undefined) return undefined;
  const folder = findProjectFolder(options);
  const specs = (folder === undefined ? [] : readRecords(folder))
    .map(({ spec }) => spec).filter(({ project }) => project !== undefined);
  if (folder === undefined || specs.length === 0 && !needsOnlyData) return undefined;

  const services = Object.fromEntries(specs.map(({ service, image }) => [service, { image }]));
  const servers = specs.flatMap(({ service, server }) =>
    server ? [[service!, server] as const] : []
  );
  return {
    project: projectOf({ name: options.name, services }, "."),
    folder,
    storages: Object.fromEntries(servers),
    volumes: Object.fromEntries(specs.map(({ service, volumes = [] }) => [service, volumes])),
  };
}

/**
 * Returns the images that an earlier `up` was told to use, so that other commands need not be told
 * again.
 */
function recallImages(folder: string): TreatAs {
  const specs = (tryReadRecords(folder) ?? []).map(({ spec }) => spec);
  const chosen = specs.filter(({ compose }) => compose?.isImageChosen);
  return Object.fromEntries(chosen.map(({ service, image }) => [service, image]));
}

function temporaryHostOf({ isShort }: Invocation): string | undefined {
  return isShort ? undefined : process.env[HOST_VARIABLE];
}

/** Reads the project that a command means. `up` needs its files, and no other command does. */
export function openTarget(invocation: Invocation, needsFiles = false): Target {
  let found: Found;
  try {
    found = { project: openProject(invocation.options) };
  } catch (error) {
    const isMissing = error instanceof ComposeError && error.code === "not_found";
    const mayRecall = isMissing && !needsFiles && !temporaryHostOf(invocation);
    const recalled = mayRecall ? recallProject(invocation) : undefined;
    if (recalled === undefined) throw error;
    found = recalled;
  }
  return targetOf(invocation, found, needsFiles);
}

/**
 * Like {@linkcode openTarget}, for a command that works on existing containers. As in Compose, `--project-name`
 * alone then names a project whichever file is here.
 */
export function openExisting(invocation: Invocation): Target {
  const { options } = invocation;
  const folder = temporaryHostOf(invocation) ? undefined : findOtherProject(options);
  if (folder === undefined) return openTarget(invocation);

  const files = readOrigin(folder).paths.map((path) => relative(".", path));
  if (files.every((file) => existsSync(file))) {
    return openTarget({ ...invocation, options: { ...options, files } });
  }
  const recalled = recallProject(invocation);
  if (recalled !== undefined) return targetOf(invocation, recalled, false);
  throw new Error(
    `The project ${options.name} has no containers, and its files are gone. ` +
      `"${commandLine("volume ls")}" lists its volumes, and "volume rm" deletes them`,
  );
}

function targetOf(invocation: Invocation, found: Found, needsFiles: boolean): Target {
  const variable = temporaryHostOf(invocation);
  const { project } = found;
  const name = nameOf(project);
  const isRecalled = found.storages !== undefined;
  const graph = new ServiceGraph(project, invocation.options.profiles, isRecalled);
  const checkout = isRecalled ? undefined : checkoutOfProject(project);
  const behaviour = readBehaviour(project.file.scope, invocation.flags);
  const target = {
    ...invocation,
    ...found,
    graph,
    behaviour,
    name,
    command: {
      ...newCommand(invocation.title ?? "compose", name, invocation.hasPurgeFlag),
      checkout,
    },
    treatAs: readTreatAs(),
    lastLines: [],
  };
  if (!variable) {
    const placement = found.folder ? { folder: found.folder } : place(name, project.paths);
    const recalled = needsFiles ? {} : recallImages(placement.folder);
    return { ...placement, ...target, treatAs: { ...target.treatAs, ...recalled } };
  }

  const { folder: root, ...temporaryHost } = parseTemporaryHost(variable);
  return { ...target, folder: join(root, name), temporaryHost };
}

/** Returns a caller that shows notes, and under `compose` also what happens to each container. */
export function callerOf(
  { isShort, isDryRun, lastLines, behaviour: { progress } }: Target,
  signal: AbortSignal,
  show: (event: ProjectEvent) => void = () => {},
): Caller {
  return {
    signal,
    tell(event): void {
      if (event.type === "note" && event.isLast) lastLines.push(event.text);
      else if (event.type === "note") console.error(event.text);
      if (event.type === "change" && !isShort && progress !== "none") {
        const line = ` ${event.subject ?? "Container"} ${event.name} ${event.word}`;
        console[progress === "stdout" ? "log" : "error"](
          isDryRun ? ` DRY-RUN MODE - ${line}` : line,
        );
      }
      show(event);
    },
  };
}

/** Says what set-ups have left undone. */
export function printLastLines({ lastLines }: Target): void {
  for (const line of lastLines.splice(0)) console.error(line);
}

/** Runs a command's work until it is done or interrupted. */
export function interruptible<Result>(
  operations: ProjectOperations,
  work: Work<Result>,
): Promise<Result> {
  const reason = new Error("The command was interrupted");
  return withStopSignal((signal) => work(operations, signal), reason);
}

/** Returns a function that prints what the command has moved to the bin, and has not yet told of. */
function watchBinOf({ folder, command, project, options }: Target): () => void {
  const findRemedy = () => undoCommandFor(project, options);
  return watchBin(dirname(folder), ({ stamp }) => stamp?.command === command.id, findRemedy);
}

/**
 * Runs a command's work on the host of its project, and returns its exit code, which is 0 if the work
 * returns none. An error that is about a service gets its file and line. Work that goes on after it has
 * removed data calls `reportBin`.
 */
export function withHost(
  target: Target,
  need: Need,
  work: (
    operations: ProjectOperations,
    caller: Caller,
    reportBin: () => void,
  ) => Promise<number | void>,
): Promise<number> {
  const placed: Work = async (host, signal) => {
    const caller = callerOf(target, signal);
    const operations = target.isDryRun
      ? await (await dryRun()).beginDryRun(target, host, caller)
      : host;
    const reportBin = need === "look" ? () => {} : watchBinOf(target);
    const exitCode = await work(operations, caller, reportBin).catch(
      (cause: ServiceFailure & { code?: string }) => {
        if (cause.code === NO_ROOM) throw new UsageError(`${cause.message}.`);
        if (!target.graph.names.includes(cause.service!)) throw cause;
        const place = target.graph.fieldOf(cause.service!).place();
        throw new Error(`${place}: ${cause.message}`, { cause });
      },
    ).finally(reportBin);
    if (need !== "look" && target.command.purges !== undefined) {
      const isOwn = (piece: KeptData): boolean =>
        piece.stamp?.project === target.name || isFrom(piece, target.folder);
      pointOutUnpurged(dirname(target.folder), isOwn);
    }
    printLastLines(target);
    return exitCode ?? 0;
  };
  return target.temporaryHost === undefined
    ? import(FOLDER_HOST.href).then(({ withFolderHost }) =>
      withFolderHost(target, target.isDryRun ? "look" : need, placed)
    )
    : withTemporaryHost(target.temporaryHost, placed);
}

/** Runs a command's work on the host of `run --docker`. */
async function withTemporaryHost<Result>(
  address: HostAddress,
  work: Work<Result>,
): Promise<Result> {
  const client = await connectToHost(address);
  if (client === undefined) throw new Error(`The "run --docker" in ${HOST_VARIABLE} has ended`);
  return await interruptible(client.operations, work).finally(() => client.release());
}

/** Returns the containers of one project, or of all, on the host of `run --docker`. */
export function listTemporary(
  address: HostAddress,
  request: { project?: string },
): Promise<ContainerView[]> {
  return withTemporaryHost(
    address,
    (operations, signal) => operations.list(request, { tell() {}, signal }),
  );
}
