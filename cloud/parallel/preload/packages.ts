/** Follows what Node.js loads for the files. It runs a module only once, where Vitest would run it for each. */
import Module, { isBuiltin } from "node:module";
import { types } from "node:util";
import { isProjectFile } from "./calling_files.ts";
import { isCommonJs, ModuleCache, runsAgain } from "./module_cache.ts";
import { MockLibraries, PackageExports } from "./package_exports.ts";
import { PackageVariables } from "./package_variables.ts";
import type { Load } from "./process_state.ts";
import type { ProjectCode } from "./project_code.ts";
import { readFileSync } from "./real_files.ts";
import { wrapMethod } from "./wrappers.ts";

const CHANGED_CACHE = "a file changed require.cache";
const DYNAMIC_IMPORT = /\bimport\s*\(/;

/** The parts of a worker that must tell a package's changes from those of a file. */
export interface LoadWatcher {
  isSettingUp(): boolean;
  /** Tells whether an object is one of Node.js or Vitest. */
  isShared(object: object): boolean;
  /** Is called before a package first loads, and its result afterwards. */
  beforePackage(): (load: Load) => void;
  doubt(reason: string): void;
}

/** One or more loads that overlap. */
interface Loading {
  count: number;
  readonly isForEveryFile: boolean;
  /** The CommonJS modules that have loaded. */
  readonly paths: string[];
  hasEsModule: boolean;
  readonly finish: (load: Load) => void;
}

function resolve(specifier: string, parent: NodeJS.Module): string | undefined {
  const loader = Module as unknown as { _resolveFilename(...args: unknown[]): string };
  try {
    return loader._resolveFilename(specifier, parent);
  } catch {
    // `require()` is about to throw the same.
    return undefined;
  }
}

export class Packages {
  readonly #watcher: LoadWatcher;
  readonly #exports: PackageExports;
  readonly #cache = new ModuleCache();
  readonly #mockLibraries = new MockLibraries();
  readonly #variables = new PackageVariables();
  readonly #imported = new Set<string>();
  #requiredCode: string[] = [];
  #loading: Loading | undefined;

  constructor(watcher: LoadWatcher) {
    this.#watcher = watcher;
    this.#exports = new PackageExports((object) =>
      watcher.isShared(object) || object instanceof Module
    );

    const loadModule = this.#loadModule.bind(this);
    wrapMethod(Module.prototype, "load", (load) =>
      function (path) {
        return loadModule(this as NodeJS.Module, String(path), () => load.call(this, path));
      });

    const requireModule = this.#require.bind(this);
    wrapMethod(Module.prototype, "require", (require) =>
      function (specifier) {
        return requireModule(this as NodeJS.Module, specifier, () => require.call(this, specifier));
      });
  }

  get isLoading(): boolean {
    return this.#loading !== undefined;
  }

  /** The text of the project's modules that this file has loaded by `require()`. */
  get requiredCode(): readonly string[] {
    return this.#requiredCode;
  }

  begin(): void {
    this.#requiredCode = [];
    this.#variables.beginFile();
    this.#cache.accept();
  }

  /** Loads a module that Vitest leaves to Node.js. */
  async import(path: string, load: () => Promise<unknown>): Promise<unknown> {
    if (isProjectFile(path)) this.#watcher.doubt(`Vitest does not reset ${path}`);
    this.#variables.repeat(path);
    if (this.#imported.has(path)) return await load();
    this.#imported.add(path);

    const loading = this.#enter();
    const afterModule = isCommonJs(path) ? undefined : this.#variables.beforeModule(path);
    try {
      const exports = await load();
      this.#exports.watch(exports);
      this.#mockLibraries.note(path, exports);
      return exports;
    } catch (error) {
      // Node.js would repeat the error, whatever its cause.
      this.#watcher.doubt("a package failed to load");
      throw error;
    } finally {
      const hasSetVariables = afterModule?.();
      if (!isCommonJs(path)) this.#noteEsModule(loading, hasSetVariables);
      this.#leave(loading);
    }
  }

  /** Forgets the project's modules, and looks for what the file has done to those of packages. */
  end(code: ProjectCode): void {
    if (this.isLoading) this.#watcher.doubt("a file's work went on after its end");
    if (this.#cache.hasChanged()) this.#watcher.doubt(CHANGED_CACHE);
    if (this.#exports.hasStub(code, this.#mockLibraries)) {
      this.#watcher.doubt("a file left a mock in a package");
    }
    if (this.#mockLibraries.hasInterceptor()) this.#watcher.doubt("a file left a mock in nock");
    this.#cache.forgetOwnModules();
  }

  #require(parent: NodeJS.Module, specifier: unknown, load: () => unknown): unknown {
    if (typeof specifier !== "string" || isBuiltin(specifier)) return load();
    const isForProject = isProjectFile(parent?.filename ?? "");
    if (!isForProject && this.#variables.isEmpty) return load();

    const path = resolve(specifier, parent);
    if (path === undefined || runsAgain(path)) return load();
    if (isCommonJs(path)) this.#variables.repeat(path);

    const exports = load();
    if (isForProject) this.#exports.watch(exports);
    return exports;
  }

  #loadModule(module: NodeJS.Module, path: string, load: () => unknown): unknown {
    if (runsAgain(path)) return this.#loadOwnModule(module, path, load);

    const loading = this.#enter(path);
    const afterModule = this.#variables.beforeModule(path);
    try {
      const result = load();
      this.#mockLibraries.note(path, module.exports);
      return result;
    } finally {
      const hasSetVariables = afterModule();
      loading.paths.push(path);
      if (types.isModuleNamespaceObject(module.exports)) {
        this.#noteEsModule(loading, hasSetVariables);
      }
      this.#leave(loading);
    }
  }

  /** Node.js cannot forget an ES module, and Vitest does not see the imports of a required one. */
  #loadOwnModule(module: NodeJS.Module, path: string, load: () => unknown): unknown {
    const text = readFileSync(path, "utf8");
    this.#requiredCode.push(text);
    try {
      return load();
    } finally {
      const isEsModule = /\.m[jt]s$/.test(path) || types.isModuleNamespaceObject(module.exports);
      if (isEsModule) this.#watcher.doubt(`Vitest does not reset ${path}`);
      if (DYNAMIC_IMPORT.test(text)) {
        this.#watcher.doubt(`Vitest does not reset the imports of ${path}`);
      }
    }
  }

  /** Node.js does not tell what an ES module imports, so a later file might reach the one that sets a variable. */
  #noteEsModule(loading: Loading, hasSetVariables: boolean | undefined): void {
    loading.hasEsModule = true;
    if (hasSetVariables && !loading.isForEveryFile) {
      this.#watcher.doubt("a package sets variables when it loads");
    }
  }

  #enter(loadingPath?: string): Loading {
    if (this.#loading === undefined) {
      // The package might keep a stub that it finds there.
      if (this.#cache.hasChanged(loadingPath)) this.#watcher.doubt(CHANGED_CACHE);
      const isForEveryFile = this.#watcher.isSettingUp();
      const finish = this.#watcher.beforePackage();
      this.#loading = { count: 0, isForEveryFile, paths: [], hasEsModule: false, finish };
    }
    this.#loading.count++;
    return this.#loading;
  }

  #leave(loading: Loading): void {
    if (--loading.count > 0) return;
    this.#loading = undefined;
    this.#cache.accept();

    const { isForEveryFile, paths, hasEsModule, finish } = loading;
    const mayMention = (word: string): boolean =>
      hasEsModule || paths.some((path) => readFileSync(path, "utf8").includes(word));
    finish({ isForEveryFile, mayMention });
  }
}
