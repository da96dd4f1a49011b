// The standard's forms for XML (PostgreSQL 15, section 9.15). Each becomes a call whose names and keywords are constants.
import type { Alias, Call, Expression, FromItem, TypeName } from "./ast.ts";
import { identifier, label, type Parser, syntaxError } from "./parser.ts";
import { expression, operand, primary } from "./recursion.ts";
import { builtinType, typeName } from "./type_names.ts";

/** The parts of an XMLTABLE that are not expressions. Its call has them as JSON. */
export interface XmlTableShape {
  prefixes: string[];
  columns: { name: string; ordinality: boolean; notNull: boolean; hasPath: boolean }[];
}

function text(value: string, pos: number): Expression {
  return { kind: "literal", pos, type: "string", text: value };
}

function call(name: string, args: Expression[], pos: number): Call {
  return { kind: "call", pos, name: { schema: "pg_catalog", name }, args, standard: true };
}

function cast(arg: Expression, type: TypeName = builtinType("text")): Expression {
  return { kind: "cast", pos: arg.pos, arg, type };
}

function nullConstant(pos: number): Expression {
  return { kind: "literal", pos, type: "null", text: "" };
}

/** Escapes what an XML name cannot have. The name of a column also must not look like a prefix or like `xml`. */
export function xmlName(name: string, isColumn = false): string {
  const invalid = /^[^\p{L}_]|_(?=x)|[^\p{L}\p{M}\p{Nd}_.:·-]/u.source;
  return name.replace(
    new RegExp(isColumn ? `${invalid}|:|^[xX](?=[mM][lL])` : invalid, "gu"),
    (one) => `_x${one.codePointAt(0)!.toString(16).toUpperCase().padStart(4, "0")}_`,
  );
}

/** Names and values in turn. */
function namedValues(p: Parser, noun: "attribute" | "element"): Expression[] {
  const seen = new Set<string>();
  return p.list(() => {
    const { pos } = p, value = expression(p), given = p.optional("as", label);
    const written = given ?? (value.kind === "column" ? value.names.at(-1) : undefined);
    if (written === undefined) {
      throw syntaxError(`unnamed XML ${noun} value must be a column reference`, pos);
    }
    const name = xmlName(written, given === undefined);
    if (noun === "attribute" && seen.has(name)) {
      throw syntaxError(`XML attribute name "${name}" appears more than once`, pos);
    }
    seen.add(name);
    return [text(name, pos), value];
  }).flat();
}

function nameClause(p: Parser): Expression {
  return text(xmlName(p.required("name", label)), p.pos);
}

function element(p: Parser): Expression[] {
  const name = nameClause(p), { pos } = p;
  const attributes = p.accept(", xmlattributes")
    ? call("xmlattributes", p.parenthesized(() => namedValues(p, "attribute")), pos)
    : text("", pos);
  return [name, attributes, ...p.accept(",") ? p.list(expression) : []];
}

function documentOrContent(p: Parser): Expression[] {
  return [text(p.choose("document", "content") ?? p.fail(), p.pos), expression(p)];
}

function root(p: Parser): Expression[] {
  const value = expression(p);
  p.expect(", version");
  const version = p.accept("no value") ? nullConstant(p.pos) : expression(p);
  const standalone = p.optional(
    ", standalone",
    () => p.choose("yes", "no value", "no") ?? p.fail(),
  );
  return [value, version, text(standalone ?? "", p.pos)];
}

/** A path and the document that it is applied to. */
function passing(p: Parser): Expression[] {
  const path = primary(p);
  p.expect("passing");
  p.choose("by ref", "by value");
  const document = primary(p);
  p.choose("by ref", "by value");
  return [path, document];
}

const FORMS = new Map(Object.entries<(p: Parser) => Expression[]>({
  xmlconcat: (p) => p.list(expression),
  xmlelement: element,
  xmlexists: passing,
  xmlforest: (p) => namedValues(p, "element"),
  xmlparse(p) {
    const args = documentOrContent(p);
    p.choose("preserve whitespace", "strip whitespace");
    return args;
  },
  xmlpi: (p) => [nameClause(p), ...p.accept(",") ? [expression(p)] : []],
  xmlroot: root,
}));

/** One of the forms, if it comes next. */
export function xmlFunction(p: Parser): Expression | undefined {
  const { pos } = p, name = p.keyword(), form = FORMS.get(name);
  if (form && p.accept(name)) return call(name, p.parenthesized(form), pos);
  if (!p.accept("xmlserialize")) return undefined;
  return p.parenthesized(() =>
    cast(call(name, documentOrContent(p), pos), p.required("as", typeName))
  );
}

function tableColumn(p: Parser) {
  const { pos } = p, name = identifier(p), ordinality = p.accept("for ordinality");
  const type = ordinality ? builtinType("int4") : typeName(p);
  let path: Expression | undefined, fallback = nullConstant(pos), notNull = false;
  while (!ordinality && !p.at(",") && !p.at(")")) {
    if (p.accept("path")) path = operand(p);
    else if (p.accept("default")) fallback = cast(operand(p), type);
    else notNull = (p.choose("not null", "null") ?? p.fail()) === "not null";
  }
  return {
    shape: { name, ordinality, notNull, hasPath: path !== undefined },
    type,
    args: [cast(path ?? text(name, pos)), fallback],
  };
}

function namespace(p: Parser): [string, Expression] {
  p.refuseAfter("XMLNAMESPACES with", "default");
  const uri = cast(operand(p));
  return [p.required("as", label), uri];
}

/** XMLTABLE as a function with a column definition list. Namespaces, then a path and a default for each column, end its arguments. */
export function xmlTable(p: Parser, alias: (p: Parser) => Alias | undefined): FromItem {
  const { pos } = p;
  p.expect("xmltable (");
  const namespaces = p.optional("xmlnamespaces", () => p.tuple(namespace)) ?? [];
  if (namespaces.length > 0) p.expect(",");
  const source = passing(p);
  const columns = p.required("columns", () => p.list(tableColumn));
  p.expect(")");
  const shape: XmlTableShape = {
    prefixes: namespaces.map(([prefix]) => prefix),
    columns: columns.map(({ shape }) => shape),
  };
  const rest = [...namespaces.map(([, uri]) => uri), ...columns.flatMap(({ args }) => args)];
  const given = alias(p);
  return {
    kind: "functions",
    calls: [call("xmltable", [text(JSON.stringify(shape), pos), ...source, ...rest], pos)],
    ordinality: false,
    alias: {
      name: given?.name,
      columns: columns.map(({ shape, type }, i) => ({
        name: given?.columns[i]?.name ?? shape.name,
        type,
      })),
    },
  };
}
