/** Makes the declarations of source files, for the npm package and for a linked clone. */
import { join } from "@std/path";
import ts from "npm:typescript@5.9.3";
import { run } from "../_programs.ts";
import { ROOT } from "../_project.ts";

const INDENTATION = /^(?: {4})+/gm;

/** Indents with tabs, as the package's scripts are. The compiler's spaces would add 140 KB. */
export function withTabs(text: string): string {
  return text.replaceAll(INDENTATION, (spaces) => "\t".repeat(spaces.length / 4));
}

/** Returns the declarations of Deno's globals. */
export async function readGlobals(): Promise<string> {
  return (await run(ROOT, [Deno.execPath(), "types"])).replaceAll(/^\/\/\/ <.*/gm, "");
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
  host.jsDocParsingMode = ts.JSDocParsingMode.ParseNone;
  const { readFile } = host;
  host.readFile = (path) => path.endsWith("/deno_globals.d.ts") ? globals : readFile(path);
  const roots = [...paths, "deno_globals.d.ts"].map((path) => join(ROOT, path));
  return ts.createProgram(roots, options, host);
}

/** Returns a function that declares any file that the entry points lead to. */
export function createEmitter(entries: string[], globals: string): (path: string) => string {
  const program = loadProgram(entries, globals);
  return (path) => {
    let text = "";
    const source = program.getSourceFile(join(ROOT, path));
    const { diagnostics: [problem] } = program.emit(source, (_, written) => text = written);
    if (problem !== undefined) {
      throw new Error(
        `Cannot declare ${path}: ${ts.flattenDiagnosticMessageText(problem.messageText, "\n")}`,
      );
    }
    return text;
  };
}
