/**
 * Redirects the uses of built-ins that Node.js 20 lacks to the private versions in `_internal/node/`.
 *
 * It goes by syntax alone, so it also covers `@std` and values of type `any`. Whether the receiver of
 * `x.map()` is an iterator is decided at run time, by the function that is put around it.
 */
import ts from "npm:typescript@5.9.3";

/** For each static method, its export of `features.ts`. */
const STATICS: ReadonlyMap<string, string> = new Map([
  ["Array.fromAsync", "arrayFromAsync"],
  ["Map.groupBy", "mapGroupBy"],
  ["Object.groupBy", "objectGroupBy"],
  ["Promise.try", "promiseTry"],
  ["Promise.withResolvers", "promiseWithResolvers"],
  ["Uint8Array.fromBase64", "bytesFromBase64"],
  ["Uint8Array.fromHex", "bytesFromHex"],
  ["URL.parse", "urlParse"],
]);

/** For each method, the export of `features.ts` that supplies it. */
export const METHODS: ReadonlyMap<string, string> = new Map(
  Object.entries({
    withArrayBufferMethods: "transfer",
    withBytesMethods: "toBase64 toHex",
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

/** Node.js has `import.meta.main` from 22.18 on. */
const IS_MAIN = "(import.meta.main ?? import.meta.url === Deno.mainModule)";

/** Calls that never return an iterator. */
const MAKES_ARRAY =
  /^(?:(?:Object\.(?:keys|values|entries)|Array\.from)$|\w*\.(?:split|slice|sort|toSorted)$)/;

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

/** Parses compiled code. */
export function parseScript(code: string): ts.SourceFile {
  return ts.createSourceFile("file.js", code, ts.ScriptTarget.Latest, true);
}

/** Rewrites a compiled module. `folder` is the specifier of `_internal/node/` from it. */
export function redirectBuiltIns(code: string, folder: string, isStandIn = false): string {
  const file = parseScript(code);
  const edits: [start: number, end: number, text: string][] = [];
  const helpers = new Set<string>();
  const helper = (name: string) => (helpers.add(name), `__${name}`);
  (function visit(node: ts.Node): void {
    if (ts.isPropertyAccessExpression(node)) {
      if (ts.isMetaProperty(node.expression) && node.name.text === "main") {
        return void edits.push([node.getStart(), node.end, IS_MAIN]);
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
  if (edits.some(([, , text]) => text === IS_MAIN)) free.add("Deno");
  const imports: string[] = [];
  if (helpers.size > 0 || /\bSymbol\.(?:asyncD|d)ispose\b/.test(code)) {
    const names = [...helpers].map((name) => `${name} as __${name}`).join(", ");
    imports.push(`import { ${names} } from "${folder}/features.js";\n`);
  }
  for (const name of isStandIn ? [] : free) {
    if (GLOBALS.has(name)) {
      imports.push(`import { ${name} } from "${folder}/${GLOBALS.get(name)}.js";\n`);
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
