// OIDs whose text form is the name of an object (PostgreSQL 15, section 8.19).
import { identity } from "./identity.ts";
import { oid } from "./integer.ts";
import type { Type } from "./type.ts";

function alias(name: string, oids: [number, number]): Type<number> {
  return {
    ...oid,
    ...identity(name, oids, "N", 4),
    preferred: false,
    parse(text, context) {
      if (text === "-") return 0;
      if (!/^\d+$/.test(text) && context.objectNames) return context.objectNames.parse(name, text);
      const value = oid.parse(text, context);
      return context.currentOid?.(name, value) ?? value;
    },
    format(value, context) {
      // A dash would be the name of an operator.
      if (value === 0) return name.startsWith("regoper") ? "0" : "-";
      return context.objectNames?.format(name, value) ?? String(value);
    },
  };
}

export const regclass = alias("regclass", [2205, 2210]);
export const regtype = alias("regtype", [2206, 2211]);
export const regproc = alias("regproc", [24, 1008]);
export const regprocedure = alias("regprocedure", [2202, 2207]);
export const regcollation = alias("regcollation", [4191, 4192]);
export const regoper = alias("regoper", [2203, 2208]);
export const regoperator = alias("regoperator", [2204, 2209]);
export const regnamespace = alias("regnamespace", [4089, 4090]);
export const regrole = alias("regrole", [4096, 4097]);
