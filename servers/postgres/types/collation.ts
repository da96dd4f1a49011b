/** Collations. One is carried by a variant of a type that has the same OID and another order. */
import { SqlError, unsupported } from "../sql_error.ts";
import { arrayOf } from "./array.ts";
import { type Casing, UNICODE_CASING } from "./casing.ts";
import { baseOf } from "./identity.ts";
import { compareJsonb, type Jsonb, jsonb } from "./json.ts";
import { isByCodePoint, type Order, orderOfLocale } from "./locale.ts";
import { compareRows, record } from "./row.ts";
import { bpchar, citext, lowerCase, name, text, trimBlanks, varchar } from "./text.ts";
import type { CallContext, SqlRow, Type, TypeCollation } from "./type.ts";

const STRING_OIDS = [text, varchar, bpchar, name, citext].map(({ oid }) => oid);

/** The collation of the type `name`. Any other that has a name of its own prevails over it. */
const OF_NAMES: TypeCollation = {
  name: "C",
  explicit: false,
  order: orderOfLocale({ provider: "libc", locale: "C" }),
};

/** Whether it is a string, or an array of strings. */
export function isCollatable(type: Type): boolean {
  return type.element ? isCollatable(type.element) : STRING_OIDS.includes(baseOf(type).oid);
}

export function collated(type: Type, collation: TypeCollation): Type {
  if (!isCollatable(type)) {
    if (isByCodePoint(collation.order)) return type;
    throw unsupported(`a collation on type ${type.sqlName}`);
  }
  if (type.element) return withElement(type, collated(type.element, collation));

  const { oid } = baseOf(type);
  const prepare = oid === bpchar.oid ? trimBlanks : oid === citext.oid ? lowerCase : undefined;
  const { compare, fold } = collation.order;
  const { hashKey: _, ...rest } = type;
  const hashKey = fold ? (value: string) => fold(prepare?.(value) ?? value) : prepare;
  return {
    ...rest,
    compare: prepare ? (a: string, b: string) => compare(prepare(a), prepare(b)) : compare,
    ...hashKey && { hashKey },
    collation,
  };
}

/** An array, or a domain over one, with a variant of its element type. */
function withElement(type: Type, element: Type): Type {
  const array = arrayOf(element);
  if (!type.base) return array;
  const { compare, hashKey, collation } = array as Required<Type>;
  return { ...type, element, compare, hashKey, collation };
}

/** The variant of a type in which all strings without a collation have `order`, at any depth. */
export function withDefaultOrder(type: Type, order: Order): Type {
  if (type.collation || !type.compare || type.withoutClass || isByCodePoint(order)) return type;
  if (type.element) {
    const element = withDefaultOrder(type.element, order);
    return element === type.element ? type : withElement(type, element);
  }

  const collation = { name: "default", explicit: false, order };
  const { oid } = baseOf(type);
  if (oid === jsonb.oid) {
    const compare = (a: Jsonb, b: Jsonb) => compareJsonb(a, b, order.compare);
    return { ...type, collation, compare };
  }
  if (oid === record.oid || type.fields) {
    const variants = new WeakMap<Type, Type>();
    const ordered = (field: Type) =>
      variants.get(field) ?? variants.set(field, withDefaultOrder(field, order)).get(field)!;
    if (type.fields?.every((field) => ordered(field.type) === field.type)) return type;
    return { ...type, collation, compare: (a: SqlRow, b: SqlRow) => compareRows(a, b, ordered) };
  }
  return oid !== name.oid && isCollatable(type) ? collated(type, collation) : type;
}

/** Whether strings that differ may be equal under a type's collation. */
export function isLenient({ type }: { type: Type }): boolean {
  return type.collation?.order.fold !== undefined;
}

/** Whether a type's collation orders values in another way than the plain type does. */
export function hasOwnOrder({ type }: { type: Type }): boolean {
  return type.collation !== undefined && !isByCodePoint(type.collation.order);
}

function precedence(collation: TypeCollation): number {
  if (collation.explicit) return 3;
  return collation === OF_NAMES ? 1 : collation.name === "default" ? 0 : 2;
}

/** The collations of the inputs that take precedence over all others. */
function strongestCollations(inputs: readonly Type[]): TypeCollation[] {
  const all = inputs.flatMap((type) =>
    type.collation ?? (baseOf(type.element ?? type) === name ? OF_NAMES : [])
  );
  const highest = all.reduce((best, one) => Math.max(best, precedence(one)), 0);
  return all.filter((one) => precedence(one) === highest);
}

/** The collation under which a function is called, unless its arguments have none or disagree. */
export function inputCollation(inputs: readonly Type[]): TypeCollation | undefined {
  const [chosen, ...others] = strongestCollations(inputs);
  return others.every((other) => other.name === chosen!.name) ? chosen : undefined;
}

/** The type of a parameter or a variable in a routine that is called under a collation. */
export function withImplicitCollation(type: Type, collation: TypeCollation | undefined): Type {
  if (!collation || !isCollatable(type) || (type === name && collation === OF_NAMES)) return type;
  return collated(type, collation.explicit ? { ...collation, explicit: false } : collation);
}

/** The letters for a function of strings. */
export function casingOf(site: { args: readonly Type[]; context: CallContext }): Casing {
  return (inputCollation(site.args)?.order ?? site.context.defaultOrder)?.casing ?? UNICODE_CASING;
}

export function bringsCollation({ type }: { type: Type }): boolean {
  return type.collation !== undefined || (type.element ?? type.base ?? type) === name;
}

/** The type of a string, or an array of them, that is computed from `inputs` (PostgreSQL 15, section 24.2.1). */
export function deriveCollation(type: Type, inputs: readonly { type: Type }[]): Type {
  if (!inputs.some(bringsCollation) || !isCollatable(type)) return type;
  const [chosen, ...others] = strongestCollations(inputs.map((input) => input.type));
  if (!chosen || (chosen === OF_NAMES && (type.element ?? type) === name)) return type;

  const rival = others.find((other) => other.name !== chosen.name);
  if (!rival) return type.collation === chosen ? type : collated(type, chosen);
  throw new SqlError(
    "42P21",
    `collation mismatch between ${chosen.explicit ? "ex" : "im"}plicit collations "${
      (chosen.defined ?? chosen).name
    }" and "${(rival.defined ?? rival).name}"`,
  );
}

/** Whether comparing values of a type may fail, since the runtime lacks the order of a string in them. */
export function lacksOrder(type: Type): boolean {
  const parts = [
    type.base,
    type.element,
    type.subtype,
    ...type.fields?.map(({ type }) => type) ?? [],
  ];
  return type.collation?.order.isLacking === true ||
    parts.some((part) => part !== undefined && lacksOrder(part));
}
