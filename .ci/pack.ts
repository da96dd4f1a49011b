/**
 * Builds the npm package: JavaScript and declarations in `dist/`, with `@std` inside, and from them
 * `groundwork-std-<version>.tgz`. `--build` stops before the tarball, `--exports` after
 * `package.json` and the import map are written; `--check` only says whether
 * `package.json` and the import map have the exports of `deno.json`.
 *
 * Deno and Node.js 20 run the same files: `using` is written out, and `_rewrite.ts` redirects what
 * Node.js lacks to `_internal/node/`. `_link.ts` joins the modules into chunks, and `require()` gets
 * the same chunks through `_internal/node/load_chunks.ts`.
 *
 * Takes the argument that `.ci/std.ts` printed, if any.
 */
import { basename, dirname, join } from "@std/path";
import { createHash } from "node:crypto";
import { cpSync, rmSync } from "node:fs";
import { readPublished } from "./_browser_files.ts";
import {
  compileCommonJs,
  compileScript,
  NODE_FOLDER,
  relativeSpecifier,
  vendorStd,
  writeFile,
} from "./_compile.ts";
import { writeDeclarations } from "./_declarations.ts";
import { NPM, run } from "./_installed.ts";
import { link, type Linked } from "./_link.ts";
import { describeSize, measure } from "./_package_size.ts";
import { listPublished, readConfig, ROOT } from "./_project.ts";

/** Exports that need Deno itself: elsewhere their import says so. */
export const NEEDS_DENO = /^\.\/cloud\/(?:container|platform)/;
/** Exports that use `await` at their top level, which CommonJS lacks. */
const AWAITS = /\/examples\/|\/vitest$|\/cli$|^\.\/cloud$/;
/** Starts as CommonJS, which spares the thread the start of the loader for ES modules. */
const THREAD = /^cloud\/services\/\w+\/testing_thread\.js$/;
const FEATURES = `${NODE_FOLDER}/features.js`;
const LOADER = `${NODE_FOLDER}/load_chunks.ts`;
/** The sources that the package has only as CommonJS. */
const COMMON_JS = [LOADER];
/** Modules that `package.json`, the tests or a filter of stack traces know by their paths. */
const KEPT_APART = [
  FEATURES,
  `${NODE_FOLDER}/deno.js`,
  "rpc/concurrency/_call_site.js",
  "rpc/concurrency/_leak_sources.js",
];
/** A test that imports a module from the same chunk would start these. */
const RUNS_ON_IMPORT = /(?:_worker|\/testing_thread)\.js$/;
const HELPER = /^var (__\w+) = \(this && [^]*?^\}\)?;\n/gm;
const IMPORT_MAP = join(ROOT, ".ci", "std_npm.json");

/** The holders of the code in `_std/`, all of which is under the MIT license. */
const STD_COPYRIGHTS = [
  "Copyright 2018-2026 the Deno authors (the Deno Standard Library)",
  "Copyright 2011-2015 by Vitaly Puzrin (js-yaml, from which its YAML parser is ported)",
  "Copyright the Browserify authors (path-browserify)",
  "Copyright (c) 2012-2014 Federico Romero, Isaac Z. Schlueter; 2014-2015 Douglas Christopher Wilson (negotiator)",
  "Copyright (c) 2015 The Rust Project Developers (unicode-width)",
  'Copyright 2021 Yoshiya Hinosawa; 2023 Skye "MierenManz"',
  "Copyright (c) Sindre Sorhus (get-east-asian-width)",
];

const config = readConfig();

/** Tells whether an export is also built as CommonJS, which is all that Jest loads without a flag. */
export function hasCommonJs(name: string): boolean {
  return !NEEDS_DENO.test(name) && !AWAITS.test(name);
}

function compiled(path: string): string {
  return `./dist/${path.replace(/^\.\//, "").replace(/\.ts$/, "")}`;
}

function scriptOf(source: string): string {
  return source.replace(/^\.\//, "").replace(/ts$/, "js");
}

/** The `exports` of `package.json`, from those of `deno.json`. */
function packageExports(): Record<string, unknown> {
  return Object.fromEntries(
    Object.entries(config.exports).map(([name, path]) => {
      const file = compiled(path);
      // A version of Node.js that can `require()` an ES module gets one copy of each class.
      // Bundlers ask for `module`, and could not follow the CommonJS file to the code.
      const shared = name.startsWith("./testing")
        ? {}
        : { "module-sync": `${file}.js`, module: `${file}.js` };
      return [name, {
        ...hasCommonJs(name) &&
          { require: { types: `${file}.d.cts`, ...shared, default: `${file}.cjs` } },
        types: `${file}.d.ts`,
        ...(NEEDS_DENO.test(name)
          ? { deno: `${file}.js`, default: `${file}.refusal.js` }
          : { default: `${file}.js` }),
      }];
    }),
  );
}

/** The import map for a clone where JSR can't be reached, with the package's own exports. */
function importMapText(): string {
  const map = JSON.parse(Deno.readTextFileSync(IMPORT_MAP));
  const std = Object.entries(map.imports).filter(([name]) => name.startsWith("@std/"));
  const own = Object.entries(config.exports).map(([name, path]) => [
    `${config.name}${name.slice(1)}`,
    `.${path}`,
  ]);
  return `${JSON.stringify({ imports: Object.fromEntries([...std, ...own]) }, null, 2)}\n`;
}

/** `package.json` as it should be. */
function packageText(): string {
  const path = join(ROOT, "package.json");
  const now = JSON.parse(Deno.readTextFileSync(path));
  // TypeScript's `node10` resolution, the default for CommonJS, does not read `exports`.
  const types = Object.entries(config.exports).filter(([name]) => hasCommonJs(name) && name !== ".")
    .map(([name, path]) => [name.slice(2), [`${compiled(path)}.d.cts`]]);
  const next = {
    ...now,
    version: config.version,
    exports: packageExports(),
    types: `${compiled(config.exports["."]!)}.d.cts`,
    typesVersions: { "*": Object.fromEntries(types) },
  };
  return `${JSON.stringify(next, null, 2)}\n`;
}

/** Runs a part of the build, and tells on standard error what it is and how long it took. */
async function step<Result>(title: string, work: () => Promise<Result>): Promise<Result> {
  const startMs = performance.now();
  console.error(`${title}…`);
  const result = await work();
  console.error(`  ${((performance.now() - startMs) / 1_000).toFixed(1)} s`);
  return result;
}

/** Shows on a terminal how many files are done, in a line that the next output replaces. */
function showCount(done: number, total: number): void {
  if (!Deno.stderr.isTerminal()) return;
  const text = done < total ? `  ${done} of ${total} files` : "";
  Deno.stderr.writeSync(new TextEncoder().encode(`\x1b[K${text}\r`));
}

/** Moves the compiler's helpers, which it writes into each file with `using`, into `features.js`. */
function shareHelpers(scripts: Map<string, string>): void {
  const helpers = new Map<string, string>();
  for (const [path, code] of scripts) {
    const specifier = relativeSpecifier(path, FEATURES);
    const share = (text: string, name: string): string => {
      helpers.set(name, `export ${text}`);
      return `import { ${name} } from "${specifier}";\n`;
    };
    if (path !== FEATURES) scripts.set(path, code.replaceAll(HELPER, share));
  }
  scripts.set(FEATURES, scripts.get(FEATURES) + [...helpers.values()].join(""));
}

/** Compiles and links the package's ES modules, which hold all of its code. */
export async function linkModules(std: string[]): Promise<Linked> {
  const paths = listPublished().filter((path) => path.endsWith(".ts") && !COMMON_JS.includes(path));
  const scripts = new Map<string, string>();
  for (const [index, path] of paths.entries()) {
    const code = compileScript(path, readPublished(path), "_std");
    scripts.set(path.replace(/ts$/, "js"), code);
    showCount(index + 1, paths.length);
  }
  for (const [path, code] of await vendorStd("_std", scripts.values(), std)) {
    scripts.set(path, code);
  }
  shareHelpers(scripts);
  const programs = scripts.keys().filter((path) => RUNS_ON_IMPORT.test(path));
  return link(scripts, [
    ...Object.values(config.exports).map(scriptOf),
    ...KEPT_APART,
    ...programs,
  ]);
}

/**
 * Writes what Node.js imports in place of an export that needs Deno. It has the same names, or an
 * import of one would fail with a `SyntaxError` before the reason is given.
 */
function refusalOf(path: string, code: string): string {
  const names = (/^export .*/m.exec(code)![0].match(/[\w$]+(?=,| \})/g) ?? []).map((name) =>
    `none as ${name}`
  );
  return `import "${relativeSpecifier(path, `${NODE_FOLDER}/needs_deno.js`)}";\n` +
    `const none = undefined;\nexport { ${names.join(", ")} };\n`;
}

/** Writes the CommonJS files: each export and each thread of `testing` calls `load_chunks.ts`. */
function writeCommonJs(out: string, files: ReadonlyMap<string, string>): void {
  for (const path of COMMON_JS) {
    const code = compileCommonJs(Deno.readTextFileSync(join(ROOT, path)));
    writeFile(join(out, path.replace(/ts$/, "cjs")), code);
  }
  const loaderFrom = (path: string) =>
    `require("${relativeSpecifier(path, LOADER.replace(/ts$/, "cjs"))}")`;
  const write = (path: string, code: string) =>
    writeFile(join(out, path.replace(/js$/, "cjs")), `${code};\n`);
  const file = '__filename.replace(/cjs$/, "js")';
  for (const [name, source] of Object.entries(config.exports)) {
    if (!hasCommonJs(name)) continue;
    const path = scriptOf(source);
    // Jest calls a set-up file's `module.exports`.
    const member = /^export \{.* as default\b/m.test(files.get(path)!) ? ".default" : "";
    write(path, `module.exports = ${loaderFrom(path)}.requireModule(${file}, require)${member}`);
  }
  const hash = createHash("sha256").update([...files.values()].join()).digest("hex").slice(0, 16);
  for (const path of files.keys().filter((path) => THREAD.test(path))) {
    const root = `__dirname + "/${relativeSpecifier(path, ".")}"`;
    const name = `${basename(dirname(path))}-${hash}`;
    write(path, `${loaderFrom(path)}.runWithCache(${file}, ${root}, "${name}")`);
  }
}

/** Returns the text of a linked file as the package has it. */
export function finalText(code: string): string {
  return code.replaceAll('/testing_thread.js"', '/testing_thread.cjs"');
}

/** Writes all of the package that runs. */
export function writeModules(out: string, { files }: Linked): void {
  rmSync(out, { recursive: true, force: true });
  for (const [path, code] of files) writeFile(join(out, path), finalText(code));
  for (const path of listPublished()) {
    if (!path.endsWith(".ts") && path.includes("/")) cpSync(join(ROOT, path), join(out, path));
  }
  const license = Deno.readTextFileSync(join(ROOT, "LICENSE"));
  const notices = license.replace(/^Copyright .*$/m, STD_COPYRIGHTS.join("\n"));
  writeFile(join(out, "_std", "LICENSE"), notices);
  for (const [name, source] of Object.entries(config.exports)) {
    if (!NEEDS_DENO.test(name)) continue;
    const path = scriptOf(source);
    writeFile(join(out, path.replace(/js$/, "refusal.js")), refusalOf(path, files.get(path)!));
  }
  writeCommonJs(out, files);
}

async function build(out: string, std: string[]): Promise<void> {
  await step("Compiling and linking", async () => writeModules(out, await linkModules(std)));
  await step("Writing the declarations", () => writeDeclarations(out));
}

/** Describes a package whose root is the folder of the build. It has no scripts: `prepare` is for installing from a git URL, and npm warns of it elsewhere. */
export function writeManifest(out: string): void {
  const { scripts: _scripts, files: _files, ...description } = JSON.parse(
    packageText().replaceAll('"./dist/', '"./'),
  );
  writeFile(join(out, "package.json"), JSON.stringify(description, null, 2));
}

/** Builds the tarball in the root of the project, and returns its path. */
async function makeTarball(std: string[]): Promise<string> {
  const out = Deno.makeTempDirSync({ prefix: "groundwork-pack-" });
  try {
    await build(out, std);
    writeManifest(out);
    for (
      const path of ["README.md", "ARCHITECTURE.md", "CONTRIBUTING.md", "LICENSE", "NOTICE", "docs"]
    ) {
      cpSync(join(ROOT, path), join(out, path), { recursive: true });
    }
    const command = [NPM, "pack", "--silent", "--pack-destination", ROOT];
    const printed = await step("Compressing", () => run(out, command));
    console.error(`The package installs ${describeSize(measure(out))}`);
    return join(ROOT, printed.trim());
  } finally {
    Deno.removeSync(out, { recursive: true });
  }
}

if (import.meta.main) {
  const std = Deno.args.filter((argument) => argument.startsWith("--import-map="));
  const texts = [[join(ROOT, "package.json"), packageText()], [IMPORT_MAP, importMapText()]];
  const stale = texts.filter(([path, text]) => Deno.readTextFileSync(path!) !== text);
  if (Deno.args.includes("--check")) {
    for (const [path] of stale) {
      console.error(`${path} lacks what deno.json exports: run \`deno task pack --exports\``);
    }
    Deno.exit(stale.length === 0 ? 0 : 1);
  }
  for (const [path, text] of stale) Deno.writeTextFileSync(path!, text!);
  if (Deno.args.includes("--exports")) Deno.exit(0);
  if (Deno.args.includes("--build")) await build(join(ROOT, "dist"), std);
  else console.log(await makeTarball(std));
}
