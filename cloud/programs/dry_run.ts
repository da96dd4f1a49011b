/** Finds out what a command would start, such as the server in `sh -c "exec redis-server …"`. */
import { Unsupported } from "./errors.ts";
import { FileError, Files } from "./_files.ts";
import { Collector, Input, Output } from "./_io.ts";
import { CLIENTS, programOf } from "./names.ts";
import type { Program } from "./_process.ts";
import { spawn } from "./_spawn.ts";
import { decode } from "./_text.ts";
import type { Filesystem } from "./guest.ts";

const MAX_COMMANDS = 20_000;
const MAX_MARKER_CANDIDATES = 32;
const MAX_MARKER_BYTES = 4_096;
const SERVER_USER_ID = 999;
const UNREAD_FILE = /(?<path>\/\S+): No such file/;

/** A program that a command would start. */
export interface Call {
  readonly argv: readonly string[];
  readonly env: Readonly<Record<string, string>>;
  /** Its standard input. */
  readonly input: string;
  readonly isInBackground: boolean;
  /** Whether it is in a loop that waits for something. */
  readonly isInWait: boolean;
  /** Whether its output goes to a variable, a pipe or a file. */
  readonly isCaptured: boolean;
}

export interface DryRun {
  readonly calls: readonly Call[];
  /** The files that it would write, by their paths in the container. */
  readonly written: ReadonlyMap<string, string>;
  /** The folders that it would make. */
  readonly folders: readonly string[];
  /** A file that it has failed to read after a wait, which may have been for that file. */
  readonly lateFile?: string | undefined;
  /** Why the command has failed or does not end. */
  readonly problem?: string | undefined;
}

/** Scripts ask for the server's user in order to `chown` its key. */
export function asksForUserId(name: string, args: readonly string[]): boolean {
  return name === "id" && /^-[ug] \w+$/.test(args.join(" "));
}

export const printUserId: Program = ({ stdout }) => stdout.write(`${SERVER_USER_ID}\n`);

/**
 * Runs only the shell and the text filters of a command. Any other program is recorded and counts as
 * successful. No file changes, nothing is dialed, `sleep` ends at once, and a loop that sleeps has one turn.
 */
export async function dryRun(argv: readonly string[], filesystem: Filesystem): Promise<DryRun> {
  const calls: Call[] = [];
  const output = new Output(() => {});
  let hasWaited = false;
  const record: Program = async (
    { name, args, env, stdin, stdout, loop, isInBackground = false },
  ) => {
    const input = decode(await stdin.readAll());
    const place = { isInBackground, isInWait: loop === "waiting", isCaptured: stdout !== output };
    calls.push({ argv: [name, ...args], env, input, ...place });
  };
  const substitute = (name: string, args: readonly string[]): Program | undefined => {
    if (name === "sleep" || name === "tail" && args.some((arg) => /^-[fF]$/.test(arg))) {
      return ({ loop }) => void (hasWaited ||= loop === "waiting");
    }
    if (asksForUserId(name, args)) return printUserId;
    return !programOf(name) || CLIENTS.some((client) => client === name) ? record : undefined;
  };

  const files = Files.copyOnWrite(filesystem);
  const errors = new Collector();
  const problem = await spawn(argv, {
    guest: { ...filesystem, ports: [], resolve: () => undefined },
    env: filesystem.env,
    user: "root",
    files,
    stdin: Input.of(""),
    stdout: output,
    stderr: new Output((bytes) => errors.add(bytes)),
    signal: new AbortController().signal,
    depth: 0,
    maxCommands: MAX_COMMANDS,
    isDryRun: true,
  }, substitute).then(
    (code) => code === 0 ? undefined : decode(errors.bytes()).trim() || `it exits with ${code}`,
    (error) => error instanceof Unsupported ? error.message : Promise.reject(error),
  );
  const lateFile = hasWaited
    ? UNREAD_FILE.exec(decode(errors.bytes()))?.groups?.["path"]
    : undefined;
  return { calls, written: files.inMemory(), folders: files.foldersInMemory(), lateFile, problem };
}

/** The commands that create something. A script that looks for a bucket creates it if it is missing. */
const CREATIONS: readonly [noun: string, pattern: RegExp][] = [
  ["bucket", /(?<=^mc (?:\S+ )*(?:mb|ls|stat) (?:\S+ )*[\w-]+\/)[\w.-]+/g],
  ["bucket", /(?<=^aws.* (?:mb|ls) (?:\S+ )*s3:\/\/)[\w.-]+/g],
  ["bucket", /(?<=^aws.* (?:create|head)-bucket (?:\S+ )*--bucket[= ])[\w.-]+/g],
  ["topic", /(?<=^kafka-topics(?=.* --create).* --topic[= ]|^rpk topic create )\w[\w.-]*/g],
  ["database", /(?<=^psql .*CREATE DATABASE "?)[\w-]+|(?<=^createdb (?:\S+ )*)\w[\w-]*$/gi],
];
/** The patterns look back over a command, so it must be short. */
const MAX_COMMAND_LENGTH = 500;

function createdBy(calls: readonly Call[], kind: string): Set<string> {
  const rows = CREATIONS.filter(([noun]) => noun === kind);
  const lines = calls.map(({ argv }) => argv.join(" ").slice(0, MAX_COMMAND_LENGTH));
  return new Set(lines.flatMap((line) => rows.flatMap(([, pattern]) => line.match(pattern) ?? [])));
}

export async function createsBuckets(
  argv: readonly string[],
  filesystem: Filesystem,
): Promise<boolean> {
  return createdBy((await dryRun(argv, filesystem)).calls, "bucket").size > 0;
}

/** Names what some commands are meant to create, for a sentence about what is missing. */
export async function describeCreations(
  commands: readonly (readonly string[])[],
  filesystem: Filesystem,
): Promise<string> {
  const runs = await Promise.all(commands.map((argv) => dryRun(argv, filesystem)));
  const calls = runs.flatMap((run) => run.calls);

  const phrases = [...new Set(CREATIONS.map(([noun]) => noun))].flatMap((noun) => {
    const names = createdBy(calls, noun);
    return names.size === 0
      ? []
      : `the ${noun}${names.size > 1 ? "s" : ""} ${[...names].join(", ")}`;
  });
  return phrases.join(" and ") || "whatever it creates";
}

function isSmall(files: Files, path: string): boolean {
  try {
    return (files.stat(path)?.sizeBytes ?? Infinity) <= MAX_MARKER_BYTES;
  } catch (error) {
    if (error instanceof FileError) return false;
    throw error;
  }
}

/**
 * Finds the files and folders that a command has left in order not to do its work twice. Without such a marker,
 * it would call more programs, and write the marker again.
 */
export async function findMarkers(
  argv: readonly string[],
  filesystem: Filesystem,
): Promise<{ path: string; creations: string }[]> {
  const visited = new Set<string>();
  const { calls } = await dryRun(argv, {
    ...filesystem,
    pathOf(path) {
      visited.add(path);
      return filesystem.pathOf(path);
    },
  });
  const files = new Files(filesystem);
  const candidates = [...visited].filter((path) =>
    !filesystem.isReadOnly?.(path) &&
    isSmall(files, path)
  );

  const markers = [];
  for (const path of candidates.slice(0, MAX_MARKER_CANDIDATES)) {
    const pathOf = (other: string) => other === path ? undefined : filesystem.pathOf(other);
    const without = { ...filesystem, pathOf };
    const run = await dryRun(argv, without);
    const isWritten = run.written.has(path) || run.folders.includes(path);
    if (isWritten && run.calls.length > calls.length) {
      markers.push({ path, creations: await describeCreations([argv], without) });
    }
  }
  return markers;
}
