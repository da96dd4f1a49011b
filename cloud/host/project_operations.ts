/** The operations that Compose's commands ask of a host. Requests, events and results are JSON, since it may be another process. */
import type { Command, ProjectConsent } from "../stack/deletion_gate.ts";
import type {
  ContainerSpec,
  EngineAddress,
  PublishedPort,
  ServerData,
  Storage,
} from "./container_spec.ts";
import type { ContainerRecord, ContainerStatus } from "./hosted_container.ts";
import type { Peer, Surroundings } from "./surroundings.ts";

/** Something that happens during an operation. */
export type ProjectEvent =
  | {
    readonly type: "note";
    readonly text: string;
    /** Whether it says what a set-up has left undone, and so belongs at the end of the output. */
    readonly isLast?: boolean;
  }
  | {
    readonly type: "change";
    /** `Container` by default. */
    readonly subject?: "Volume";
    readonly name: string;
    readonly word: string;
  }
  | {
    readonly type: "output";
    readonly service: string;
    readonly stream: "stdout" | "stderr";
    readonly text: string;
    readonly timeMs: number;
  };

/** Whoever has asked for an operation. */
export interface Caller {
  tell(event: ProjectEvent): void;
  /** Aborted once nobody waits for the result. */
  readonly signal: AbortSignal;
}

/** A container at one moment. */
export interface ContainerView extends ContainerRecord {
  readonly state: "created" | "running" | "exited";
  /**
   * The same, but it also tells whether one that runs is paused or restarting. Earlier hosts lack
   * it.
   */
  readonly status?: ContainerStatus;
  /** Present while one with a health check runs. */
  readonly health?: string | undefined;
  readonly ports: readonly PublishedPort[];
  /** The addresses of its server, the main one first. */
  readonly endpoints: readonly { readonly label: string; readonly url: string }[];
}

/** Some services of a project. Those without a container are passed over. Forks can be named to stop or start them. */
export interface Selection {
  readonly project: string;
  readonly services: readonly string[];
}

export interface StopRequest extends Selection {
  readonly timeoutMs?: number | undefined;
}

/** A request that may remove data. */
export interface RemovingRequest extends ProjectConsent {
  readonly project: string;
  readonly command: Command;
}

export interface UpRequest extends Omit<RemovingRequest, "confirmed"> {
  /** The project's files. */
  readonly paths: readonly string[];
  readonly specs: readonly ContainerSpec[];
  /** The services that get a new container even if nothing has changed. */
  readonly forced: readonly string[];
  /** What gives a service a new container: a change to its keys, also one to the files that they name, or nothing. */
  readonly recreatesFor: "keys" | "files" | "nothing";
  /** Whether a new container leaves the anonymous volumes of the old one behind. */
  readonly renewsData: boolean;
  readonly starts: boolean;
  /** Whether a set-up container that fails is an error, even if no service waits for it. */
  readonly isStrict: boolean;
  /** Whether it waits for health checks: of those that a service needs healthy, or of all if it is strict. */
  readonly checksHealth: boolean;
}

/** The data of a project's services, as its file describes it now. */
export type Storages = Readonly<Record<string, ServerData>>;

export interface RemoveRequest extends StopRequest, RemovingRequest {
  readonly storages: Storages;
  /** Services that are only stopped. */
  readonly stopped: readonly string[];
  /** The services whose volumes are deleted, unless a container still has them. */
  readonly volumesOf: readonly string[];
  /** All named volumes that those services mount, whose files are deleted on the same terms. */
  readonly volumes?: readonly Storage[];
}

export interface ResetRequest extends Selection, RemovingRequest {
  readonly storages: Storages;
}

export interface UndoRequest extends RemovingRequest {
  readonly storages: Storages;
}

export interface LogsRequest extends Selection {
  /** The number of earlier lines of each container; all by default. */
  readonly tail?: number | undefined;
  readonly sinceMs?: number | undefined;
  /** Whether it goes on until one of the containers ends or fails, or until all have ended. */
  readonly until?: "first exit" | "first failure" | "last exit" | undefined;
}

/** An error that is about one service. */
export interface ServiceFailure extends Error {
  service?: string;
}

/** The operations. One that starts services fails with a {@linkcode ServiceFailure}, and stops what it has started. */
export interface ProjectOperations {
  /**
   * Returns the containers in the order of the file. Without a project, it returns those of all. Forks come
   * last, with their names as their services.
   */
  list(
    request: { project?: string; withForks?: boolean },
    caller: Caller,
  ): Promise<ContainerView[]>;
  up(request: UpRequest, caller: Caller): Promise<void>;
  start(request: Selection, caller: Caller): Promise<void>;
  stop(request: StopRequest, caller: Caller): Promise<void>;
  kill(request: Selection, caller: Caller): Promise<void>;
  /** Pauses the servers that run, or resumes those that are paused. */
  pause(request: Selection & { isPaused: boolean }, caller: Caller): Promise<void>;
  restart(request: StopRequest, caller: Caller): Promise<void>;
  /** Stops and removes containers. Returns the services whose data it has deleted. */
  remove(request: RemoveRequest, caller: Caller): Promise<string[]>;
  /** Deletes all data of services, and starts those anew that run. Returns those that ran or had data. */
  reset(request: ResetRequest, caller: Caller): Promise<string[]>;
  /** Brings back what the project's latest command has removed, and restarts the servers on it. Returns what that is. */
  undo(request: UndoRequest, caller: Caller): Promise<string[]>;
  /**
   * Tells of the containers' output. Returns the service that has ended or failed first, if one
   * has.
   */
  logs(request: LogsRequest, caller: Caller): Promise<string | undefined>;
  /** Returns what a program in a service's container can reach. It must run, unless `isForFiles`. */
  surroundings(
    request: { project: string; service: string; isForFiles?: boolean },
    caller: Caller,
  ): Promise<Surroundings>;
  /** Returns the containers that a new one of the project could reach. */
  peers(request: { project: string }, caller: Caller): Promise<Peer[]>;
  /** Serves Docker's Engine API from now on, and returns its address. */
  engine(request: object, caller: Caller): Promise<EngineAddress>;
  /** Starts a copy of a service's server under another name, and returns it. It goes when its original is removed. */
  fork(
    request: { project: string; service: string; name: string },
    caller: Caller,
  ): Promise<ContainerView>;
  /** Starts the console if `isWanted`, and returns its URL with the login if it runs. */
  console(
    request: { isWanted: boolean; password?: string | undefined },
    caller: Caller,
  ): Promise<string | undefined>;
}
