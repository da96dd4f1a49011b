/** Types that stand in signatures but not in tables. */
import { SqlError } from "../sql_error.ts";
import { raise } from "./errors.ts";
import { identity } from "./identity.ts";
import { compareText, stringType } from "./text.ts";
import type { Type } from "./type.ts";

function pseudo(name: string, oid: number, length = 4, sqlName = name): Type {
  return {
    ...identity(name, [oid, 0], "P", length, sqlName),
    parse: () => raise(new SqlError("0A000", `cannot accept a value of type ${name}`)),
    format: () => raise(new SqlError("0A000", `cannot display a value of type ${name}`)),
  };
}

export const unknown: Type<string> = {
  ...stringType(identity("unknown", [705, 0], "X", -2)),
  compare: compareText,
};
export const voidType: Type<string> = stringType(identity("void", [2278, 0], "P", 4), () => "");
export const cstring: Type<string> = stringType(identity("cstring", [2275, 1263], "P", -2));
export const trigger: Type = pseudo("trigger", 2279);
export const eventTrigger: Type = pseudo("event_trigger", 3838);
export const fdwHandler: Type = pseudo("fdw_handler", 3115);
export const any: Type = pseudo("any", 2276, 4, '"any"');
export const anyelement: Type = pseudo("anyelement", 2283);
export const anyarray: Type = pseudo("anyarray", 2277, -1);
export const anynonarray: Type = pseudo("anynonarray", 2776);
export const anyenum: Type = pseudo("anyenum", 3500);
export const anycompatible: Type = pseudo("anycompatible", 5077);
export const anycompatiblearray: Type = pseudo("anycompatiblearray", 5078, -1);
export const anycompatiblenonarray: Type = pseudo("anycompatiblenonarray", 5079);
export const anyrange: Type = pseudo("anyrange", 3831, -1);
export const anymultirange: Type = pseudo("anymultirange", 4537, -1);
export const anycompatiblerange: Type = pseudo("anycompatiblerange", 5080, -1);
export const anycompatiblemultirange: Type = pseudo("anycompatiblemultirange", 4538, -1);
