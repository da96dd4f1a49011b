/** Runs a command that was written for a container, with programs of our own. */
import { isDiskFull } from "../../_internal/disk/disk_full.ts";
import { EXIT_CODE, Failure, Interrupted, MissingProgram, Unsupported } from "./errors.ts";
import { Files } from "./_files.ts";
import { Input, Output } from "./_io.ts";
import { SUPPORTED } from "./names.ts";
import type { Activity } from "./_process.ts";
import { spawn, type Substitute } from "./_spawn.ts";
import { refuseUnsupported } from "./find_unsupported.ts";
import type { Guest, Streams } from "./guest.ts";
import { substituteProbe } from "./health_probes.ts";
import type { Terminal } from "./terminal.ts";

/** A URL, since few commands run at a terminal. */
const TERMINAL = new URL("./terminal.ts", import.meta.url);

/**
 * Runs a command, and returns its exit code: 127 if it is not supported. A script that names an
 * unsupported program is refused before any of it runs.
 */
export function execute(argv: readonly string[], guest: Guest, streams: Streams): Promise<number> {
  return run(argv, guest, streams);
}

/** Runs a health check, as far as it gets, and returns its exit code. */
export function checkHealth(
  argv: readonly string[],
  guest: Guest,
  streams: Streams,
): Promise<number> {
  return run(argv, guest, streams, substituteProbe);
}

/** Runs one program of the list, which starts others as `substitute` says. Returns its exit code. */
export function executeWith(
  argv: readonly string[],
  guest: Guest,
  streams: Streams,
  substitute: Substitute,
  activity?: Activity,
): Promise<number> {
  return run(argv, guest, streams, substitute, activity);
}

async function openTerminal({ stdin, stdout, keyboard }: Streams): Promise<Terminal | undefined> {
  if (stdin === undefined || keyboard === undefined) return undefined;
  const { Terminal }: typeof import("./terminal.ts") = await import(TERMINAL.href);
  return new Terminal(stdin, keyboard, stdout);
}

/** Says what to do instead. The list of programs does not help if only an option is missing. */
function explain(error: Unsupported): string {
  if (error.isCrlf) return `${error.message}. Save it with LF.\n`;
  return error instanceof MissingProgram
    ? `${error.message}: there is no container to run it in.\n${SUPPORTED}.\n`
    : `${error.message} by groundwork's built-in programs. Run the real one on this machine.\n`;
}

async function run(
  argv: readonly string[],
  guest: Guest,
  streams: Streams,
  substitute?: Substitute,
  activity?: Activity,
): Promise<number> {
  const { isTerminal = false, signal = new AbortController().signal } = streams;
  using terminal = await openTerminal(streams);
  const stdin = terminal ?? streams.stdin;
  const outputTo = (name: "stdout" | "stderr") =>
    new Output(async (bytes) => {
      terminal?.noteOutput(bytes);
      try {
        await streams[name](bytes);
      } catch (error) {
        throw isDiskFull(error) ? new Failure("write error: No space left on device") : error;
      }
    }, isTerminal);
  const stderr = outputTo("stderr");

  try {
    signal.throwIfAborted();
    if (substitute === undefined) refuseUnsupported(argv, guest);
    return await spawn(argv, {
      guest,
      env: guest.env,
      user: guest.user?.split(":")[0] || "root",
      files: new Files(guest),
      stdin: stdin ? Input.from(stdin, isTerminal) : Input.of(""),
      stdout: outputTo("stdout"),
      stderr,
      signal,
      terminal,
      activity,
      depth: 0,
    }, substitute);
  } catch (error) {
    if (signal.aborted) return EXIT_CODE.killed;
    if ((error as { code?: string }).code === "EPIPE") return EXIT_CODE.brokenPipe;
    if (!(error instanceof Unsupported || error instanceof Interrupted)) throw error;

    await stderr.write(error instanceof Unsupported ? explain(error) : "\n");
    return error instanceof Unsupported ? EXIT_CODE.notFound : EXIT_CODE.interrupted;
  }
}
