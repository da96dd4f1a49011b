/**
 * The working directory, environment and standard streams of a command.
 *
 * They are the operating system's, unless the command runs inside another one or inside a program
 * that uses the library. Then it has its own, and several can run at once.
 *
 * @module
 */
import type { AsyncLocalStorage } from "node:async_hooks";
import { isPermitted, warnIfDenied } from "../_internal/permissions.ts";
import { isDeno, runtimePath } from "../_internal/runtime.ts";
import { asyncHooks, nodeUrl } from "./system/builtins.ts";

type Stream = "stdin" | "stdout" | "stderr";

/** The state that a process has of its own. */
export interface Process {
  readonly env: Pick<Deno.Env, "get" | "set" | "delete" | "toObject">;
  /** Whether directory and environment are the operating system's. */
  readonly real: boolean;
  /** The streams that are not the operating system's, so that a child cannot inherit them. */
  readonly redirected: Set<Stream>;
  cwd(): string;
  chdir(directory: string): void;
  /** Reads from standard input; `null` at its end. */
  read(buffer: Uint8Array): number | null;
  out: (data: Uint8Array) => void;
  err: (data: Uint8Array) => void;
  isTerminal(stream: Stream): boolean;
  /** Runs a program and waits for it. */
  execute(program: string, options: Deno.CommandOptions): Omit<Deno.CommandOutput, "signal">;
  /** Called before a partial clone blocks to fetch objects. It may throw to prevent that. */
  beforeLazyFetch?: ((ids: readonly string[]) => void) | undefined;
  /** The `http` options of the context that runs this one. Opaque, since transports build on this file. */
  http?: object | undefined;
  /** Whether an ignored file counts as work, which only force may overwrite. Git overwrites it. */
  keepsIgnoredFiles?: boolean | undefined;
  /** Whether more calls are likely to follow in this program, so that caches pay. */
  isLongLived?: boolean | undefined;
  /** Whether Deno lets it read every file, once that has been asked. */
  mayReadAnyFile?: boolean;
}

function writerOf(stream: "stdout" | "stderr"): (data: Uint8Array) => void {
  return (data) => {
    for (let at = 0; at < data.length;) at += Deno[stream].writeSync(data.subarray(at));
  };
}

const REAL: Process = {
  get env() {
    return Deno.env;
  },
  real: true,
  redirected: new Set(),
  cwd: () => withSlashes(Deno.cwd()),
  chdir: (directory) => Deno.chdir(directory),
  read: (buffer) => Deno.stdin.readSync(buffer),
  out: writerOf("stdout"),
  err: writerOf("stderr"),
  isTerminal: (stream) => Deno[stream].isTerminal(),
  execute: (program, options) => new Deno.Command(program, options).outputSync(),
};

/** The unset variables whose permission was asked for, which costs more than all else in a look-up. */
const checkedVariables = new Set<string>();

let storage: AsyncLocalStorage<Process> | undefined;

/** The process of the running command. */
export function currentProcess(): Process {
  return storage?.getStore() ?? REAL;
}

/** Calls `run` in the real process, even from a command's callback. */
export function inRealProcess<T>(run: () => T): T {
  return storage === undefined ? run() : storage.run(REAL, run);
}

/** A path of the operating system with `/` between its parts. */
export function withSlashes(path: string): string {
  return Deno.build.os === "windows" ? path.replace(/^\\\\\?\\/, "").replaceAll("\\", "/") : path;
}

/** The settings of an inner process. Streams that are left out are the caller's. */
export interface ProcessOptions {
  /** An absolute path. */
  cwd: string;
  /** The whole environment. */
  env: Readonly<Record<string, string>>;
  input?: Uint8Array | undefined;
  out?: Process["out"] | undefined;
  err?: Process["err"] | undefined;
  execute?: Process["execute"];
  beforeLazyFetch?: Process["beforeLazyFetch"];
  http?: Process["http"];
  keepsIgnoredFiles?: boolean;
  isLongLived?: boolean;
}

/** Calls `run` in a process of its own, without starting one. */
export function withProcess<T>(options: ProcessOptions, run: () => T): T {
  const parent = currentProcess();
  const variables = new Map(Object.entries(options.env));
  const redirected = new Set(parent.redirected);
  let { input } = options;
  let cwd = withSlashes(Deno.realPathSync(options.cwd));
  if (input !== undefined) redirected.add("stdin");
  if (options.out !== undefined) redirected.add("stdout");
  if (options.err !== undefined) redirected.add("stderr");
  storage ??= new (asyncHooks().AsyncLocalStorage)();
  return storage.run({
    env: {
      get(name) {
        if (!variables.has(name) && !checkedVariables.has(name)) {
          checkedVariables.add(name);
          warnIfDenied(name);
        }
        return variables.get(name);
      },
      set: (name, value) => void variables.set(name, value),
      delete: (name) => void variables.delete(name),
      toObject: () => Object.fromEntries(variables),
    },
    real: false,
    redirected,
    cwd: () => cwd,
    chdir: (directory) => void (cwd = withSlashes(Deno.realPathSync(directory))),
    read(buffer) {
      if (input === undefined) return parent.read(buffer);
      const piece = input.subarray(0, buffer.length);
      buffer.set(piece);
      input = input.subarray(piece.length);
      return piece.length || null;
    },
    out: options.out ?? parent.out,
    err: options.err ?? parent.err,
    execute: options.execute ?? parent.execute,
    beforeLazyFetch: options.beforeLazyFetch,
    http: options.http,
    keepsIgnoredFiles: options.keepsIgnoredFiles ?? parent.keepsIgnoredFiles,
    isLongLived: options.isLongLived ?? parent.isLongLived,
    isTerminal: (stream) => !redirected.has(stream) && parent.isTerminal(stream),
  }, run);
}

/** Whether this code runs from a bundle, where the module's other files cannot be started by path. */
export function isBundled(): boolean {
  // On JSR, the version follows the name of the package.
  return !/\/git\/(?:\d[^/]*\/)?_process\.[jt]s$/.test(import.meta.url);
}

let commandIsMain = false;

/** Records that the running program is the `git` command, so that it can start itself again. */
export function declareCommandIsMain(): void {
  commandIsMain = true;
}

/** The command line that starts the `git` command in a new process, if there is one. */
export function ownCommand(): string[] | undefined {
  if (Deno.build.standalone) return commandIsMain ? [Deno.execPath()] : undefined;
  if (isBundled() && !commandIsMain) return undefined;
  const program = commandIsMain ? Deno.mainModule : import.meta.resolve("./cli.ts");
  if (!isDeno()) return [runtimePath(), nodeUrl().fileURLToPath(program)];

  const flags = ["-A", "--no-check", "--no-config", "--quiet", ...importMapFlags()];
  return [Deno.execPath(), "run", ...flags, program];
}

/** The packages that the command imports, unless it serves. */
const PACKAGES = ["@std/bytes", "@std/cli/unicode-width", "@std/data-structures"];

/** Lets a child find the packages where this process does. Only a clone imports them by bare names. */
function importMapFlags(): string[] {
  const isClone = /^file:.*\/_process\.ts$/.test(import.meta.url);
  if (!isClone) return [];

  // Where a link stands in for JSR, only the packages that are loaded resolve to its files.
  if (import.meta.resolve("@std/bytes").endsWith("/.ci/std/bytes.ts")) {
    return [`--import-map=${import.meta.url.replace(/git\/_process\.ts$/, "import_map.json")}`];
  }

  const imports = Object.fromEntries(PACKAGES.map((name) => [name, import.meta.resolve(name)]));
  return [`--import-map=data:application/json,${encodeURIComponent(JSON.stringify({ imports }))}`];
}

/** The id of the user, or `undefined` where the system has none or the program may not ask. */
export function userId(): number | undefined {
  return isPermitted({ name: "sys", kind: "uid" }) ? Deno.uid() ?? undefined : undefined;
}
