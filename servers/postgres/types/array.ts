import { SqlError } from "../sql_error.ts";
import {
  ArrayLiteralParser,
  checkDimensions,
  checkShape,
  formatArrayLiteral,
  mapElements,
  shaped,
} from "./array_literal.ts";
import { binaryForm, invalidBinary, type Reader, type Writer } from "./binary.ts";
import { box } from "./geometry.ts";
import { identity, memberKey } from "./identity.ts";
import { int2, oid } from "./integer.ts";
import { type CallContext, SqlArray, type Type, type Value } from "./type.ts";

/** The order of a type, extended so that NULL is last and equal to itself. */
export function compareMembers(type: Type, a: Value, b: Value): number {
  if (type.compare === undefined) {
    throw new SqlError("42883", `could not identify an equality operator for type ${type.sqlName}`);
  }
  return a === null || b === null ? Number(a === null) - Number(b === null) : type.compare(a, b);
}

function compareLists(type: Type, a: readonly Value[], b: readonly Value[]): number {
  for (let at = 0; at < a.length && at < b.length; at++) {
    const order = compareMembers(type, a[at]!, b[at]!);
    if (order !== 0) return order;
  }
  return a.length - b.length;
}

function shapeOf({ lengths, lowerBounds }: SqlArray): number[] {
  return [lengths.length, ...lengths, ...lowerBounds];
}

function read(element: Type, reader: Reader, context: CallContext): SqlArray {
  const dimensions = reader.int(4);
  if (dimensions < 0) throw invalidBinary(`invalid number of dimensions: ${dimensions}`);
  checkDimensions(dimensions);
  if (reader.int(4) >>> 1 !== 0) throw invalidBinary("invalid array flags");
  checkMemberType(reader.int(4), element, "array element type");
  const lengths: number[] = [];
  const lowerBounds: number[] = [];
  while (lengths.length < dimensions) {
    lengths.push(reader.int(4));
    lowerBounds.push(reader.int(4));
  }
  const values: Value[] = [];
  for (let left = checkShape(lengths); left > 0; left--) {
    values.push(reader.value(element, context));
  }
  return shaped(values, lengths, lowerBounds);
}

/** Checks an OID in binary data. Only those of built-in types are the same in every database. */
export function checkMemberType(found: number, type: Type, what: string): void {
  if (found === type.oid || found >= 10000 || type.oid >= 10000) return;
  throw new SqlError(
    "42804",
    `binary data has ${what} ${found} instead of expected ${type.oid} (${type.sqlName})`,
  );
}

function write(element: Type, writer: Writer, array: SqlArray, context: CallContext): void {
  writer.int(4, array.lengths.length).int(4, Number(array.values.includes(null))).int(
    4,
    element.oid,
  );
  array.lengths.forEach((length, at) => writer.int(4, length).int(4, array.lowerBounds[at]!));
  for (const value of array.values) writer.value(element, value, context);
}

function createArrayType(element: Type): Type<SqlArray> {
  const { modifier, compare, extension, collation } = element;
  const delimiter = element.oid === box.oid ? ";" : ",";
  return {
    ...identity(`_${element.name}`, [element.arrayOid, 0], "A", -1, `${element.sqlName}[]`),
    element,
    parse: (input, context, typmod) =>
      mapElements(
        new ArrayLiteralParser(input, delimiter, context).parse(),
        (text) => element.parse(text as string, context, typmod),
      ),
    format: (array, context) =>
      formatArrayLiteral(mapElements(array, (value) => element.format(value, context)), delimiter),
    ...binaryForm(read.bind(null, element), write.bind(null, element)),
    hashKey: (array) =>
      `${shapeOf(array)};${array.values.map((value) => memberKey(element, value)).join("")}`,
    ...extension && { extension },
    ...collation && { collation },
    ...compare && {
      compare: (a, b) =>
        compareLists(element, a.values, b.values) || compareLists(oid, shapeOf(a), shapeOf(b)),
    },
    ...modifier && {
      modifier: {
        encode: modifier.encode,
        format: (typmod) => `${modifier.format(typmod)}[]`,
        apply: (array, typmod, explicit) =>
          mapElements(array, (value) => modifier.apply(value, typmod, explicit)),
      },
    },
  };
}

const arrayTypes = new WeakMap<Type, Type<SqlArray>>();

/** The type of arrays of `element`. */
export function arrayOf(element: Type): Type<SqlArray> {
  if (!arrayTypes.has(element)) arrayTypes.set(element, createArrayType(element));
  return arrayTypes.get(element)!;
}

function vectorOf(element: Type, oids: [number, number]): Type<SqlArray> {
  return {
    ...arrayOf(element),
    ...identity(`${element.name}vector`, oids, "A", -1),
    parse(input, context) {
      const values = input.match(/\S+/g)?.map((text) => element.parse(text, context)) ?? [];
      return new SqlArray(values, [values.length], [0]);
    },
    format: (vector) => vector.values.join(" "),
  };
}

export const int2vector: Type<SqlArray> = vectorOf(int2, [22, 1006]);
export const oidvector: Type<SqlArray> = vectorOf(oid, [30, 1013]);
