/** The parts of the output of `deno doc --json` that the reference reads. */

export interface Comment {
  doc?: string;
  tags?: { kind: string; doc?: string; name?: string; value?: string; tsType?: Type }[];
}

export interface Documented {
  jsDoc?: Comment;
  location?: { filename: string; line: number };
}

export interface Parameter {
  kind: string;
  name?: string;
  optional?: boolean;
  tsType?: Type;
  /** The parameter itself, if it has a default value. */
  left?: Parameter;
  /** The default value. */
  right?: string;
  /** The parameter itself, if it is a rest parameter. */
  arg?: Parameter;
}

export interface Signature {
  params?: Parameter[];
  returnType?: Type;
  hasBody?: boolean;
}

export interface Member extends Documented, Signature {
  name: string;
  kind?: string;
  optional?: boolean;
  isStatic?: boolean;
  accessibility?: string;
  tsType?: Type;
  functionDef?: Signature;
}

export interface Shape {
  constructors?: Member[];
  properties?: Member[];
  methods?: Member[];
  callSignatures?: Omit<Member, "name">[];
  indexSignatures?: Omit<Member, "name">[];
}

export type Type =
  | { kind: "keyword" | "typeQuery"; value: string }
  | { kind: "literal"; repr?: string; value: { kind: string; string?: string } }
  | { kind: "typeRef"; value: { typeName: string; typeParams?: Type[] } }
  | { kind: "union" | "intersection" | "tuple"; value: Type[] }
  | { kind: "array" | "parenthesized" | "rest" | "optional"; value: Type }
  | { kind: "typeOperator"; value: { operator: string; tsType: Type } }
  | { kind: "indexedAccess"; value: { objType: Type; indexType: Type } }
  | { kind: "fnOrConstructor"; value: Signature & { tsType: Type } }
  | { kind: "typeLiteral"; value: Shape }
  | {
    kind: "mapped";
    value: { typeParam: { name: string; constraint?: Type }; tsType?: Type; optional?: boolean };
  }
  | { kind: "this" | "typePredicate" | "conditional" | "infer" };

export interface Declaration extends Documented {
  kind: string;
  def: Shape & Signature & { tsType?: Type; extends?: string | Type[] };
}

export interface Export {
  name: string;
  declarations: Declaration[];
}

export function tagOf(node: Documented, kind: string): string | undefined {
  const tag = node.jsDoc?.tags?.find((tag) => tag.kind === kind);
  return tag && (tag.value ?? tag.doc ?? "").trim();
}

/** Returns the members that a user can reach. */
export function membersOf(shape: Shape): Member[] {
  const members: Member[] = [
    ...shape.constructors ?? [],
    ...shape.properties ?? [],
    ...(shape.methods ?? []).map((method) => ({ ...method, ...method.functionDef })),
    ...(shape.callSignatures ?? []).map((call) => ({ ...call, name: "" })),
    ...(shape.indexSignatures ?? []).map(({ params: _, ...rest }) => ({ ...rest, name: "[key]" })),
  ];
  const isImplementation = ({ name, hasBody }: Member) =>
    hasBody && members.some((other) => other.name === name && !other.hasBody);

  return members.filter((member) =>
    (member.accessibility ?? "public") === "public" && member.kind !== "setter" &&
    tagOf(member, "internal") === undefined && !isImplementation(member)
  );
}

/** Returns the alternatives and components of a type, without arrays and wrappers around them. */
export function partsOf(type: Type | undefined): Type[] {
  switch (type?.kind) {
    case undefined:
      return [];
    case "union":
    case "intersection":
      return type.value.flatMap(partsOf);
    case "array":
    case "parenthesized":
      return partsOf(type.value);
    case "typeRef":
      return /^(?:Omit|Partial|Pick|Promise|Readonly)$/.test(type.value.typeName)
        ? partsOf(type.value.typeParams?.[0])
        : [type];
    default:
      return [type!];
  }
}
