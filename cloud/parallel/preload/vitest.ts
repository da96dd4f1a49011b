import { existsSync, readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { MessagePort } from "node:worker_threads";
import {
  type Lifting,
  recordCrash,
  recordTestsEnd,
  refuse,
  replaceOwnOptions,
  type Runner,
} from "./runner.ts";
import { watchOrder } from "./vitest_order.ts";

const { process } = globalThis;

/**
 * Before version 4, the workers are Tinypool's. Below `.pnpm`, some versions of Node.js leave the
 * path as Tinypool writes it: `dist/index.js/../entry/process.js`.
 */
const TINYPOOL_SCRIPT = /[\\/]tinypool[\\/]dist[\\/](?:.+[\\/])?entry[\\/]/;
const OWN_SCRIPT = /[\\/]vitest[\\/]dist[\\/]workers[\\/](?:vm)?(?:forks|threads)\.js$/i;
const SERIAL = {
  switches: /^--(?:no-)?(?:file-?parallelism|pool-?options\.[\w-]+\.single-?\w+)$/i,
  valued: /^--(?:pool-?options\.[\w-]+\.)?(?:max|min)-?(?:workers|forks|threads)$/i,
};
const REUSE = {
  switches: /^--(?:no-)?(?:pool-?options\.[\w-]+\.)?isolate$/i,
  valued: /^--(?:pool-?options\.[\w-]+\.|vm-?)memory-?limit$/i,
};
const SINGLE_FORK_SETTING = /\bsingleFork["']?\s*:(?!\s*false\b)/;
const SINGLE_FORK_FLAG = /^--pool-?options\.forks\.single-?fork(?:=true)?$/i;
const CONFIG_FILE = /^vite(?:st)?\.(?:config|workspace|projects)\.\w+$/;
const COMMENT_LINES = /^\s*(?:\/\/|\/?\*).*/gm;
/** The first version without `poolOptions`. */
const FLAT_OPTIONS_MAJOR = 4;

/** The part of a message to a worker that has its project's settings, its next files, or both. */
interface Work {
  readonly config?: { readonly root: string; readonly name?: string; readonly bail?: number };
  readonly files?: readonly unknown[];
}

/** The workers, or their ports, that have been sent a file. */
const usedWorkers = new WeakSet<object>();
const seenProjects = new Set<string>();

/** The variables that come before every setting of the workers' number. */
function workerVariables(major: number, workers: number): Record<string, string> {
  const most = String(workers);
  if (major >= FLAT_OPTIONS_MAJOR) return { VITEST_MAX_WORKERS: most };
  return {
    VITEST_MAX_FORKS: most,
    VITEST_MIN_FORKS: "1",
    VITEST_MAX_THREADS: most,
    VITEST_MIN_THREADS: "1",
  };
}

/** Returns the options that give each file a new worker. The VM pools replace only one that is too large. */
function isolatingOptions(major: number): string[] {
  if (major >= FLAT_OPTIONS_MAJOR) return ["--isolate=true", "--vmMemoryLimit=1KB"];
  return [
    "--isolate=true",
    "--poolOptions.forks.isolate=true",
    "--poolOptions.threads.isolate=true",
    "--poolOptions.vmForks.memoryLimit=1KB",
    "--poolOptions.vmThreads.memoryLimit=1KB",
  ];
}

/** Returns the text of the configuration of the run and of one of its projects. */
function readConfiguration(root: string): string {
  const filesIn = (folder: string): string[] =>
    readdirSync(folder).filter((name) => CONFIG_FILE.test(name)).map((name) => join(folder, name));
  const chosen = /\0(?:-c|--config)[\0=](?<path>[^\0]+)/.exec(process.argv.join("\0"))?.groups;

  const paths = [
    ...chosen ? [chosen["path"]!] : filesIn("."),
    ...root !== process.cwd() && existsSync(root) ? filesIn(root) : [],
  ];
  const texts = paths.filter(existsSync).map((path) => readFileSync(path, "utf8"));
  return texts.join("\n").replace(COMMENT_LINES, "");
}

/** Our options have replaced `singleFork`, so only the configuration's text shows it. It only chooses a hint. */
function noteProject(
  { root, name, bail }: Required<Work>["config"],
  { files, major }: Lifting,
): void {
  const key = `${name} ${root}`;
  if (seenProjects.has(key)) return;
  seenProjects.add(key);

  if (bail) files.record({ type: "bail" });
  if (major < FLAT_OPTIONS_MAJOR && SINGLE_FORK_SETTING.test(readConfiguration(root))) {
    files.record({ type: "singleFork" });
  }
}

function beforeMessage(message: unknown, receiver: object, lifting: Lifting): void {
  const { task, context } = Object(message) as { task?: Work; context?: Work };
  const { config, files } = task ?? context ?? {};
  if (typeof config?.root === "string") noteProject(config, lifting);
  if (lifting.isolate !== "file" || !Array.isArray(files)) return;

  if (usedWorkers.has(receiver) || files.length > 1) {
    refuse(
      lifting.files,
      "Cannot give each test file its own forks: Vitest runs several files in one worker. " +
        "Remove singleFork, singleThread and isolate: false from the project's configuration",
    );
  }
  usedWorkers.add(receiver);
}

/** Records when a worker of Tinypool has finished the files of a message. */
function followTask(message: unknown, port: MessagePort, { files }: Lifting): void {
  const { task, taskId } = Object(message) as { task?: Work; taskId?: number };
  if (!Array.isArray(task?.files)) return;
  port.once("message", (reply) => reply?.taskId === taskId && recordTestsEnd(files));
}

export const VITEST: Runner = {
  name: "Vitest",
  packages: ["vitest"],
  majors: [1, 5],
  adviceFor: (major) =>
    major < FLAT_OPTIONS_MAJOR
      ? "singleFork and singleThread of a workspace's project cannot be overridden"
      : undefined,
  isWorker: (word) => TINYPOOL_SCRIPT.test(word) || OWN_SCRIPT.test(word),
  isFarewell: (message) => (message as { type?: string } | null)?.type === "stop",
  hasIdleWorkers: (major) => major < FLAT_OPTIONS_MAJOR,
  beforeMessage,
  afterCrash: recordCrash,

  lift(lifting) {
    const { major, workers, isolate, files } = lifting;
    Object.assign(process.env, workerVariables(major, workers));

    if (major < FLAT_OPTIONS_MAJOR) {
      if (process.argv.some((word) => SINGLE_FORK_FLAG.test(word))) {
        files.record({ type: "singleFork" });
      }
      replaceOwnOptions(SERIAL, [
        "--fileParallelism=true",
        `--maxWorkers=${workers}`,
        "--minWorkers=1",
        "--poolOptions.forks.singleFork=false",
        "--poolOptions.threads.singleThread=false",
      ]);
    }
    if (isolate === "file") replaceOwnOptions(REUSE, isolatingOptions(major));
    watchOrder(lifting);

    // Tinypool sends the files through ports of its own.
    const { postMessage } = MessagePort.prototype;
    MessagePort.prototype.postMessage = function (...args) {
      beforeMessage(args[0], this, lifting);
      followTask(args[0], this, lifting);
      return postMessage.apply(this, args);
    };
  },
};
