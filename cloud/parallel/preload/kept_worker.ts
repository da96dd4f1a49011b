import { realpathSync } from "node:fs";
import { createRequire, isBuiltin } from "node:module";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import v8 from "node:v8";
import { isOfRuntime, isProjectFile } from "./calling_files.ts";
import { Leftovers } from "./leftovers.ts";
import { Packages } from "./packages.ts";
import { ProcessState } from "./process_state.ts";
import { ProjectCode } from "./project_code.ts";
import { existsSync } from "./real_files.ts";
import type { Timers } from "./timers.ts";
import {
  type Api,
  isSettingUp,
  listCode,
  type Mocker,
  type TaskState,
} from "./vitest_internals.ts";
import { VitestState } from "./vitest_state.ts";

const { process } = globalThis;
const { setFlagsFromString } = v8;

const ERROR_EVENTS = ["uncaughtException", "unhandledRejection"];
const PACKAGE_NAME = /^(?:@[^/]+\/)?[^./][^/]*/;
/** Vitest tears such a fixture down only when its worker stops. */
const WORKER_FIXTURE = /\bscope["']?:\s*["'`]worker\b/;
const MAX_HEAP_GROWTH_BYTES = 1024 ** 3;
const MAX_HEAP_SHARE = 0.5;

function isPackage(specifier: string, importer: string): boolean {
  if (isBuiltin(specifier)) return true;
  const [name] = PACKAGE_NAME.exec(specifier) ?? [];
  if (name === undefined) return false;

  // A package of the workspace is a link to the project's own files.
  const places = createRequire(importer).resolve.paths(name) ?? [];
  const folder = places.map((place) => join(place, name)).find((path) => existsSync(path));
  return folder !== undefined && !isProjectFile(realpathSync(folder));
}

/** The part of a worker that makes its process fit for another file, or finds a reason to doubt that. */
export class KeptWorker {
  readonly #leftovers: Leftovers;
  readonly #packages: Packages;
  readonly #process: ProcessState;
  readonly #vitest: VitestState;
  /** The file that runs at the moment. */
  #task: TaskState | undefined;
  #firstHeapBytes: number | undefined;
  #doubt: string | undefined;

  constructor(api: Api, mocker: Mocker, timers: Timers) {
    const doubt = (reason: string): void => this.doubt(reason);
    const isLoading = (): boolean => this.#packages.isLoading;
    timers.isLoading = isLoading;

    // These two wrap built-in functions, so they come before the walk.
    this.#leftovers = new Leftovers(timers);
    this.#packages = new Packages({
      doubt,
      isSettingUp: () => this.#task !== undefined && isSettingUp(this.#task),
      isShared: (object) => this.#process.isBuiltIn(object) || this.#vitest.has(object),
      beforePackage: () => {
        const steps = [this.#process.beforePackage(), this.#vitest.beforePackage()];
        return (load) => steps.forEach((step) => step(load));
      },
    });
    this.#process = new ProcessState(new Set(Object.values(api)), doubt);
    const isBuiltIn = (object: object): boolean => this.#process.isBuiltIn(object);
    this.#vitest = new VitestState(api, mocker, { doubt, isLoading, isBuiltIn });

    const { queueMock } = mocker;
    mocker.queueMock = (id, importer, ...others) => {
      // The mocks of a set-up file are the same for every file.
      if (importer === this.#task?.filepath && isPackage(id, importer)) {
        this.doubt(`a file mocked ${id}`);
      }
      queueMock.call(mocker, id, importer, ...others);
    };
  }

  /** Gives a reason against a further file. */
  doubt(reason: string): void {
    this.#doubt ??= reason;
  }

  /** Notes the state of the process, before any of a file's code runs. */
  begin(task: TaskState): void {
    for (const event of ERROR_EVENTS) process.off(event, this.#onLateError);
    this.#task = task;
    this.#vitest.begin(task);
    this.#packages.begin();
    this.#process.begin();
    this.#leftovers.begin();

    // V8 would take a module's code from an earlier file, and then count its functions but not its branches.
    const { enabled, provider } = task.config.coverage ?? {};
    if (enabled && provider !== "istanbul") setFlagsFromString("--no-compilation-cache");
  }

  /** Loads what Vitest leaves to Node.js. */
  async import(id: string, load: () => Promise<unknown>): Promise<unknown> {
    if (this.#task === undefined || isBuiltin(id)) return await load();
    const path = id.startsWith("file:") ? fileURLToPath(id) : id;
    if (path === "vitest" || path.startsWith("vitest/") || isOfRuntime(path)) {
      return this.#vitest.guardImport(path, await load());
    }

    await this.#vitest.ready;
    return await this.#packages.import(path, load);
  }

  /** Undoes what the file has done to the process. Returns a reason if it should get no further file. */
  async end(): Promise<string | undefined> {
    const task = this.#task!;
    this.#task = undefined;
    const code = new ProjectCode([...listCode(task), ...this.#packages.requiredCode]);
    // Its teardown needs the process as it is.
    if (code.matches(WORKER_FIXTURE)) return "a fixture has the scope of a worker";

    this.#vitest.restore(task, code);
    this.#process.restore(code);
    this.#packages.end(code);

    // Vitest ignores an error that has another listener.
    for (const event of ERROR_EVENTS) process.on(event, this.#onLateError);
    const handleDoubt = await this.#leftovers.end(code);
    return this.#doubt ?? handleDoubt ?? this.#checkHeap();
  }

  readonly #onLateError = (): void => this.doubt("a file's work went on after its end");

  #checkHeap(): string | undefined {
    const { used_heap_size: usedBytes, heap_size_limit: limitBytes } = v8.getHeapStatistics();
    this.#firstHeapBytes ??= usedBytes;
    const maxBytes = Math.min(
      this.#firstHeapBytes + MAX_HEAP_GROWTH_BYTES,
      limitBytes * MAX_HEAP_SHARE,
    );
    return usedBytes > maxBytes ? "the heap had grown too far" : undefined;
  }
}
