/** `start`: a stack in the foreground, from its first line to "Stopped.". */
import { join, resolve } from "@std/path";
import { rmSync, statSync } from "node:fs";
import { UsageError } from "../../_internal/cli/command_line.ts";
import { commandLine } from "../../_internal/cli/command_name.ts";
import { messageOf } from "../../_internal/message_of.ts";
import { decodeText } from "../../_internal/text_file.ts";
import { isWindows, onStopSignal } from "../../_internal/platform.ts";
import { systemClock } from "../../_internal/time.ts";
import { findService } from "../services/catalog.ts";
import { createBackup } from "./backup.ts";
import { holdStore, keptIn, leftOutOf } from "./_backup_scope.ts";
import { copyFolder, removeLines } from "./copy.ts";
import { consoleUrlOf, idOf } from "./defined_service.ts";
import type { ServiceDefinition } from "./definition.ts";
import { isDetached, reportReady } from "./_detach.ts";
import { loadSelection } from "./load_services.ts";
import { formatLogEntry, Log } from "./log.ts";
import { openSink } from "./_log_sink.ts";
import { shellWord } from "./program.ts";
import {
  type ComposeInfo,
  ControlServer,
  findRunning,
  FolderLock,
  makeIgnoredFolder,
} from "./_running.ts";
import { selectServices } from "./_selection.ts";
import type { Service } from "./service.ts";
import { formatForTerminal, summarize } from "./_services_table.ts";
import { LOCK_FILE, LOG_FILE } from "./_stack_folder.ts";
import { Stack, StackError } from "./stack.ts";
import type { StartArguments } from "./_start_arguments.ts";

/** The variable that holds the password where no option names one. */
const PASSWORD_VARIABLE = "GROUNDWORK_PASSWORD";
const LOCK_CHECK_MS = 500;
/** Ends the process when somebody insists. */
const FORCED_EXIT = 130;

/** The options of a stack, whatever has chosen its services. */
type RunOptions = Pick<
  StartArguments,
  | "hostname"
  | "dataDir"
  | "password"
  | "publicUrl"
  | "memoryBytes"
  | "stopTimeoutMs"
  | "log"
  | "logFormat"
>;

/** The parts in which `start` and `up` differ. Services go by their `name`. */
interface Origin {
  /** The services that keep data. */
  readonly keepers: readonly string[];
  /** Deletes the data of one, which is stopped. */
  clear(name: string): void;
  /** Returns the file and line that ask for a service. */
  placeOf?(name: string): string | undefined;
  /** Describes a stack of `up` once it runs. */
  compose?(consoleUrl: string | undefined): ComposeInfo;
}

/** The password that the arguments or the environment give; an empty one is an error. */
async function readPassword(options: StartArguments): Promise<string | undefined> {
  const { password, passwordFile } = options;
  if (password !== undefined) return password;
  if (passwordFile === undefined) {
    const variable = Deno.env.get(PASSWORD_VARIABLE);
    if (variable === "") throw new UsageError(`${PASSWORD_VARIABLE} is set but empty`);
    return variable;
  }
  let text: string;
  try {
    text = decodeText(await Deno.readFile(passwordFile), passwordFile).text;
  } catch (error) {
    throw new UsageError(`Cannot read the password file: ${(error as Error).message}`);
  }
  const line = text.replace(/[\r\n]+$/, "");
  if (line === "") throw new UsageError(`The password file ${passwordFile} is empty`);
  if (/[\r\n]/.test(line)) {
    throw new UsageError(`The password file ${passwordFile} has more than one line`);
  }
  if (line !== line.trim()) {
    console.error(
      `Warning: the password in ${passwordFile} begins or ends with a space, which is part of it.`,
    );
  }
  return line;
}

/** Lines for the operator, on standard error; a terminal that stands still holds nothing up. */
function operatorLines(): ReturnType<typeof openSink> {
  return openSink(Deno.stderr, {
    maxFileBytes: Infinity,
    maxPendingCharacters: 65_536,
    describeDropped: (count) => `${count} lines were dropped`,
  });
}

/** Makes the stack; what its rules for access refuse is a mistake in the arguments. */
function createStack(
  services: Service[],
  options: RunOptions,
  journal: Log,
  log: (line: string) => void,
): Stack {
  const { hostname, dataDir, password, publicUrl, memoryBytes, stopTimeoutMs } = options;
  try {
    return new Stack(services, {
      hostname,
      dataDir,
      journal,
      log,
      ...(password === undefined ? {} : { password }),
      ...(publicUrl === undefined ? {} : { publicUrl }),
      ...(memoryBytes === undefined ? {} : { memoryBytes }),
      ...(stopTimeoutMs === undefined ? {} : { stopTimeoutMs }),
    });
  } catch (error) {
    throw error instanceof TypeError ? new UsageError(error.message) : error;
  }
}

/** Folders keep the mode that they were created with, and earlier versions did not make them private. */
function isExposed(dataDir: string, services: readonly Service[]): boolean {
  const isOpen = (path: string) =>
    ((statSync(path, { throwIfNoEntry: false })?.mode ?? 0) & 0o001) !== 0;
  return !isWindows() && isOpen(dataDir) &&
    services.some(({ name }) => isOpen(join(dataDir, name)));
}

/** A backup also holds the services that were not started: they are copied as they lie. */
function backUpFolder(services: readonly Service[], dataDir: string): ReturnType<Stack["backup"]> {
  const resting = keptIn(dataDir)
    .map((definition) => ({
      name: idOf(definition),
      displayName: definition.name,
      backup: (to: string) => copyResting(dataDir, definition, to),
    }))
    .filter(({ name }) => !services.some((service) => service.name === name));
  return createBackup([...services, ...resting], dataDir, leftOutOf(dataDir));
}

async function copyResting(
  dataDir: string,
  definition: ServiceDefinition,
  to: string,
): Promise<void> {
  using _store = holdStore(dataDir, definition);
  await copyFolder(join(dataDir, idOf(definition)), to);
  for (const [file, lines] of Object.entries(definition.backup?.secrets ?? {})) {
    removeLines(join(to, file), lines);
  }
}

function describeRunning(dataDir: string): string {
  const running = findRunning(dataDir);
  const stop = commandLine(`stop --data ${shellWord(dataDir)}`);
  const remedy = `stop it with "${stop}", or choose another folder with --data`;
  if (running === undefined || running === "starting") {
    return `Another stack starts or stops on ${dataDir} right now; try again, or ${remedy}`;
  }
  if (running.compose !== undefined) {
    return `The project runs already (process ${running.pid}): "${
      commandLine("logs -f")
    }" follows it, ` +
      `and "${commandLine("down")}" stops it.`;
  }
  const where = running.console === undefined ? "" : `: ${running.console}`;
  return `A stack runs on ${dataDir} already (process ${running.pid})${where}\n` +
    `${remedy.charAt(0).toUpperCase()}${remedy.slice(1)}.`;
}

/** Runs the stack that the arguments of `start` describe, and returns the exit code. */
export async function start(options: StartArguments): Promise<number> {
  const password = await readPassword(options);
  const services = await loadSelection(await selectServices(options));
  return await runStack(services, { ...options, ...password !== undefined && { password } }, {
    keepers: services.filter(({ backup }) => backup).map(({ name }) => name),
    clear: (name) => rmSync(join(options.dataDir, name), { recursive: true, force: true }),
  });
}

/** Deletes the data of some services, or of all, and starts them anew. Returns their names. */
async function resetServices(
  stack: Stack,
  origin: Origin,
  words: readonly string[],
): Promise<string[]> {
  const keepers = stack.services.filter(({ name }) => origin.keepers.includes(name));
  const shown = ({ name, displayName = name }: Service) => displayName;
  const chosen = words.map((word) => {
    const name = origin.compose ? word : findService(word)?.name;
    const service = keepers.find((service) => shown(service) === name);
    if (service !== undefined) return service;
    throw new Error(
      `Cannot reset "${word}": the services with data are ${keepers.map(shown).join(", ")}`,
    );
  });
  const all = words.length > 0 ? chosen : keepers;
  for (const { name } of all) await stack.restart(name, () => origin.clear(name));
  return all.map(shown);
}

/** Runs a stack until it is told to stop, and returns the exit code. */
export async function runStack(
  services: Service[],
  options: RunOptions,
  origin: Origin,
): Promise<number> {
  const { dataDir } = options;
  const target = options.log ?? join(resolve(dataDir), LOG_FILE);
  const isOnOutput = target === "-";
  const { promise: ended, resolve: end } = Promise.withResolvers<number>();
  const lines = operatorLines();
  await using journal = new Log({
    target,
    ...(options.logFormat === undefined ? {} : { format: options.logFormat }),
  });
  const log = (line: string): void => {
    if (!isOnOutput) lines.write(line);
  };
  const stack = createStack(services, options, journal, log);
  using _signals = onStopSignal(() => end(0), {
    stopNow: () => Deno.exit(FORCED_EXIT),
    reload: () => stack.reload(),
  });
  makeIgnoredFolder(dataDir);
  using lock = await FolderLock.take(dataDir);
  try {
    if (lock === undefined) {
      console.error(describeRunning(dataDir));
      return 1;
    }
    if (isExposed(dataDir, services)) {
      log(
        `Warning: other users of this machine can read the data. Run: chmod go= ${
          shellWord(dataDir)
        }`,
      );
    }
    const say = (line: string): void => {
      if (isOnOutput) journal.write({ level: "info", service: "stack", message: line });
      else if (!isDetached()) console.log(line);
    };
    const onError = (event: ErrorEvent | PromiseRejectionEvent): void => {
      event.preventDefault();
      reportFatal(journal, lines, "reason" in event ? event.reason : event.error);
      end(1);
    };
    addEventListener("error", onError);
    addEventListener("unhandledrejection", onError);
    try {
      await stack.start();
    } catch (error) {
      if (!(error instanceof StackError)) throw error;
      console.error([origin.placeOf?.(error.service), error.message].filter(Boolean).join(": "));
      return 1;
    }
    const control = new ControlServer(stack, {
      backup: () =>
        origin.compose
          ? Promise.reject(
            new Error("backups hold the services of start, not those of a Compose file"),
          )
          : backUpFolder(services, resolve(dataDir)),
      reset: (words) => resetServices(stack, origin, words),
      stop: () => end(0),
    });
    const page = consoleUrlOf(services);
    const compose = origin.compose?.(page);
    lock.publish({
      pid: Deno.pid,
      startedAt: new Date(systemClock.now()).toISOString(),
      ...(page === undefined ? {} : { console: page }),
      ...(isOnOutput ? {} : { log: target }),
      control: control.url,
      token: control.token,
      ...compose && { compose },
    });
    if (isOnOutput) {
      for (const { name, displayName = name, endpoints } of services) {
        for (const { url, loginUrl = url } of endpoints) say(`${displayName} runs at ${loginUrl}`);
      }
    } else {
      const stopper = isDetached() ? `"${commandLine(compose ? "down" : "stop")}"` : "Ctrl-C";
      console.log(compose?.report ?? formatForTerminal(summarize(services)));
      console.log(`Data is kept in ${dataDir}. ${stopper} stops everything.`);
    }
    if (isDetached()) {
      await lines.close();
      reportReady();
    }
    // Without its lock file, `stop` would not find the stack, and a second one could start.
    const watch = systemClock.every(LOCK_CHECK_MS, () => {
      if (!lock.isLost) return;
      watch.cancel();
      const message = `The stack stops: ${join(dataDir, LOCK_FILE)} was deleted or replaced`;
      journal.write({ level: "error", service: "stack", message });
      log(message);
      end(1);
    });
    const code = await ended;
    watch.cancel();
    say("Stopping …");
    await stack.stop();
    await control[Symbol.asyncDispose]();
    say("Stopped.");
    return code;
  } finally {
    await stack.stop();
    await lines.close();
  }
}

/** An error that nobody handled: the state of the program is unknown, so it ends, but in order. */
function reportFatal(journal: Log, lines: ReturnType<typeof openSink>, error: unknown): void {
  const message = messageOf(error);
  const entry = {
    level: "error",
    service: "stack",
    message: `An error that nobody handled ends the stack: ${message}`,
    ...(error instanceof Error && error.stack !== undefined ? { stack: error.stack } : {}),
  } as const;
  journal.write(entry);
  lines.write(formatLogEntry(entry));
}
