/** A host as a process, for `start` and `up`: its lock, its log and its signals, up to "Stopped.". */
import { dirname, join, resolve } from "@std/path";
import { rmSync } from "node:fs";
import { UsageError } from "../../_internal/cli/command_line.ts";
import { commandLine } from "../../_internal/cli/command_name.ts";
import { defined } from "../../_internal/defined.ts";
import { messageOf } from "../../_internal/message_of.ts";
import { onUncaught } from "../../_internal/on_uncaught.ts";
import { onStopSignal } from "../../_internal/platform.ts";
import { systemClock } from "../../_internal/time.ts";
import { tryExpire } from "../stack/bin.ts";
import { NO_ROOM, warnOfFullBin } from "../stack/bin_room.ts";
import { newCommand } from "../stack/deletion_gate.ts";
import { isDetached, reportReady } from "../stack/detach.ts";
import { formatLogEntry, Log, type LogFormat } from "../stack/log.ts";
import { LineSink } from "../stack/log_sink.ts";
import { OWN_BUILD } from "../stack/other_build.ts";
import { shellWord } from "../stack/shell_word.ts";
import { findRunning, FolderLock, type RunningInfo } from "../stack/running.ts";
import { LOCK_FILE, LOG_FILE, makeIgnoredFolder } from "../stack/stack_folder.ts";
import { Stack, type StackOptions } from "../stack/stack.ts";
import { type ControlActions, ControlServer } from "./_control_server.ts";
import type { DataStore } from "./data_store.ts";
import { openFolderHost } from "./folder_servers.ts";
import { warnOfPiledForks } from "./forks.ts";
import type { Host } from "./host.ts";
import { removeContainerData } from "./remove_data.ts";

const LOCK_CHECK_MS = 500;
const BIN_CHECK_MS = 60_000;
/** Ends the process when somebody insists. */
const FORCED_EXIT = 130;

/** Options of {@linkcode runHost}. */
interface RunOptions
  extends Pick<StackOptions, "password" | "publicUrl" | "memoryBytes" | "stopTimeoutMs"> {
  readonly hostname: string;
  readonly dataDir: string;
  /** The path of the log, or `"-"` for standard output. */
  readonly log?: string;
  readonly logFormat?: LogFormat;
  /** Whether another stack on the folder is not an error. */
  readonly mayBeTaken?: boolean;
  /**
   * The folder for the data of forks, which are set aside at the end. With it the host keeps no record
   * of its containers, and so the data folder is not that of a project.
   */
  readonly scratchDir?: string;
}

/** A host that has started, as its tenant sees it. */
export interface RunningHost {
  readonly host: Host;
  /** Aborted once the stack is to stop. */
  readonly signal: AbortSignal;
  /** Writes a line about the stack to standard output, or to the log if that is there. */
  say(line: string): void;
  /** Writes a line for the operator. */
  warn(line: string): void;
  /** Tells other commands that the stack runs, and how to reach it. */
  publish(info: Pick<RunningInfo, "console" | "compose">): void;
  /** Returns the address at which it takes commands. */
  controlUrl(): string;
  end(exitCode: number): void;
}

/** The parts in which `start` and `up` differ. */
export interface Tenant extends ControlActions {
  /** Starts the first containers, publishes the host, and tells its user of it. */
  open(): void | Promise<void>;
  /** Hears of each line for the operator. */
  tell?(line: string): void;
  /** Is called before the stack stops. */
  close?(): Promise<void>;
}

/** Lines for the operator, on standard error; a terminal that stands still holds nothing up. */
function operatorLines(): LineSink {
  return new LineSink(Deno.stderr, {
    maxFileBytes: Infinity,
    maxPendingCharacters: 65_536,
    describeDropped: (count) => `${count} lines were dropped`,
  });
}

/** Makes the stack; what its rules for access refuse is a mistake in the arguments. */
function createStack(options: RunOptions, journal: Log, log: (line: string) => void): Stack {
  const { hostname, dataDir, password, publicUrl, memoryBytes, stopTimeoutMs } = options;
  const chosen = defined({ password, publicUrl, memoryBytes, stopTimeoutMs });
  try {
    return new Stack([], { hostname, dataDir, journal, log, ...chosen });
  } catch (error) {
    throw error instanceof TypeError ? new UsageError(error.message) : error;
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

/** Sets aside the forks of a stack that has stopped, and deletes the rest of their folder. */
function clearScratch(data: DataStore, say: (line: string) => void): void {
  const removal = { consent: "none", command: newCommand("stop"), say } as const;
  try {
    for (const { owner } of data.listContainers()) removeContainerData(data, owner, removal);
  } catch (error) {
    if ((error as { code?: string }).code !== NO_ROOM) throw error;
    return say("The disk is full, so the forks stay, and start again with their originals.");
  }
  rmSync(data.root, { recursive: true, force: true });
}

/** Runs a host until it is told to stop, and returns the exit code. */
export async function runHost(
  options: RunOptions,
  tenantOf: (running: RunningHost) => Tenant,
): Promise<number> {
  const { dataDir, scratchDir } = options;
  const target = options.log ?? join(resolve(dataDir), LOG_FILE);
  const isOnOutput = target === "-";
  const lines = operatorLines();
  await using journal = new Log({ target, ...defined({ format: options.logFormat }) });
  let tenant: Tenant | undefined = undefined;
  const log = (line: string): void => {
    if (!isOnOutput) lines.write(line);
    tenant?.tell?.(line);
  };
  const say = (line: string): void => {
    if (isOnOutput) journal.write({ level: "info", service: "stack", message: line });
    else if (!isDetached()) console.log(line);
  };

  const ended = Promise.withResolvers<number>();
  const ending = new AbortController();
  const end = (exitCode: number): void => {
    ended.resolve(exitCode);
    ending.abort(new Error("The stack was stopped"));
  };
  const stack = createStack(options, journal, log);
  using _signals = onStopSignal(() => end(0), {
    stopNow: () => Deno.exit(FORCED_EXIT),
    reload: () => stack.reload(),
  });

  makeIgnoredFolder(dataDir);
  using lock = await FolderLock.take(dataDir);
  await using cleanUp = new AsyncDisposableStack();
  cleanUp.defer(() => lines.close());
  if (lock === undefined) {
    if (options.mayBeTaken) return 0;
    console.error(describeRunning(dataDir));
    return 1;
  }

  onUncaught((error) => {
    reportFatal(journal, lines, error);
    end(1);
  });
  const isTemporary = scratchDir !== undefined;
  const binRoot = isTemporary ? resolve(dataDir) : dirname(resolve(dataDir));
  const noteExpiry = (message: string): void => {
    journal.write({ level: "info", service: "stack", message });
    log(message);
  };
  tryExpire(binRoot, noteExpiry);
  // For a project, `up` warns.
  if (isTemporary) {
    warnOfFullBin(binRoot, log);
    warnOfPiledForks(binRoot, undefined, log);
  }
  const expiry = systemClock.every(BIN_CHECK_MS, () => tryExpire(binRoot, noteExpiry));
  cleanUp.defer(() => expiry.cancel());

  const folder = scratchDir ?? dataDir;
  const host = await openFolderHost({ dataDir: folder, isTemporary, binRoot, stack });
  if (isTemporary) cleanUp.defer(() => clearScratch(host.folders.data, say));

  const publish: RunningHost["publish"] = (more) => lock.publish({ ...info, ...more });
  const controlUrl = (): string => control.url;
  tenant = tenantOf({ host, signal: ending.signal, say, warn: log, publish, controlUrl, end });

  const control = cleanUp.use(new ControlServer(host, tenant, () => end(0)));
  cleanUp.defer(async () => {
    await tenant.close?.();
    await stack.stop();
  });
  const info = {
    pid: Deno.pid,
    build: OWN_BUILD,
    startedAt: new Date(systemClock.now()).toISOString(),
    ...(isOnOutput ? {} : { log: target }),
    control: control.url,
    token: control.token,
  };

  // Without its lock file, `stop` would not find the stack, and a second one could start.
  const watch = systemClock.every(LOCK_CHECK_MS, () => {
    if (!lock.isLost) return;
    watch.cancel();
    const message = `The stack stops: ${join(dataDir, LOCK_FILE)} was deleted or replaced`;
    journal.write({ level: "error", service: "stack", message });
    log(message);
    end(1);
  });
  cleanUp.defer(() => watch.cancel());

  await tenant.open();
  if (isDetached()) {
    await lines.close();
    reportReady();
  }

  const exitCode = await ended.promise;
  say("Stopping …");
  await cleanUp.disposeAsync();
  say("Stopped.");
  return exitCode;
}

/** An error that nobody handled: the state of the program is unknown, so it ends, but in order. */
function reportFatal(journal: Log, lines: LineSink, error: unknown): void {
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
