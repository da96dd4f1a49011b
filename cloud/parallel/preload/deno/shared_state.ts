/** Deno runs all test files in one process. A file that uses the state of that process runs alone from then on. */
import { Socket } from "node:dgram";
import Module from "node:module";
import { isPermitted } from "../permissions.ts";
import { beforeCall, wrapConstructor, wrapMethod } from "../wrappers.ts";
import type { Line } from "./line.ts";

const { process } = globalThis;

/** The paths of Deno KV whose data is a file's own: in memory, or in its fork of a server. */
const OWN_KV = /^(?::memory:$|https?:)/;

/** A test file's access to the state of its process. */
export class SharedState {
  readonly #line: Line;
  #isAlone = false;

  constructor(line: Line) {
    this.#line = line;
  }

  /**
   * Blocks this thread until every other file has ended or waits too. None begins before this one ends.
   *
   * @param reason The thing that the file is about to use, for the last lines of the run.
   */
  claim(reason: string): void {
    if (!this.#isAlone) this.#line.waitFor({ type: "alone", reason });
    this.#isAlone = true;
  }

  /**
   * Changes a setting of the process, and tells the run, which fails if the file does not restore it.
   *
   * @param read Returns the setting's value.
   */
  change<Result>(setting: string, read: () => unknown, write: () => Result): Result {
    this.claim(setting);
    const before = String(read());
    const result = write();
    this.#line.ask({ type: "change", setting, before, after: String(read()) });
    return result;
  }
}

function followSettings(state: SharedState): void {
  const { cwd, umask } = Deno;
  const readFolder = (): string | undefined => {
    try {
      return cwd();
    } catch {
      // The test has removed the folder that it is in.
      return undefined;
    }
  };
  const readMask = () => isPermitted({ name: "sys", kind: "umask" as never }) ? umask() : undefined;

  for (const holder of [Deno, process]) {
    wrapMethod(holder, "chdir", (chdir) => (...args) => {
      return state.change("the working folder", readFolder, () => chdir.apply(holder, args));
    });
    wrapMethod(holder, "umask", (setMask) => (...args) => {
      const call = () => setMask.apply(holder, args);
      return args[0] === undefined ? call() : state.change("the umask", readMask, call);
    });
  }
}

function followGlobal(name: string, state: SharedState): void {
  const { get, ...descriptor } = Object.getOwnPropertyDescriptor(globalThis, name) ?? {};
  if (get === undefined) return;

  Object.defineProperty(globalThis, name, {
    ...descriptor,
    get() {
      state.claim(name);
      return get.call(globalThis);
    },
  });
}

/** Watches the uses of the process that need no restoring. */
function followResources(state: SharedState): void {
  for (const name of ["localStorage", "caches"]) followGlobal(name, state);
  beforeCall(Deno, "dlopen", () => state.claim("a native library"));
  beforeCall(Deno, "listenDatagram", () => state.claim("UDP"));
  beforeCall(Socket.prototype, "bind", () => state.claim("UDP"));

  const classes = [[globalThis, "BroadcastChannel"], [Deno, "QuicEndpoint"]] as const;
  for (const [holder, name] of classes) {
    wrapConstructor(holder, name, (args, construct) => {
      state.claim(name);
      return construct(args);
    });
  }

  wrapMethod(Deno, "openKv", (open) => (path, ...rest) => {
    if (!OWN_KV.test(String(path))) state.claim("a database of Deno KV");
    return open(path, ...rest);
  });
  for (const holder of [Deno, process]) {
    wrapMethod(holder, "kill", (kill) => (pid, signal) => {
      if (pid === Deno.pid && signal !== 0) state.claim("a signal to the process");
      return kill.call(holder, pid, signal);
    });
  }
}

/** The named exports of `node:process` ignore changes to `process`, so an import gets a module of ours. */
function followNamedImports(): void {
  const code = 'export * from "node:process"; export { default } from "node:process";' +
    "export const { chdir, kill, loadEnvFile, umask } = globalThis.process;";
  const url = `data:text/javascript,${encodeURIComponent(code)}`;

  Module.registerHooks({
    resolve(specifier, context, resolveNext) {
      const isOurs = (specifier === "node:process" || specifier === "process") &&
        context.parentURL !== url && !context.conditions.includes("require");
      return isOurs ? { url, shortCircuit: true } : resolveNext(specifier, context);
    },
  });
}

export function followSharedState(line: Line): SharedState {
  const state = new SharedState(line);
  followSettings(state);
  followResources(state);
  followNamedImports();
  return state;
}
