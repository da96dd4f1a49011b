/**
 * Redirects the uses of built-ins that Node.js 20 lacks, and of `import.meta`, to `_internal/node/`.
 *
 * It goes by syntax alone, so it also covers `@std` and values of type `any`. Whether the receiver of
 * `x.map()` is an iterator is decided at run time, by the function that is put around it.
 */
import { dirname, join, relative } from "@std/path/posix";
import ts from "npm:typescript@5.9.3";
import { parse } from "./_syntax.ts";

export const NODE_FOLDER = "_internal/node";

/** For each static method, its export of `features.ts`. */
const STATICS: ReadonlyMap<string, string> = new Map([
  ["Array.fromAsync", "arrayFromAsync"],
  ["Map.groupBy", "mapGroupBy"],
  ["Object.groupBy", "objectGroupBy"],
  ["Promise.try", "promiseTry"],
  ["Promise.withResolvers", "promiseWithResolvers"],
  ["RegExp.escape", "regExpEscape"],
  ["Uint8Array.fromBase64", "bytesFromBase64"],
  ["Uint8Array.fromHex", "bytesFromHex"],
  ["URL.parse", "urlParse"],
]);

/** For each method, the export of `features.ts` that supplies it. */
export const METHODS: ReadonlyMap<string, string> = new Map(
  Object.entries({
    withArrayBufferMethods: "transfer",
    withBytesMethods: "toBase64 toHex",
    withDataViewMethods: "getFloat16",
    withIteratorMethods: "drop every filter find flatMap forEach map reduce some take toArray",
    withSetMethods: "difference intersection symmetricDifference union",
  }).flatMap(([supplier, names]) => names.split(" ").map((name) => [name, supplier] as const)),
);

/** For each global, the file of `_internal/node/` that exports it under the same name. */
const GLOBALS: ReadonlyMap<string, string> = new Map([
  ["AsyncDisposableStack", "features"],
  ["confirm", "prompt"],
  ["Deno", "deno"],
  ["DisposableStack", "features"],
  ["fetch", "features"],
  ["prompt", "prompt"],
  ["reportError", "features"],
  ["Worker", "worker"],
]);

/** Members of `Deno` for which `deno_files.ts` is enough. Node.js has no `upgradeWebSocket()` at all. */
const FILE_MEMBERS: ReadonlySet<string> = new Set([
  ...["errors", "SeekMode", "upgradeWebSocket"],
  ...[
    "lstat",
    "open",
    "readDir",
    "readFile",
    "readTextFile",
    "realPath",
    "remove",
    "rename",
    "stat",
  ]
    .flatMap((name) => [name, `${name}Sync`]),
]);

/** Calls that never return an iterator. */
const MAKES_ARRAY =
  /^(?:(?:Object\.(?:keys|values|entries)|Array\.from)$|\w*\.(?:split|slice|sort|toSorted)$)/;

/** Makes the specifier by which one file of the package imports another. */
export function relativeSpecifier(from: string, target: string): string {
  const path = relative(`/${dirname(from)}`, join("/", target)) || ".";
  return path.startsWith(".") ? path : `./${path}`;
}

function nameOf({ expression, name }: ts.PropertyAccessExpression): string {
  return `${ts.isIdentifier(expression) ? expression.text : ""}.${name.text}`;
}

/** Tells whether the syntax shows that a receiver needs nothing. */
function isPlain(node: ts.Expression): boolean {
  if (ts.isArrayLiteralExpression(node) || node.kind === ts.SyntaxKind.SuperKeyword) return true;
  if (!ts.isCallExpression(node) || !ts.isPropertyAccessExpression(node.expression)) return false;
  return MAKES_ARRAY.test(nameOf(node.expression)) ||
    METHODS.get(node.expression.name.text) === "withIteratorMethods" &&
      !/^(?:find|reduce)$/.test(node.expression.name.text) && isPlain(node.expression.expression);
}

/** Tells what an identifier is: a variable's declaration or use, or a property or a label. */
export function roleOf(node: ts.Identifier): "declaration" | "use" | "other" {
  const parent = node.parent as
    & ts.Node
    & Partial<Record<"name" | "propertyName" | "label", ts.Node>>;
  if (parent.propertyName === node || parent.label === node) return "other";
  if (parent.name !== node || ts.isShorthandPropertyAssignment(parent)) return "use";
  const isProperty = ts.isPropertyAccessExpression(parent) || ts.isMetaProperty(parent) ||
    ts.isObjectLiteralElementLike(parent) || ts.isClassElement(parent);
  return isProperty ? "other" : "declaration";
}

/** Finds the names that a file uses and declares nowhere. */
export function freeNames(file: ts.SourceFile): Set<string> {
  const used = new Set<string>();
  const declared = new Set<string>();
  (function visit(node: ts.Node): void {
    if (!ts.isIdentifier(node)) return void ts.forEachChild(node, visit);
    const role = roleOf(node);
    if (role !== "other") (role === "use" ? used : declared).add(node.text);
  })(file);
  return used.difference(declared);
}

/** Tells whether code needs more of `Deno` than its file calls. */
function needsWholeDeno(node: ts.Node): boolean {
  if (!ts.isIdentifier(node)) return ts.forEachChild(node, needsWholeDeno) ?? false;
  if (node.text !== "Deno" || roleOf(node) !== "use") return false;

  const { parent } = node;
  if (ts.isTypeOfExpression(parent)) return false;
  return !ts.isPropertyAccessExpression(parent) || !FILE_MEMBERS.has(parent.name.text);
}

/** Parses compiled code. */
export function parseScript(code: string): ts.SourceFile {
  return parse("file.js", code);
}

/** Returns what stands for a member of `import.meta`, which would be that of the module's chunk. */
function metaOf(member: string, path: string): string {
  const url = `__moduleUrl(${JSON.stringify(path)})`;
  if (member === "url") return url;
  if (member === "main") return `(${url} === Deno.mainModule)`;
  if (member === "resolve") return `((specifier) => new URL(specifier, ${url}).href)`;
  // Only tests use others, and each test is a file of its own.
  return `import.meta.${member}`;
}

/** Rewrites a compiled module. `path` is its place in the package. */
export function redirectBuiltIns(code: string, path: string): string {
  const folder = relativeSpecifier(path, NODE_FOLDER);
  const isStandIn = dirname(path) === NODE_FOLDER && !path.endsWith("_test.js");
  const file = parseScript(code);
  const edits: [start: number, end: number, text: string][] = [];
  const helpers = new Set<string>();
  const metas = new Set<string>();
  const helper = (name: string) => (helpers.add(name), `__${name}`);
  (function visit(node: ts.Node): void {
    if (ts.isPropertyAccessExpression(node)) {
      if (ts.isMetaProperty(node.expression) && node.expression.name.text === "meta") {
        metas.add(node.name.text);
        return void edits.push([node.getStart(), node.end, metaOf(node.name.text, path)]);
      }
      const replacement = STATICS.get(nameOf(node));
      if (replacement) return void edits.push([node.getStart(), node.end, helper(replacement)]);
      const supplier = METHODS.get(node.name.text);
      const isCalled = ts.isCallExpression(node.parent) && node.parent.expression === node;
      if (supplier && isCalled && !isPlain(node.expression)) {
        const start = node.getStart();
        edits.push([start, start, `${helper(supplier)}(`]);
        visit(node.expression);
        // The parentheses end an optional chain, so another one has to begin.
        edits.push([
          node.expression.end,
          node.name.getStart(),
          ts.isOptionalChain(node) ? ")?." : ").",
        ]);
        return;
      }
    }
    if (
      ts.isIfStatement(node) && node.expression.getText() === "import.meta.main" &&
      !node.elseStatement
    ) {
      // A module with `await` at its top level cannot be imported as a script.
      const { thenStatement } = node;
      visit(node.expression);
      edits.push([thenStatement.getStart(), thenStatement.getStart(), "(async () => { "]);
      visit(thenStatement);
      return void edits.push([thenStatement.end, thenStatement.end, " })();"]);
    }
    if (
      ts.isNewExpression(node) && node.expression.getText() === "Request" && node.arguments?.[1]
    ) {
      const [input, init] = node.arguments;
      visit(input!);
      edits.push([init.getStart(), init.getStart(), `${helper("withDuplex")}(`]);
      visit(init);
      return void edits.push([init.end, init.end, ")"]);
    }
    ts.forEachChild(node, visit);
  })(file);

  const free = freeNames(file);
  const imports: string[] = [];
  if (metas.has("main")) free.add("Deno");
  if (metas.size > 0) {
    imports.push(`import { moduleUrl as __moduleUrl } from "${folder}/module_url.js";\n`);
  }
  if (helpers.size > 0 || /\bSymbol\.(?:asyncD|d)ispose\b/.test(code)) {
    const names = [...helpers].map((name) => `${name} as __${name}`).join(", ");
    imports.push(`import { ${names} } from "${folder}/features.js";\n`);
  }
  for (const name of isStandIn ? [] : free) {
    const usesOnlyFiles = name === "Deno" && !metas.has("main") && !needsWholeDeno(file);
    const supplier = usesOnlyFiles ? "deno_files" : GLOBALS.get(name);
    if (supplier !== undefined) {
      imports.push(`import { ${name} } from "${folder}/${supplier}.js";\n`);
    }
  }
  let position = /^#!.*\n/.exec(code)?.[0].length ?? 0;
  const parts = [code.slice(0, position), ...imports];
  for (const [start, end, text] of edits) {
    parts.push(code.slice(position, start), text);
    position = end;
  }
  return parts.join("") + code.slice(position);
}
