import { SqlError } from "../sql_error.ts";
import type { Type } from "./type.ts";

function invalidSyntax(type: string, input: string): SqlError {
  return new SqlError("22P02", `invalid input syntax for type ${type}: "${input}"`);
}

export const bool: Type<boolean> = {
  oid: 16,
  arrayOid: 1000,
  name: "bool",
  sqlName: "boolean",
  category: "B",
  preferred: true,
  length: 1,
  parse(input) {
    if (/^\s*(t|tr|tru|true|y|ye|yes|on|1)\s*$/i.test(input)) return true;
    if (/^\s*(f|fa|fal|fals|false|n|no|of|off|0)\s*$/i.test(input)) return false;
    throw invalidSyntax("boolean", input);
  },
  format: (value) => value ? "t" : "f",
  compare: (a, b) => Number(a) - Number(b),
};

export const int4: Type<number> = {
  oid: 23,
  arrayOid: 1007,
  name: "int4",
  sqlName: "integer",
  category: "N",
  length: 4,
  parse(input) {
    if (!/^\s*[+-]?\d+\s*$/.test(input)) throw invalidSyntax("integer", input);
    const value = Number(input);
    if ((value | 0) === value) return value | 0;
    throw new SqlError("22003", `value "${input}" is out of range for type integer`);
  },
  format: (value) => String(value),
  compare: (a, b) => a - b,
};

export const text: Type<string> = {
  oid: 25,
  arrayOid: 1009,
  name: "text",
  sqlName: "text",
  category: "S",
  preferred: true,
  length: -1,
  parse: (input) => input,
  format: (value) => value,
  compare: (a, b) => a < b ? -1 : a > b ? 1 : 0,
};
