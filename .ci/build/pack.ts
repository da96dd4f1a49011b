/**
 * Builds the npm package, with `@std` inside, as `groundwork-std-<version>.tgz`.
 *
 * - `--build` writes its files to `dist/` instead.
 * - `--prepare` also points `package.json` at them, for an installation from Git.
 * - `--exports` only brings `package.json` and `import_map.json` up to date, and `--check`
 *   says whether they are.
 *
 * Deno and Node.js 20 run the same files: `using` is written out, and `rewrite.ts` redirects what
 * Node.js lacks to `_internal/node/`. Rolldown joins the modules into chunks, and `require()` gets
 * the same chunks through `_internal/node/load_chunks.ts`.
 *
 * Takes the argument that `.ci/std.ts` printed, if any.
 */
import { join } from "@std/path";
import { createHash } from "node:crypto";
import { cpSync, rmSync } from "node:fs";
import { removeSourceLinks } from "./_source_links.ts";
import { readPublished } from "./_browser_files.ts";
import { bundle, type Chunk } from "./_bundle.ts";
import { commonJsFiles, LOADER, redirectPrograms } from "./_common_js.ts";
import { compileCommonJs, compileScript, vendorStd, writeFile } from "./compile.ts";
import { writeDeclarations } from "./_declarations.ts";
import { NPM, run } from "../_programs.ts";
import { describeSize, measure } from "./package_size.ts";
import { IMPORT_MAP, importMapText } from "./import_map.ts";
import { listFiles, listPublished, readConfig, ROOT } from "../_project.ts";
import { NODE_FOLDER, relativeSpecifier } from "./rewrite.ts";
import { withoutCloning } from "./_spreads.ts";

/** Exports that need Deno itself: elsewhere their import says so. */
export const NEEDS_DENO = /^\.\/cloud\/(?:container|platform)/;
/** Programs, and exports that use `await` at their top level. */
const ONLY_MODULES = /\/vitest$|\/cli$|^\.\/cloud$/;
const FEATURES = `${NODE_FOLDER}/features.js`;
const HELPER = /^var (__\w+) = \(this && [^]*?^\}\)?;\n/gm;
const VERSION_FILE = "_internal/version.js";
const UNSTAMPED = 'BUILD = "source"';
const BUILD_DIGITS = 8;
const NOT_BUILT = "./.ci/from_git/not_built";
const PACKAGE_JSON = join(ROOT, "package.json");

/**
 * The files that a user's bundler keeps although the program uses none of their exports. The rest
 * are the chunks of the libraries and of `@std`, which change only their own classes as they load.
 */
const WITH_SIDE_EFFECTS = [
  ...["**/*.js", "**/*.cjs"],
  ...[`${NODE_FOLDER}/features.*`, "cloud/**", "servers/**"],
].map((pattern) => `./dist/${pattern}`);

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
  return !NEEDS_DENO.test(name) && !ONLY_MODULES.test(name);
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

/** Returns `package.json` with the exports of a build in `dist/`. */
function describeBuild(): Record<string, unknown> {
  // TypeScript's `node10` resolution, the default for CommonJS, does not read `exports`.
  const types = Object.entries(config.exports).filter(([name]) => hasCommonJs(name) && name !== ".")
    .map(([name, path]) => [name.slice(2), [`${compiled(path)}.d.cts`]]);
  return {
    ...JSON.parse(Deno.readTextFileSync(PACKAGE_JSON)),
    version: config.version,
    browser: Object.fromEntries(["deno", "deno_files"].map((name) => [
      `./dist/${NODE_FOLDER}/${name}.js`,
      `./dist/${NODE_FOLDER}/browser.js`,
    ])),
    sideEffects: WITH_SIDE_EFFECTS,
    exports: packageExports(),
    types: `${compiled(config.exports["."]!)}.d.cts`,
    typesVersions: { "*": Object.fromEntries(types) },
  };
}

/** `package.json` as the clone has it, whose exports say that nothing is built. */
function packageText(): string {
  const { browser: _1, sideEffects: _2, types: _3, typesVersions: _4, ...description } =
    describeBuild();
  const notBuilt = { require: `${NOT_BUILT}.cjs`, default: `${NOT_BUILT}.mjs` };
  return `${
    JSON.stringify({ ...description, exports: { ".": notBuilt, "./*": notBuilt } }, null, 2)
  }\n`;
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

/** Names the build after its code, so that a command notices a running stack of another. */
function stampBuild(scripts: Map<string, string>): void {
  const hash = createHash("sha256");
  for (const code of scripts.values()) hash.update(code);
  const stamp = `BUILD = "${hash.digest("hex").slice(0, BUILD_DIGITS)}"`;

  const code = scripts.get(VERSION_FILE)!;
  if (!code.includes(UNSTAMPED)) throw new Error(`${VERSION_FILE} lacks ${UNSTAMPED}`);
  scripts.set(VERSION_FILE, code.replace(UNSTAMPED, stamp));
}

/**
 * Compiles and bundles the package's ES modules, which hold all of its code.
 *
 * @param exposed Private modules that are also to be files, for tests.
 */
export async function bundleModules(
  std: string[],
  exposed: Iterable<string> = [],
): Promise<Map<string, Chunk>> {
  const paths = listPublished().filter((path) => path.endsWith(".ts") && path !== `${LOADER}.ts`);
  const scripts = new Map<string, string>();
  for (const [index, path] of paths.entries()) {
    const code = compileScript(path, readPublished(path), "_std");
    scripts.set(scriptOf(path), withoutCloning(code, path));
    showCount(index + 1, paths.length);
  }
  stampBuild(scripts);
  for (const [path, code] of await vendorStd("_std", scripts.values(), std)) {
    scripts.set(path, code);
  }
  shareHelpers(scripts);
  const programs = redirectPrograms(scripts);

  return await bundle(scripts, [
    ...[...Object.values(config.exports), ...exposed].map(scriptOf),
    ...programs,
    `${NODE_FOLDER}/browser.js`,
    `${NODE_FOLDER}/needs_deno.js`,
  ]);
}

/**
 * Writes what Node.js imports in place of an export that needs Deno. It has the same names, or an
 * import of one would fail with a `SyntaxError` before the reason is given.
 */
function refusalOf(path: string, { exports }: Chunk): string {
  const names = exports.map((name) => `none as ${name}`);
  return `import "${relativeSpecifier(path, `${NODE_FOLDER}/needs_deno.js`)}";\n` +
    `const none = undefined;\nexport { ${names.join(", ")} };\n`;
}

function writeCommonJs(out: string, chunks: ReadonlyMap<string, Chunk>): void {
  writeFile(join(out, `${LOADER}.cjs`), compileCommonJs(readPublished(`${LOADER}.ts`)));
  const exported = Object.entries(config.exports).filter(([name]) => hasCommonJs(name))
    .map(([, source]) => scriptOf(source));
  for (const [path, code] of commonJsFiles(chunks, exported)) writeFile(join(out, path), code);
}

/** Writes all of the package that runs. */
export function writeModules(out: string, chunks: ReadonlyMap<string, Chunk>): void {
  rmSync(out, { recursive: true, force: true });
  for (const [path, { code }] of chunks) writeFile(join(out, path), code);
  for (const path of listPublished()) {
    if (!/\.(?:ts|md)$/.test(path) && path.includes("/")) cpSync(join(ROOT, path), join(out, path));
  }
  const license = Deno.readTextFileSync(join(ROOT, "LICENSE"));
  const notices = license.replace(/^Copyright .*$/m, STD_COPYRIGHTS.join("\n"));
  writeFile(join(out, "_std", "LICENSE"), notices);
  for (const [name, source] of Object.entries(config.exports)) {
    if (!NEEDS_DENO.test(name)) continue;
    const path = scriptOf(source);
    writeFile(join(out, path.replace(/js$/, "refusal.js")), refusalOf(path, chunks.get(path)!));
  }
  writeCommonJs(out, chunks);
}

async function build(out: string, std: string[]): Promise<void> {
  await step("Compiling and bundling", async () => writeModules(out, await bundleModules(std)));
  await step("Writing the declarations", () => writeDeclarations(out));
}

/** Describes a package whose root is the folder of the build. It has no scripts: `prepare` is for installing from a git URL, and npm warns of it elsewhere. */
export function writeManifest(out: string): void {
  const bin = { groundwork: "./dist/cloud/_bin.cjs" };
  const { scripts: _scripts, files: _files, ...description } = JSON.parse(
    JSON.stringify({ ...describeBuild(), bin }).replaceAll('"./dist/', '"./'),
  );
  writeFile(join(out, "package.json"), JSON.stringify(description, null, 2));
}

/** Builds the tarball in the root of the project, and returns its path. */
async function makeTarball(std: string[]): Promise<string> {
  const out = Deno.makeTempDirSync({ prefix: "groundwork-pack-" });
  try {
    await build(out, std);
    writeManifest(out);
    const readmes = listPublished().filter((path) =>
      /^(?:servers\/)?(?:\w+\/)?README\.md$/.test(path)
    );
    const pages = [...readmes, "ARCHITECTURE.md", "CHANGELOG.md", "CONTRIBUTING.md"];
    for (const path of [...pages, "LICENSE", "NOTICE", "docs"]) {
      cpSync(join(ROOT, path), join(out, path), { recursive: true });
    }
    const manual = listFiles(join(ROOT, "docs")).filter((path) => path.endsWith(".md"));
    for (const page of [...readmes, ...manual]) {
      writeFile(join(out, page), removeSourceLinks(Deno.readTextFileSync(join(ROOT, page))));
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
  const stale = Object.entries({ [IMPORT_MAP]: importMapText(), "package.json": packageText() })
    .filter(([path, text]) => Deno.readTextFileSync(join(ROOT, path)) !== text);
  if (Deno.args.includes("--check")) {
    for (const [path] of stale) console.error(`${path} is stale: run \`deno task pack --exports\``);
    Deno.exit(stale.length === 0 ? 0 : 1);
  }
  for (const [path, text] of stale) Deno.writeTextFileSync(join(ROOT, path), text);
  if (Deno.args.includes("--exports")) Deno.exit(0);
  const isPreparing = Deno.args.includes("--prepare");
  if (isPreparing || Deno.args.includes("--build")) await build(join(ROOT, "dist"), std);
  else console.log(await makeTarball(std));
  if (isPreparing) writeFile(PACKAGE_JSON, `${JSON.stringify(describeBuild(), null, 2)}\n`);
}
