import { assertEquals, assertGreater, assertThrows } from "@std/assert";
import { decodeHex, encodeHex } from "@std/encoding";
import { randomIntegers } from "../../_internal/testing/random.ts";
import { generalDecoder, generalEncoder } from "./_codec.ts";
import { attachUnknown, createReader } from "./_reader.ts";
import { ProtobufWriter } from "../../_internal/bytes/protobuf_writer.ts";
import { drawSeeds, IS_SHORT_FORM } from "../../_internal/testing/seeds.ts";
import { IS_SOAK } from "../../_internal/testing/settings.ts";
import {
  type MessageType,
  parseProto,
  ProtobufError,
  type ProtoMessage,
  unknownFields,
} from "./mod.ts";

const hex = (text: string) => decodeHex(text.replaceAll(" ", ""));

const { All, Old, Holder, Node, Closed, Must, Grouped, Wide, Strings } = await parseProto(`
  syntax = "proto2";
  enum Color { RED = 0; BLUE = 2; }
  message All {
    optional int32 i32 = 1; optional int64 i64 = 2; optional uint32 u32 = 3; optional uint64 u64 = 4;
    optional sint32 s32 = 5; optional sint64 s64 = 6; optional fixed32 f32 = 7; optional fixed64 f64 = 8;
    optional sfixed32 sf32 = 9; optional sfixed64 sf64 = 10; optional float f = 11; optional double d = 12;
    optional bool b = 13; optional string s = 14; optional bytes by = 15; optional Color e = 16;
    repeated int32 packed = 17 [packed = true]; repeated int32 expanded = 18;
    map<int64, string> map = 19;
    oneof kind { string text = 20; Node node = 21; int32 number = 22; }
  }
  message Old { optional int32 i32 = 1; }
  message Holder { optional All all = 1; }
  message Node { optional Node next = 1; optional int32 value = 2; repeated int32 list = 3; }
  message Closed { optional Color one = 1; repeated Color many = 2 [packed = true]; map<string, Color> map = 3; }
  message Must { required int32 id = 1; optional Must inner = 2; }
  message Grouped { optional group Part = 1 { optional int32 a = 2; } }
  message Wide { optional int32 last = 536870911; }
  message Strings { optional string constructor = 1; map<string, int32> map = 2; }
`);

function roundTrip(type: MessageType, message: object, bytes: string): void {
  assertEquals(encodeHex(type.encode(message)), bytes.replaceAll(" ", ""));
  assertEquals(type.decode(hex(bytes)), { ...type.create(), ...message });
}

Deno.test("MessageType.encode() and decode() agree with the wire format for every scalar", () => {
  const cases: [object, string][] = [
    [{ i32: 150 }, "08 9601"],
    [{ i32: -1 }, "08 ffffffffffffffffff01"],
    [{ i64: -(2n ** 63n) }, "10 80808080808080808001"],
    [{ u32: 4_294_967_295 }, "18 ffffffff0f"],
    [{ u64: 2n ** 64n - 1n }, "20 ffffffffffffffffff01"],
    [{ s32: -2_147_483_648 }, "28 ffffffff0f"],
    [{ s64: -(2n ** 63n) }, "30 ffffffffffffffffff01"],
    [{ s64: 5n }, "30 0a"],
    [{ f32: 4_294_967_295 }, "3d ffffffff"],
    [{ f64: 1n }, "41 0100000000000000"],
    [{ sf32: -2 }, "4d feffffff"],
    [{ sf64: -2n }, "51 feffffffffffffff"],
    [{ f: 1.5 }, "5d 0000c03f"],
    [{ d: -0 }, "61 0000000000000080"],
    [{ b: true }, "68 01"],
    [{ s: "Grüße 🙂" }, "72 0c 4772c3bcc39f6520f09f9982"],
    [{ by: new Uint8Array([0, 255]) }, "7a 02 00ff"],
    [{ e: 2 }, "8001 02"],
    [{ packed: [1, 300, -1] }, "8a01 0d 01 ac02 ffffffffffffffffff01"],
    [{ expanded: [1, 2] }, "9001 01 9001 02"],
    [{ map: { "-5": "x" } }, "9a01 0e 08 fbffffffffffffffff01 12 01 78"],
    [{ node: { list: [], value: 7 } }, "aa01 02 10 07"],
  ];
  for (const [message, bytes] of cases) roundTrip(All, message, bytes);
});

Deno.test("MessageType.decode() takes lists packed and unpacked, whatever the file says", () => {
  assertEquals(All.decode(hex("8801 01 8a01 02 02 03 8801 04")).packed, [1, 2, 3, 4]);
  assertEquals(All.decode(hex("9201 02 01 02 9001 03")).expanded, [1, 2, 3]);
});

Deno.test("MessageType.decode() lets the last field of a oneof win and merges messages that come twice", () => {
  const last = All.decode(hex("a201 01 61 b001 05"));
  assertEquals([last.text, last.number, All.whichOneof(last, "kind")], [undefined, 5, "number"]);
  const merged = All.decode(hex("aa01 04 10 07 18 01 aa01 02 18 02"));
  assertEquals(merged.node, { value: 7, list: [1, 2] });
});

Deno.test("MessageType.encode() refuses two fields of one oneof", () => {
  assertThrows(() => All.encode({ text: "a", number: 1 }), ProtobufError, "'text' and 'number'");
});

Deno.test("unknown fields are kept in order and written again", () => {
  const bytes = hex("08 05 10 07 a201 01 61 4b 08 01 4c 5d 01020304");
  const message = Old.decode(bytes);
  assertEquals(message.i32, 5);
  assertEquals(unknownFields(message).map((field) => [field.number, field.wireType]), [
    [2, 0],
    [20, 2],
    [9, 3],
    [11, 5],
  ]);
  assertEquals(Old.encode({ ...message }), bytes);
  assertEquals(Old.encode(Old.decode(bytes, { unknownFields: false })), hex("08 05"));
});

Deno.test("a closed enum keeps numbers without a name as unknown fields", () => {
  const bytes = hex("08 07 12 02 02 09 1a 05 0a 01 61 10 08");
  const message = Closed.decode(bytes);
  assertEquals([message.one, message.many, message.map], [undefined, [2], {}]);
  assertEquals(encodeHex(Closed.encode(message)), "120102" + "0807" + "1009" + "1a050a01611008");
});

Deno.test("a required field that is missing is an error both ways, also deep inside", () => {
  assertThrows(() => Must.encode({}), ProtobufError, "The required field Must.id is missing");
  const error = assertThrows(() => Must.decode(hex("08 01 12 00")), ProtobufError);
  assertEquals(error.code, "missing_required");
});

Deno.test("groups are read and written, and one that does not end is an error", () => {
  roundTrip(Grouped, { part: { a: 5 } }, "0b 10 05 0c");
  for (const bytes of ["0b 10 05", "0b 10 05 14", "0c"]) {
    assertThrows(() => Grouped.decode(hex(bytes)), ProtobufError);
  }
});

Deno.test("the largest field number works", () => roundTrip(Wide, { last: 1 }, "f8ffffff0f 01"));

Deno.test("names that every object has are ordinary fields and keys", () => {
  assertEquals(Strings.encode({}), new Uint8Array());
  roundTrip(Strings, { constructor: "x" }, "0a 01 78");
  const map = JSON.parse('{ "__proto__": 1, "toString": 2 }');
  const back = Strings.decode(Strings.encode({ map })).map;
  assertEquals(Object.entries(back), [["__proto__", 1], ["toString", 2]]);
  assertEquals(Object.getPrototypeOf(back), Object.prototype);
});

Deno.test("MessageType.decode() answers malformed bytes with a ProtobufError that says why", () => {
  const cases: [string, string][] = [
    ["08", "truncated"],
    ["72 05 61", "truncated"],
    ["72 ffffffffffffffffff01", "truncated"],
    ["72 ffffffff07", "truncated"],
    ["3d 0102", "truncated"],
    ["08 ffffffffffffffffffff01", "invalid_wire"],
    ["00 01", "invalid_wire"],
    ["0e", "invalid_wire"],
    ["88808080808000 01", "invalid_wire"],
    ["8a01 02 01", "truncated"],
    ["8a01 01 80", "truncated"],
  ];
  for (const [bytes, code] of cases) {
    assertEquals(assertThrows(() => All.decode(hex(bytes)), ProtobufError, "", bytes).code, code);
  }
});

Deno.test("MessageType.decode() limits how deep messages and unknown groups nest", () => {
  let nested = new Uint8Array();
  for (let i = 0; i < 100; i++) {
    nested = Node.encode({ next: Node.decode(nested, { maxDepth: 200 }) });
  }
  assertEquals(Node.decode(nested).next.next.value, undefined);
  assertEquals(
    assertThrows(() => Node.decode(nested, { maxDepth: 99 }), ProtobufError).code,
    "too_deep",
  );
  const groups = new Uint8Array(1_000_000).fill(0x23);
  assertEquals(assertThrows(() => Node.decode(groups), ProtobufError).code, "too_deep");
});

Deno.test("MessageType.encode() refuses a message that contains itself", () => {
  const loop: Record<string, unknown> = {};
  loop.next = loop;
  assertEquals(assertThrows(() => Node.encode(loop), ProtobufError).code, "too_deep");
});

Deno.test("MessageType.encode() names the field that a value does not fit", () => {
  const cases: [object, string][] = [
    [
      { i32: 2 ** 31 },
      "All.i32: it needs an integer from -2147483648 to 2147483647, not 2147483648",
    ],
    [{ i32: "5" }, 'All.i32: it needs an integer from -2147483648 to 2147483647, not "5"'],
    [{ i32: 1.5 }, "not 1.5"],
    [{ u32: -1 }, "All.u32: it needs an integer from 0 to 4294967295, not -1"],
    [{ u64: -1n }, "All.u64: it needs a bigint of 64 bits without a sign, not -1n"],
    [{ i64: 2n ** 63n }, "All.i64"],
    [{ i64: 2 ** 60 }, "All.i64"],
    [{ f: 1e300 }, "All.f: it needs a number that fits in 32 bits"],
    [{ s: 5 }, "All.s: it needs a string, not 5"],
    [{ by: "x" }, "All.by: it needs a Uint8Array"],
    [{ b: 1 }, "All.b: it needs true or false, not 1"],
    [{ e: "GREEN" }, 'All.e: it needs a number or a name of Color, not "GREEN"'],
    [{ packed: 5 }, "All.packed: it needs an array, not 5"],
    [{ map: [] }, "All.map: it needs an object or a Map, not an array"],
    [{ map: { x: "y" } }, "All.Map"],
    [{ node: 5 }, "All.node: it needs an object for Node, not 5"],
  ];
  for (const [message, text] of cases) {
    const error = assertThrows(() => All.encode(message), ProtobufError, "", text);
    assertEquals(
      [error.code, error.message.includes(text)],
      ["invalid_value", true],
      error.message,
    );
  }
  assertThrows(() => All.encode("text" as never), ProtobufError, "needs an object");
  assertThrows(() => All.decode("text" as never), ProtobufError, "needs a Uint8Array");
});

Deno.test("MessageType.encode() takes 64-bit integers as number and text, enums by name, and a Map", () => {
  assertEquals(All.encode({ i64: 5 }), All.encode({ i64: 5n }));
  assertEquals(All.encode({ i64: "-5" }), All.encode({ i64: -5n }));
  assertEquals(All.encode({ e: "BLUE" }), All.encode({ e: 2 }));
  assertEquals(All.encode({ map: new Map([[1n, "a"]]) }), All.encode({ map: { 1: "a" } }));
  assertEquals(All.encode({ s: null, i32: undefined, extra: 5 }), new Uint8Array());
});

Deno.test("long strings and nested lengths of every size come back", () => {
  for (const size of [23, 24, 39, 40, 127, 128, 16_383, 16_384, 2_100_000]) {
    const s = "aé".repeat(size).slice(0, size);
    assertEquals(Holder.decode(Holder.encode({ all: { s } })).all.s, s);
  }
});

Deno.test("an encoder that runs inside another one does not disturb it", () => {
  const message = {
    i32: 1,
    get s() {
      return String(Old.encode({ i32: 300 }).length);
    },
  };
  assertEquals(encodeHex(All.encode(message)), "0801" + "720133");
});

function decodeRandomBytes(seed: number): void {
  const random = randomIntegers(seed);
  let decoded = 0;
  for (let run = 0; run < 2_000; run++) {
    const bytes = Uint8Array.from({ length: random(40) }, () => random(256));
    let message;
    try {
      message = All.decode(bytes);
    } catch (error) {
      if (error instanceof ProtobufError) continue;
      throw new Error(`seed ${seed}, run ${run}: ${encodeHex(bytes)}`, { cause: error });
    }
    const again = All.decode(All.encode(message));
    assertEquals(again, message, `seed ${seed}, run ${run}: ${encodeHex(bytes)}`);
    if (bytes.length > 0) decoded++;
  }
  if (IS_SHORT_FORM) assertGreater(decoded, 0);
}

Deno.test("random messages come back equal, and random bytes give a ProtobufError or a message (seeded)", () => {
  for (const seed of drawSeeds([17])) decodeRandomBytes(seed);
});

async function compareWithGeneralCodec(seed: number): Promise<void> {
  const { Every } = await parseProto(`
    syntax = "proto3";
    message Every {
      int32 a = 1; sint64 b = 2; fixed32 c = 3; double d = 4; bool e = 5; string f = 6; bytes g = 7;
      Kind h = 8; Every i = 9; repeated sint32 j = 10; repeated string k = 11; repeated Every l = 12;
      map<string, int32> m = 13; map<bool, Every> n = 14; optional float o = 15;
      oneof p { uint64 q = 16; Every r = 17; string s = 18; }
      repeated Kind t = 19 [packed = false];
    }
    enum Kind { NONE = 0; SOME = 1; }
  `) as { Every: MessageType };
  const general = { encode: generalEncoder(Every), decode: generalDecoder(Every) };
  const random = randomIntegers(seed);
  const list = <T>(make: () => T) => Array.from({ length: random(4) }, make);
  const build = (depth: number): ProtoMessage => {
    const text = () => "aé🙂".repeat(random(8));
    const inner = () => depth > 0 ? build(depth - 1) : {};
    const message: ProtoMessage = {
      a: random(9) - 4,
      b: BigInt(random(1_000)) - 500n,
      c: random(3),
      d: random(4) / 2,
      e: random(2) === 1,
      f: text(),
      g: Uint8Array.from(list(() => random(256))),
      h: random(3),
      j: list(() => random(1_000) - 500),
      k: list(text),
      l: list(inner),
      m: Object.fromEntries(list(() => [text(), random(100)])),
      n: Object.fromEntries(list(() => [String(random(2) === 1), inner()])),
      t: list(() => random(3)),
    };
    if (random(2)) message.i = inner();
    if (random(2)) message.o = random(3);
    const member = ["q", "r", "s", "none"][random(4)]!;
    if (member !== "none") {
      message[member] = member === "q" ? 5n : member === "r" ? inner() : text();
    }
    return message;
  };
  for (let run = 0; run < (IS_SOAK ? 300 : 80); run++) {
    const message = build(3);
    const bytes = Every.encode(message);
    const writer = new ProtobufWriter();
    writer.depth = 100;
    general.encode(writer, message);
    assertEquals(
      encodeHex(writer.view()),
      encodeHex(bytes),
      `seed ${seed}, run ${run}`,
    );
    // Some bytes are changed, so that unknown fields and errors are compared too.
    if (run % 2) { for (let i = 0; i < 3; i++) bytes[random(bytes.length)] = random(256); }
    assertEquals(
      outcome(() => Every.decode(bytes)),
      outcome(() => {
        const reader = createReader(bytes, 100);
        const result = general.decode(reader, 0);
        attachUnknown(reader);
        return result;
      }),
      `seed ${seed}, run ${run}`,
    );
  }
}

Deno.test("generated code and the general encoder and decoder agree (seeded)", async () => {
  for (const seed of drawSeeds([5])) await compareWithGeneralCodec(seed);
});

function outcome(run: () => unknown): unknown {
  try {
    return run();
  } catch (error) {
    return (error as Error).message;
  }
}
