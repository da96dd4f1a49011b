/** Bundles compiled modules into the chunks of the npm package, with Rolldown. */
import { dirname, join } from "@std/path/posix";
import { type OutputChunk, type Plugin, rolldown } from "npm:rolldown@1.6.0";
import { withPureMarks } from "./_pure_marks.ts";
import { NODE_FOLDER, relativeSpecifier } from "./rewrite.ts";
import { addScriptHeader, liveExportsOf } from "./_script_header.ts";

/** A file of the package. */
export interface Chunk {
  code: string;
  /** The paths of the chunks that it imports statically. */
  imports: string[];
  exports: string[];
}

/** Modules that `package.json`, a filter of stack traces or they themselves know by their paths. */
const OWN_FILE = [
  `${NODE_FOLDER}/deno.js`,
  `${NODE_FOLDER}/deno_files.js`,
  `${NODE_FOLDER}/module_url.js`,
  "rpc/concurrency/_call_site.js",
  "rpc/concurrency/_leak_sources.js",
];
/** Others import those under this scheme, as external modules, so that their code is not moved. */
const OWN = "own:";
/** The leak check tells these folders' frames from others by the paths of their files. */
const OWN_FOLDER = /^(?:rpc\/concurrency|_internal\/sync)\//;
/** Modules that may change others as they load. `package.json` tells bundlers so by these folders. */
const WITH_EFFECTS = /^(?:cloud|servers)\//;
/** Small modules that are nearly always loaded together: 20 files take Node.js 15 ms. */
const DEFINITIONS = /^\/cloud\/services\/(?:\w+\/definition|catalog)\.js$/;
/** A program uses all of such a chunk or none, so marks for its bundler would only be weight. */
const USED_WHOLE = /^(?:cloud\/(?!ml\/)|servers\/postgres\/)/;
/** How a module names a file that is loaded late, or that a thread or a process starts from. The second form is `import.meta.resolve()`. */
export const FILE_URL = /(?:\bnew URL|\.href\))\(\s*"(\.[^"]+\.js)"/g;
const CLASS = /^var(?= [\w$]+ = class\b)/gm;

/** Returns the modules that others name by a URL, each of which must remain a file. */
function namedByUrl(scripts: ReadonlyMap<string, string>): string[] {
  return [...scripts].flatMap(([path, code]) =>
    [...code.matchAll(FILE_URL)].map(([, target]) => join(dirname(path), target!))
  ).filter((path) => scripts.has(path));
}

/** An exported `let` without a value counts as set once, by a static block, as its module loads. */
function checkVariables(scripts: ReadonlyMap<string, string>): void {
  for (const [path, code] of scripts) {
    const name = /^export let ([\w$]+);/m.exec(code)?.[1];
    if (name === undefined || code.includes("static {")) continue;
    throw new Error(`Cannot bundle ${path}: give the exported variable "${name}" a first value`);
  }
}

/** Lets Rolldown read the modules from memory, each as `/PATH`. */
function fromMemory(scripts: ReadonlyMap<string, string>, entries: Iterable<string>): Plugin {
  return {
    name: "from-memory",
    buildStart() {
      for (const path of entries) {
        this.emitFile({
          type: "chunk",
          id: `/${path}`,
          fileName: path,
          preserveSignature: "strict",
        });
      }
    },
    resolveId(specifier, importer) {
      if (importer === undefined) return specifier;
      if (specifier.startsWith("node:")) {
        return { id: specifier, external: true, moduleSideEffects: false };
      }
      const id = join(dirname(importer), specifier);
      return OWN_FILE.includes(id.slice(1)) ? { id: OWN + id.slice(1), external: true } : id;
    },
    load: (id) => scripts.get(id.slice(1)),
  };
}

/** Names a shared chunk after its largest module, so that a stack trace names the system. */
function chunkName(moduleIds: string[], scripts: ReadonlyMap<string, string>): string {
  const paths = moduleIds.map((id) => id.slice(1)).filter((path) => scripts.has(path));
  const candidates = [OWN_FOLDER, WITH_EFFECTS]
    .map((folder) => paths.filter((path) => folder.test(path)))
    .find((marked) => marked.length > 0) ?? paths;
  // deno-lint-ignore groundwork/paths -- the chunk of the bundler's own helpers has no source
  const [largest = "_internal/bundler.js"] = candidates
    .sort((one, other) => scripts.get(other)!.length - scripts.get(one)!.length);
  // For each import of a `.js` file, Node.js 24 parses all `exports` of `package.json` again.
  return largest.replace(/js$/, "chunk.mjs");
}

/** A script gets the values of its imports once, so they must be complete by then. */
function refuseCircles(chunks: ReadonlyMap<string, Chunk>): void {
  const done = new Set<string>();
  function visit(path: string, trail: string[]): void {
    if (trail.includes(path)) throw new Error(`Chunks import each other: ${trail.join(", ")}`);
    if (done.has(path)) return;
    for (const next of chunks.get(path)!.imports) visit(next, [...trail, path]);
    done.add(path);
  }
  for (const path of chunks.keys()) visit(path, []);
}

function finish(output: OutputChunk[]): Map<string, Chunk> {
  const live = new Map(output.map(({ fileName, code }) => [fileName, liveExportsOf(code)]));
  return new Map(output.map(({ fileName, code, exports, imports }) => {
    for (const path of OWN_FILE) {
      code = code.replaceAll(`"${OWN}${path}"`, `"${relativeSpecifier(fileName, path)}"`);
    }
    // V8 inlines a constant, and Rolldown makes each class a variable.
    code = code.replaceAll(CLASS, "const");
    if (!USED_WHOLE.test(fileName)) code = withPureMarks(code);
    const isLive = (specifier: string, name: string): boolean =>
      live.get(join(dirname(fileName), specifier))?.includes(name) ?? false;

    return [fileName, {
      code: addScriptHeader(code, isLive),
      imports: imports.map((path) => path.replace(OWN, "")).filter((path) => live.has(path)),
      exports,
    }];
  }));
}

/**
 * Returns the chunks by their paths. Each entry keeps its path and its exports, and modules that the
 * same entries need share a chunk.
 */
export async function bundle(
  scripts: ReadonlyMap<string, string>,
  entries: Iterable<string>,
): Promise<Map<string, Chunk>> {
  checkVariables(scripts);
  const own = OWN_FILE.filter((path) => scripts.has(path));
  const paths = new Set([...entries, ...own, ...namedByUrl(scripts)]);
  await using build = await rolldown({
    cwd: "/",
    platform: "neutral",
    // A group of chunks needs this. Each entry overrides it.
    preserveEntrySignatures: "allow-extension",
    plugins: [fromMemory(scripts, paths)],
  });
  const { output } = await build.generate({
    chunkFileNames: ({ moduleIds }) => chunkName(moduleIds, scripts),
    codeSplitting: {
      includeDependenciesRecursively: false,
      groups: [{ name: "definitions", test: DEFINITIONS }],
    },
    charset: "utf8",
    keepNames: true,
    minify: false,
  });
  const chunks = finish(output.filter((file) => file.type === "chunk"));
  refuseCircles(chunks);
  return chunks;
}
