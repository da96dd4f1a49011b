/** Takes a compiled module apart, so that `_link.ts` can join it with others without parsing it again. */
import ts from "npm:typescript@5.9.3";
import { parseScript, roleOf } from "./_rewrite.ts";

/** An export of another module. The name `*` stands for its namespace. */
export type Import = [specifier: string, name: string];

export interface ModuleParts {
  /**
   * The code without its imports and exports. What may have to change is written as `\0`, a letter,
   * its text and `\0`. The letters are `v` for a top-level variable, `s` for one as a shorthand
   * property, `c` and `e` for the start and the end of a top-level class, and `p` for a relative path.
   */
  body: string;
  /** The specifiers of its static imports, in order. */
  dependencies: string[];
  /** The relative paths that it imports on demand, or starts a thread or a process from. */
  paths: string[];
  imports: [local: string, source: Import][];
  exports: [name: string, source: string | Import][];
  /** The specifiers of `export *`. */
  stars: string[];
  /** The names that it declares at its top level. */
  own: string[];
  /** The variables that it assigns to after it has loaded. */
  assigned: string[];
  /** The names of all variables that it mentions. */
  mentioned: string[];
  /** The names that it declares, in any scope. */
  declared: string[];
  /** Whether it looks at its own URL, or asks if it is the main module. */
  needsOwnPath: boolean;
}

type Edit = [start: number, end: number, text: string];

/** Tells `load_chunks.ts` an `import()` or `import.meta` from the same text in a string. */
const SYNTAX_MARK = "/**/";

function mark(letter: string, text: string): string {
  return `\0${letter}${text}\0`;
}

function namesOf(name: ts.BindingName): string[] {
  if (ts.isIdentifier(name)) return [name.text];
  return name.elements.flatMap((element) => "name" in element ? namesOf(element.name) : []);
}

function readImport(
  { importClause }: ts.ImportDeclaration,
  from: string,
  parts: ModuleParts,
): void {
  if (importClause?.name) parts.imports.push([importClause.name.text, [from, "default"]]);
  const bindings = importClause?.namedBindings;
  if (bindings === undefined) return;
  if (ts.isNamespaceImport(bindings)) parts.imports.push([bindings.name.text, [from, "*"]]);
  for (const { name, propertyName = name } of "elements" in bindings ? bindings.elements : []) {
    parts.imports.push([name.text, [from, propertyName.text]]);
  }
}

function readExport(
  { exportClause: clause }: ts.ExportDeclaration,
  from: string | undefined,
  parts: ModuleParts,
): void {
  if (clause === undefined) parts.stars.push(from!);
  else if (ts.isNamespaceExport(clause)) parts.exports.push([clause.name.text, [from!, "*"]]);
  else {
    for (const { name, propertyName: { text } = name } of clause.elements) {
      parts.exports.push([name.text, from === undefined ? text : [from, text]]);
    }
  }
}

/** Records what a statement declares and exports, and returns the position after its `export`. */
function readDeclaration(statement: ts.Statement, parts: ModuleParts): number {
  const names = ts.isVariableStatement(statement)
    ? statement.declarationList.declarations.flatMap(({ name }) => namesOf(name))
    : (ts.isFunctionDeclaration(statement) || ts.isClassDeclaration(statement)) && statement.name
    ? [statement.name.text]
    : [];
  const [keywords = "", isDefault] = /^export (default )?/.exec(statement.getText()) ?? [];
  if (keywords !== "" && names.length === 0) throw new Error("a default export needs a name");
  parts.own.push(...names);
  for (const name of keywords ? names : []) {
    parts.exports.push([isDefault ? "default" : name, name]);
  }
  return statement.getStart() + keywords.length;
}

function isShorthand(node: ts.Identifier): boolean {
  const { parent } = node;
  if (ts.isShorthandPropertyAssignment(parent)) return parent.name === node;
  return ts.isBindingElement(parent) && ts.isObjectBindingPattern(parent.parent) &&
    parent.name === node && !parent.propertyName && !parent.dotDotDotToken;
}

/** Tells whether a variable is assigned to here, other than in a static block of a class. */
function isAssignedLater(node: ts.Identifier): boolean {
  const { isAssignmentTarget } = ts as unknown as { isAssignmentTarget(node: ts.Node): boolean };
  const scope = () =>
    ts.findAncestor(node, (one) => ts.isFunctionLike(one) || ts.isClassStaticBlockDeclaration(one));
  return isAssignmentTarget(node) && ts.isFunctionLike(scope());
}

/** Returns the relative path that `import()`, `import.meta.resolve()` or `new URL()` resolves here. */
function pathIn(node: ts.Node): ts.StringLiteral | undefined {
  if (!ts.isCallExpression(node) && !ts.isNewExpression(node)) return undefined;
  const [path, base] = node.arguments ?? [];
  if (!path || !ts.isStringLiteral(path) || !/^\.\.?\//.test(path.text)) return undefined;
  const resolves = ts.isNewExpression(node)
    ? base?.getText() === "import.meta.url"
    : /^import(?:\.meta\.resolve)?$/.test(node.expression.getText());
  return resolves ? path : undefined;
}

/** Escapes a literal or a name. One character beyond ASCII doubles the memory and the time to read a file. */
function asAscii(literal: string): string {
  return literal.replaceAll(
    /\\[ -~]|\\?([\u0080-\uffff])/g,
    (all, unit?: string) => unit ? `\\u${unit.charCodeAt(0).toString(16).padStart(4, "0")}` : all,
  );
}

/** Applies edits that are in order, and indents with tabs. */
function applyEdits(code: string, edits: Edit[]): string {
  const pieces: string[] = [];
  let position = 0;
  for (const [start, end, text] of [...edits, [code.length, code.length, ""] as Edit]) {
    const between = code.slice(position, start);
    pieces.push(
      between.replaceAll(/\n(?: {4})+/g, (all) => `\n${"\t".repeat(all.length / 4)}`),
      text,
    );
    position = end;
  }
  return pieces.join("").replace(/^#!.*/, "").trim();
}

/** Takes a compiled module apart. */
export function takeApart(code: string): ModuleParts {
  const parts: ModuleParts = {
    body: "",
    dependencies: [],
    paths: [],
    imports: [],
    exports: [],
    stars: [],
    own: [],
    assigned: [],
    mentioned: [],
    declared: [],
    needsOwnPath: false,
  };
  const { statements } = parseScript(code);
  const kept = new Map<ts.Statement, number>();
  for (const statement of statements) {
    if (!ts.isImportDeclaration(statement) && !ts.isExportDeclaration(statement)) {
      kept.set(statement, readDeclaration(statement, parts));
      continue;
    }
    const from = (statement.moduleSpecifier as ts.StringLiteral | undefined)?.text;
    if (from !== undefined) parts.dependencies.push(from);
    if (ts.isImportDeclaration(statement)) readImport(statement, from!, parts);
    else readExport(statement, from, parts);
  }

  const topLevel = new Set([...parts.own, ...parts.imports.map(([local]) => local)]);
  const [mentioned, declared, assigned] = [new Set<string>(), new Set<string>(), new Set<string>()];
  const edits: Edit[] = [];
  const insert = (position: number, text: string) => edits.push([position, position, text]);
  let className: string | undefined;
  let resolver: ts.Node | undefined;

  function visitIdentifier(node: ts.Identifier): void {
    const role = roleOf(node);
    if (role === "other") {
      const escaped = asAscii(node.text);
      if (escaped !== node.text) edits.push([node.getStart(), node.end, escaped]);
      return;
    }
    mentioned.add(node.text);
    if (role === "declaration") declared.add(node.text);
    if (!topLevel.has(node.text) || node.text === className) return;
    if (isAssignedLater(node)) assigned.add(node.text);
    edits.push([node.getStart(), node.end, mark(isShorthand(node) ? "s" : "v", node.text)]);
  }

  function visit(node: ts.Node): void {
    if (ts.isIdentifier(node)) return visitIdentifier(node);
    const path = pathIn(node);
    if (path !== undefined) resolver = node;
    if (ts.isStringLiteral(node) && resolver === node.parent && pathIn(resolver) === node) {
      parts.paths.push(node.text);
      edits.push([node.getStart(), node.end, mark("p", node.text)]);
    } else if (ts.isLiteralExpression(node) || ts.isTemplateLiteralToken(node)) {
      // As an edit, a template also keeps its indentation.
      const isRaw = ts.findAncestor(node, ts.isTaggedTemplateExpression) !== undefined;
      edits.push([node.getStart(), node.end, isRaw ? node.getText() : asAscii(node.getText())]);
    } else if (node.kind === ts.SyntaxKind.ImportKeyword) insert(node.getStart(), SYNTAX_MARK);
    else if (ts.isMetaProperty(node) && node.keywordToken === ts.SyntaxKind.ImportKeyword) {
      insert(node.getStart(), SYNTAX_MARK);
      parts.needsOwnPath ||= node.parent.parent !== resolver;
    }
    ts.forEachChild(node, visit);
  }

  for (const statement of statements) {
    const start = kept.get(statement);
    edits.push(
      start === undefined ? [statement.pos, statement.end, ""] : [statement.getStart(), start, ""],
    );
    if (start === undefined) continue;
    // A class keeps its name, which programs read. Inside it, that name is the class's own binding.
    className = ts.isClassDeclaration(statement) ? statement.name!.text : undefined;
    if (className !== undefined) insert(start, mark("c", className));
    visit(statement);
    if (className !== undefined) insert(statement.end, mark("e", className));
  }
  return {
    ...parts,
    body: applyEdits(code, edits),
    assigned: [...assigned],
    mentioned: [...mentioned],
    declared: [...declared],
  };
}
