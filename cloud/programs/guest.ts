/** The surroundings of a program that runs "in a container": all that it can see, read and dial. */
import type { ServerSocket } from "../../orm/postgres/mod.ts";

/** An address on this machine. */
export interface Endpoint {
  hostname: string;
  port: number;
  /** A password that logs in as any role. A container has it only for its own PostgreSQL. */
  secret?: string | undefined;
  /** Whether it is on another machine after all, which only a command of the user may name. */
  isRemote?: boolean;
  /** Opens a connection within this process, instead of dialing the address. */
  open?(): ServerSocket;
}

/** A container, as a program in it sees it. */
export interface Guest {
  env: Readonly<Record<string, string>>;
  /** `/` by default. */
  workingDir?: string;
  /** `root` by default. */
  user?: string;
  /** Whether `sh` is BusyBox's, whose `echo` leaves backslashes alone. By default it is Debian's. */
  isAlpine?: boolean;
  /** Whether the program runs on this machine instead, where each path is what it says. */
  isMachine?: boolean;
  /** The container's ports that listen now. */
  ports: readonly number[];
  /**
   * Returns this machine's file for an absolute, normalized path in the container, through mounts and
   * copied files. The file need not exist. Programs read and write nothing else.
   */
  pathOf(path: string): string | undefined;
  /** The paths in the container at which something is mounted, for `ls` and `*` to find them. */
  mountPoints?: readonly string[];
  /** Returns whether a path in the container is in a read-only mount. */
  isReadOnly?(path: string): boolean;
  /** Returns the folders in which the original servers have their data, which ours keep elsewhere. */
  hiddenDataPaths?(): readonly string[];
  /**
   * Returns where a host and a port lead. No host means the container's Unix socket, `localhost` the
   * container itself, and any other a service. Programs dial nothing else.
   */
  resolve(host: string | undefined, port: number | undefined): Endpoint | undefined;
  /** Returns the management API of the RabbitMQ on a host, with an administrator's token as its secret. */
  resolveNode?(host: string): Endpoint | undefined;
}

/** A terminal that passes on single keys. */
export interface Keyboard {
  readonly columns: number | undefined;
  /** Is called when a program first reads, and at the end. Without it, the terminal is raw already. */
  setRaw?(isRaw: boolean): void;
}

/** The standard streams of a program. */
export interface Streams {
  /** Empty by default. */
  stdin?: AsyncIterable<Uint8Array>;
  stdout(bytes: Uint8Array): void | Promise<void>;
  stderr(bytes: Uint8Array): void | Promise<void>;
  isTerminal?: boolean;
  /** Present if `stdin` has the keys of a terminal, which then gets line editing and Ctrl-C. */
  keyboard?: Keyboard;
  /** Ends the program, whose exit code is then 137. */
  signal?: AbortSignal;
}

/** The part of a container that exists before it starts. */
export type Filesystem = Pick<
  Guest,
  "env" | "pathOf" | "workingDir" | "mountPoints" | "isReadOnly" | "isMachine"
>;
