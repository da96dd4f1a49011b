/** Runs a command that was written for a container, with programs of our own. */
import { EXIT_CODE, Unsupported } from "./_errors.ts";
import { Files } from "./_files.ts";
import { Input, Output } from "./_io.ts";
import { SUPPORTED } from "./_names.ts";
import { spawn, type Substitute } from "./_spawn.ts";
import { findUnsupported } from "./find_unsupported.ts";
import type { Guest, Streams } from "./guest.ts";
import { substituteProbe } from "./health_probes.ts";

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

async function run(
  argv: readonly string[],
  guest: Guest,
  streams: Streams,
  substitute?: Substitute,
): Promise<number> {
  const { isTerminal = false, signal = new AbortController().signal } = streams;
  const stderr = new Output((bytes) => streams.stderr(bytes), isTerminal);
  let problem = substitute ? undefined : findUnsupported(argv, guest);
  try {
    signal.throwIfAborted();
    if (problem === undefined) {
      return await spawn(argv, {
        guest,
        env: guest.env,
        user: guest.user?.split(":")[0] || "root",
        files: new Files(guest),
        stdin: streams.stdin ? Input.from(streams.stdin, isTerminal) : Input.of(""),
        stdout: new Output((bytes) => streams.stdout(bytes), isTerminal),
        stderr,
        signal,
        depth: 0,
      }, substitute);
    }
  } catch (error) {
    if (signal.aborted) return EXIT_CODE.killed;
    if ((error as { code?: string }).code === "EPIPE") return EXIT_CODE.brokenPipe;
    if (!(error instanceof Unsupported)) throw error;
    problem = error.message;
  }

  await stderr.write(`${problem}: there is no container to run it in.\n${SUPPORTED}.\n`);
  return EXIT_CODE.notFound;
}
