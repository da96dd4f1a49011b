// Base types, collations, conversions, extended statistics, publications and event triggers.
import type { Expression, Name, Optional, Sourced } from "./ast.ts";
import { keyExpression } from "./bare_expressions.ts";
import {
  identifier,
  label,
  optionalColumns,
  optionValue,
  type Parser,
  qualifiedName,
  stringLiteral,
  syntaxError,
} from "./parser.ts";
import { tableName } from "./queries.ts";
import { type Options, optionTuple, withOptions } from "./storage_clauses.ts";
import { sourced, sourcedExpression } from "./table_elements.ts";
import { atStandardType, typeName } from "./type_names.ts";

/** A table of a publication, or a schema. A schema without a name is the current one. */
export type Published =
  | { table: Name } & Optional<{ columns: string[]; where: Sourced<Expression> }>
  | { schema: string | undefined };

export type AuxiliaryDefinition =
  /**
   * An attribute without a value is `true`, and one that is a string or a number has that as its
   * name.
   */
  | { kind: "createBaseType"; name: Name; attributes: Record<string, Name> }
  | {
    kind: "createConversion";
    name: Name;
    isDefault: boolean;
    encodings: [from: string, to: string];
    routine: Name;
  }
  | {
    kind: "createCollation";
    name: Name;
    ifNotExists: boolean;
    source: { from: Name } | { options: Options };
  }
  | {
    kind: "createStatistics";
    name: Name | undefined;
    ifNotExists: boolean;
    kinds: string[];
    keys: Sourced<Expression>[];
    table: Name;
  }
  | {
    kind: "createPublication";
    name: string;
    allTables: boolean;
    members: Published[];
    options: Options | undefined;
  }
  | {
    kind: "createEventTrigger";
    name: string;
    event: string;
    tags: string[] | undefined;
    routine: Name;
  };

function collationSource(p: Parser): { from: Name } | { options: Options } {
  if (p.accept("from")) return { from: qualifiedName(p) };
  if (!p.at("( from")) return { options: optionTuple(p) };
  return { from: p.parenthesized(() => p.required("from", attributeValue)) };
}

export function createCollation(p: Parser): AuxiliaryDefinition {
  return {
    kind: "createCollation",
    ifNotExists: p.accept("if not exists"),
    name: qualifiedName(p),
    source: collationSource(p),
  };
}

function attributeValue(p: Parser): Name {
  if (!p.accept("=")) return { name: "true" };
  if (atStandardType(p)) return typeName(p);
  return p.atIdentifier() ? qualifiedName(p) : { name: optionValue(p) };
}

export function baseType(p: Parser, name: Name): AuxiliaryDefinition {
  const attributes = p.tuple(() => [label(p), attributeValue(p)] as const);
  return { kind: "createBaseType", name, attributes: Object.fromEntries(attributes) };
}

export function createConversion(p: Parser): AuxiliaryDefinition {
  return {
    kind: "createConversion",
    isDefault: p.accept("default conversion"),
    name: qualifiedName(p),
    encodings: [p.required("for", stringLiteral), p.required("to", stringLiteral)],
    routine: p.required("from", qualifiedName),
  };
}

/** The parentheses around a key belong to the statement, and so do not make a row. */
function statisticsKey(p: Parser): Sourced<Expression> {
  const start = p.index;
  if (p.at("(")) p.parenthesized(sourcedExpression);
  p.index = start;
  return sourced(p, keyExpression);
}

export function createStatistics(p: Parser): AuxiliaryDefinition {
  return {
    kind: "createStatistics",
    ifNotExists: p.accept("if not exists"),
    name: p.version >= 16 && (p.at("on") || p.at("(")) ? undefined : qualifiedName(p),
    kinds: optionalColumns(p) ?? [],
    keys: p.required("on", () => p.list(statisticsKey)),
    table: { ...p.required("from", qualifiedName), pos: undefined },
  };
}

/** An item without TABLE or TABLES IN SCHEMA is of the same kind as the one before. */
export function publishedObjects(p: Parser): Published[] {
  let kind: string | undefined;
  return p.list((): Published => {
    kind = p.choose("tables in schema", "table") ?? kind ?? p.fail();
    if (kind !== "table") return { schema: p.accept("current_schema") ? undefined : identifier(p) };
    return {
      table: { ...tableName(p), pos: undefined },
      columns: optionalColumns(p),
      where: p.optional("where", () => p.parenthesized(sourcedExpression)),
    };
  });
}

export function createPublication(p: Parser): AuxiliaryDefinition {
  return {
    kind: "createPublication",
    name: identifier(p),
    allTables: p.accept("for all tables"),
    members: p.optional("for", publishedObjects) ?? [],
    options: withOptions(p),
  };
}

function tagFilter(p: Parser): string[] {
  const variable = identifier(p);
  if (variable !== "tag") throw syntaxError(`unrecognized filter variable "${variable}"`);
  return p.required("in", () => p.tuple(stringLiteral));
}

export function createEventTrigger(p: Parser): AuxiliaryDefinition {
  const head = {
    name: identifier(p),
    event: p.required("on", label),
    tags: p.optional("when", tagFilter),
  };
  const routine = p.choose("execute function", "execute procedure") ? qualifiedName(p) : p.fail();
  p.expect("( )");
  return { kind: "createEventTrigger", ...head, routine };
}
