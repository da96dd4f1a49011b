/**
 * Builds the npm package: JavaScript and declarations in `dist/`, with `@std` inside, and from them
 * `groundwork-std-<version>.tgz`. `--build` stops before the tarball, `--exports` after
 * `package.json` and the import map are written; `--check` only says whether
 * `package.json` and the import map have the exports of `deno.json`.
 *
 * Deno and Node.js 20 run the same files: `using` is written out, and `_rewrite.ts` redirects what
 * Node.js lacks to `_internal/node/`.
 *
 * Takes the argument that `.ci/std.ts` printed, if any.
 */
import { basename, dirname, join } from "@std/path";
import { createHash } from "node:crypto";
import { cpSync, rmSync } from "node:fs";
import {
  bundle,
  compileCommonJs,
  compileScript,
  NODE_FOLDER,
  relativeSpecifier,
  vendorStd,
  withoutPaths,
  writeFile,
} from "./_compile.ts";
import { writeDeclarations } from "./_declarations.ts";
import { NPM, run } from "./_installed.ts";
import { listPublished, readConfig, ROOT } from "./_project.ts";
import { exportedNames } from "./_rewrite.ts";

/** Exports that need Deno itself: elsewhere their import says so. */
export const NEEDS_DENO = /^\.\/(?:cloud|.*\/cli$|cli$)/;
/** Exports that use `await` at their top level, which CommonJS lacks. */
const AWAITS = /\/examples\/|\/vitest$/;
/** Node.js loads one file in less than half the time of the hundreds that it is made of. */
const BUNDLED = /^cloud\/services\/\w+\/testing_thread\.ts$/;
const CATALOG = "cloud/services/catalog.js";
const CACHED_SCRIPT = `${NODE_FOLDER}/cached_script`;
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

/** The `exports` of `package.json`, from those of `deno.json`. */
function packageExports(): Record<string, unknown> {
  return Object.fromEntries(
    Object.entries(config.exports).map(([name, path]) => {
      const file = compiled(path);
      // A version of Node.js that can `require()` an ES module gets one copy of each class.
      const shared = name.startsWith("./testing") ? {} : { "module-sync": `${file}.js` };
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

/** Writes a `.cjs` file beside each compiled file that a CommonJS export leads to. */
function writeCommonJs(out: string): void {
  const paths = new Set(
    Object.entries(config.exports).filter(([name]) => hasCommonJs(name))
      .map(([, path]) => join(path.replace(/ts$/, "js"))),
  );
  for (const path of paths) {
    const source = Deno.readTextFileSync(join(out, path));
    const code = compileCommonJs(source);
    for (const [, target] of code.matchAll(/require\("(\.[^"]+)\.cjs"\)/g)) {
      paths.add(join(dirname(path), `${target}.js`));
    }
    // Jest calls a set-up file's `module.exports`.
    const footer = /^export default /m.test(source) ? "module.exports = exports.default;\n" : "";
    // In a block, a file may have a variable of its own named `module`.
    writeFile(join(out, path.replace(/js$/, "cjs")), `"use strict";{${code}}\n${footer}`);
  }
}

/** Lists the names that a compiled file exports, including those of `export *`. */
function allExportedNames(path: string): string[] {
  const code = Deno.readTextFileSync(path);
  const inherited = [...code.matchAll(/^export \* from "(.+)";/gm)]
    .flatMap(([, target]) => allExportedNames(join(dirname(path), target!)));
  return [...exportedNames(code), ...inherited];
}

/**
 * Writes what Node.js imports in place of each export that needs Deno. It has the same names, or
 * an import of one would fail with a `SyntaxError` before the reason is given.
 */
function writeRefusals(out: string): void {
  for (const [name, source] of Object.entries(config.exports)) {
    if (!NEEDS_DENO.test(name)) continue;
    const path = join(source.replace(/ts$/, "js"));
    const names = [...new Set(allExportedNames(join(out, path)))];
    writeFile(
      join(out, path.replace(/js$/, "refusal.js")),
      `import "${
        relativeSpecifier(path, `${NODE_FOLDER}/needs_deno.js`)
      }";\nconst none = undefined;\n` +
        `export { ${names.map((name) => `none as ${name}`).join(", ")} };\n`,
    );
  }
}

/** Turns an import of a `node:` module, as the bundler writes it, into a call of `require()`. */
function asRequire(_statement: string, clause: string, module: string): string {
  const call = `__require(${module})`;
  return clause.split(/(?<=^\w+), /).map((part) =>
    `const ${part.replace("* as ", "").replaceAll(" as ", ": ")} = ${call};`
  ).join(" ");
}

/** Replaces a compiled file with a CommonJS one that runs a bundle of it through `cached_script.ts`. */
async function bundleInPlace(out: string, path: string): Promise<void> {
  const target = join(out, path.replace(/js$/, "script.js"));
  await bundle(["--no-config", `--output=${target}`, join(out, path)]);
  const body = withoutPaths(Deno.readTextFileSync(target))
    .replaceAll(/^import ([\w\s,*{}]+?) from ("node:[\w/]+");$/gm, asRequire)
    // It also names a module that is loaded on demand after its path.
    .replaceAll(new RegExp(`^  "[^"\\n]*${RegExp.escape(basename(out))}/`, "gm"), '  "')
    .replaceAll(/\bimport\.meta\b/g, "__meta");
  writeFile(target, `(async function (__require, __meta) {"use strict";\n${body}})`);
  const hash = createHash("sha256").update(body).digest("hex").slice(0, 16);
  const loader = relativeSpecifier(path, `${CACHED_SCRIPT}.cjs`);
  writeFile(
    join(out, path.replace(/js$/, "cjs")),
    `require("${loader}").runCachedScript(require.resolve("./${basename(target)}"), "${hash}");\n`,
  );
  Deno.removeSync(join(out, path));
}

/** Bundles the threads of `testing`, and points their services' definitions at the bundles. */
async function bundleThreads(out: string, paths: string[]): Promise<void> {
  await Promise.all(paths.map((path) => bundleInPlace(out, path.replace(/ts$/, "js"))));
  const read = (path: string) => Deno.readTextFileSync(join(out, path));
  writeFile(join(out, `${CACHED_SCRIPT}.cjs`), compileCommonJs(read(`${CACHED_SCRIPT}.js`)));
  for (const path of paths) {
    const definition = join(dirname(path), "definition.js");
    writeFile(join(out, definition), read(definition).replace('_thread.js"', '_thread.cjs"'));
  }
}

/** Copies the services' definitions, which import nothing, into their list: 20 files take Node.js 15 ms. */
function inlineDefinitions(out: string): void {
  const read = (path: string) => Deno.readTextFileSync(join(out, path));
  const inline = (statement: string, name: string, folder: string): string => {
    const code = read(join(dirname(CATALOG), folder, "definition.js"));
    // The compiler adds an import where it sees a built-in that Node.js 20 lacks.
    if (/^import /m.test(code)) return statement;
    const body = code
      .replaceAll(/^export /gm, "")
      .replaceAll('new URL("./', `new URL("./${folder}/`);
    return `const ${name} = (() => {\n${body}\nreturn ${name};\n})();`;
  };
  const imports = /^import \{ (\w+) \} from "\.\/(\w+)\/definition\.js";/gm;
  writeFile(join(out, CATALOG), read(CATALOG).replaceAll(imports, inline));
}

/** Writes the package's ES modules, which are all that runs unless a program uses `require()`. */
export async function buildModules(out: string, std: string[]): Promise<void> {
  rmSync(out, { recursive: true, force: true });
  const files = listPublished();
  const scripts: string[] = [];
  for (const path of files) {
    if (path.endsWith(".ts")) {
      scripts.push(compileScript(path, Deno.readTextFileSync(join(ROOT, path)), "_std"));
      writeFile(join(out, path.replace(/ts$/, "js")), scripts.at(-1)!);
    } else if (path.includes("/")) cpSync(join(ROOT, path), join(out, path));
  }
  await vendorStd(out, "_std", scripts, std);
  const license = Deno.readTextFileSync(join(ROOT, "LICENSE"));
  const notices = license.replace(/^Copyright .*$/m, STD_COPYRIGHTS.join("\n"));
  writeFile(join(out, "_std", "LICENSE"), notices);
  writeRefusals(out);
  await bundleThreads(out, files.filter((path) => BUNDLED.test(path)));
  inlineDefinitions(out);
}

async function build(out: string, std: string[]): Promise<void> {
  await buildModules(out, std);
  writeCommonJs(out);
  await writeDeclarations(out);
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
    for (const path of ["README.md", "ARCHITECTURE.md", "CONTRIBUTING.md", "LICENSE", "docs"]) {
      cpSync(join(ROOT, path), join(out, path), { recursive: true });
    }
    const printed = await run(out, [NPM, "pack", "--silent", "--pack-destination", ROOT]);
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
