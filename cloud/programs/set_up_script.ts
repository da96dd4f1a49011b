/** Runs a script that sets a server up, and keeps track of what it has left undone. */
import { posix } from "node:path";
import { anySignal } from "../../_internal/any_signal.ts";
import { messageOf } from "../../_internal/message_of.ts";
import { immediate, sleep } from "../../_internal/time.ts";
import { asksForUserId, describeCreations, printUserId } from "./dry_run.ts";
import { EXIT_CODE, Failure, Unsupported } from "./errors.ts";
import { executeWith } from "./execute.ts";
import type { Guest, Streams } from "./guest.ts";
import { Output } from "./_io.ts";
import {
  CLIENTS,
  INSTALLER,
  isDockerWithoutEngine,
  MC_DOWNLOAD,
  PREPARATION,
  S3_CLIENT,
} from "./names.ts";
import type { Activity, Process, Program } from "./_process.ts";
import { readOptions } from "./_options.ts";
import {
  callNameOf,
  isDetaching,
  isIdleEntryPoint,
  isQuestion,
  stopsServer,
} from "./server_calls.ts";
import type { Substitute } from "./_spawn.ts";
import { decode, durationMs, encode } from "./_text.ts";

/** A script that sleeps so long only keeps its container alive. */
const KEEP_ALIVE_MS = 600_000;
const MAX_PROBLEMS = 100;
const MAX_MESSAGE_LENGTH = 300;
/** A script that runs a second time gets such errors. */
const IS_DONE_ALREADY = /already/i;
const DELETION = /^(?:rm|rb|mv|remove|delete[\w-]*|--remove|--delete)$/;

/** Stands in for `curl` or `wget`. The file is only in memory, since it may be in a mounted folder. */
const downloadMc: Program = ({ name, args, files }) => {
  const flag = name === "curl" ? /^(?:-\w*o|--output)$/ : /^-\w*O$/;
  files.hold(args.find((_, at) => flag.test(args[at - 1] ?? "")) ?? "mc", 'exec mc "$@"\n');
};

/** Keeps `rm` from a mounted file, whose upload may be among the steps that were left out. */
function onlyTemporary(rm: Program): Program {
  return (process) => {
    const paths = readOptions("rm", process).operands;
    if (paths.every((path) => process.files.isTemporary(path))) return rm(process);
    throw new Unsupported("rm after a step that was left out");
  };
}

/** One run of a script. */
export class SetUpScript implements Activity {
  /** Resolves when the script goes on, but all its jobs only keep the container alive. */
  readonly idle: Promise<void>;
  /** The commands that we lack, and that it has gone on without. */
  readonly leftOut: Set<string> = new Set();
  /** The messages of the clients that have failed, by their commands. Scripts often end in `exit 0`. */
  readonly failures: Map<string, string> = new Map();
  /** The address that it has dialled last, if nothing is there. */
  unreachable: string | undefined;
  /** The length of the `sleep` that it is in, or 0. */
  sleepMs = 0;
  /** The time that it has slept in loops which wait for something. */
  polledMs = 0;
  readonly #argv: readonly string[];
  readonly #guest: Guest;
  readonly #serverCalls: readonly string[] | undefined;
  readonly #idle = Promise.withResolvers<void>();
  readonly #ended = new AbortController();
  #serverStopped = new AbortController();
  #workingJobs = 0;
  /** Whether a client has reported success for a command that it left out. The script then fails at its end. */
  #isIncomplete = false;

  /**
   * @param serverCalls Present for a script in a server's container: the commands with which it starts that
   * server. Ours runs already, so those only wait until the script stops them.
   */
  constructor(argv: readonly string[], guest: Guest, serverCalls?: readonly string[]) {
    this.#argv = argv;
    this.#guest = guest;
    this.#serverCalls = serverCalls;
    this.idle = this.#idle.promise;
  }

  get signal(): AbortSignal {
    return this.#ended.signal;
  }

  work(): Disposable {
    this.#count(1);
    return { [Symbol.dispose]: () => this.#count(-1) };
  }

  rest(): Disposable {
    this.#count(-1);
    return { [Symbol.dispose]: () => this.#count(1) };
  }

  fail(error: unknown): void {
    this.#ended.abort(error);
  }

  /** Names what it is meant to create. */
  describeCreations(): Promise<string> {
    return describeCreations([this.#argv], this.#guest);
  }

  /** Returns its exit code. */
  async run(streams: Streams & { signal: AbortSignal }): Promise<number> {
    const end = () => this.#ended.abort();
    using resources = new DisposableStack();
    streams.signal.addEventListener("abort", end);
    resources.defer(() => streams.signal.removeEventListener("abort", end));
    resources.defer(end);
    if (streams.signal.aborted) end();

    const { signal } = this;
    const guest = { ...this.#guest, resolve: this.#resolve };
    this.#count(1);
    const code = await executeWith(
      this.#argv,
      guest,
      { ...streams, signal },
      this.#substitute,
      this,
    );
    if (this.#serverCalls !== undefined && code === 0) {
      // The container goes on, and so do the jobs that the script has left behind.
      using _resting = this.rest();
      await this.idle;
    }
    if (code === 0 && this.#isIncomplete && !signal.aborted) {
      await streams.stderr(encode("Remove those commands, or run this service with Docker\n"));
      return EXIT_CODE.notFound;
    }
    if (!signal.aborted || streams.signal.aborted) return code;

    await streams.stderr(encode(`${messageOf(signal.reason)}\n`));
    return EXIT_CODE.notFound;
  }

  #count(change: number): void {
    this.#workingJobs += change;
    // A job that ends may wake the shell that waits for it.
    if (this.#workingJobs <= 0) immediate(() => this.#workingJobs <= 0 && this.#idle.resolve());
  }

  readonly #resolve: Guest["resolve"] = (host, port) => {
    // A first server, which only the script uses, may have a port of its own.
    const mayBeFirstServer = (this.#serverCalls?.length ?? 0) > 1 &&
      (host === "localhost" || host === "127.0.0.1");
    const endpoint = this.#guest.resolve(host, port) ??
      (mayBeFirstServer ? this.#guest.resolve(host, undefined) : undefined);
    this.unreachable = endpoint ? undefined : [host ?? "localhost", port ?? []].flat().join(":");
    return endpoint;
  };

  readonly #substitute: Substitute = (name, args, listed) => {
    const argv = [name, ...args];
    if (this.#serverCalls?.includes(callNameOf(argv))) {
      return isDetaching(argv) ? () => 0 : (process) => this.#standIn(process);
    }
    if (this.#serverCalls?.length && stopsServer(argv)) return () => this.#stopStandIns();
    if (INSTALLER.test(name) || PREPARATION.test(posix.basename(name))) return () => 0;
    if (/^(?:curl|wget)$/.test(name) && args.some((arg) => MC_DOWNLOAD.test(arg))) {
      return downloadMc;
    }
    if (isIdleEntryPoint(argv)) return () => 0;
    if (asksForUserId(name, args)) return printUserId;
    if (isDockerWithoutEngine(name, this.#guest)) {
      this.leftOut.add(name);
      throw new Failure("not found", EXIT_CODE.notFound);
    }

    if (name === "rm" && this.leftOut.size > 0) return onlyTemporary(listed!);
    if (name === "sleep") return (process) => this.#sleep(process, listed!);
    // The server here writes no log file to follow.
    if (this.#serverCalls && name === "tail" && args.some((arg) => /^-[fF]$/.test(arg))) {
      return (process) => process.spawn(["sleep", "infinity"]);
    }
    const isClient = CLIENTS.some((client) => client === name);
    return isClient ? (process) => this.#runClient(process, listed!) : undefined;
  };

  async #standIn({ signal }: Process): Promise<void> {
    using _resting = this.rest();
    using stopped = anySignal([signal, this.#serverStopped.signal]);
    await sleep(Infinity, { signal: stopped.signal });
    signal.throwIfAborted();
  }

  #stopStandIns(): void {
    this.#serverStopped.abort();
    this.#serverStopped = new AbortController();
  }

  async #sleep(process: Process, program: Program): Promise<void> {
    const lengthMs = durationMs(process.args[0] ?? "0");
    if (process.loop === "endless" || lengthMs >= KEEP_ALIVE_MS) {
      using _resting = this.rest();
      await program(process);
      return;
    }

    this.sleepMs = lengthMs;
    using _sleep = { [Symbol.dispose]: () => this.sleepMs = 0 };
    await program(process);
    if (process.loop === "waiting") this.polledMs += lengthMs;
  }

  async #runClient(process: Process, program: Program): Promise<number> {
    const { name, args } = process;
    const mayLeaveOut = S3_CLIENT.test(name) && process.depth > 0;
    const deletion = args.find((arg) => DELETION.test(arg));
    // What was left out may have been the backup, or have chosen what goes.
    if (mayLeaveOut && deletion !== undefined && this.leftOut.size > 0) {
      throw new Unsupported(`${name} ${deletion} after a step that was left out`);
    }

    let message = "";
    const stderr = new Output((bytes) => {
      message = (message + decode(bytes)).slice(-MAX_MESSAGE_LENGTH);
      return process.stderr.write(bytes);
    });
    try {
      const code = await program({ ...process, stderr }) ?? 0;
      this.#noteOutcome(process, code === 0 ? undefined : message.trim() || `${name} has failed`);
      return code;
    } catch (error) {
      if (error instanceof Failure) this.#noteOutcome(process, `${name}: ${error.message}`);
      if (!(error instanceof Unsupported && mayLeaveOut)) throw error;

      this.#isIncomplete = true;
      if (this.leftOut.size < MAX_PROBLEMS) this.leftOut.add(error.what);
      await process.stderr.write(`${error.message}, and is left out\n`);
      return 0;
    }
  }

  #noteOutcome({ name, args }: Process, failure: string | undefined): void {
    const argv = [name, ...args];
    const isExpected = failure === undefined || IS_DONE_ALREADY.test(failure) || isQuestion(argv) ||
      args.some((arg) => DELETION.test(arg));
    if (isExpected) this.failures.delete(argv.join(" "));
    else if (this.failures.size < MAX_PROBLEMS) this.failures.set(argv.join(" "), failure);
  }
}
