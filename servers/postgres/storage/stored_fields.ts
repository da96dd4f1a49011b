// A composite value carries the types of its fields. A page has no catalog to find them in, since databases
// and forks share it, so it describes them in JSON.
import { collated, isCollatable, withDefaultOrder } from "../types/collation.ts";
import type { TypeNames } from "../types/identity.ts";
import { type Locale, orderOfLocale } from "../types/locale.ts";
import * as t from "../types/mod.ts";
import { RangeFamily } from "../types/range.ts";
import { stringType } from "../types/text.ts";

/** Earlier OIDs are those of built-in types. */
const FIRST_USER_OID = 16_384;
const MAX_KNOWN_DESCRIPTIONS = 1_000;

type StoredField = [name: string, type: StoredType, typmod: number];

interface StoredType {
  names: TypeNames;
  collation?: { name: string; locale: Locale };
  base?: StoredType;
  baseTypmod?: number | undefined;
  like?: number;
  element?: StoredType;
  labels?: readonly string[];
  fields?: StoredField[];
  range?: { names: [range: TypeNames, multirange: TypeNames]; subtype: StoredType };
}

const descriptions = new WeakMap<readonly t.Field[], string>();
const described = new Map<string, readonly t.Field[]>();

function namesOf({ oid, arrayOid, name, sqlName }: t.Type): TypeNames {
  return { oid, arrayOid, name, sqlName };
}

function builtin(oid: number): t.Type | undefined {
  return t.BUILTIN_TYPES.find((type) => type.oid === oid);
}

function partsOf(type: t.Type): Omit<StoredType, "names"> {
  if (builtin(type.oid)) return {};
  if (type.base) return { base: storedType(type.base), baseTypmod: type.baseTypmod };
  if (type.like) return { like: type.like };
  if (type.element) return { element: storedType(type.element) };
  if (type.labels) return { labels: type.labels };
  if (type.fields) return { fields: type.fields.map(storedField) };
  if (!type.rangeTypes || type.oid < FIRST_USER_OID) return {};

  const { range, multirange } = type.rangeTypes();
  const subtype = storedType(type.subtype!);
  return { range: { names: [namesOf(range), namesOf(multirange)], subtype } };
}

function storedType(type: t.Type): StoredType {
  const { collation } = type;
  return {
    names: namesOf(type),
    ...collation && { collation: { name: collation.name, locale: collation.order.locale } },
    ...partsOf(type),
  };
}

function storedField({ name, type, typmod }: t.Field): StoredField {
  return [name, storedType(type), typmod];
}

function plainType(
  { names, base, baseTypmod, like, element, labels, fields, range }: StoredType,
): t.Type {
  if (like) return { ...builtin(like)!, ...names, category: "U", like };
  if (element) return t.arrayOf(typeOf(element));
  if (labels) return t.enumType(names, labels);
  if (fields) return t.compositeType(names, fields.map(fieldOf));
  if (range) {
    const family = new RangeFamily(range.names, typeOf(range.subtype));
    return names.oid === family.range.oid ? family.range : family.multirange;
  }
  if (!base) return builtin(names.oid) ?? stringType({ ...names, category: "U", length: -1 });

  const type = typeOf(base);
  const { modifier: _, ...methods } = type;
  const domain = { ...methods, ...names, preferred: false, base: type };
  return baseTypmod === undefined ? domain : { ...domain, baseTypmod };
}

function typeOf(stored: StoredType): t.Type {
  const type = plainType(stored);
  if (!stored.collation) return type;
  const { name, locale } = stored.collation;
  return withCollation(type, { name, order: orderOfLocale(locale), explicit: false });
}

function withCollation(type: t.Type, collation: NonNullable<t.Type["collation"]>): t.Type {
  return isCollatable(type) ? collated(type, collation) : withDefaultOrder(type, collation.order);
}

function fieldOf([name, type, typmod]: StoredField): t.Field {
  return { name, type: typeOf(type), typmod };
}

export function describeFields(fields: readonly t.Field[]): string {
  let description = descriptions.get(fields);
  if (description === undefined) {
    description = JSON.stringify(fields.map(storedField));
    descriptions.set(fields, description);
  }
  return description;
}

export function describedFields(description: string): readonly t.Field[] {
  let fields = described.get(description);
  if (fields) return fields;
  if (described.size >= MAX_KNOWN_DESCRIPTIONS) described.clear();
  fields = (JSON.parse(description) as StoredField[]).map(fieldOf);
  described.set(description, fields);
  descriptions.set(fields, description);
  return fields;
}
