/** Follows the names in programs to their declarations in the package. */
import { basename, fromFileUrl, relative, toFileUrl } from "@std/path";
import ts from "npm:typescript@5.9.3";
import { ROOT } from "../_project.ts";

const RUNNING_BLOCK = /```ts\n/;
const OPTIONS: ts.CompilerOptions = {
  target: ts.ScriptTarget.ESNext,
  module: ts.ModuleKind.ESNext,
  moduleResolution: ts.ModuleResolutionKind.Bundler,
  allowImportingTsExtensions: true,
  strict: true,
  noEmit: true,
  types: [],
};

/** Turns the path of a module's own package, such as `@groundwork/web/rate-limit`, into that of `std`. */
function inStd(specifier: string): string {
  if (/^@groundwork\/std\b/.test(specifier)) return specifier;
  return specifier.replace("/", "/std/").replaceAll("-", "_");
}

/** Only the package's own files are loaded. A name from anywhere else has no declaration. */
function resolve(specifier: string, importer: string): ts.ResolvedModuleFull | undefined {
  const url = specifier.startsWith("@groundwork/")
    ? import.meta.resolve(inStd(specifier))
    : specifier;
  if (!/^(?:\.|file:).*\.ts$/.test(url)) return undefined;

  const path = fromFileUrl(new URL(url, toFileUrl(importer)));
  return { resolvedFileName: path, extension: ts.Extension.Ts, resolvedUsingTsExtension: true };
}

function load(paths: readonly string[]): ts.Program {
  const host = ts.createCompilerHost(OPTIONS);
  host.resolveModuleNameLiterals = (literals, importer) =>
    literals.map(({ text }) => ({ resolvedModule: resolve(text, importer) }));
  return ts.createProgram(paths, OPTIONS, host);
}

function placeOf(node: ts.Node): string {
  const file = node.getSourceFile();
  const { line } = file.getLineAndCharacterOfPosition(node.getStart());
  const path = relative(ROOT, file.fileName);
  return `${path.startsWith("..") ? basename(path) : path}:${line + 1}`;
}

function isOurs(declaration: ts.Declaration): boolean {
  return !/^\.\.|^\.ci|node_modules/.test(relative(ROOT, declaration.getSourceFile().fileName));
}

function tagsOf(declaration: ts.Declaration, name: string): readonly ts.JSDocTag[] {
  return ts.getJSDocTags(declaration).filter(({ tagName }) => tagName.text === name);
}

function isMethod(declaration: ts.Declaration): boolean {
  const isMember = ts.isClassLike(declaration.parent) ||
    ts.isInterfaceDeclaration(declaration.parent);
  return isMember && (ts.isMethodDeclaration(declaration) || ts.isMethodSignature(declaration));
}

/** A block of code ends a tag for TypeScript at its first `@`, so the whole comment is searched. */
function hasExample(declaration: ts.Declaration): boolean {
  return tagsOf(declaration, "example").some(({ parent }) => RUNNING_BLOCK.test(parent.getText()));
}

/** Whether a name is that of the method in a call. */
function isCalled({ parent }: ts.Identifier): boolean {
  return ts.isPropertyAccessExpression(parent) && ts.isCallExpression(parent.parent) &&
    parent.parent.expression === parent;
}

/**
 * Lists the deprecated names in examples and programs, and the methods that the examples call but
 * that have no `@example`.
 */
export function findPoorUses(examples: readonly string[], programs: readonly string[]): string[] {
  const program = load([...examples, ...programs]);
  const checker = program.getTypeChecker();
  const problems = new Set<string>();

  const check = (name: ts.Identifier, isExample: boolean): void => {
    const symbol = checker.getSymbolAtLocation(name);
    const target = symbol && symbol.flags & ts.SymbolFlags.Alias
      ? checker.getAliasedSymbol(symbol)
      : symbol;
    const declarations = target?.declarations?.filter(isOurs) ?? [];
    if (declarations.length === 0) return;

    const isDeclaredHere = declarations[0]!.getSourceFile() === name.getSourceFile();
    if (!isDeclaredHere && declarations.every((found) => tagsOf(found, "deprecated").length > 0)) {
      problems.add(`${placeOf(name)}: ${name.text} is deprecated`);
    }

    const methods = isExample && isCalled(name) ? declarations.filter(isMethod) : [];
    if (methods.length > 0 && !methods.some(hasExample)) {
      problems.add(`${placeOf(methods[0]!)}: give ${name.text}() an @example`);
    }
  };

  for (const path of [...examples, ...programs]) {
    const visit = (node: ts.Node): void => {
      if (ts.isIdentifier(node)) check(node, examples.includes(path));
      ts.forEachChild(node, visit);
    };
    visit(program.getSourceFile(path)!);
  }
  return [...problems].sort();
}
