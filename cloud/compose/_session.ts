/** Finds or starts the host of a project for the time of one command. */
import { basename, join } from "node:path";
import process from "node:process";
import { withStopSignal } from "../../_internal/platform.ts";
import { connectToHost, HOST_VARIABLE, type HostAddress } from "../host/project_channel.ts";
import type {
  Caller,
  ProjectEvent,
  ProjectOperations,
  ServiceFailure,
} from "../host/project_operations.ts";
import { type Behaviour, type BehaviourFlags, readBehaviour } from "./compose_variables.ts";
import { folderOf, openProject } from "./folders.ts";
import type { ProjectArguments } from "./options.ts";
import type { Project } from "./project.ts";
import { ServiceGraph } from "./service_graph.ts";

/** A URL, since Deno reads all that a literal `import()` leads to before the program starts. */
const FOLDER_HOST = new URL("./_folder_host.ts", import.meta.url);

/** How a command was called. */
export interface Invocation {
  readonly options: ProjectArguments;
  /** Whether it is a short form such as `groundwork up`, and not one of `groundwork compose`. */
  readonly isShort: boolean;
  readonly flags?: BehaviourFlags;
}

/** The project of a command. */
export interface Target extends Invocation {
  readonly project: Project;
  readonly graph: ServiceGraph;
  readonly behaviour: Behaviour;
  /** The project's name, with only the characters that Compose keeps. */
  readonly name: string;
  /** The folder of its stack. */
  readonly folder: string;
  /** Whether the command is an `up`. */
  readonly createsContainers?: boolean;
  /** The host of `run --docker`, if the command runs under that. */
  readonly temporaryHost?: HostAddress;
}

/** The effect of a command: it only looks, changes what is there, or starts services in the background or until it ends. */
export type Need = "look" | "change" | "background" | "foreground";

/** The work of a command. `signal` is aborted when the user or the host ends it. */
export type Work = (operations: ProjectOperations, signal: AbortSignal) => Promise<number>;

/** Reads the project that a command means. */
export function openTarget(invocation: Invocation): Target {
  const project = openProject(invocation.options);
  const folder = folderOf(project);
  const name = basename(folder);
  const graph = new ServiceGraph(project, invocation.options.profiles);
  const behaviour = readBehaviour(project.file.scope, invocation.flags);
  const target = { ...invocation, project, graph, behaviour, name, folder };

  const variable = invocation.isShort ? undefined : process.env[HOST_VARIABLE];
  if (!variable) return target;
  const { folder: root, ...temporaryHost }: HostAddress & { folder: string } = JSON.parse(variable);
  return { ...target, folder: join(root, name), temporaryHost };
}

/** Returns a caller that shows notes, and under `compose` also what happens to each container. */
export function callerOf(
  { isShort, behaviour: { progress } }: Target,
  signal: AbortSignal,
  show: (event: ProjectEvent) => void = () => {},
): Caller {
  return {
    signal,
    tell(event): void {
      if (event.type === "note") console.error(event.text);
      if (event.type === "change" && !isShort && progress !== "none") {
        const line = ` ${event.subject ?? "Container"} ${event.name} ${event.word}`;
        console[progress === "stdout" ? "log" : "error"](line);
      }
      show(event);
    },
  };
}

/** Runs a command's work until it is done or interrupted. */
export function interruptible(operations: ProjectOperations, work: Work): Promise<number> {
  const reason = new Error("The command was interrupted");
  return withStopSignal((signal) => work(operations, signal), reason);
}

/** Runs a command's work on the host of its project. An error that is about a service gets its file and line. */
export function withHost(target: Target, need: Need, work: Work): Promise<number> {
  const placed: Work = (operations, signal) =>
    work(operations, signal).catch((cause: ServiceFailure) => {
      if (!target.graph.names.includes(cause.service!)) throw cause;
      throw new Error(`${target.graph.fieldOf(cause.service!).place()}: ${cause.message}`, {
        cause,
      });
    });
  return target.temporaryHost === undefined
    ? import(FOLDER_HOST.href).then(({ withFolderHost }) => withFolderHost(target, need, placed))
    : withTemporaryHost(target.temporaryHost, placed);
}

async function withTemporaryHost(address: HostAddress, work: Work): Promise<number> {
  const client = await connectToHost(address);
  if (client === undefined) throw new Error(`The "run --docker" in ${HOST_VARIABLE} has ended`);
  return await interruptible(client.operations, work).finally(() => client.release());
}
