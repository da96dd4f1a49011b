/** The things that a program is given. */
import { closeStream, writeAll } from "../../_internal/net/byte_stream.ts";
import { dial, type DialTls } from "../../_internal/net/dial.ts";
import type { Files } from "./_files.ts";
import { Input, type Output } from "./_io.ts";
import type { Endpoint, Guest } from "./guest.ts";
import type { Terminal } from "./terminal.ts";

/** Follows the jobs of a set-up script, which outlive the shell that has started them. */
export interface Activity {
  /** Ends all jobs. */
  readonly signal: AbortSignal;
  /** Counts one more job as working, until the disposal. */
  work(): Disposable;
  /** Counts one job less as working, until the disposal. */
  rest(): Disposable;
  /** Ends the whole script with an error. */
  fail(error: unknown): void;
}

/** The things that a program passes on to one that it starts. */
export interface Surroundings {
  readonly guest: Guest;
  readonly env: Readonly<Record<string, string>>;
  readonly user: string;
  readonly files: Files;
  readonly stdin: Input;
  readonly stdout: Output;
  readonly stderr: Output;
  readonly signal: AbortSignal;
  readonly terminal?: Terminal | undefined;
  /** The number of programs around this one. */
  readonly depth: number;
  /** The number of commands after which a shell gives up. Default: no limit. */
  readonly maxCommands?: number;
  /** In a dry run, a job ends before its shell goes on, and a loop that sleeps has one turn. */
  readonly isDryRun?: boolean;
  readonly isInBackground?: boolean;
  /** The innermost loop around it that sleeps: one that waits for something, or one without an end. */
  readonly loop?: "waiting" | "endless" | undefined;
  readonly activity?: Activity | undefined;
}

export interface Process extends Surroundings {
  readonly name: string;
  readonly args: readonly string[];
  /** Runs another program of the list, and returns its exit code. */
  spawn(argv: readonly string[], changes?: Partial<Surroundings>): Promise<number>;
}

/** Returns the exit code; nothing means 0. */
export type Program = (process: Process) => number | void | Promise<number | void>;

/** Whether a path names the image's own script for starting its server, for which a substitute runs. */
export function isImageScript({ files, isDryRun, activity }: Surroundings, path: string): boolean {
  const hasSubstitute = isDryRun || activity !== undefined;
  return hasSubstitute && /entrypoint\.sh$|^\/opt\/bitnami\/.*\/run\.sh$/.test(path) &&
    !files.stat(path);
}

/** Opens a file, or standard input for `-`. */
export function openInput({ files, stdin }: Surroundings, path: string): Input {
  return path === "-" || path === "/dev/stdin" ? stdin : Input.of(files.read(path));
}

/** Opens an input that may be too large for memory. A file must not change while it is read. */
export function streamInput({ files, stdin }: Surroundings, path: string): Input {
  return path === "-" || path === "/dev/stdin" ? stdin : Input.from(files.stream(path));
}

/** Yields the lines of the files, or of standard input if there are none. */
export async function* linesOf(
  surroundings: Surroundings,
  paths: readonly string[],
): AsyncGenerator<string> {
  for (const path of paths.length > 0 ? paths : ["-"]) yield* openInput(surroundings, path).lines();
}

/** A connection that closes when its program is stopped. */
export interface Socket extends Disposable {
  read(into: Uint8Array): Promise<number | null>;
  write(bytes: Uint8Array): Promise<void>;
  close(): void;
}

/** Returns nothing if no server listens there. */
export async function connect(
  endpoint: Endpoint | undefined,
  signal: AbortSignal,
  tls?: DialTls,
): Promise<Socket | undefined> {
  if (endpoint === undefined) return undefined;
  const { hostname, port } = endpoint;
  const stream = endpoint.open?.() ??
    await dial({ hostname, port }, { signal, tls }).catch(() => undefined);
  if (stream === undefined) return void signal.throwIfAborted();

  const close = () => {
    signal.removeEventListener("abort", close);
    closeStream(stream);
  };
  signal.addEventListener("abort", close);
  if (signal.aborted) close();
  // To a client, a connection that breaks has ended.
  return {
    async read(into) {
      const count = await stream.read(into).catch(() => null);
      signal.throwIfAborted();
      return count;
    },
    write: (bytes) => writeAll(stream, bytes).catch(close),
    close,
    [Symbol.dispose]: close,
  };
}
