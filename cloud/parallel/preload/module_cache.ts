/** The CommonJS modules that Node.js has loaded. */
import { createRequire } from "node:module";
import { isProjectFile } from "./calling_files.ts";

const { cache } = createRequire(globalThis.process.execPath);

interface Entry {
  readonly module: NodeJS.Module | undefined;
  readonly exports: unknown;
}

/** A module's exports, or their getter, which may return a new object each time. */
function exportsOf(module: NodeJS.Module | undefined): unknown {
  const { get, value } = Reflect.getOwnPropertyDescriptor(Object(module), "exports") ?? {};
  return get ?? value;
}

export function isCommonJs(path: string): boolean {
  return cache[path] !== undefined;
}

export class ModuleCache {
  readonly #firstPaths = new Set(Object.keys(cache));
  readonly #known = new Map<string, Entry>();

  constructor() {
    this.accept();
  }

  /** Takes the packages' modules as they are now. */
  accept(): void {
    this.#known.clear();
    for (const path in cache) {
      const module = cache[path];
      if (!this.#isOwn(path)) this.#known.set(path, { module, exports: exportsOf(module) });
    }
  }

  /**
   * Tells whether a module of a package has been added, replaced or removed since then.
   *
   * @param loadingPath A module that Node.js has just added, in order to load it.
   */
  hasChanged(loadingPath?: string): boolean {
    for (const [path, { module, exports }] of this.#known) {
      // An import notes a module that is re-exported, which may load much later.
      if (path === loadingPath && cache[path] === module) continue;
      if (cache[path] !== module || !Object.is(exportsOf(module), exports)) return true;
    }
    return Object.keys(cache).some((path) =>
      !this.#known.has(path) && !this.#isOwn(path) && path !== loadingPath
    );
  }

  /** Vitest resets only the modules that it has run itself. */
  forgetOwnModules(): void {
    for (const path of Object.keys(cache)) {
      if (this.#isOwn(path)) delete cache[path];
    }
  }

  #isOwn(path: string): boolean {
    return !this.#known.has(path) && !this.#firstPaths.has(path) && runsAgain(path);
  }
}

/** Tells whether a module is one that each file loads again. An add-on cannot load twice. */
export function runsAgain(path: string): boolean {
  return isProjectFile(path) && !path.endsWith(".node");
}
