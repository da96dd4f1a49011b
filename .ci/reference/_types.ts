/** Prints types and signatures as TypeScript. */
import { type Member, membersOf, type Parameter, type Signature, type Type } from "./_nodes.ts";

/** Stands for a computed type, whose definition would not help a reader. */
const OMITTED = "…";

export function printType(type: Type | undefined): string {
  switch (type?.kind) {
    case "keyword":
      return type.value;
    case "this":
      return "this";
    case "typePredicate":
      return "boolean";
    case "typeQuery":
      return `typeof ${type.value}`;
    case "literal":
      if (type.value.kind === "template") return "string";
      return type.value.kind === "string" ? JSON.stringify(type.value.string) : type.repr!;
    case "typeRef": {
      const { typeName, typeParams } = type.value;
      return typeParams ? `${typeName}<${typeParams.map(printType).join(", ")}>` : typeName;
    }
    case "union":
      return type.value.map(printType).join(" | ");
    case "intersection":
      return type.value.map(printType).join(" & ");
    case "tuple":
      return `[${type.value.map(printType).join(", ")}]`;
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
    case "fnOrConstructor":
      return `${printParameters(type.value)} => ${printType(type.value.tsType)}`;
    case "typeLiteral": {
      const members = membersOf(type.value)
        .map((member) => `${member.name}${member.optional ? "?" : ""}: ${printMemberType(member)}`);
      return `{ ${members.join("; ")} }`;
    }
    case "mapped": {
      const { typeParam: { name, constraint }, tsType, optional } = type.value;
      return `{ [${name} in ${printType(constraint)}]${optional ? "?" : ""}: ${
        printType(tsType)
      } }`;
    }
    default:
      return OMITTED;
  }
}

/** Returns a parameter's name and type. One that is destructured is called `options`. */
export function readParameter(parameter: Parameter): { name: string; type: Type | undefined } {
  const { name = "options", tsType } = parameter.left ?? parameter.arg ?? parameter;
  return { name, type: tsType ?? parameter.tsType };
}

function printParameter(parameter: Parameter): string {
  const { name, type } = readParameter(parameter);
  const annotation = type ? `: ${printType(type)}` : "";
  if (parameter.arg) return `...${name}${annotation}`;

  // `deno doc` prints only the simplest default values.
  if (/^[\w.-]+$/.test(parameter.right ?? "")) return `${name}${annotation} = ${parameter.right}`;
  return `${name}${parameter.optional || parameter.left ? "?" : ""}${annotation}`;
}

export function printParameters({ params = [] }: Signature): string {
  return `(${params.map(printParameter).join(", ")})`;
}

export function printMemberType(member: Member): string {
  if (member.name === "constructor") return printParameters(member);

  const type = printType(member.returnType ?? member.tsType);
  if (member.params && member.kind !== "getter") return `${printParameters(member)} => ${type}`;
  return member.optional ? type.replace(/ \| undefined$/, "") : type;
}
