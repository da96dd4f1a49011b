// Foreign-data wrappers, servers and user mappings, and operator classes and families.
import { SqlError } from "../sql_error.ts";
import type { RoleSpec } from "./access_ast.ts";
import type { Name, Optional, TypeName } from "./ast.ts";
import {
  identifier,
  label,
  operatorReference,
  type Parser,
  qualifiedName,
  signedNumber,
  stringLiteral,
} from "./parser.ts";
import { roleSpec } from "./roles.ts";
import { typeName } from "./type_names.ts";

/** An operator or a function of an operator class, as `regoperator` or `regprocedure` reads it. */
export interface ClassMember {
  kind: "operator" | "function";
  number: number;
  text: string;
}

/** One item of the OPTIONS of an ALTER statement. */
export type OptionChange =
  | { verb: "add" | "set"; name: string; value: string }
  | { verb: "drop"; name: string };

/** ALTER of a wrapper, a server or a foreign table. Only a server has a version; `null` removes it. */
export interface ForeignAlteration {
  kind: "foreignOptions";
  changes: OptionChange[];
  version?: string | null | undefined;
}

export type ServerDefinition =
  | {
    kind: "userMapping";
    verb: "create" | "alter" | "drop";
    /** IF EXISTS or IF NOT EXISTS. */
    isConditional: boolean;
    role: RoleSpec;
    server: string;
    changes: OptionChange[];
  }
  | { kind: "createWrapper"; name: string; options: Record<string, string> }
  | {
    kind: "createServer";
    name: string;
    ifNotExists: boolean;
    wrapper: string;
    options: Record<string, string>;
  }
    & Optional<{ type: string; version: string }>
  | { kind: "createOperatorFamily"; name: Name; method: string }
  | {
    kind: "createOperatorClass";
    name: Name;
    method: string;
    isDefault: boolean;
    type: TypeName;
    members: ClassMember[];
  }
    & Optional<{ family: Name; storage: TypeName }>;

/** `OPTIONS (name 'value', …)`, if it comes next. */
export function genericOptions(p: Parser): Record<string, string> {
  const pairs = p.accept("options") ? p.tuple(() => [label(p), stringLiteral(p)] as const) : [];
  const seen = new Set();
  for (const [name] of pairs) {
    if (seen.has(name)) throw new SqlError("42710", `option "${name}" provided more than once`);
    seen.add(name);
  }
  return Object.fromEntries(pairs);
}

function optionChange(p: Parser): OptionChange {
  const isName = p.peek(1).kind === "string";
  const verb = !isName && p.choose("add", "set", "drop") || "add";
  const name = label(p);
  return verb === "drop" ? { verb, name } : { verb, name, value: stringLiteral(p) };
}

function optionChanges(p: Parser): OptionChange[] {
  p.expect("options");
  return p.tuple(optionChange);
}

export function foreignAlteration(p: Parser, isServer: boolean): ForeignAlteration {
  const version = isServer
    ? p.optional("version", () => p.accept("null") ? null : stringLiteral(p))
    : undefined;
  const changes = version === undefined || p.at("options") ? optionChanges(p) : [];
  return { kind: "foreignOptions", changes, version };
}

/** The rest of the statement, if it is about a user mapping. */
export function userMapping(
  p: Parser,
  verb: "create" | "alter" | "drop",
): { tag: string; definition: ServerDefinition } | undefined {
  if (!p.at("user mapping for") && !p.at("user mapping if")) return undefined;
  p.expect("user mapping");
  const isConditional = verb !== "alter" &&
    p.accept(verb === "create" ? "if not exists" : "if exists");
  p.expect("for");
  const role = p.accept("user") ? { keyword: "currentRole" } as const : roleSpec(p);
  const server = p.required("server", identifier);

  const changes = verb === "alter"
    ? optionChanges(p)
    : Object.entries(verb === "create" ? genericOptions(p) : {})
      .map(([name, value]): OptionChange => ({ verb: "add", name, value }));
  return {
    tag: `${verb.toUpperCase()} USER MAPPING`,
    definition: { kind: "userMapping", verb, isConditional, role, server, changes },
  };
}

export function createWrapper(p: Parser): ServerDefinition {
  const name = identifier(p);
  while (p.choose("no handler", "no validator"));
  p.refuseAfter("CREATE FOREIGN DATA WRAPPER ...", "handler", "validator");
  return { kind: "createWrapper", name, options: genericOptions(p) };
}

export function createForeignServer(p: Parser): ServerDefinition {
  return {
    kind: "createServer",
    ifNotExists: p.accept("if not exists"),
    name: identifier(p),
    type: p.optional("type", stringLiteral),
    version: p.accept("version null") ? undefined : p.optional("version", stringLiteral),
    wrapper: p.required("foreign data wrapper", identifier),
    options: genericOptions(p),
  };
}

export function createOperatorFamily(p: Parser): ServerDefinition {
  return {
    kind: "createOperatorFamily",
    name: qualifiedName(p),
    method: p.required("using", identifier),
  };
}

/** `type` is the text of the class's type, which the operands have unless others are given. */
function classMember(p: Parser, type: string): ClassMember {
  const kind = p.choose("operator", "function") ?? p.fail();
  const number = Number(signedNumber(p));
  if (kind === "function" && p.at("(")) p.tuple(typeName);
  const { pos } = p;
  (kind === "operator" ? operatorReference : qualifiedName)(p);
  const hasTypes = p.at("(") && p.tuple(typeName);
  const text = p.textFrom(pos) + (hasTypes ? "" : `(${type}, ${type})`);
  p.refuseAfter("an operator class with OPERATOR ...", "for order by");
  p.accept("for search");
  return { kind, number, text };
}

export function createOperatorClass(p: Parser): ServerDefinition {
  const head = {
    name: qualifiedName(p),
    isDefault: p.accept("default"),
    type: p.required("for type", typeName),
  };
  const typeText = p.textFrom(head.type.pos!);
  const method = p.required("using", identifier);
  const family = p.optional("family", qualifiedName);

  let storage: TypeName | undefined;
  const members: ClassMember[] = [];
  p.expect("as");
  p.list(() => {
    if (p.accept("storage")) storage = typeName(p);
    else members.push(classMember(p, typeText));
  });
  return { kind: "createOperatorClass", ...head, method, family, members, storage };
}
