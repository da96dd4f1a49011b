/** Passes the preload and the worker on to processes and threads, whatever variables they are given. */
import childProcess, { ChildProcess, type SpawnSyncOptions } from "node:child_process";
import { syncBuiltinESMExports } from "node:module";
import { constants } from "node:os";
import threads, { type WorkerOptions } from "node:worker_threads";
import { currentDetours } from "./current_detours.ts";
import { nodeOptionsFor, withFolderAccess, type WrapperSettings } from "./node_wrapper.ts";
import type { Slot, Slots } from "./slots.ts";
import { WORKER_VARIABLE } from "./variables.ts";

const { process } = globalThis;

const SYNC_FUNCTIONS = ["spawnSync", "execSync", "execFileSync"] as const;
const AFTER_SIGNAL = 128;

type Env = Record<string, string | undefined>;

/** The arguments of the method through which every asynchronous start of a process goes. */
interface SpawnOptions {
  readonly file: string;
  readonly cwd?: string | URL;
  args?: readonly string[];
  envPairs?: string[];
}

/** The things that this thread hands down. */
export interface Heritage extends WrapperSettings {
  /** Returns a `PATH` whose first `node` adds those words again. */
  readonly rewrap: ((path: string) => string) | undefined;
  readonly worker: string | undefined;
  /** Present in a runner: some of its children are new workers. */
  readonly slots: Slots | undefined;
}

function handDown(
  env: Env,
  heritage: Heritage,
  worker: string | undefined,
  command: readonly string[] = [],
): Env {
  return {
    ...env,
    NODE_OPTIONS: nodeOptionsFor(command, env["NODE_OPTIONS"], heritage),
    ...worker !== undefined && { [WORKER_VARIABLE]: worker },
  };
}

function withRewrapped(env: Env, rewrap: Heritage["rewrap"]): Env {
  const path = env["PATH"];
  return rewrap === undefined || typeof path !== "string" ? env : { ...env, PATH: rewrap(path) };
}

function parsePairs(pairs: readonly string[]): Env {
  // On Windows a name may begin with the sign.
  return Object.fromEntries(pairs.map((pair) => {
    const sign = pair.indexOf("=", 1);
    return [pair.slice(0, sign), pair.slice(sign + 1)];
  }));
}

/** Returns the exit code of a process as a shell reports it. */
export function exitCodeOf(code: number | null, signal?: NodeJS.Signals | null): number {
  return code ?? AFTER_SIGNAL + constants.signals[signal!];
}

/**
 * Frees a worker's place as soon as its runner is done with it. The runner may start the next worker before
 * this one is gone, and Vitest even before it kills this one.
 */
function releaseAtEnd(slot: Slot, child: NodeJS.EventEmitter, kill: string, send: string): void {
  const methods = child as unknown as Record<string, ((...args: unknown[]) => unknown) | undefined>;
  child.once("exit", (code, signal) => slot.afterExit(exitCodeOf(code, signal)));

  for (const name of [kill, send]) {
    const method = methods[name];
    if (method === undefined) continue;
    methods[name] = (...args) => {
      if (name === kill) slot.release();
      else slot.beforeMessage(args[0]);
      return method.apply(child, args);
    };
  }
}

function followProcesses(heritage: Heritage): void {
  const { folder, rewrap, worker, slots } = heritage;
  const prototype = ChildProcess.prototype as ChildProcess & {
    spawn(options: SpawnOptions): unknown;
  };
  const { spawn } = prototype;

  // A runner that we end after a crash or a refusal has no time to stop its workers.
  const workers = new Set<ChildProcess>();
  if (slots) process.once("exit", (code) => code !== 0 && workers.forEach((child) => child.kill()));

  prototype.spawn = function (options) {
    const given = parsePairs(options.envPairs ?? []);
    // Node.js takes numbers too.
    const [name = options.file, ...args] = options.args?.map(String) ?? [];
    const command = [options.file, ...args];
    currentDetours()?.checkChild({ command, cwd: options.cwd, path: given["PATH"] });

    // A stand-in has taken the place of the worker that it starts.
    const hasPlace = slots !== undefined && WORKER_VARIABLE in given;
    const slot = hasPlace ? undefined : slots?.takeFor(options.args ?? []);

    const env = handDown(withRewrapped(given, rewrap), heritage, slot?.worker ?? worker, command);
    options.envPairs = Object.entries(env).map(([name, value]) => `${name}=${value}`);
    options.args = [name, ...withFolderAccess(options.file, args, env["NODE_OPTIONS"], folder)];

    const result = spawn.call(this, options);
    if (slot !== undefined) releaseAtEnd(slot, this, "kill", "send");
    if (slot !== undefined || hasPlace) workers.add(this.once("exit", () => workers.delete(this)));
    return result;
  };
}

function checkSyncChild(words: readonly string[], args: readonly unknown[], isLine: boolean): void {
  const options = args.find((arg) => typeof arg === "object" && arg && !Array.isArray(arg));
  const { cwd, shell, env = process.env } = (options ?? {}) as SpawnSyncOptions;
  const command = isLine || shell ? ["sh", "-c", words.join(" ")] : words;
  currentDetours()?.checkChild({ command, cwd, path: env?.["PATH"] });
}

function followSyncProcesses(heritage: Heritage): void {
  const { folder, rewrap, worker } = heritage;
  for (const name of SYNC_FUNCTIONS) {
    const run = childProcess[name] as (...args: unknown[]) => never;
    const withHeritage = (arg: unknown, command: readonly string[]): unknown => {
      const env = (arg as { env?: Env } | null | undefined)?.env;
      if (!env) return arg;
      return {
        ...arg as object,
        env: handDown(withRewrapped(env, rewrap), heritage, worker, command),
      };
    };
    childProcess[name] = (...args: unknown[]) => {
      const [program, words, options] = args;
      const command = [program, words].flat().filter((word) => typeof word === "string");
      checkSyncChild(command, args, name === "execSync");
      if (typeof program === "string" && Array.isArray(words)) {
        const env = (options as { env?: Env } | undefined)?.env ?? process.env;
        args[1] = withFolderAccess(program, words, env["NODE_OPTIONS"] ?? "", folder);
      }

      // Options may be absent, and this process may have lost or replaced the preload's option.
      const { NODE_OPTIONS: given } = process.env;
      process.env["NODE_OPTIONS"] = nodeOptionsFor(command, given, heritage);
      try {
        return run(...args.map((arg) => withHeritage(arg, command)));
      } finally {
        if (given === undefined) delete process.env["NODE_OPTIONS"];
        else process.env["NODE_OPTIONS"] = given;
      }
    };
  }
}

function followThreads(heritage: Heritage): void {
  const { worker, slots } = heritage;
  threads.Worker = class Worker extends threads.Worker {
    constructor(script: string | URL, options: WorkerOptions = {}) {
      const slot = slots?.takeFor([String(script)]);
      const owner = slot?.worker ?? worker;
      const { env = process.env } = options;
      const isAsGiven = typeof env === "symbol" || (env === process.env && slot === undefined);
      super(script, isAsGiven ? options : { ...options, env: handDown(env, heritage, owner) });
      if (slot !== undefined) releaseAtEnd(slot, this, "terminate", "postMessage");
    }
  };
}

export function followChildren(heritage: Heritage): void {
  followProcesses(heritage);
  followSyncProcesses(heritage);
  followThreads(heritage);
  syncBuiltinESMExports();
}
