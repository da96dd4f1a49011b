import { SqlError } from "../sql_error.ts";
import type { TypeName } from "./ast.ts";
import {
  dottedNames,
  optionValue,
  type Parser,
  qualifiedName,
  signedNumber,
  toName,
} from "./parser.ts";

/** The standard's names of types, longer phrases before their prefixes. */
const STANDARD_NAMES: Record<string, string> = {
  int: "int4",
  integer: "int4",
  smallint: "int2",
  bigint: "int8",
  real: "float4",
  float: "float8",
  "double precision": "float8",
  decimal: "numeric",
  dec: "numeric",
  numeric: "numeric",
  boolean: "bool",
  varchar: "varchar",
  "character varying": "varchar",
  "char varying": "varchar",
  "nchar varying": "varchar",
  "national character varying": "varchar",
  "national char varying": "varchar",
  "national character": "bpchar",
  "national char": "bpchar",
  character: "bpchar",
  char: "bpchar",
  nchar: "bpchar",
  "bit varying": "varbit",
  bit: "bit",
  timestamp: "timestamp",
  time: "time",
  interval: "interval",
};
const PHRASES = Object.keys(STANDARD_NAMES);
const INTERVAL_FIELDS = ["year", "month", "day", "hour", "minute", "second"];
const INTERVAL_MASKS = [4, 2, 8, 1024, 2048, 4096];
const ALL_INTERVAL_FIELDS = 32767;

export function builtinType(name: string, modifiers: number[] = []): TypeName {
  return { schema: "pg_catalog", name, modifiers, array: false };
}

export function atStandardType(p: Parser): boolean {
  return Object.hasOwn(STANDARD_NAMES, p.keyword()) || p.at("double precision") || p.at("national");
}

export function typeModifiers(p: Parser): number[] {
  return p.at("(") ? p.tuple(signedNumber).map(Number) : [];
}

/** `DAY TO SECOND(3)` and the like, as a mask of fields and a precision. */
export function intervalFields(p: Parser): number[] {
  const first = INTERVAL_FIELDS.indexOf(p.choose(...INTERVAL_FIELDS) ?? "");
  if (first < 0) return [];
  const later = INTERVAL_FIELDS.slice(first + 1, first < 2 ? 2 : undefined);
  const last = p.accept("to") ? INTERVAL_FIELDS.indexOf(p.choose(...later) ?? p.fail()) : first;
  return [INTERVAL_MASKS.slice(first, last + 1).reduce((a, b) => a | b), ...typeModifiers(p)];
}

function floatType(bits = 53): TypeName {
  if (bits >= 1 && bits <= 53) return builtinType(bits <= 24 ? "float4" : "float8");
  throw new SqlError(
    "22023",
    `precision for type float must be ${bits < 1 ? "at least 1 bit" : "less than 54 bits"}`,
  );
}

/** A type without array bounds. Before a literal, `char` and `bit` have no default length. */
export function scalarTypeName(p: Parser, beforeLiteral = false): TypeName {
  const phrase = p.choose(...PHRASES);
  if (phrase === undefined) {
    const name = qualifiedName(p);
    // Types of extensions take words too, as in `geometry(Point, 4326)`. None that the engine has does.
    const modifiers = p.at("(") && !beforeLiteral
      ? p.tuple(optionValue).map(Number)
      : typeModifiers(p);
    return { ...name, modifiers, array: false };
  }
  const name = STANDARD_NAMES[phrase]!;
  const modifiers = typeModifiers(p);
  if (phrase === "float") return floatType(modifiers[0]);
  if (name === "interval") {
    return builtinType(
      name,
      modifiers.length > 0 ? [ALL_INTERVAL_FIELDS, ...modifiers] : intervalFields(p),
    );
  }
  if (
    name.startsWith("time") && p.choose("with time zone", "without time zone") === "with time zone"
  ) return builtinType(`${name}tz`, modifiers);
  if ((name === "bpchar" || name === "bit") && modifiers.length === 0 && !beforeLiteral) {
    modifiers.push(1);
  }
  return builtinType(name, modifiers);
}

export function typeName(p: Parser): TypeName {
  const type: TypeName = { pos: p.pos, ...scalarTypeName(p), array: p.accept("array") };
  for (let dimensions = 1; p.accept("["); dimensions++) {
    if (dimensions > 1) type.dimensions = dimensions;
    if (p.peek().kind === "number") p.next();
    p.expect("]");
    type.array = true;
  }
  return type;
}

/** The type of a parameter or a result, which may be `table.column%TYPE`. */
export function routineType(p: Parser): TypeName {
  if (!p.at(".", 1) || !(p.at("% type", 3) || (p.at(".", 3) && p.at("% type", 5)))) {
    return typeName(p);
  }
  const names = dottedNames(p);
  p.expect("% type");
  return { column: names.pop(), ...toName(names), modifiers: [], array: false };
}
