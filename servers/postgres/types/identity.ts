import type { HashKey, Type, Value } from "./type.ts";

/** The OIDs and names of a type. */
export type TypeNames = Pick<Type, "oid" | "arrayOid" | "name" | "sqlName">;

/** The catalog entry of a type. */
export type Identity = TypeNames & Pick<Type, "category" | "length">;

export function identity(
  name: string,
  [oid, arrayOid]: [number, number],
  category: string,
  length: number,
  sqlName = name,
): Identity {
  return { oid, arrayOid, name, sqlName, category, length };
}

/** The type beneath any domains. */
export function baseOf(type: Type): Type {
  return type.base === undefined ? type : baseOf(type.base);
}

/** Whether hash keys outlast their transaction. Those by a user's operator class do not. */
export function hasLastingKeys({ withoutClass, element, fields = [] }: Type): boolean {
  if (withoutClass) return false;
  return element ? hasLastingKeys(element) : fields.every(({ type }) => hasLastingKeys(type));
}

export function keyOf(type: Type, value: Value): HashKey {
  return type.hashKey === undefined ? value as HashKey : type.hashKey(value);
}

/** A member's part in the hash key of an array or a row. */
export function memberKey(type: Type, value: Value): string {
  if (value === null) return "-";
  const key = String(keyOf(type, value));
  return `${key.length}:${key}`;
}
