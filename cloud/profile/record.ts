import { spawn } from "node:child_process";
import process from "node:process";
import { checkOptions, checkValue, oneOf } from "../../_internal/options.ts";
import { isWindows } from "../../_internal/platform.ts";
import { deadline, systemClock, type Timer } from "../../_internal/time.ts";
import { connectWebSocket } from "../../web/websocket/mod.ts";
import { followNode, type OnProcess, unfollowed } from "./_children.ts";
import { inspectedCommand, runtimeOf } from "./_command.ts";
import { Inspector } from "./_inspector.ts";
import { Recorder, type RecordingKind } from "./_recorder.ts";
import type { Profile } from "./profile.ts";
import { ProfileError } from "./profile_error.ts";
import type { Timeline } from "./timeline.ts";

/** Options of {@linkcode record}. */
export interface RecordOptions {
  /** The subject of the recording. Default: `"cpu"`. */
  kind?: RecordingKind | undefined;
  /** Ends the recording, and the program, after this time. Default: when the program ends. */
  durationMs?: number | undefined;
  /** The time between CPU samples. Default: 5, and 1 for a trace. */
  intervalMs?: number | undefined;
  /** The shortest stall of the event loop that a trace shows. Default: 50. */
  stallMs?: number | undefined;
  /**
   * Ends the recording and the program early. The result has the samples so far. With a signal, the
   * program is out of the terminal's reach, so abort it on Ctrl-C.
   */
  signal?: AbortSignal | undefined;
}

/** The result of {@linkcode record}. */
export interface Recording {
  /** The samples of all threads, each with the label `thread`. */
  readonly profile: Profile;
  /** The events of a `"trace"`; empty for the other kinds. */
  readonly timeline: Timeline;
  /** The program's exit code, or the signal that killed it; `undefined` if the recording ended first. */
  readonly exit: number | string | undefined;
  /** On Linux, the commands of children that were seen to run on Deno, or without `NODE_OPTIONS`. */
  readonly unrecorded: readonly string[];
}

const LISTENING = /^Debugger listening on (ws:\/\/127\.0\.0\.1:\d+\/[\da-f-]{36})\s*$/;
/** Deno's other remarks about its inspector. */
const REMARK =
  /^(?:Debugger (?:attached\.|session |ending on )|Visit chrome:\/\/inspect|Deno is waiting for debugger|Waiting for the debugger to disconnect|For help, see: https:\/\/nodejs\.org\/\S+\s*$)/;
const MAX_MESSAGE_BYTES = 256 * 2 ** 20;
/** The time that a program has to end after SIGTERM. */
const GRACE_MS = 5_000;
const LOOK_MS = 250;

async function attach(url: string, onProcess: OnProcess): Promise<void> {
  const socket = await connectWebSocket(url, {
    limits: { maxPayloadBytes: MAX_MESSAGE_BYTES, heartbeatMs: Infinity },
  });
  const inspector = new Inspector((message) => socket.send(JSON.stringify(message)));
  const detach = () => {
    inspector.close();
    void socket.close();
  };
  onProcess(inspector, detach, { target: "deno" });
  try {
    for await (const text of socket) inspector.receive(JSON.parse(text as string));
  } finally {
    inspector.close();
  }
}

/**
 * Runs a program and records it with its workers, and with every Node.js process below it. The program
 * shares this process's standard streams. One that throws, exits or is killed still gives its profile.
 *
 * @param command `["deno", "test", "-A"]`, `["npm", "start"]`, or a file with its arguments. A file
 * runs on Deno with all permissions, unless its first line is a `#!` for another program.
 * @throws {ProfileError} With `not_found` or `run_failed` if the program cannot be started.
 */
export async function record(
  command: readonly string[],
  options: RecordOptions = {},
): Promise<Recording> {
  checkValue("record()", "command", command, "strings");
  if (command.length === 0) throw new TypeError("Cannot use record(): the command is empty");
  const { kind = "cpu", durationMs = Infinity, signal, ...settings } = checkOptions(
    "record()",
    options,
    {
      kind: oneOf("cpu", "heap", "allocs", "trace"),
      durationMs: "positive",
      intervalMs: "positive",
      stallMs: "positive",
      signal: "signal",
    },
  );
  const stopped = Promise.withResolvers<undefined>();
  const stop = () => stopped.resolve(undefined);
  let timer: Timer | undefined;
  const detachers = new Set<() => void>();
  const onProcess: OnProcess = (inspector, detach, own) => {
    detachers.add(detach);
    void recorder.attach(inspector, detach, own);
    timer ??= systemClock.after(durationMs, stop);
  };
  await using undo = new AsyncDisposableStack();
  const nodeOptions = await followNode(undo, onProcess);
  signal?.throwIfAborted();
  const [program, ...args] = inspectedCommand(command, nodeOptions);
  const isDeno = runtimeOf(program!) === "deno";
  const recorder = new Recorder({
    kind,
    ...settings,
  });
  const env = isDeno ? process.env : { ...process.env, NODE_OPTIONS: nodeOptions };
  // In a process group of its own, Ctrl-C reaches the program only after its samples are fetched.
  const detached = signal !== undefined && !isWindows();
  const stderr = isDeno ? "pipe" : "inherit";
  const child = spawn(program!, args, { stdio: ["inherit", "inherit", stderr], detached, env });
  const unrecorded = new Set<string>();
  const look = () => unfollowed(child.pid!).forEach((missed) => unrecorded.add(missed));
  const looking = systemClock.every(LOOK_MS, look);
  const kill = (name: NodeJS.Signals) => {
    if (child.pid === undefined || child.exitCode !== null || child.signalCode !== null) return;
    if (!detached) return void child.kill(name);
    try {
      process.kill(-child.pid, name); // with its children, as the terminal would have done
    } catch {
      child.kill(name); // the group has just ended, or signalling it needs a permission
    }
  };
  const exited = new Promise<number | string>((resolve, reject) => {
    child.on("exit", (code, killedBy) => resolve(code ?? killedBy!));
    child.on("error", (cause: NodeJS.ErrnoException) => {
      const code = cause.code === "ENOENT" ? "not_found" : "run_failed";
      const reason = code === "not_found" ? "there is no such file or command" : cause.message;
      reject(new ProfileError(code, `Cannot record ${program}: ${reason}`, { cause }));
    });
  });
  signal?.addEventListener("abort", stop);

  const sessions: Promise<void>[] = [];
  let failure: unknown;
  const onLine = (line: string) => {
    if (line.startsWith("Waiting for the debugger")) recorder.releaseEnded();
    if (args[0] === "serve" && !recorder.isServing && line.includes("Listening on")) {
      recorder.isServing = true;
      process.stderr.write(
        "The profile begins now, without the loading of the server's modules.\n",
      );
    }

    const url = LISTENING.exec(line)?.[1];
    if (url === undefined) return void (REMARK.test(line) || process.stderr.write(line, "latin1"));
    sessions.push(
      attach(url, onProcess).catch((error) => {
        failure = error;
        stop();
      }),
    );
  };
  let partial = "";
  child.stderr?.setEncoding("latin1").on("data", (text: string) => {
    const lines = (partial + text).split(/(?<=\n)/);
    // A prompt or a progress bar has no end of line to wait for.
    partial = /^(?:De|Visit|Waiting|For)[^\n]{0,120}$/.test(lines.at(-1)!) ? lines.pop()! : "";
    lines.forEach(onLine);
  });
  const printed = new Promise((resolve) => child.stderr?.on("close", resolve) ?? resolve(0));

  try {
    const exit = await Promise.race([exited, stopped.promise]);
    const recording = await recorder.finish();
    for (const detach of detachers) detach();
    if (exit === undefined) {
      kill("SIGTERM");
      await deadline(exited, GRACE_MS, () => {
        kill("SIGKILL");
        return exited;
      });
    }
    // A child of the program may hold the pipe open.
    await Promise.all([deadline(printed, GRACE_MS / 10, () => {}), ...sessions]);
    if (partial !== "") onLine(partial);
    if (failure !== undefined && recording.profile.samples.length === 0 || timer === undefined) {
      const ranNothing = runtimeOf(program!)
        ? "it ended before it ran any code"
        : "it started no Node.js process. For Deno, give the deno command itself";
      const reason = failure instanceof Error ? failure.message : ranNothing;
      throw new ProfileError("run_failed", `Cannot record ${command.join(" ")}: ${reason}`);
    }
    return { ...recording, exit, unrecorded: [...unrecorded] };
  } finally {
    timer?.cancel();
    signal?.removeEventListener("abort", stop);
    looking.cancel();
    child.stderr?.destroy();
    kill("SIGKILL");
  }
}
