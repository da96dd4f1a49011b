/** Compiles single files for the npm package, and for the tests that run against it. */
import { dirname, join } from "@std/path";
import { createHash } from "node:crypto";
import { minifySync, parseSync, transformSync } from "npm:rolldown@1.6.0/utils";
import ts from "npm:typescript@5.9.3";
import { deno, ROOT } from "../_project.ts";
import { withShortMediaTable } from "./_media_table.ts";
import { NODE_FOLDER, redirectBuiltIns, relativeSpecifier } from "./rewrite.ts";

/** Holds what the next build can use again. It may be deleted at any time. */
export const CACHE: string = Deno.env.get("GROUNDWORK_BUILD_CACHE") ??
  join(ROOT, "node_modules", ".cache", "groundwork");

const OPTIONS: ts.CompilerOptions = {
  target: ts.ScriptTarget.ES2023,
  module: ts.ModuleKind.ESNext,
  verbatimModuleSyntax: true,
  rewriteRelativeImportExtensions: true,
  strict: true,
};

/**
 * Syntax for which TypeScript writes code: `using`, enums, and imports of a computed path. Rolldown
 * would also import a helper for a tagged template that ends a script element.
 */
const NEEDS_TYPESCRIPT = /\busing [\w$]+(?::| =| of )|\benum \w+ \{|\bimport\((?!")|<\/script/i;
/** Marks a call that a user's bundler may leave out if its result is unused. */
const PURE = "@__PURE__";
const ONLY_WITHOUT_COMMENTS = {
  module: true,
  compress: false,
  mangle: false,
  codegen: { removeWhitespace: false },
};

const STD = /(\bfrom |\bimport\(|\bimport\.meta\.resolve\(|^import )(["'])@std\/([^"']+)\2/gm;
/** Files that are named by a URL, and the imports that the compiler overlooks in a block with `using`. */
const FILE_URL = /(new URL\(\s*"|\bimport\(\s*"|import\.meta\.resolve\(\s*")(\.{1,2}\/[^"]+)\.ts"/g;

/** The modules to which the others are redirected. */
const UNCHANGED = [`${NODE_FOLDER}/features.ts`, `${NODE_FOLDER}/module_url.ts`];

const COMPILER = ["compile.ts", "rewrite.ts", "_syntax.ts"]
  .map((name) => Deno.readTextFileSync(join(ROOT, ".ci", "build", name))).join();

export function writeFile(path: string, text: string): void {
  Deno.mkdirSync(dirname(path), { recursive: true });
  Deno.writeTextFileSync(path, text);
}

/** Returns what `make` returned for the same inputs in an earlier build, or calls it. */
export function cached(inputs: string[], make: () => string): string {
  const path = join(
    CACHE,
    createHash("sha256").update([COMPILER, ...inputs].join("\0")).digest("hex"),
  );
  try {
    return Deno.readTextFileSync(path);
  } catch (error) {
    if (!(error instanceof Deno.errors.NotFound)) throw error;
  }
  const text = make();
  // Another build may be reading the cache.
  writeFile(`${path}.${Deno.pid}`, text);
  Deno.renameSync(`${path}.${Deno.pid}`, path);
  return text;
}

/** Removes all comments but the marks of pure calls. */
function withOnlyPureMarks(code: string): string {
  const others = parseSync("file.js", code).comments.filter(({ value }) => value.trim() !== PURE);
  return others.reduceRight((text, { start, end }) => text.slice(0, start) + text.slice(end), code);
}

/** Removes types and comments. Rolldown's compiler is many times faster than TypeScript's. */
function toJavaScript(path: string, source: string): string {
  const hasMarks = source.includes(PURE);
  if (NEEDS_TYPESCRIPT.test(source)) {
    const compilerOptions = { ...OPTIONS, removeComments: !hasMarks };
    const { outputText } = ts.transpileModule(source, { fileName: path, compilerOptions });
    return hasMarks ? withOnlyPureMarks(outputText) : outputText;
  }

  const { code, errors: [error] } = transformSync(path, source, {
    tsconfig: false,
    typescript: { onlyRemoveTypeImports: true, rewriteImportExtensions: "rewrite" },
  });
  if (error !== undefined) throw new Error(`Cannot compile ${path}: ${error.message}`);
  if (hasMarks) return withOnlyPureMarks(code);
  return minifySync(path.replace(/ts$/, "js"), code, ONLY_WITHOUT_COMMENTS).code;
}

/** Compiles the TypeScript of the file at `path`. Its imports of `@std` lead to `stdFolder`. */
export function compileScript(path: string, source: string, stdFolder: string): string {
  return cached(["script", path, source, stdFolder], () => {
    const code = toJavaScript(path, source)
      .replaceAll(STD, (_, before: string, quote: string, name: string) => {
        const target = relativeSpecifier(path, `${stdFolder}/${name.replace("/", "_")}.js`);
        return before + quote + target + quote;
      })
      .replaceAll(FILE_URL, '$1$2.js"');
    return UNCHANGED.includes(path) ? code : redirectBuiltIns(code, path.replace(/ts$/, "js"));
  });
}

/** Compiles TypeScript that imports only `node:` modules to CommonJS. */
export function compileCommonJs(source: string): string {
  const compilerOptions = {
    target: ts.ScriptTarget.ES2023,
    module: ts.ModuleKind.CommonJS,
    esModuleInterop: true,
  };
  return ts.transpileModule(source, { compilerOptions }).outputText;
}

/**
 * Bundles the parts of `@std` that some compiled files import into modules of `stdFolder`, by their
 * paths. `std` is the argument that `.ci/std.ts` printed, if any.
 */
export async function vendorStd(
  stdFolder: string,
  scripts: Iterable<string>,
  std: string[],
): Promise<Map<string, string>> {
  const pattern = new RegExp(`/${stdFolder}/([\\w-]+)\\.js"`, "g");
  const used = new Set(
    [...scripts].flatMap((code) => [...code.matchAll(pattern)].map(([, name]) => name!)),
  );
  const folder = Deno.makeTempDirSync({ prefix: "groundwork-std-" });
  try {
    const entries = [...used].sort().map((name) => {
      const path = join(folder, `${name}.ts`);
      Deno.writeTextFileSync(path, `export * from "@std/${name.replace("_", "/")}";\n`);
      return path;
    });
    const target = join(folder, "out");
    const map = std.length > 0 ? std : [`--config=${join(ROOT, "deno.json")}`];
    const flags = ["--quiet", "--platform=deno", "--external=node:*", "--code-splitting", ...map];
    if (!await deno(["bundle", ...flags, `--outdir=${target}`, ...entries])) {
      throw new Error("deno bundle has failed");
    }
    const texts = [...Deno.readDirSync(target)].map(({ name }) => {
      // The bundler's comments give each part's path on this machine.
      const code = Deno.readTextFileSync(join(target, name)).replaceAll(/^\/\/ \S*\/\S*\n/gm, "");
      const path = `${stdFolder}/${name}`;
      return [path, redirectBuiltIns(withShortMediaTable(code), path)] as const;
    });
    return new Map(texts.sort(([one], [other]) => one < other ? -1 : 1));
  } finally {
    Deno.removeSync(folder, { recursive: true });
  }
}
