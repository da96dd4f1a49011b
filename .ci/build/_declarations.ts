/** Writes the declarations of the npm package once, as CommonJS, which ES modules can import too. */
import { join } from "@std/path";
import { basename, dirname, join as joinPosix } from "@std/path/posix";
import ts from "npm:typescript@5.9.3";
import { cached, writeFile } from "./compile.ts";
import { run } from "../_programs.ts";
import { listPublished, readConfig, ROOT } from "../_project.ts";
import { bypassBarrels } from "./_bypass_barrels.ts";
import { joinDeclarations } from "./_join_declarations.ts";
import { pruneDeclarations } from "./_prune_declarations.ts";
import { freeNames, NODE_FOLDER, relativeSpecifier } from "./rewrite.ts";
import { parse } from "./_syntax.ts";

const TYPES = `${NODE_FOLDER}/types.ts`;
const RELATIVE = /((?:\bfrom |\bimport\(|^import )")(\.{1,2}\/[^"]+)\.ts"/gm;
const INDENTATION = /^(?: {4})+/gm;

/** Indents with tabs, as the package's scripts are. The compiler's spaces would add 140 KB. */
function withTabs(text: string): string {
  return text.replaceAll(INDENTATION, (spaces) => "\t".repeat(spaces.length / 4));
}

/** Loads the whole source. One file at a time, the compiler cannot see the types that it infers. */
function loadProgram(paths: string[], globals: string): ts.Program {
  const options: ts.CompilerOptions = {
    target: ts.ScriptTarget.ESNext,
    module: ts.ModuleKind.ESNext,
    moduleResolution: ts.ModuleResolutionKind.Bundler,
    lib: ["lib.esnext.d.ts"],
    types: [],
    allowImportingTsExtensions: true,
    declaration: true,
    emitDeclarationOnly: true,
    exactOptionalPropertyTypes: true,
    noCheck: true,
    strict: true,
  };
  const host = ts.createCompilerHost(options);
  const { readFile } = host;
  host.readFile = (path) => path.endsWith("/deno_globals.d.ts") ? globals : readFile(path);
  const roots = [...paths, "deno_globals.d.ts"].map((path) => join(ROOT, path));
  return ts.createProgram(roots, options, host);
}

/** Makes the declarations that the exports lead to, each with the path of its source. */
function declare(globals: string): [path: string, text: string][] {
  const entries = [TYPES, ...Object.values(readConfig().exports).map((one) => joinPosix(one))];
  const program = loadProgram(entries, globals);
  const supplied = Deno.readTextFileSync(join(ROOT, TYPES))
    .match(/(?<=^export type (?:\* as )?)\w+/gm)!;
  const pruned = pruneDeclarations(entries, (path) => {
    let text = "";
    const source = program.getSourceFile(join(ROOT, path));
    const { diagnostics: [problem] } = program.emit(source, (_, written) => text = written);
    if (problem !== undefined) {
      throw new Error(
        `Cannot declare ${path}: ${ts.flattenDiagnosticMessageText(problem.messageText, "\n")}`,
      );
    }
    const free = freeNames(parse("file.d.ts", text));
    const missing = supplied.filter((name) => free.has(name));
    if (missing.length > 0 && dirname(path) !== NODE_FOLDER) {
      text += `import type { ${missing.join(", ")} } from "${relativeSpecifier(path, TYPES)}";\n`;
    }
    return text;
  });
  return [...joinDeclarations(bypassBarrels(new Map(pruned), entries), entries)];
}

/** Writes the declarations. An installation from a git URL builds the same source twice. */
export async function writeDeclarations(out: string): Promise<void> {
  const globals = (await run(ROOT, [Deno.execPath(), "types"])).replaceAll(/^\/\/\/ <.*/gm, "");
  const sources = [
    ...listPublished(),
    ".ci/build/_bypass_barrels.ts",
    ".ci/build/_declarations.ts",
    ".ci/build/_join_declarations.ts",
    ".ci/build/_prune_declarations.ts",
  ]
    .flatMap((path) => [path, Deno.readTextFileSync(join(ROOT, path))]);
  const json = cached(
    ["declarations", globals, ...sources],
    () => JSON.stringify(declare(globals)),
  );
  const entries = new Set(Object.values(readConfig().exports).map((path) => joinPosix(path)));
  for (const [path, text] of JSON.parse(json) as [string, string][]) {
    const declarations = withTabs(text).replaceAll(RELATIVE, '$1$2.cjs"');
    writeFile(join(out, path.replace(/ts$/, "d.cts")), declarations);
    if (!entries.has(path)) continue;
    // From CommonJS, a default export would be the whole module.
    const forModules = /^export default /m.test(text)
      ? declarations
      : `export * from "./${basename(path, ".ts")}.cjs";\n`;
    writeFile(join(out, path.replace(/ts$/, "d.ts")), forModules);
  }
}
