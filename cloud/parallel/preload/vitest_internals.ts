/** The private objects that Vitest 2 to 5 put on a worker's `globalThis`. */
import { pathToFileURL } from "node:url";
import type { ProjectConfig, Work } from "./vitest_messages.ts";

const MATCHERS = Symbol.for("$$jest-matchers-object");
const ASYMMETRIC_MATCHERS = Symbol.for("asymmetric-matchers-object");
const EXPECT_STATES = Symbol.for("matchers-object");

type Import = (id: string) => Promise<unknown>;

/** A module that Vitest runs itself. */
interface EvaluatedModule {
  readonly promise?: unknown;
  readonly evaluated?: boolean;
  /** Before version 4. */
  readonly code?: string;
  readonly meta?: { readonly code?: string; readonly mockedModule?: unknown };
  mockedExports?: unknown;
}

/** A worker has a new one for each task. */
export interface TaskState {
  /** Is set just before the file and its set-up files load. */
  readonly filepath?: string;
  readonly ctx: Work & { readonly worker?: string };
  config: ProjectConfig & { readonly setupFiles?: readonly string[] };
  readonly moduleCache?: Map<string, EvaluatedModule>;
  readonly evaluatedModules?: {
    readonly idToModuleMap: Map<string, EvaluatedModule>;
    invalidateModule(module: EvaluatedModule): void;
  };
}

export interface Mocker {
  readonly executor?: { importExternalModule?: Import };
  readonly moduleRunner?: { evaluator?: { runExternalModule?: Import } };
  /** Before version 4, it has every mock of the process. */
  readonly spyModule?: { readonly mocks?: Set<unknown> };
  queueMock(id: string, importer: string, ...others: unknown[]): void;
}

/** The suite that gets the hooks and the tests that are defined now. */
export interface Collector {
  readonly tasks: readonly unknown[];
  on(...args: unknown[]): void;
}

interface Suites {
  getCurrentSuite(): Collector;
}

/** The exports of the package. */
export interface Api {
  readonly vi: Record<"useRealTimers" | "unstubAllGlobals" | "unstubAllEnvs", () => void>;
  readonly expect: object;
  readonly test: object;
  readonly describe: object;
  readonly chai: { readonly expect: object; readonly config: object };
  readonly TestRunner?: Partial<Suites>;
}

/** The objects behind `expect`. */
export interface Registries {
  /** Has each matcher that `expect.extend()` has added. */
  readonly matchers: object;
  readonly customEqualityTesters: object;
  readonly asymmetricMatchers: object;
  /** Has the result of `getState()` for each `expect`. */
  readonly states: WeakMap<object, object>;
}

interface Globals {
  readonly __vitest_worker__?: TaskState;
  readonly __vitest_mocker__?: Mocker;
  readonly __vitest_index__?: Api;
  readonly [MATCHERS]?: { matchers: object; customEqualityTesters: object };
  readonly [ASYMMETRIC_MATCHERS]?: object;
  readonly [EXPECT_STATES]?: WeakMap<object, object>;
}

const globals = globalThis as Globals;

export function currentTask(): TaskState | undefined {
  return globals.__vitest_worker__;
}

/** Returns the objects that a worker has once its first file begins, unless this version lacks them. */
export function findInternals(): { api: Api; mocker: Mocker } | undefined {
  const { __vitest_index__: api, __vitest_mocker__: mocker } = globals;
  const isKnown = api?.vi && api.expect && api.chai && mocker?.queueMock && globals[MATCHERS] &&
    globals[EXPECT_STATES];
  return isKnown ? { api, mocker } : undefined;
}

/**
 * Puts a function around each import that Vitest leaves to Node.js, which are those of packages. Tells
 * whether that was possible.
 */
export function aroundImports(
  { executor, moduleRunner }: Mocker,
  around: (id: string, load: () => Promise<unknown>) => Promise<unknown>,
): boolean {
  const holder = (executor ?? moduleRunner?.evaluator ?? {}) as Record<string, Import | undefined>;
  const name = executor === undefined ? "runExternalModule" : "importExternalModule";
  const load = holder[name];
  if (load === undefined) return false;

  holder[name] = (id) => around(id, () => load.call(holder, id));
  return true;
}

export function findRegistries(): Registries {
  const { matchers, customEqualityTesters } = globals[MATCHERS]!;
  const asymmetricMatchers = globals[ASYMMETRIC_MATCHERS] ?? {};
  return { matchers, customEqualityTesters, asymmetricMatchers, states: globals[EXPECT_STATES]! };
}

/** Returns the function that gives the current suite. Before version 4.1, it has a module of its own. */
export async function loadSuites({ TestRunner }: Api, { ctx }: TaskState): Promise<Suites> {
  if (TestRunner?.getCurrentSuite !== undefined) return TestRunner as Suites;

  const script = ctx.worker ?? globalThis.process.argv[1]!;
  const url = script.startsWith("file:") ? script : pathToFileURL(script);
  return await import(new URL("../suite.js", url).href);
}

function modulesOf({ moduleCache, evaluatedModules }: TaskState): Map<string, EvaluatedModule> {
  return moduleCache ?? evaluatedModules?.idToModuleMap ?? new Map();
}

/** Returns the code of the modules that Vitest has run itself for this file. */
export function listCode(task: TaskState): string[] {
  return [...modulesOf(task).values()].map(({ code, meta }) => code ?? meta?.code ?? "");
}

/** Tells whether a set-up file is running its top level. */
export function isSettingUp(task: TaskState): boolean {
  const modules = modulesOf(task);
  return (task.config.setupFiles ?? []).some((path) => {
    const module = modules.has(path) ? modules.get(path) : undefined;
    return module?.promise !== undefined && !module.evaluated;
  });
}

/** Drops what Vitest's own reset leaves of a file's mocks. */
export function dropMocks(mocker: Mocker, { evaluatedModules }: TaskState): void {
  // Those that a file has asked for after its last import would apply to the next file.
  (mocker.constructor as { pendingIds?: unknown[] }).pendingIds?.splice(0);
  // A later `vi.restoreAllMocks()` would put back what these have replaced.
  mocker.spyModule?.mocks?.clear();

  // Version 4 keeps a factory with the code of its module, and an automatic mock beside its exports.
  for (const module of evaluatedModules?.idToModuleMap.values() ?? []) {
    if (module.meta?.mockedModule === undefined && module.mockedExports === undefined) continue;
    evaluatedModules!.invalidateModule(module);
    module.mockedExports = undefined;
  }
}
