/** The state that Vitest and Chai keep from one file to the next. */
import { findCallingFile, isProjectFile } from "./calling_files.ts";
import type { Load } from "./process_state.ts";
import type { ProjectCode } from "./project_code.ts";
import { type Change, isObject, Properties, undo } from "./properties.ts";
import { listUnsafe } from "./vitest_api.ts";
import {
  type Api,
  type Collector,
  dropMocks,
  findRegistries,
  loadSuites,
  type Mocker,
  type Registries,
  type TaskState,
} from "./vitest_internals.ts";
import { beforeCall } from "./wrappers.ts";

/** The modules that Vitest imports for itself while a file runs. */
const OWN_IMPORT = /[\\/](?:coverage-\w+[\\/]dist[\\/].*|dist[\\/]spy\.js)$/;

/** The parts of the worker that the state uses. */
export interface Surroundings {
  doubt(reason: string): void;
  /** Tells whether a package is loading. */
  isLoading(): boolean;
  isBuiltIn(object: object): boolean;
}

function copyOf(object: object): object {
  return Object.defineProperties({}, Object.getOwnPropertyDescriptors(object));
}

export class VitestState {
  /** Settles once the hooks of a loading package can be seen. */
  ready: Promise<void> | undefined;
  readonly #api: Api;
  readonly #mocker: Mocker;
  readonly #worker: Surroundings;
  readonly #registries: Registries = findRegistries();
  readonly #properties: Properties;
  /** The exports of the package, as the project gets them. */
  readonly #guarded = new WeakMap<object, object>();
  #getCurrentSuite: (() => Collector) | undefined;
  #firstTask: TaskState | undefined;
  #expectState: object = {};

  constructor(api: Api, mocker: Mocker, worker: Surroundings) {
    this.#api = api;
    this.#mocker = mocker;
    this.#worker = worker;
    this.#guardFunctions();

    const { matchers, customEqualityTesters, asymmetricMatchers } = this.#registries;
    const registries = [matchers, customEqualityTesters, asymmetricMatchers];
    this.#properties = new Properties({
      // Chai notes its last call there, as for `expect.assertions()`.
      ignores: (_object, key) => key === "__flags",
      stopsAt: (value) => worker.isBuiltIn(value),
    });
    this.#properties.watch([
      ...registries.map((registry) => ["expect", registry] as const),
      ...Object.entries(api).filter(([, value]) => isObject(value)),
    ]);
  }

  has(object: object): boolean {
    return this.#properties.has(object);
  }

  /** Notes the state, before any of a file's code runs. */
  begin(task: TaskState): void {
    // Before version 4, `vi` reads and changes the settings of the first task.
    this.#firstTask ??= task;
    this.#firstTask.config = task.config;

    this.ready ??= loadSuites(this.#api, task).then(
      (suites) => void (this.#getCurrentSuite = suites.getCurrentSuite),
      () => this.#worker.doubt("this version of Vitest has internals that we do not know"),
    );
    for (const change of this.#properties.changes()) this.#properties.accept(change);
    this.#expectState = copyOf(this.#registries.states.get(this.#api.expect) ?? {});
  }

  /** Returns the exports of one of Vitest's modules, in a form that tells which of them the project uses. */
  guardImport(path: string, exports: unknown): unknown {
    if ((exports as Partial<Api>).vi !== this.#api.vi) {
      if (!OWN_IMPORT.test(path)) this.#worker.doubt(`a file imported ${path}`);
      return exports;
    }

    const namespace = exports as object;
    if (!this.#guarded.has(namespace)) {
      const unsafe: readonly unknown[] = listUnsafe("vitest", namespace);
      const get = (target: object, key: string | symbol): unknown => {
        if (unsafe.includes(key)) this.#noteUse(String(key));
        return Reflect.get(target, key);
      };
      this.#guarded.set(namespace, new Proxy(namespace, { get }));
    }
    return this.#guarded.get(namespace);
  }

  /** Call this before a package first loads, and its result afterwards. It will not load for a later file. */
  beforePackage(): (load: Load) => void {
    const earlier = this.#properties.changes();
    const afterSuite = this.#watchSuite();

    return ({ isForEveryFile }) => {
      afterSuite();
      for (const change of this.#properties.changes()) {
        const { object, key, after } = change;
        const ofFile = earlier.find((other) => other.object === object && other.key === key);
        if (ofFile !== undefined && ofFile.after?.value === after?.value) continue;

        if (isForEveryFile && ofFile === undefined) this.#properties.accept(change);
        else this.#worker.doubt(`a package changes ${change.name} when it loads`);
      }
    };
  }

  /** Undoes what the safe parts of the API have done. */
  restore(task: TaskState, code: ProjectCode): void {
    const { vi, expect } = this.#api;
    vi.useRealTimers();
    vi.unstubAllGlobals();
    vi.unstubAllEnvs();
    dropMocks(this.#mocker, task);
    this.#registries.states.set(expect, this.#expectState);

    const changes = this.#properties.changes();
    for (const change of changes) {
      // Chai would not apply a plug-in again.
      const isUndone = this.#isExtension(change, changes) && undo(change);
      if (!isUndone) this.#worker.doubt(`a file changed ${change.name}`);
    }

    // Each modifier and each `test.extend()` makes new functions, so only the code shows the use of these.
    for (const part of ["test", "describe"] as const) {
      const used = listUnsafe(part, this.#api[part]).find((name) => code.includes(`.${name}(`));
      if (used !== undefined) this.#noteUse(`${part}.${used}`);
    }
  }

  /** Tells whether a change is one of `expect.extend()`, `expect.addEqualityTesters()` or a setting of Chai. */
  #isExtension({ object, key }: Change, changes: readonly Change[]): boolean {
    const { matchers, customEqualityTesters } = this.#registries;
    return object === customEqualityTesters || object === this.#api.chai.config ||
      changes.some((other) => other.object === matchers && other.key === key);
  }

  #noteUse(name: string): void {
    this.#worker.doubt(`a file used Vitest's ${name}`);
  }

  #guardFunctions(): void {
    const { vi, expect, chai } = this.#api;
    // The `expect` of a test's context copies its members from Chai's.
    const holders = [["vi", vi], ["expect", expect], ["expect", chai.expect]] as const;
    for (const [part, holder] of holders) {
      for (const name of listUnsafe(part, holder)) {
        beforeCall(holder, name, () => this.#noteUse(`${part}.${name}`));
      }
    }

    for (const name of listUnsafe("vitest", this.#api)) {
      const isGlobal = Reflect.get(globalThis, name) === Reflect.get(this.#api, name);
      if (isGlobal) beforeCall(globalThis, name, () => this.#noteUse(name));
    }

    // A package might not repeat such a call for a later file.
    for (const name of ["extend", "addEqualityTesters"]) {
      beforeCall(expect, name, () => {
        if (this.#worker.isLoading() || isProjectFile(findCallingFile())) return;
        this.#worker.doubt(`a package called expect.${name}()`);
      });
    }

    // `vi.mock()` finds its caller in the stack, so it cannot have a wrapper.
    for (const [name, member] of Object.entries(vi)) {
      const get = (): unknown => {
        if (this.#worker.isLoading()) this.#worker.doubt(`a package uses vi.${name} when it loads`);
        return member;
      };
      const set = (value: unknown): void => {
        Object.defineProperty(vi, name, { value, writable: true });
      };
      Object.defineProperty(vi, name, { get, set });
    }
  }

  /** The hooks and tests that a package defines as it loads would be in one file only. */
  #watchSuite(): () => void {
    const suite = this.#getCurrentSuite?.();
    if (suite === undefined) return () => {};

    const doubt = (): void => this.#worker.doubt("a package adds hooks or tests when it loads");
    const { on, tasks: { length } } = suite;
    beforeCall(suite, "on", doubt);
    return () => {
      suite.on = on;
      if (suite.tasks.length !== length) doubt();
    };
  }
}
