/** Rewrites one TypeScript file for its package on JSR. Its lines keep their numbers. */
import { dirname, join } from "@std/path/posix";
import ts from "npm:typescript@5.9.3";
import { ON_DEMAND, ON_DEMAND_BY_URL } from "./jsr_packages.ts";
import { isStdBarrel, stdFileOf } from "./_std_files.ts";

/** What a program exports for the entry point of `@groundwork/std` that runs it. */
export const RUN_AS_MAIN = "runAsMain";

/** How the package of a file reaches other files, which are named by their paths in the repository. */
export interface Linker {
  /** The specifier of a module: relative within the package, and `jsr:` otherwise. */
  module(path: string): string;
  /** The text of a file that is not a module, if there is such a file. */
  asset(path: string): string | undefined;
  /** The specifier that is published for one of `@std`. */
  std(specifier: string): string;
}

export interface Rewritten {
  text: string;
  /** Whether it runs something when it is the main module. */
  isProgram: boolean;
}

/** Returns the literal of `new URL("…", import.meta.url)` or `import.meta.resolve("…")`. */
function literalUrlOf(node: ts.Node): ts.StringLiteral | undefined {
  if (!ts.isNewExpression(node) && !ts.isCallExpression(node)) return undefined;
  const [first, second] = node.arguments ?? [];
  if (first === undefined || !ts.isStringLiteral(first)) return undefined;

  const callee = node.expression.getText();
  if (callee === "URL" && second?.getText() === "import.meta.url") return first;
  return callee === "import.meta.resolve" && first.text.startsWith(".") ? first : undefined;
}

/** Returns the specifier of an import, a re-export, an `import()` or an imported type. */
function specifierOf(node: ts.Node): ts.StringLiteral | undefined {
  let found: ts.Node | undefined;
  if (ts.isImportDeclaration(node) || ts.isExportDeclaration(node)) {
    found = node.moduleSpecifier;
  } else if (ts.isImportTypeNode(node) && ts.isLiteralTypeNode(node.argument)) {
    found = node.argument.literal;
  } else if (ts.isCallExpression(node) && node.expression.kind === ts.SyntaxKind.ImportKeyword) {
    found = node.arguments[0];
  }
  return found !== undefined && ts.isStringLiteral(found) ? found : undefined;
}

/** Returns one import for each name that a statement takes from a barrel of `@std`. */
function importsByFile(node: ts.ImportDeclaration, barrel: string, linker: Linker): string {
  const clause = node.importClause;
  const bindings = clause?.namedBindings;
  if (bindings === undefined || !ts.isNamedImports(bindings)) {
    throw new Error(`${node.getSourceFile().fileName}: import ${barrel} by names`);
  }

  const keyword = clause!.isTypeOnly ? "import type" : "import";
  return bindings.elements.map((element) => {
    const file = stdFileOf(barrel, (element.propertyName ?? element.name).text);
    return `${keyword} { ${element.getText()} } from "${linker.std(file)}";`;
  }).join(" ");
}

class Rewriter {
  readonly #file: ts.SourceFile;
  readonly #linker: Linker;
  readonly #edits: { start: number; end: number; text: string }[] = [];
  /** The specifiers of the modules that it loads by a URL. */
  readonly #loadedLate = new Set<string>();

  constructor(file: ts.SourceFile, linker: Linker) {
    this.#file = file;
    this.#linker = linker;
  }

  rewrite(isEntry: boolean): Rewritten {
    const main = this.#file.statements.filter(ts.isIfStatement)
      .find(({ expression }) => expression.getText() === "import.meta.main");
    const isProgram = isEntry && main !== undefined;
    if (isProgram) this.#exportMain(main);
    this.#visit(this.#file);

    let text = this.#file.text;
    for (const edit of this.#edits.toSorted((a, b) => b.start - a.start)) {
      text = text.slice(0, edit.start) + edit.text + text.slice(edit.end);
    }
    if (this.#loadedLate.size > 0) {
      text +=
        "\n// `deno cache` fetches these, and `deno run` loads them only when they are used.\n";
      for (const specifier of this.#loadedLate) text += `import type {} from "${specifier}";\n`;
    }
    return { text, isProgram };
  }

  #replace(node: ts.Node, text: string): void {
    const lineEnds = node.getText().replaceAll(/[^\n]/g, "");
    this.#edits.push({ start: node.getStart(), end: node.end, text: text + lineEnds });
  }

  #exportMain(main: ts.IfStatement): void {
    const head = `/** @internal */ export async function ${RUN_AS_MAIN}(): Promise<void> { `;
    this.#edits.push(
      { start: main.getStart(), end: main.thenStatement.getStart(), text: head },
      { start: main.end, end: main.end, text: ` } if (import.meta.main) await ${RUN_AS_MAIN}();` },
    );
  }

  #visit(node: ts.Node): void {
    const specifier = specifierOf(node);
    if (specifier !== undefined) this.#rewriteImport(node, specifier);
    const url = literalUrlOf(node);
    if (url !== undefined) this.#rewriteUrl(url);
    node.forEachChild((child) => this.#visit(child));
  }

  #rewriteImport(node: ts.Node, literal: ts.StringLiteral): void {
    const { text } = literal;
    if (ts.isImportDeclaration(node) && isStdBarrel(text)) {
      return this.#replace(node, importsByFile(node, text, this.#linker));
    }
    if (text.startsWith("@std/")) return this.#replace(literal, `"${this.#linker.std(text)}"`);
    if (!text.startsWith(".")) return;

    const target = this.#pathOf(literal);
    const specifier = JSON.stringify(this.#linker.module(target));
    const { fileName } = this.#file;
    if (ON_DEMAND[fileName]?.server !== target) return this.#replace(literal, specifier);
    this.#replace(node, `import(new URL(${specifier}, import.meta.url).href)`);
  }

  #rewriteUrl(literal: ts.StringLiteral): void {
    const target = this.#pathOf(literal);
    if (target.endsWith(".ts")) {
      const specifier = this.#linker.module(target);
      if (ON_DEMAND_BY_URL[this.#file.fileName] !== target) this.#loadedLate.add(specifier);
      return this.#replace(literal, JSON.stringify(specifier));
    }

    // Deno caches only modules, so another file has to be inside of one.
    const asset = this.#linker.asset(target);
    if (asset !== undefined) this.#replace(literal, `"data:,${encodeURIComponent(asset)}"`);
  }

  #pathOf(literal: ts.StringLiteral): string {
    return join(dirname(this.#file.fileName), literal.text);
  }
}

/** Rewrites the module at a path of the repository. `isEntry` says that users can run it. */
export function rewriteModule(file: ts.SourceFile, linker: Linker, isEntry: boolean): Rewritten {
  return new Rewriter(file, linker).rewrite(isEntry);
}
