/** `status`, `stop`, `logs`, `env`, `reset`, `undo` and `fork`: commands for a stack that runs in another process. */
import { existsSync } from "node:fs";
import { basename, dirname, join, resolve } from "@std/path";
import { format as formatBytes } from "@std/fmt/bytes";
import { UsageError } from "../../_internal/cli/command_line.ts";
import { commandLine } from "../../_internal/cli/command_name.ts";
import { writeAll } from "../../_internal/net/byte_stream.ts";
import { throwIfDenial } from "../../_internal/permissions.ts";
import { sleep } from "../../_internal/time.ts";
import { withOtherPorts } from "../host/open_ports.ts";
import { overridingNames } from "../host/variables.ts";
import { CATALOG, findService, findServiceById } from "../services/catalog.ts";
import { announceUndo, type UndoOptions } from "../stack/announce_undo.ts";
import { describeRestored } from "../stack/bin_messages.ts";
import { pointOutUnpurged, reportingBin, reportingSetAside } from "../stack/watch_bin.ts";
import { idOf } from "../stack/defined_service.ts";
import { type Command, newCommand } from "../stack/deletion_gate.ts";
import type { KeptData } from "../stack/kept_data.ts";
import { findOwnRunning, refuseOtherBuild } from "../stack/other_build.ts";
import { shellWord } from "../stack/program.ts";
import {
  ask,
  findRunning,
  FolderLock,
  type ResetReport,
  type RunningInfo,
  type RunningStatus,
  stopRunning,
} from "../stack/running.ts";
import { formatForTerminal } from "../stack/services_table.ts";
import { isProjectFolder, LOCK_FILE, LOG_FILE, undoLineFor } from "../stack/stack_folder.ts";
import { describeLeftInBin, findUndoable } from "../stack/undoable.ts";
import { checkRoomToClear, clearService, GATHERED_SUFFIX } from "./ownership.ts";
import { readServices } from "./start_arguments.ts";
import { undoServices } from "./undo_services.ts";

const POLL_MS = 100;
const DEFAULT_LINES = 100;
const READ_BYTES = 65_536;
const TAIL_BYTES = 262_144;
/** How far back the lines of single services are looked for. */
const SEARCH_BYTES = 16_777_216;
/** The service of an entry, as text or as JSON. The lines of a trace have none. */
const ENTRY = /^\S+ \w+ +([^\s:]+): |^\{.*?"service":"([^"]*)"/;

/** Returns the stack on a folder, or throws if there is none. */
function requireRunning(dataDir: string, find = findOwnRunning): RunningInfo {
  const running = find(dataDir);
  if (running === undefined) throw new Error(`No stack runs on ${dataDir}`);
  if (running === "starting") throw new Error(`The stack on ${dataDir} is starting or stopping`);
  return running;
}

async function askStatus(running: RunningInfo): Promise<RunningStatus> {
  return await (await ask(running, "GET", "/status")).json();
}

/** Exit code 0 if all is well, else 1. */
export async function status(dataDir: string, isJson = false): Promise<number> {
  const running = requireRunning(dataDir);
  const report = await askStatus(running).catch((cause) => {
    const message = `The stack (process ${running.pid}) does not answer: ${cause.message}`;
    throw new Error(message, { cause });
  });

  const { services, health, uptimeSeconds, requests, memoryBytes } = report;
  if (isJson) {
    console.log(JSON.stringify({ pid: running.pid, ...report }, null, 2));
    return health.ok ? 0 : 1;
  }

  const table = formatForTerminal(running.compose ? services.toReversed() : services);
  console.log(await withOtherPorts(table, dataDir));
  for (const { name, problem } of health.services) {
    const { displayName = name } = services.find((service) => service.name === name) ?? {};
    if (problem !== undefined) console.log(`${displayName}: ${problem}`);
  }
  console.log(
    `Process ${running.pid}, up ${formatUptime(uptimeSeconds)}, ` +
      `${requests.toLocaleString("en-US")} requests, ${formatBytes(memoryBytes, { binary: true })}`,
  );
  return health.ok ? 0 : 1;
}

function formatUptime(seconds: number): string {
  const units = [[86_400, "d"], [3_600, "h"], [60, "min"], [1, "s"]] as const;
  const first = units.findIndex(([size]) => seconds >= size);
  if (first < 0) return "0 s";
  return units.slice(first, first + 2).map(([size, name], index) => {
    const whole = index === 0 ? seconds : seconds % units[first]![0];
    return `${Math.floor(whole / size)} ${name}`;
  }).join(" ");
}

/** Stops the stack on a folder, whichever build runs it. */
export async function stop(dataDir: string): Promise<void> {
  const stopStack = async (): Promise<void> => {
    await stopRunning(dataDir, requireRunning(dataDir, findRunning));
    console.log("Stopped.");
  };

  // The forks of `start` end with it. They are set aside, or by another build moved to the bin.
  const root = resolve(dataDir);
  await reportingBin(
    root,
    () => true,
    undoLineFor(dataDir),
    () => reportingSetAside(root, () => true, stopStack),
  );
}

function binRootOf(dataDir: string): string {
  return isProjectFolder(dataDir) ? dirname(resolve(dataDir)) : resolve(dataDir);
}

/** Runs a command that removes data of the stack on a folder, and says what has gone into the bin. */
async function removing<Result>(
  dataDir: string,
  title: string,
  hasPurgeFlag: boolean,
  work: (command: Command) => Promise<Result>,
): Promise<Result> {
  const folder = resolve(dataDir);
  const command = newCommand(
    title,
    isProjectFolder(folder) ? basename(folder) : undefined,
    hasPurgeFlag,
  );
  const result = await reportingBin(
    binRootOf(dataDir),
    ({ stamp }) => stamp?.command === command.id,
    undoLineFor(dataDir),
    () => work(command),
  );
  if (hasPurgeFlag) {
    pointOutUnpurged(binRootOf(dataDir), ({ stamp }) => stamp?.project === command.project);
  }
  return result;
}

/** Prints the variables for the clients of a project's services. */
export function env(dataDir: string, isJson = false): void {
  const running = requireRunning(dataDir);
  const variables = running.compose?.env;
  if (variables === undefined) {
    throw new Error(
      `This stack has no Compose file; "${commandLine("status")}" shows its addresses`,
    );
  }
  const lines = Object.entries(variables).map(([name, value]) =>
    `export ${name}=${shellWord(value)}`
  );
  lines.push(...overridingNames(variables).map((name) => `unset ${name}`));
  console.log(isJson ? JSON.stringify(variables, null, 2) : lines.join("\n"));
}

/** Asks whether the data of some services may be deleted. */
export function confirmReset(services: string): boolean {
  if (Deno.stdin.isTerminal()) return confirm(`Delete the data of ${services}?`);
  throw new UsageError(`reset deletes the data of ${services}: confirm it with --yes.`);
}

/**
 * Deletes the data of some services, or of all. A running stack starts them anew. Returns undefined for a
 * Compose project that does not run, of whose data only its file tells.
 */
export async function reset(
  dataDir: string,
  words: readonly string[],
  hasPurgeFlag = false,
): Promise<number | undefined> {
  return await removing(
    dataDir,
    ["reset", ...words].join(" "),
    hasPurgeFlag,
    (command) => resetServices(dataDir, words, command),
  );
}

async function resetServices(
  dataDir: string,
  words: readonly string[],
  command: Command,
): Promise<number | undefined> {
  const running = findOwnRunning(dataDir);
  if (typeof running === "object") {
    const query = new URLSearchParams(words.map((word) => ["service", word]));
    query.set("command", JSON.stringify(command));
    const response = await ask(running, "POST", `/reset?${query}`);
    const { names, notes }: ResetReport = await response.json();
    console.log(`Started anew, without their earlier data: ${names.join(", ")}.`);
    for (const note of notes) console.error(note);
    return 0;
  }
  if (isProjectFolder(dataDir)) return undefined;
  const named = readServices(words);
  if (!existsSync(join(dataDir, LOCK_FILE))) throw new Error(`No stack has run on ${dataDir}`);
  using lock = await FolderLock.take(dataDir);
  if (lock === undefined) throw new Error(`The stack on ${dataDir} is starting or stopping`);
  const chosen = CATALOG.filter((one) => one.backup)
    .filter((one) => named.length === 0 || named.includes(one.name));
  checkRoomToClear(dataDir, chosen.map(idOf), command);
  const cleared = chosen.map((one) => ({
    name: one.name,
    ...clearService(dataDir, idOf(one), command),
  }));
  const names = cleared.filter(({ hadData }) => hadData).map(({ name }) => name).join(", ");
  console.log(names ? `Deleted the data of ${names}.` : "There is no data.");
  for (const note of cleared.flatMap(({ notes }) => notes)) console.error(note);
  return 0;
}

/** Brings back all that the latest command on the data folder of `start` has removed. Returns the exit code. */
export async function undo(dataDir: string, options: UndoOptions = {}): Promise<number> {
  const root = resolve(dataDir);
  const pieces = findUndoable(root, undefined);
  if (pieces.length === 0) throw new Error(`There is nothing to undo in ${dataDir}`);
  refuseOtherBuild(dataDir);

  const homeOf = (from: string): string => join(dirname(from), basename(from, GATHERED_SUFFIX));
  const steps = pieces.map((piece) => ({ piece, home: homeOf(piece.from!) }));
  const exitCode = await announceUndo(root, steps, options);
  if (exitCode !== undefined) return exitCode;

  await restore(dataDir, undefined);
  for (const line of describeLeftInBin(root, undefined, undefined, pieces)) console.error(line);
  return 0;
}

/** Brings back a piece of kept data of `start`, or without a name all that the latest command has removed. */
export async function restore(dataDir: string, name: string | undefined): Promise<void> {
  async function bringBack(command: Command): Promise<string[]> {
    const running = findOwnRunning(dataDir);
    if (typeof running === "object") {
      const query = new URLSearchParams({ command: JSON.stringify(command), ...name && { name } });
      return await (await ask(running, "POST", `/undo?${query}`)).json();
    }
    using lock = await FolderLock.take(dataDir);
    if (lock === undefined) throw new Error(`The stack on ${dataDir} is starting or stopping`);
    return await undoServices(dataDir, name, command);
  }

  await removing(
    dataDir,
    name === undefined ? "undo" : "volume restore",
    false,
    async (command) => {
      const restored = await reportingSetAside(
        resolve(dataDir),
        () => true,
        () => bringBack(command),
      );
      if (restored.length > 0) console.log(describeRestored(restored));
    },
  );
}

/** Starts a copy of a server, and prints its address. */
export async function fork(dataDir: string, service: string, name: string): Promise<void> {
  const running = requireRunning(dataDir);
  const query = new URLSearchParams({ service, name });
  // Data of that name without a container, as after `undo`, is set aside.
  const isInTheWay = ({ from }: KeptData): boolean => basename(from ?? "") === name;
  await reportingSetAside(binRootOf(dataDir), isInTheWay, async () => {
    console.log(await (await ask(running, "POST", `/fork?${query}`)).text());
  });
}

/** Stops a fork, and deletes its data. */
export async function deleteFork(
  dataDir: string,
  name: string,
  hasPurgeFlag = false,
): Promise<void> {
  await removing(dataDir, `fork --delete ${name}`, hasPurgeFlag, async (command) => {
    const query = new URLSearchParams({ name, command: JSON.stringify(command) });
    await (await ask(requireRunning(dataDir), "DELETE", `/fork?${query}`)).body?.cancel();
    console.log(`Deleted the fork ${name}.`);
  });
}

/** Returns the words that are the names of forks. Only the stack knows those. */
async function forksAmong(
  running: RunningInfo | undefined,
  words: readonly string[],
): Promise<string[]> {
  const isService = (word: string) =>
    running?.compose?.services.includes(word) ?? findService(word) !== undefined;
  // The status lists a service by its id, which is not a word of commands.
  const isId = (word: string) => running?.compose === undefined && findServiceById(word);
  const others = words.filter((word) => !isService(word) && !isId(word));
  if (running === undefined || others.length === 0) return [];

  const { services } = await askStatus(running);
  return others.filter((word) => services.some(({ name }) => name === word));
}

/** Returns a function that takes the log piece by piece, and keeps the entries of the named services. */
async function selectorOf(
  dataDir: string,
  running: RunningInfo | undefined,
  wanted: readonly string[],
): Promise<(text: string) => string> {
  if (wanted.length === 0) return (text) => text;
  const forks = await forksAmong(running, wanted);
  const words = wanted.filter((word) => !forks.includes(word));
  const known = running?.compose?.services;
  const unknown = words.find((word) => known && ![...known, "console"].includes(word));
  if (unknown !== undefined) {
    throw new UsageError(`Unknown service "${unknown}". The services are ${known!.join(", ")}.`);
  }
  const names = isProjectFolder(dataDir) ? wanted : [...forks, ...readServices(words)];

  let rest = "";
  let isWanted = false;
  return (text) => {
    const lines = (rest + text).split("\n");
    rest = lines.pop()!;
    return lines.filter((line) => {
      const entry = ENTRY.exec(line);
      if (entry !== null) isWanted = names.includes(entry[1] ?? entry[2]!);
      return isWanted;
    }).map((line) => `${line}\n`).join("");
  };
}

/** Without a log file, there is only what the host keeps of each server's log. */
async function printKeptLogs(
  running: RunningInfo,
  lines: number,
  isFollowing: boolean,
  words: readonly string[],
): Promise<void> {
  if (words.length === 0 || isFollowing) {
    throw new Error(
      "This stack logs to standard output: ask what started it, journalctl or docker logs",
    );
  }

  const query = new URLSearchParams(words.map((word) => ["service", word]));
  await print(await (await ask(running, "GET", `/logs?lines=${lines}&${query}`)).text());
}

export async function logs(
  dataDir: string,
  lines = DEFAULT_LINES,
  isFollowing = false,
  words: readonly string[] = [],
): Promise<void> {
  const running = findOwnRunning(dataDir);
  const known = typeof running === "object" ? running : undefined;
  if (known !== undefined && known.log === undefined) {
    return await printKeptLogs(known, lines, isFollowing, words);
  }

  const select = await selectorOf(dataDir, known, words);
  const path = known?.log ?? join(dataDir, LOG_FILE);
  let file = await Deno.open(path).catch((error) => {
    throw error instanceof Deno.errors.NotFound ? new Error(`There is no log at ${path}`) : error;
  });
  try {
    const { size } = await file.stat();
    const reach = Math.max(
      TAIL_BYTES * Math.ceil(lines / 1_000),
      words.length > 0 ? SEARCH_BYTES : 0,
    );
    await file.seek(Math.max(0, size - reach), Deno.SeekMode.Start);
    const end = select(await readRest(file));
    // An entry with a trace has several lines; the last ones are shown, entry or not.
    const shown = end.split("\n").slice(-lines - 1).join("\n");
    if (lines > 0) await print(shown);

    while (isFollowing) {
      await sleep(POLL_MS);
      await print(select(await readRest(file)));
      const current = await Deno.stat(path).catch(throwIfDenial);
      if (current === undefined || current.ino === (await file.stat()).ino) continue;
      file.close();
      file = await Deno.open(path);
    }
  } finally {
    file.close();
  }
}

/** Returns what a file has from here to its end. */
async function readRest(file: Deno.FsFile): Promise<string> {
  const decoder = new TextDecoder();
  const chunk = new Uint8Array(READ_BYTES);
  let text = "";
  for (let count = await file.read(chunk); count !== null; count = await file.read(chunk)) {
    text += decoder.decode(chunk.subarray(0, count), { stream: true });
  }
  return text + decoder.decode();
}

function print(text: string): Promise<void> {
  return writeAll(Deno.stdout, new TextEncoder().encode(text));
}
