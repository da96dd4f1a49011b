/** The parts of Parquet that the sample files lack. The bytes follow the format's specification. */
import { assertEquals, assertThrows } from "@std/assert";
import { Buffer } from "node:buffer";
import { testContext } from "../../functions/_test_context.ts";
import { SqlError } from "../../sql_error.ts";
import { ByteReader } from "./bytes.ts";
import { BOOLEAN, BYTE_ARRAY, decoder, FIXED, INT32, INT64, runs } from "./encodings.ts";
import { primitiveOf } from "./logical_types.ts";
import { readSchema, type SchemaNode, typeOfColumn } from "./schema.ts";
import { readStruct, Struct } from "./thrift.ts";

const hex = (text: string) => Buffer.from(text.replaceAll(" ", ""), "hex");
const take = (count: number, next: () => unknown) => Array.from({ length: count }, next).join();

function struct(fields: Record<number, unknown>): Struct {
  const result = new Struct();
  Object.assign(result.fields, fields);
  return result;
}

Deno.test("Parquet's encodings give their values, and refuse what is cut short", () => {
  assertEquals(take(11, runs(hex("06 05  03 88c6fa"), 3)), "5,5,5,0,1,2,3,4,5,6,7");
  assertEquals(take(2, runs(hex("04 ffffffff"), 32)), "4294967295,4294967295");
  assertThrows(() => runs(hex(""), 33), SqlError, "bit width");
  assertThrows(runs(hex("02 01"), 9), SqlError, "cut short");
  // Blocks of 8 values in one part: their number, the first, the least step, its width and the rest.
  const lengths = "08 01 02 04 01 00";
  const cases: [encoding: number, physical: number, bytes: string, values: string][] = [
    [5, INT32, "08 01 01 0e", "7"],
    [5, INT32, "08 01 04 0e 03 02 0d00", "7,6,7,5"],
    [5, INT32, "08 01 02 feffffff0f 02 00", "2147483647,-2147483648"],
    [5, INT64, "10 02 0a 00 02 00 01 01", "0,1,2,3,4,5,6,7,8,10"],
    [6, BYTE_ARRAY, `${lengths} 616263`, "ab,c"],
    [7, BYTE_ARRAY, `08 01 02 00 02 00 ${lengths} 616263`, "ab,ac"],
    [7, FIXED, `08 01 02 00 02 00 ${lengths} 616263`, "ab,ac"],
    [9, INT32, "0102 0001 0000 0000", "1,258"],
    [3, BOOLEAN, "04000000 0401 0200", "true,true,false"],
    [0, BOOLEAN, "05", "true,false,true,false,false,false,false,false"],
  ];
  for (const [encoding, physical, bytes, values] of cases) {
    const next = decoder(hex(bytes), encoding, { physical, width: 4 });
    assertEquals(take(values.split(",").length, next), values, bytes);
    assertThrows(next, SqlError, "cut short", bytes);
  }
  for (const [encoding, physical] of [[5, 6], [6, 1], [7, 2], [9, 6], [3, 1], [4, 0]] as const) {
    const open = () => decoder(hex(lengths), encoding, { physical, width: 0 });
    assertThrows(open, SqlError, `Parquet encoding ${encoding}`);
  }
  for (const bytes of ["00 01 01 00", "07 01 01 00"]) {
    assertThrows(() => decoder(hex(bytes), 5, { physical: INT32, width: 4 }), SqlError, "size");
  }
  assertThrows(() => new ByteReader(hex("00")).skip(-1), SqlError, "cut short");
  assertThrows(() => new ByteReader(hex("80".repeat(11))).count(), SqlError, "too long");
});

Deno.test("Thrift's compact protocol gives every type of field, to a limited depth", () => {
  const read = (bytes: string) => readStruct(new ByteReader(hex(bytes)));
  const all = read(`11 12 13 07 15 03 17 ${"00".repeat(8)} 18 01 61 1a f3 02 0102 06 28 54 00`);
  assertEquals(all.fields.slice(1, 8), [true, false, 7, -2, Buffer.alloc(8), hex("61"), [1, 2]]);
  assertEquals([all.number(20), all.number(4, 9), all.number(6, 9)], [42, 9, 9]);
  assertThrows(() => all.number(4), SqlError, "incomplete");
  assertThrows(() => read("1b 00"), SqlError, "unknown type");
  for (const bytes of ["1c", "19"]) assertThrows(() => read(bytes.repeat(40)), SqlError, "deeply");
});

Deno.test("Parquet's logical and converted types become those of SQL", () => {
  const logical = (id: number, details = {}) => ({ 10: struct({ [id]: struct(details) }) });
  const unit = (id: number) => struct({ [id]: struct({}) });
  const half = logical(15);
  const cases: [physical: number, annotation: object, stored: unknown, expected: string][] = [
    [INT32, { 6: 7 }, 1_500, "time 00:00:01.5"],
    [INT64, { 6: 8 }, 86_400_000_000n, "time 24:00:00"],
    [INT64, { 6: 8 }, 86_400_000_001n, "a time is out of range"],
    [INT64, { 6: 8 }, -1n, "a time is out of range"],
    [INT64, logical(8, { 1: false, 2: unit(1) }), 1n, "timestamp 1970-01-01 00:00:00.001"],
    [INT64, logical(8, { 1: false, 2: unit(3) }), -1n, "timestamp 1969-12-31 23:59:59.999999"],
    [INT32, logical(10, { 2: false }), -1, "int8 4294967295"],
    [INT32, logical(10, { 2: true }), -1, "int4 -1"],
    [INT32, logical(6, { 2: false }), 1, "date 1970-01-02"],
    [INT32, { 6: 5, 7: 2 }, -5, "numeric -0.05"],
    [FIXED, half, hex("00c1"), "float4 -2.5"],
    [FIXED, half, hex("0002"), "float4 3.0517578e-05"],
    [FIXED, half, hex("00fc"), "float4 -Infinity"],
    [FIXED, half, hex("017c"), "float4 NaN"],
    [FIXED, logical(8), hex(""), "a 12-byte Parquet timestamp is not supported"],
    [8, {}, 0, "Parquet type 8 is not supported"],
  ];
  const context = testContext();
  for (const [physical, annotation, stored, expected] of cases) {
    let actual: string;
    try {
      const { type, convert } = primitiveOf(struct({ 1: physical, 2: 2, ...annotation }));
      actual = `${type.name} ${type.format(convert(stored as number, context), context)}`;
    } catch (error) {
      actual = (error as SqlError).message.replace("invalid Parquet file: ", "");
    }
    assertEquals(actual, expected);
  }
});

Deno.test("the older forms of lists and maps in a Parquet schema are understood", () => {
  const [MAP, LIST, REPEATED] = [1, 3, 2];
  const node = (name: string, mode: number, converted?: number, ...children: Struct[][]) => [
    struct({ 1: INT32, 3: mode, 4: Buffer.from(name), 5: children.length, 6: converted }),
    ...children.flat(),
  ];
  const [a, b, many] = [node("a", 1), node("b", 0), node("many", REPEATED)];
  const repeated = (name: string, ...children: Struct[][]) =>
    node(name, REPEATED, undefined, ...children);
  const shapes = ({ shape, children: [first] }: SchemaNode): string =>
    first ? `${shape} ${shapes(first)}` : shape;
  const cases: [Struct[], string][] = [
    [many, "_int4 leaf"],
    [node("x", 1, LIST, many), "_int4 wrapper leaf"],
    [node("x", 1, LIST, repeated("list", a)), "_int4 wrapper wrapper leaf"],
    [node("x", 1, LIST, repeated("list", a, b)), "jsonb wrapper struct leaf"],
    [node("x", 1, LIST, repeated("array", a)), "jsonb wrapper struct leaf"],
    [node("x", 1, LIST, repeated("x_tuple", a)), "jsonb wrapper struct leaf"],
    [node("x", 1, LIST, repeated("list", many)), "jsonb wrapper struct leaf"],
    [node("x", 1, LIST, a), "jsonb struct leaf"],
    [node("x", 1, LIST, many, a), "jsonb struct leaf"],
    [node("x", 1, MAP, repeated("pairs", b, a)), "jsonb map struct leaf"],
    [node("x", 1, MAP, repeated("keys", b)), "jsonb struct struct leaf"],
  ];
  for (const [elements, expected] of cases) {
    const [column] = readSchema(node("root", 0, undefined, elements));
    assertEquals(`${typeOfColumn(column!).name} ${shapes(column!)}`, expected);
  }
  const tower = Array.from({ length: 102 }).reduce<Struct[]>((inner) => repeated("x", inner), a);
  for (const elements of [tower, repeated("x", a).slice(0, 1)]) {
    assertThrows(() => readSchema(elements), SqlError, "incomplete or too deep");
  }
});
