/** Processes, the environment and the machine, as the modules ask `Deno` for them. */
import type { ChildProcess, SpawnOptions } from "node:child_process";
import { realpathSync } from "node:fs";
import {
  arch,
  constants,
  hostname as hostnameOf,
  networkInterfaces as interfacesOf,
} from "node:os";
import { pathToFileURL } from "node:url";
import process from "node:process";
import { type Readable, Writable } from "node:stream";
import { requireBuiltIn } from "../built_in.ts";
import { translate, translating } from "./errors.ts";
import { toWebStream } from "../web_stream.ts";

export { stderr, stdin, stdout } from "./standard_streams.ts";

const SYSTEMS: Readonly<Record<string, string>> = { win32: "windows" };
const ARCHITECTURES: Readonly<Record<string, string>> = { x64: "x86_64", arm64: "aarch64" };

/** Modules are known by their real paths, and package managers link to them. */
function realPathOf(path: string): string {
  try {
    return realpathSync(path);
  } catch {
    return path;
  }
}

export const build = {
  os: SYSTEMS[process.platform] ?? process.platform,
  arch: ARCHITECTURES[arch()] ?? arch(),
  target: `${arch()}-${process.platform}`,
};
export const pid: number = process.pid;
export const args: readonly string[] = process.argv.slice(2);
export const noColor: boolean = (process.env["NO_COLOR"] ?? "") !== "";
export const mainModule: string = pathToFileURL(realPathOf(process.argv[1] ?? "")).href;
export const version = { deno: "", v8: process.versions.v8, typescript: "" };

export const env = {
  get: (name: string): string | undefined => process.env[name],
  set: (name: string, value: string): void => void (process.env[name] = value),
  delete: (name: string): void => void delete process.env[name],
  has: (name: string): boolean => name in process.env,
  toObject: (): Record<string, string> => ({ ...process.env }) as Record<string, string>,
};

export const cwd = (): string => process.cwd();
export const chdir = (path: string): void => translating(() => process.chdir(path));
export const exit = (code?: number): never => process.exit(code);
/** Stands for Deno's executable. Its callers pass Deno's arguments, so `Command` refuses it. */
const NO_DENO = "(a child process of @groundwork/std needs Deno)";
export const execPath = (): string => NO_DENO;
export const kill = (pid: number, signal: NodeJS.Signals = "SIGTERM"): void =>
  translating(() => void process.kill(pid, signal));
export const hostname = (): string => hostnameOf();
export const uid = (): number | null => process.getuid?.() ?? null;
export const gid = (): number | null => process.getgid?.() ?? null;
export const memoryUsage = (): NodeJS.MemoryUsage => process.memoryUsage();
export const inspect = (value: unknown, options?: { depth?: number }): string =>
  requireBuiltIn("node:util", "inspect a value").inspect(value, options);
export const consoleSize = (): { columns: number; rows: number } => ({
  columns: process.stdout.columns ?? 80,
  rows: process.stdout.rows ?? 24,
});

// Timers of Node.js are objects, except where a program has replaced them.
export const unrefTimer = (timer: unknown): void => void (timer as NodeJS.Timeout).unref?.();

export const addSignalListener = (signal: NodeJS.Signals, listener: () => void): void =>
  void process.on(signal, listener);
export const removeSignalListener = (signal: NodeJS.Signals, listener: () => void): void =>
  void process.off(signal, listener);

/** Node.js grants everything, as far as a program can ask. */
export const permissions = {
  querySync: (): { state: "granted" } => ({ state: "granted" }),
  requestSync: (): { state: "granted" } => ({ state: "granted" }),
  query: (): Promise<{ state: "granted" }> => Promise.resolve({ state: "granted" }),
};

export function networkInterfaces(): { name: string; family: string; address: string }[] {
  return Object.entries(interfacesOf()).flatMap(([name, addresses = []]) =>
    addresses.map(({ family, address }) => ({ name, family, address }))
  );
}

interface CommandOptions {
  args?: string[];
  cwd?: string | URL;
  env?: Record<string, string>;
  clearEnv?: boolean;
  stdin?: "piped" | "inherit" | "null";
  stdout?: "piped" | "inherit" | "null";
  stderr?: "piped" | "inherit" | "null";
  signal?: AbortSignal;
}

interface Status {
  success: boolean;
  code: number;
  signal: string | null;
}

type Output = Status & { stdout: Uint8Array; stderr: Uint8Array };

const STDIO = { piped: "pipe", inherit: "inherit", null: "ignore" } as const;

function loadChildProcess(): typeof import("node:child_process") {
  return requireBuiltIn("node:child_process", "start a program");
}

function statusOf(code: number | null, signal: string | null): Status {
  return {
    success: code === 0,
    code: code ?? 128 + constants.signals[signal as NodeJS.Signals],
    signal,
  };
}

/** A program that is started. */
export class Command {
  readonly #program: string;
  readonly #options: CommandOptions;

  constructor(program: string | URL, options: CommandOptions = {}) {
    if (program === NO_DENO) {
      throw new Error("Cannot run a part of @groundwork/std in a child process: that needs Deno");
    }
    this.#program = String(program);
    this.#options = options;
  }

  #settings(output: "piped" | "inherit") {
    const { cwd, env = {}, clearEnv, signal, stdin, stdout = output, stderr = output } =
      this.#options;
    return {
      stdio: [
        STDIO[stdin ?? (output === "piped" ? "null" : "inherit")],
        STDIO[stdout],
        STDIO[stderr],
      ],
      env: clearEnv ? env : { ...process.env, ...env },
      ...(cwd === undefined ? {} : { cwd }),
      ...(signal === undefined ? {} : { signal }),
    } satisfies SpawnOptions;
  }

  outputSync(): Output {
    const { args = [] } = this.#options;
    const { spawnSync } = loadChildProcess();
    const done = spawnSync(this.#program, args, { ...this.#settings("piped"), maxBuffer: 2 ** 30 });
    if (done.error) throw translate(done.error);
    return { ...statusOf(done.status, done.signal), stdout: done.stdout, stderr: done.stderr };
  }

  async output(): Promise<Output> {
    const args = this.#options.args ?? [];
    const { spawn } = loadChildProcess();
    return await new Child(spawn(this.#program, args, this.#settings("piped"))).output();
  }

  spawn(): Child {
    const { spawn } = loadChildProcess();
    return new Child(spawn(this.#program, this.#options.args ?? [], this.#settings("inherit")));
  }
}

class Child {
  readonly pid: number;
  readonly status: Promise<Status>;
  readonly stdin: WritableStream<Uint8Array> | undefined;
  readonly stdout: ReadableStream<Uint8Array> | undefined;
  readonly stderr: ReadableStream<Uint8Array> | undefined;
  readonly #child: ChildProcess;

  constructor(child: ChildProcess) {
    this.#child = child;
    this.pid = child.pid ?? 0;
    this.status = new Promise((resolve, reject) => {
      child.once("error", (error) => reject(translate(error)));
      child.once("close", (code, signal) => resolve(statusOf(code, signal)));
    });
    const read = (stream: Readable | null) => stream ? toWebStream(stream) : undefined;
    this.stdin = child.stdin
      ? Writable.toWeb(child.stdin) as WritableStream<Uint8Array>
      : undefined;
    this.stdout = read(child.stdout);
    this.stderr = read(child.stderr);
  }

  async output(): Promise<Output> {
    const bytes = async (stream: ReadableStream<Uint8Array> | undefined) =>
      new Uint8Array(stream ? await new Response(stream).arrayBuffer() : []);
    const [stdout, stderr, status] = await Promise.all([
      bytes(this.stdout),
      bytes(this.stderr),
      this.status,
    ]);
    return { ...status, stdout, stderr };
  }

  kill(signal: NodeJS.Signals = "SIGTERM"): void {
    this.#child.kill(signal);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.kill();
    await this.status;
  }

  ref(): void {
    this.#child.ref();
  }

  unref(): void {
    this.#child.unref();
  }
}
