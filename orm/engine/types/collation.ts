/** Collations. One is carried by a variant of a string type that has the same OID and another order. */
import { SqlError, unsupported } from "../sql_error.ts";
import { arrayOf } from "./array.ts";
import { CODE_POINT_ORDER, type Order } from "./locale.ts";
import { bpchar, citext, lowerCase, name, text, trimBlanks, varchar } from "./text.ts";
import type { Type } from "./type.ts";

export function isCollatable(type: Type): boolean {
  return [text, varchar, bpchar, name, citext].some(({ oid }) => oid === (type.base ?? type).oid);
}

/** The type under a collation: that of a column, or with `explicit` that of a COLLATE clause. */
export function collated(type: Type, name: string, order: Order, explicit: boolean): Type {
  if (!isCollatable(type)) {
    if (order === CODE_POINT_ORDER) return type;
    if (type.element && !type.base) return arrayOf(collated(type.element, name, order, explicit));
    throw unsupported(`a collation on type ${type.sqlName}`);
  }
  const { oid } = type.base ?? type;
  const prepare = oid === bpchar.oid ? trimBlanks : oid === citext.oid ? lowerCase : undefined;
  const { compare, fold } = order;
  return {
    ...type,
    compare: prepare ? (a: string, b: string) => compare(prepare(a), prepare(b)) : compare,
    ...fold && { hashKey: (value: string) => fold(prepare?.(value) ?? value) },
    collation: { name, explicit, order },
  };
}

/** Whether strings that differ may be equal under a type's collation. */
export function isLenient({ type }: { type: Type }): boolean {
  return type.collation?.order.fold !== undefined;
}

/** The type of a string that is computed from `inputs` (PostgreSQL 15, section 24.2.1). */
export function deriveCollation(type: Type, inputs: readonly { type: Type }[]): Type {
  if (type.category !== "S" || !inputs.some((input) => input.type.collation)) return type;
  const all = inputs.flatMap((input) => input.type.collation ?? []);
  const named = all.filter(({ name, explicit }) => explicit || name !== "default");
  const chosen = all.find(({ explicit }) => explicit) ?? named[0] ?? all[0]!;
  const rival = named.find(({ name, explicit }) =>
    explicit === chosen.explicit && name !== chosen.name
  );
  if (!rival) {
    return isCollatable(type) ? collated(type, chosen.name, chosen.order, chosen.explicit) : type;
  }
  throw new SqlError(
    "42P21",
    `collation mismatch between ${
      chosen.explicit ? "ex" : "im"
    }plicit collations "${chosen.name}" and "${rival.name}"`,
  );
}
