import { assertEquals, assertThrows } from "@std/assert";
import { parseProto, ProtobufError } from "./mod.ts";

const FIELDS = `
  optional google.protobuf.Timestamp created_at = 1;
  optional google.protobuf.Struct extra = 2;
  optional google.protobuf.Value any = 3;
  optional Event inner = 4;
  map<string, int32> counts = 5;
  oneof choice { string first_name = 6; string last_name = 7; }`;

// A type with extensions is written by the general encoder.
for (const [encoder, more] of [["generated", ""], ["general", "extensions 100;"]]) {
  const load = async (keepCase = false) =>
    (await parseProto(
      `import "google/protobuf/timestamp.proto"; import "google/protobuf/struct.proto";
      message Event { ${FIELDS} ${more} }`,
      { keepCase },
    )).Event;

  Deno.test(`The ${encoder} encoder writes raw JSON in a Struct as its value (Deno)`, async () => {
    const Event = await load();
    const { rawJSON } = JSON as unknown as { rawJSON(text: string): unknown };
    assertEquals(
      Event.encode({ extra: { a: rawJSON("1.5") } }),
      Event.encode({ extra: { a: 1.5 } }),
    );
  });

  Deno.test(`The ${encoder} encoder takes a Date, JSON and both spellings of a field`, async () => {
    const at = "1969-12-31T23:59:59.250Z";
    const extra = { a: 1, fields: { list: [null, "x", { yes: true }] } };
    for (const Event of [await load(), await load(true)]) {
      for (const name of ["createdAt", "created_at"]) {
        const event = { [name]: new Date(at), extra, any: [0] };
        const json = { createdAt: at, extra, any: [0] };
        assertEquals(Event.toJson(event), json);
        const decoded = Event.decode(Event.encode(event));
        assertEquals(Event.toJson(decoded), json);
        assertEquals(Event.encode(decoded), Event.encode(event));
        assertEquals(Event.toText(decoded), Event.toText(event));
      }
    }
  });

  Deno.test(`The ${encoder} encoder refuses what it would write as empty`, async () => {
    const Event = await load();
    for (
      const event of [
        Promise.resolve({}),
        { inner: Promise.resolve({}) },
        { inner: new Map([["a", 1]]) },
        { createdAt: new Date(NaN) },
        { createdAt: { ms: 5 } },
        { extra: { at: new Date() } },
        { counts: new Set(["a"]) },
        { firstName: "a", last_name: "b" },
      ]
    ) assertEquals(assertThrows(() => Event.encode(event), ProtobufError).code, "invalid_value");
  });
}
