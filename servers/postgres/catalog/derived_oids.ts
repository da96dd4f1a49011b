// The OIDs of the functions and operators that PostgreSQL gives none, such as those of extensions.
import { hashBytes64 } from "../functions/hash.ts";
import { encodeUtf8 } from "../types/binary.ts";
import { BASE_VERSION, LATEST_VERSION } from "../versions.ts";
import { lazy } from "./lazy.ts";
import { recorded, type RecordedTables } from "./recorded.ts";
import { systemTypes } from "./builtin_types.ts";

/**
 * Derived OIDs are far above those of users' objects, and end where those of defaults and labels
 * begin.
 */
const FIRST_DERIVED_OID = 2 ** 29;
/**
 * Before format 10 they began here, which clients that read an OID as an `int4` cannot hold.
 */
export const FIRST_FORMER_OID = 2 ** 31;

function formerOid(text: string): number {
  return FIRST_FORMER_OID + Number(BigInt.asUintN(31, hashBytes64(encodeUtf8(text), 0n)));
}

/** It keeps the order, which the bounds of partitions rely on. */
function narrowed(former: number): number {
  return FIRST_DERIVED_OID + ((former - FIRST_FORMER_OID) >> 2);
}

/** Such objects are not stored. Their OIDs derive from their names, and so never change. */
export function oidOfName(text: string): number {
  return narrowed(formerOid(text));
}

export function isDerivedOid(oid: number): boolean {
  return oid >= FIRST_DERIVED_OID && oid < 2 * FIRST_DERIVED_OID;
}

function inputTypes({ types, argmodes }: RecordedTables["functions"]): number[] {
  return types.filter((_, i) => argmodes?.[i] !== "o" && argmodes?.[i] !== "t");
}

const replacements = lazy(() => {
  const oids = new Map<number, number>();
  const add = (oid: number, name: string, types: number[]) => {
    const names = types.map((type) => systemTypes().byOid.get(type)?.sqlName);
    oids.set(formerOid(`${name}(${names})`), oid);
  };
  for (const version of [BASE_VERSION, LATEST_VERSION]) {
    for (const row of recorded("functions", version)) {
      add(row.oid, row.name, inputTypes(row));
      // The functions that read and write types had the OID of their name alone.
      if (/(?:in|out|recv|send)$/.test(row.name)) oids.set(formerOid(row.name), row.oid);
    }
    for (const { oid, name, left, right } of recorded("operators", version)) {
      add(oid, name, left ? [left, right] : [right]);
    }
  }
  return oids;
});

/**
 * The present OID for a stored value of an OID alias type. Folders may hold former OIDs, also of
 * PostgreSQL's own functions and operators, which the first releases derived too.
 */
export function currentOid(type: string, oid: number): number {
  if (oid < FIRST_FORMER_OID || !/^reg(?:proc|oper)/.test(type)) return oid;
  return replacements().get(oid) ?? narrowed(oid);
}
