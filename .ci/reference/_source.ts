/**
 * Restores from the source what `deno doc --json` leaves out: the labels of a tuple's elements,
 * together with their `?` and `...`, the quotes of a string that is a default value, the literal type
 * of a constant property, and the name of a type that is exported under another one.
 */
import type { Documented, Export, Location, Member, Parameter, Reference, Type } from "./_nodes.ts";
import { printType } from "./_types.ts";

/** The innermost declaration around a node. */
interface Scope {
  file: string;
  /** The file's text from that declaration on. */
  source: string;
  /** The offsets of the tuples that have been found in it. */
  seen: Set<number>;
}

const DECLARED_NAME = /^(?:export )?(?:abstract )?(?:class|interface|type) (?<name>\w+)/;
const LABEL = /^\s*(?<label>(?:\.\.\.)?\w+\??):/;

/** Returns the elements of the list that opens at `start`. */
function readElements(source: string, start: number): string[] {
  const elements = [""];
  let depth = 0;
  for (const [token] of source.slice(start + 1).matchAll(/=>|./gs)) {
    if ("([{<".includes(token)) depth++;
    if (")]}>".includes(token) && depth-- === 0) break;

    if (token === "," && depth === 0) elements.push("");
    else elements[elements.length - 1] += token;
  }
  return elements.filter((element) => element.trim() !== "");
}

/** Returns the labels of the next tuple in the scope that has these elements, if it has labels. */
function findLabels({ source, seen }: Scope, types: Type[]): string[] | undefined {
  const withoutLayout = (text: string) => text.replace(/[\s;,|]/g, "");
  const wanted = types.map((type) => withoutLayout(printType(type))).join();

  for (const { index } of source.matchAll(/(?<![\w\]>)])\[/g)) {
    const elements = readElements(source, index);
    const found = elements.map((element) => withoutLayout(element.replace(LABEL, ""))).join();
    if (found !== wanted || seen.has(index)) continue;
    seen.add(index);

    const labels = elements.flatMap((element) => LABEL.exec(element)?.groups?.["label"] ?? []);
    return labels.length === types.length ? labels : undefined;
  }
  return undefined;
}

/** Returns a parameter's default value as the source has it, if that is a literal. */
function findLiteral(source: string, name: string): string | undefined {
  const pattern = new RegExp(String.raw`\b${name}(?::(?:[^=]|=>)*)? =\s+(?<rest>.*)`);
  const rest = pattern.exec(source)?.groups?.["rest"] ?? "";
  return /^(?:"[^"]*"|-?\d[\w.]*|true|false|null|Infinity)(?=[,)]|$)/.exec(rest)?.[0];
}

/** Returns the type of a constant such as `readonly code = "KV_CLOSED"`, which `deno doc` widens. */
function findConstantType({ name }: Member, source: string): Type | undefined {
  const pattern = new RegExp(String.raw`^[\w ]*\breadonly ${name} = "(?<string>[^"]*)";`);
  const string = pattern.exec(source)?.groups?.["string"];
  return string === undefined ? undefined : { kind: "literal", value: { kind: "string", string } };
}

function sourceAt({ filename, line }: Location): string {
  return Deno.readTextFileSync(new URL(filename)).split("\n").slice(line).join("\n");
}

/** Returns the name under which each type is exported, by `FILE#NAME` of its declaration. */
function findExportedNames(exports: Export[]): Map<string, string> {
  const names = new Map<string, string>();
  for (const { name, declarations: [first] } of exports) {
    const location = first?.def?.target ?? first?.location;
    if (!location) continue;

    const declared = DECLARED_NAME.exec(sourceAt(location))?.groups?.["name"];
    const key = `${location.filename}#${declared}`;
    if (declared && names.get(key) !== declared) names.set(key, name);
  }
  return names;
}

/** Returns `FILE#NAME` of the declaration that a name in `file` refers to. */
function declarationOf({ typeName, resolution }: Reference, file: string): string | undefined {
  if (resolution?.kind === "local") return `${file}#${typeName}`;
  if (!resolution?.specifier?.startsWith(".")) return undefined;
  return `${new URL(resolution.specifier, file)}#${resolution.name ?? typeName}`;
}

/** Completes the nodes of one module's exports, in place. */
export function restoreFromSource(exports: Export[]): void {
  const exportedNames = findExportedNames(exports);

  function visit(node: unknown, scope: Scope): void {
    if (typeof node !== "object" || node === null) return;

    const { location } = node as Documented;
    if (location) scope = { file: location.filename, source: sourceAt(location), seen: new Set() };

    const type = node as Type;
    if (type.kind === "tuple") type.labels = findLabels(scope, type.value);
    if (type.kind === "typeRef") {
      const name = exportedNames.get(declarationOf(type.value, scope.file) ?? "");
      if (name) renames.set(type.value, name);
    }

    const parameter = node as Parameter;
    if (parameter.left?.name) parameter.literal = findLiteral(scope.source, parameter.left.name);

    const member = node as Member;
    const constantType = location && member.readonly && findConstantType(member, scope.source);
    if (constantType) member.tsType = constantType;

    for (const child of Object.values(node)) visit(child, scope);
  }

  // Tuples are found by the names in the source, so the names change last.
  const renames = new Map<Reference, string>();
  visit(exports, { file: "", source: "", seen: new Set() });
  for (const [reference, name] of renames) reference.typeName = name;
}
