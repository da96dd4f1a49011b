/** The parts of the output of `deno doc --json` that the reference reads. */

export interface Comment {
  doc?: string;
  tags?: { kind: string; doc?: string; name?: string; value?: string; tsType?: Type }[];
}

export interface Location {
  filename: string;
  /** Counted from 0. */
  line: number;
}

export interface Documented {
  jsDoc?: Comment;
  location?: Location;
}

export interface Parameter {
  kind: string;
  name?: string;
  optional?: boolean;
  tsType?: Type & { repr?: string };
  /** The parameter itself, if it has a default value. */
  left?: Parameter;
  /** The default value, if it is a literal. Set by `restoreFromSource()`. */
  literal?: string | undefined;
  /** The parameter itself, if it is a rest parameter. */
  arg?: Parameter;
}

export interface TypeParameter {
  name: string;
  constraint?: Type;
  default?: Type;
}

export interface Signature {
  typeParams?: TypeParameter[];
  params?: Parameter[];
  returnType?: Type;
  hasBody?: boolean;
}

export interface Member extends Documented, Signature {
  /** Empty for a call signature, and `new` for a construct signature. */
  name: string;
  kind?: string;
  optional?: boolean;
  readonly?: boolean;
  computed?: boolean;
  isStatic?: boolean;
  accessibility?: string;
  tsType?: Type;
  functionDef?: Signature;
}

export interface Shape {
  constructors?: (Omit<Member, "name"> & { name?: string })[];
  properties?: Member[];
  methods?: Member[];
  callSignatures?: Omit<Member, "name">[];
  indexSignatures?: Omit<Member, "name">[];
}

export interface Literal {
  kind: "string" | "number" | "bigInt" | "boolean" | "template";
  string?: string;
  /** A template's texts, with a type between each two. */
  tsTypes?: Type[];
}

/** A mapped type's modifier, which is `true` if it has no sign. */
export type Modifier = boolean | "+" | "-";

export interface Mapped {
  typeParam: TypeParameter;
  /** The type after `as`. */
  nameType?: Type;
  tsType?: Type;
  optional?: Modifier;
  readonly?: Modifier;
}

export interface Reference {
  typeName: string;
  typeParams?: Type[];
  /** Where the name is declared. An import has the file's specifier and the name in that file. */
  resolution?: { kind: string; specifier?: string; name?: string };
}

export type Type =
  | { kind: "keyword" | "typeQuery"; value: string }
  | { kind: "literal"; repr?: string; value: Literal }
  | { kind: "typeRef"; value: Reference }
  | { kind: "union" | "intersection"; value: Type[] }
  // `restoreFromSource()` sets the labels, such as `name?` and `...rest`.
  | { kind: "tuple"; value: Type[]; labels?: string[] | undefined }
  | { kind: "array" | "parenthesized" | "rest" | "optional"; value: Type }
  | { kind: "typeOperator"; value: { operator: string; tsType: Type } }
  | { kind: "indexedAccess"; value: { objType: Type; indexType: Type } }
  | { kind: "fnOrConstructor"; value: Signature & { tsType: Type; constructor: boolean } }
  | { kind: "typeLiteral"; value: Shape }
  | { kind: "mapped"; value: Mapped }
  | { kind: "importType"; value: { specifier: string; qualifier?: string; typeParams?: Type[] } }
  | { kind: "typePredicate"; value: { asserts?: boolean; param: { name?: string }; type?: Type } }
  | {
    kind: "conditional";
    value: { checkType: Type; extendsType: Type; trueType: Type; falseType: Type };
  }
  | { kind: "infer"; value: { typeParam: TypeParameter } }
  | { kind: "this" };

export interface Declaration extends Documented {
  kind: string;
  def: Shape & Signature & {
    tsType?: Type;
    extends?: string | Type[];
    superTypeParams?: Type[];
    /** The declaration that a re-export leads to. */
    target?: Location;
  };
}

export interface Export {
  name: string;
  declarations: Declaration[];
}

export function tagOf(node: Documented, kind: string): string | undefined {
  const tag = node.jsDoc?.tags?.find((tag) => tag.kind === kind);
  return tag && (tag.value ?? tag.doc ?? "").trim();
}

/** `deno doc` puts brackets around the computed key of a method, but not always that of a property. */
function bracketComputedKey(member: Member): Member {
  const { name, computed } = member;
  return computed && !name.startsWith("[") ? { ...member, name: `[${name}]` } : member;
}

/** Returns the members that a user can reach. */
export function membersOf(shape: Shape): Member[] {
  const members: Member[] = [
    ...(shape.constructors ?? []).map((signature) => ({ name: "new", ...signature })),
    ...(shape.properties ?? []).map(bracketComputedKey),
    ...(shape.methods ?? []).map((method) => ({ ...method, ...method.functionDef })),
    ...(shape.callSignatures ?? []).map((call) => ({ ...call, name: "" })),
    ...(shape.indexSignatures ?? []).map(({ params: [key] = [], ...rest }) => ({
      ...rest,
      name: `[${key!.name}: ${key!.tsType!.repr}]`,
    })),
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
