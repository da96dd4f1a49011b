/**
 * Runs the npm package's ES modules as scripts, so that one copy of the code also serves `require()`
 * where it cannot load an ES module (Jest, and Node.js before 20.19), and V8's code cache, which
 * Node.js 20 offers only for scripts. The package has this file as CommonJS.
 *
 * It relies on what the build guarantees: no files import each other in a circle, no import changes
 * its value, a file begins with its imports and its one `export`, a line each, and an empty comment
 * precedes every `import()` and `import.meta`. Lines keep their numbers.
 */
import { mkdirSync, readFileSync, renameSync, writeFileSync } from "node:fs";
import { createRequire } from "node:module";
import { dirname, join } from "node:path";
import { arch, pid, versions } from "node:process";
import { fileURLToPath, pathToFileURL } from "node:url";
import { Script } from "node:vm";
import { threadId } from "node:worker_threads";

type Exports = Record<string, unknown>;
type Require = (specifier: string) => unknown;
type Body = (require: Require, load: Require, meta: () => object) => Exports;

const IMPORT = /^import (.*) from (".*");$/gm;
const REQUIRE = /__require\("(\.[^"]*)"/g;
const SYNTAX = /\/\*\*\/import(\.meta)?/g;

/** Returns the source of a module's {@linkcode Body}. An async one may use `await`. */
function readBody(filename: string, isAsync: boolean): string {
  const text = readFileSync(filename, "utf8");
  const start = text.startsWith("export {") ? 0 : text.indexOf("\nexport {") + 1;
  const end = text.indexOf("\n", start);
  const imports = text.slice(0, start).replaceAll("import * as ", "import ").replaceAll(
    " as ",
    ": ",
  )
    .replace(IMPORT, "const $1 = __require($2);");
  const exports = text.slice(start + "export".length, end)
    .replace(/([\w$]+) as ([\w$]+)/g, "$2: $1");
  const body = text.slice(end).replace(SYNTAX, (_, meta) => meta ? "__meta()" : "__import");
  const head = `(${isAsync ? "async " : ""}function (__require, __import, __meta) {"use strict";`;
  return `${head}${imports}${body}return${exports}})`;
}

/** Returns a function that runs a module once, and gives its exports. */
function createLoader(
  compile: (filename: string) => Body,
  builtIn: Require,
): (filename: string) => Exports {
  const loaded = new Map<string, Exports>();
  return function load(filename: string): Exports {
    if (loaded.has(filename)) return loaded.get(filename)!;
    const require = (specifier: string): unknown => {
      if (specifier.startsWith("file:")) return load(fileURLToPath(specifier));
      if (specifier.startsWith(".")) return load(join(dirname(filename), specifier));
      return builtIn(specifier);
    };
    const meta = (): object => {
      const url = pathToFileURL(filename).href;
      return { url, main: false, resolve: (path: string) => new URL(path, url).href };
    };
    const importLater = (specifier: string) => Promise.resolve(specifier).then(require);
    loaded.set(filename, compile(filename)(require, importLater, meta));
    return loaded.get(filename)!;
  };
}

/** Unlike `node:vm`, an indirect `eval()` stays in Jest's sandbox, with its classes and its timers. */
function evaluate(filename: string): Body {
  const name = filename.replace(/\s/g, encodeURIComponent);
  return (0, eval)(`${readBody(filename, false)}\n//# sourceURL=${name}`);
}

let loadShared: ((filename: string) => Exports) | undefined;

/** Returns the exports of the module at `filename`. `require` loads the `node:` modules. */
export function requireModule(filename: string, require: Require): Exports {
  loadShared ??= createLoader(evaluate, require);
  return Object.defineProperty(loadShared(filename), "__esModule", { value: true });
}

/** Calls a function that may fail because the cache is missing or cannot be written. */
function attempt<Result>(use: () => Result): Result | undefined {
  try {
    return use();
  } catch {
    return undefined;
  }
}

/** Writes a file of the cache, which other threads may be reading and writing. */
function store(file: string, data: string | Uint8Array, flush: boolean): void {
  const partial = `${file}.${pid}.${threadId}`;
  writeFileSync(partial, data, { flush });
  renameSync(partial, file);
}

/** Makes one script of all that `entry` imports: an object of the bodies, by their paths in `root`. */
function joinBodies(entry: string, root: string): string {
  const filenames = new Set([entry]);
  let members = "";
  for (const filename of filenames) {
    const body = readBody(filename, filename === entry);
    for (const [, path] of body.matchAll(REQUIRE)) filenames.add(join(dirname(filename), path!));
    members += `${JSON.stringify(filename.slice(root.length))}: ${body},\n`;
  }
  return `({${members}})`;
}

/**
 * Runs the module at `entry` with a code cache, since compiling is about a third of the time that a
 * service for tests takes to start. The cache is of one script, which V8 reads in half the time of a
 * hundred. It is inside the package, so that only those who can change its code can change the cache.
 *
 * @param name Identifies the text of all that the module imports, which V8 does not check.
 */
export async function runWithCache(entry: string, folder: string, name: string): Promise<void> {
  const root = join(folder, "/");
  const filename = join(root, "node_modules", ".cache", `${name}.js`);
  const codeFile = `${filename}-${versions.v8}-${arch}`;
  // Deno would ask for the permission to write.
  const usesCache = !("deno" in versions);
  const text = usesCache ? attempt(() => readFileSync(filename, "utf8")) : undefined;
  // The first query would wait for a flush of the script, so a power cut may have left part of it.
  const stored = text?.endsWith(",\n})") && !text.includes("\0") ? text : undefined;
  const make = (): string => {
    // Stack traces will name the script, so it is of use only where it can be stored.
    mkdirSync(dirname(filename), { recursive: true });
    return joinBodies(entry, root);
  };
  const source = usesCache ? stored ?? attempt(make) : undefined;
  const cachedData = source === undefined ? undefined : attempt(() => readFileSync(codeFile));
  const script = new Script(source ?? "({})", { filename, cachedData });
  const bodies: Record<string, Body> = script.runInThisContext();
  const compile = (path: string): Body =>
    bodies[path.slice(root.length)] ??
      new Script(readBody(path, path === entry), { filename: path }).runInThisContext();
  await createLoader(compile, createRequire(entry))(entry);
  if (source === undefined) return;
  if (stored === undefined) attempt(() => store(filename, source, false));
  if (script.cachedDataRejected === false) return;
  // Made now, it includes the functions that the start has called.
  attempt(() => store(codeFile, script.createCachedData(), true));
}
