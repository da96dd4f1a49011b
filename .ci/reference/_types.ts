/** Prints types and signatures as TypeScript. */
import { membersOf } from "./_nodes.ts";
import type {
  Literal,
  Mapped,
  Member,
  Modifier,
  Parameter,
  Signature,
  Type,
  TypeParameter,
} from "./_nodes.ts";

/** Stands for a long conditional type, whose definition would not help a reader. */
export const OMITTED = "…";
const MAX_CONDITIONAL_LENGTH = 100;
/** An identifier, an index signature or a computed key. */
const UNQUOTED_KEY = /^(?:[\w$]+|\[.*\])$/;

export function printType(type: Type | undefined): string {
  switch (type?.kind) {
    case "keyword":
      return type.value;
    case "this":
      return "this";
    case "typePredicate": {
      const { asserts, param: { name = "this" }, type: narrowed } = type.value;
      return `${asserts ? "asserts " : ""}${name}${narrowed ? ` is ${printType(narrowed)}` : ""}`;
    }
    case "typeQuery":
      return `typeof ${type.value}`;
    case "literal":
      return printLiteral(type.value, type.repr ?? "");
    case "typeRef":
      return type.value.typeName + printTypeArguments(type.value.typeParams);
    case "union":
      return type.value.map(printType).join(" | ");
    case "intersection":
      return type.value.map(printType).join(" & ");
    case "tuple": {
      const elements = type.value.map(printType)
        .map((text, index) => type.labels ? `${type.labels[index]}: ${text}` : text);
      return `[${elements.join(", ")}]`;
    }
    case "array":
      return `${printType(type.value)}[]`;
    case "parenthesized":
      return `(${printType(type.value)})`;
    case "rest":
      return `...${printType(type.value)}`;
    case "optional":
      return `${printType(type.value)}?`;
    case "typeOperator":
      return `${type.value.operator} ${printType(type.value.tsType)}`;
    case "indexedAccess":
      return `${printType(type.value.objType)}[${printType(type.value.indexType)}]`;
    case "fnOrConstructor": {
      const prefix = type.value.constructor ? "new " : "";
      return `${prefix}${printParameters(type.value)} => ${printType(type.value.tsType)}`;
    }
    case "typeLiteral": {
      const members = membersOf(type.value).map(printMember);
      return members.length > 0 ? `{ ${members.join("; ")} }` : "{}";
    }
    case "mapped":
      return printMapped(type.value);
    case "importType": {
      const { specifier, qualifier, typeParams } = type.value;
      const path = qualifier ? `.${qualifier}` : "";
      return `import(${JSON.stringify(specifier)})${path}${printTypeArguments(typeParams)}`;
    }
    case "conditional": {
      const { checkType, extendsType, trueType, falseType } = type.value;
      const condition = `${printType(checkType)} extends ${printType(extendsType)}`;
      const text = `${condition} ? ${printType(trueType)} : ${printType(falseType)}`;
      return text.length > MAX_CONDITIONAL_LENGTH || text.includes(OMITTED) ? OMITTED : text;
    }
    case "infer":
      return `infer ${printTypeParameter(type.value.typeParam)}`;
    default:
      return OMITTED;
  }
}

function printLiteral({ kind, string, tsTypes = [] }: Literal, source: string): string {
  if (kind === "string") return JSON.stringify(string);
  if (kind === "bigInt") return `${source}n`;
  if (kind !== "template") return source;

  const parts = tsTypes.map((part, index) =>
    part.kind === "literal" && index % 2 === 0 ? part.value.string : `\${${printType(part)}}`
  );
  return `\`${parts.join("")}\``;
}

function printModifier(word: string, modifier: Modifier = false): string {
  if (typeof modifier === "string") return modifier + word;
  return modifier ? word : "";
}

function printMapped({ typeParam, nameType, tsType, optional, readonly }: Mapped): string {
  const newName = nameType ? ` as ${printType(nameType)}` : "";
  const key = `[${typeParam.name} in ${printType(typeParam.constraint)}${newName}]`;
  const head = printModifier("readonly ", readonly) + key + printModifier("?", optional);
  return `{ ${head}: ${printType(tsType)} }`;
}

/** Prints a member of an object type. */
function printMember(member: Member): string {
  const { name, optional, readonly } = member;
  if (name === "" || name === "new") {
    const result = printType(member.returnType ?? member.tsType);
    return `${name} ${printParameters(member)}: ${result}`.trimStart();
  }

  const key = UNQUOTED_KEY.test(name) ? name : JSON.stringify(name);
  const head = printModifier("readonly ", readonly) + key + printModifier("?", optional);
  return `${head}: ${printMemberType(member)}`;
}

export function printTypeArguments(types: Type[] = []): string {
  return types.length > 0 ? `<${types.map(printType).join(", ")}>` : "";
}

function printTypeParameter({ name, constraint, default: fallback }: TypeParameter): string {
  const bound = constraint ? ` extends ${printType(constraint)}` : "";
  return `${name}${bound}${fallback ? ` = ${printType(fallback)}` : ""}`;
}

export function printTypeParameters({ typeParams = [] }: Signature): string {
  return typeParams.length > 0 ? `<${typeParams.map(printTypeParameter).join(", ")}>` : "";
}

/** Returns a parameter's name and type. One that is destructured is named after its type. */
export function readParameter(parameter: Parameter): { name: string; type: Type | undefined } {
  const { name, tsType: type = parameter.tsType } = parameter.left ?? parameter.arg ?? parameter;
  if (name !== undefined) return { name, type };

  const typeName = type?.kind === "typeRef" ? type.value.typeName : "Options";
  if (/(?:Options|^Omit|^Partial|^Pick)$/.test(typeName)) return { name: "options", type };
  return { name: typeName[0]!.toLowerCase() + typeName.slice(1), type };
}

function printParameter(parameter: Parameter): string {
  const { name, type } = readParameter(parameter);
  const annotation = type ? `: ${printType(type)}` : "";
  if (parameter.arg) return `...${name}${annotation}`;

  if (parameter.literal) return `${name}${annotation} = ${parameter.literal}`;
  return `${name}${parameter.optional || parameter.left ? "?" : ""}${annotation}`;
}

/** Prints a signature's type parameters and parameters. */
export function printParameters(signature: Signature): string {
  const parameters = (signature.params ?? []).map(printParameter);
  return `${printTypeParameters(signature)}(${parameters.join(", ")})`;
}

export function printMemberType(member: Member): string {
  if (member.name === "constructor") return printParameters(member);

  const type = member.returnType ?? member.tsType;
  if (member.params && member.kind !== "getter") {
    return `${printParameters(member)} => ${printType(type)}`;
  }
  if (!member.optional || type?.kind !== "union") return printType(type);

  const defined = type.value.filter((part) => printType(part) !== "undefined");
  const [first] = defined;
  if (defined.length === 1 && first?.kind === "parenthesized") return printType(first.value);
  return defined.map(printType).join(" | ");
}
