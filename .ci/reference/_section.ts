/** Writes the reference's section for one export. */
import { readCodes, readOption, toOneLine } from "./_comments.ts";
import { membersOf, partsOf, tagOf } from "./_nodes.ts";
import type { Declaration, Documented, Export, Member, Signature, Type } from "./_nodes.ts";
import {
  OMITTED,
  printMemberType,
  printParameters,
  printType,
  printTypeArguments,
  printTypeParameters,
  readParameter,
} from "./_types.ts";

export interface Context {
  /** Returns the address of an export's section, if it has one. */
  linkTo(name: string): string | undefined;
  /** Tells whether the type with this name holds options. */
  isOptions(name: string): boolean;
  report(node: Documented, problem: string): void;
}

const LINK_TAG = /\{@link(?:code|plain)?\s+(?<target>[^\s|}]+)[^}]*\}/g;
/** A property that exists only for the type checker. `~standard` is that of Standard Schema. */
const TYPE_MARK = /^~(?!standard$)/;
const CODE_BLOCK = /^```.*?^```$/gms;
const LITERAL = /^(?:-?[\d._]+|0o\d+|true|false|null|Infinity|"[^"]*"|\[.*\])$/;
/** A name that cannot be a word of prose, such as `Date.now`, `powerOfTwo()` or `OTEL_ENDPOINT`. */
const CODE_NAME = /^(?:fetch|[A-Za-z]+\.\w+|[a-z]+[A-Z]\w*(?:\(\))?|[A-Z]+_[A-Z_]+)$/;

function link(name: string, context: Context): string {
  const address = context.linkTo(name.split(".")[0]!);
  return address ? `[\`${name}\`](${address})` : `\`${name}\``;
}

function prose(text: string, context: Context): string {
  return text.replace(CODE_BLOCK, (block) => block.replace(/^.*/, "```text"))
    .replace(/^#+ (.*)/gm, "**$1**")
    .replaceAll("*\\/", "*/")
    .replace(LINK_TAG, (_, target) => link(target, context))
    .trim();
}

/** Formats text as code. A template literal type needs double backticks around its own. */
function codeSpan(text: string): string {
  return text.includes("`") ? `\`\` ${text} \`\`` : `\`${text}\``;
}

/** Formats a type as code. Code cannot hold links, so those to the types in it follow. */
function code(text: string, context: Context): string {
  if (/^[A-Z]\w*$/.test(text)) return link(text, context);

  const names = [...new Set(text.match(/(?<!")\b[A-Z]\w+/g))].filter(context.linkTo);
  const links = names.map((name) => `[${name}](${context.linkTo(name)})`);
  return links.length > 0 ? `${codeSpan(text)} (see ${links.join(", ")})` : codeSpan(text);
}

function table(head: string[], rows: string[][]): string {
  if (rows.length === 0) return "";
  return [head, head.map(() => "---"), ...rows]
    .map((row) => `| ${row.map((cell) => toOneLine(cell).replaceAll("|", "\\|")).join(" | ")} |`)
    .join("\n");
}

/** Returns a comment's text, followed by what its tags say of parameters, results and errors. */
function describe(node: Documented, context: Context, text = node.jsDoc?.doc ?? ""): string {
  const notes = (node.jsDoc?.tags ?? []).flatMap(({ kind, name, tsType, doc = "" }) => {
    if (kind === "deprecated") return `**Deprecated.** ${doc}`;
    if (kind === "param") return `\`${name}\`: ${doc}`;
    if (kind === "return") return `**Returns:** ${doc}`;
    if (kind !== "throws") return [];
    return `**Throws${tsType ? ` ${link(printType(tsType), context)}` : ""}:** ${doc}`;
  });
  return prose([text.trim(), ...notes.map(toOneLine)].join("\n\n"), context);
}

function optionTable(owner: string, options: Member[], context: Context): string {
  const rows = options.map((option) => {
    const { meaning, fallback } = readOption(option);
    // Limits are passed as a `Partial`, so each of them is optional.
    const isOptional = option.optional || owner.endsWith("Limits");
    if (isOptional && !fallback && tagOf(option, "deprecated") === undefined) {
      context.report(option, `give ${owner}.${option.name} a @default`);
    }

    if (!option.jsDoc) context.report(option, `describe ${owner}.${option.name}`);

    const value = fallback ?? (isOptional ? "" : "required");
    return [
      `\`${option.name}\``,
      code(printMemberType(option), context),
      LITERAL.test(value) || CODE_NAME.test(value) ? `\`${value}\`` : prose(value, context),
      describe(option, context, meaning),
    ];
  });
  return table(["Option", "Type", "Default", "Meaning"], rows);
}

function memberTable(members: Member[], context: Context): string {
  const rows = members.filter(({ name }) => !TYPE_MARK.test(name)).map((member) => {
    const { meaning, fallback } = readOption(member);
    const hasTag = tagOf(member, "default") || member.jsDoc?.doc?.includes("@default");
    const name = `\`${member.name || "()"}${member.optional ? "?" : ""}\``;
    return [
      member.isStatic ? `static ${name}` : name,
      code(printMemberType(member), context),
      describe(member, context, hasTag ? `${meaning} Default: ${fallback}.` : undefined),
    ];
  });
  return table(["Member", "Type", "Meaning"], rows);
}

function stringsOf(type: Type | undefined): string[] {
  return partsOf(type).flatMap((part) => part.kind === "literal" ? part.value.string ?? [] : []);
}

function codeTable(owner: string, node: Documented, codes: string[], context: Context): string[] {
  const { meanings, rest } = readCodes(node.jsDoc?.doc ?? "");
  const missing = codes.filter((code) => !meanings.has(code));
  if (missing.length > 0) context.report(node, `explain ${owner}'s codes ${missing.join(", ")}`);

  const rows = codes.map((code) => [`\`${code}\``, prose(meanings.get(code) ?? "", context)]);
  return [prose(rest, context), table(["Code", "Meaning"], rows)];
}

function inlineMembersOf(type: Type | undefined): Member[] {
  return partsOf(type).flatMap((part) => part.kind === "typeLiteral" ? membersOf(part.value) : []);
}

/** Writes the table of options whose type is spelled out in a signature. */
function inlineOptions(name: string, { params = [] }: Signature, context: Context): string[] {
  const options = params.map(readParameter).filter(({ name }) => name === "options")
    .flatMap(({ type }) => inlineMembersOf(type));
  if (!options.some(({ optional, jsDoc }) => optional || jsDoc)) return [];
  return [`### Options of \`${name}()\``, optionTable(`${name}()`, options, context)];
}

function writeTypeParameters({ def }: Declaration, context: Context): string {
  const text = printTypeParameters(def);
  return text && `Type parameters: ${code(text, context)}`;
}

function writeAlias(name: string, alias: Declaration, context: Context): string[] {
  const type = alias.def.tsType;
  if (/Error(?:Code|Kind|Reason)$/.test(name)) {
    return codeTable(name, alias, stringsOf(type), context);
  }

  const members = inlineMembersOf(type);
  const text = printType(type);
  return [
    describe(alias, context),
    writeTypeParameters(alias, context),
    text === OMITTED ? "" : `Type: ${code(text, context)}`,
    context.isOptions(name)
      ? optionTable(name, members, context)
      : memberTable(members.filter(({ jsDoc }) => jsDoc), context),
  ];
}

function writeShape(name: string, declaration: Declaration, context: Context): string[] {
  const { extends: parent = [], superTypeParams } = declaration.def;
  const names = typeof parent === "string"
    ? [parent + printTypeArguments(superTypeParams)]
    : parent.map(printType);
  const parents = names.map((text) => code(text, context));
  const head = [
    describe(declaration, context),
    writeTypeParameters(declaration, context),
    parents.length > 0 ? `Also has the members of ${parents.join(" and ")}.` : "",
  ];

  const members = membersOf(declaration.def);
  if (context.isOptions(name)) return [...head, optionTable(name, members, context)];

  const codes = members.find(({ name, tsType }) => name === "code" && stringsOf(tsType).length > 1);
  return [
    ...head,
    memberTable(members.filter((member) => member !== codes), context),
    ...codes ? codeTable(name, codes, stringsOf(codes.tsType), context) : [],
    ...members.flatMap((member) => {
      const title = member.name === "constructor" ? `new ${name}` : `${name}.${member.name}`;
      return inlineOptions(title, member, context);
    }),
  ];
}

export function writeSection({ name, declarations }: Export, context: Context): string {
  const isOverloaded = declarations.filter(({ kind }) => kind === "function").length > 1;
  const blocks = declarations.flatMap((declaration) => {
    const { kind, def } = declaration;
    if (kind === "class" || kind === "interface") return writeShape(name, declaration, context);
    if (kind !== "function") return writeAlias(name, declaration, context);
    if (isOverloaded && def.hasBody) return [];

    return [
      code(`${name}${printParameters(def)}: ${printType(def.returnType)}`, context),
      describe(declaration, context),
      ...inlineOptions(name, def, context),
    ];
  });
  return [`## \`${name}\``, ...blocks].filter((block) => block !== "").join("\n\n");
}
