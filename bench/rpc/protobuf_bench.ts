/**
 * Protocol Buffers against protobufjs and protobuf-es, all from the same `.proto` text at run time. Each gets the message in the form
 * that it wants, made beforehand. The small results of protobufjs share a buffer, so ours may too.
 */
import { create, createFileRegistry, fromBinary, toBinary } from "npm:@bufbuild/protobuf@2.13.0";
import { FileDescriptorSetSchema } from "npm:@bufbuild/protobuf@2.13.0/wkt";
import protobufjs from "npm:protobufjs@8.8.1";
import { parseProto, wellKnownTypes } from "../../rpc/protobuf/mod.ts";
import { bench, takeTurns } from "./_turns.ts";

const TEXT = `
syntax = "proto3";
package bench;
message Point { int32 x = 1; string label = 2; bool visible = 3; }
message Line { uint32 id = 1; string title = 2; double price = 3; }
message Order {
  string customer = 1;
  uint32 number = 2;
  repeated sint32 quantities = 3;
  repeated Line lines = 4;
  map<string, uint32> counts = 5;
  Point at = 6;
  bytes token = 7;
  optional float discount = 8;
}
message Numbers { repeated uint32 values = 1; repeated double samples = 2; }
`;

const order = {
  customer: "Ada Lovelace",
  number: 42_000,
  quantities: [1, -2, 300, 40_000],
  lines: Array.from({ length: 10 }, (_, i) => ({ id: i, title: `Article ${i}`, price: i * 1.25 })),
  counts: { red: 1, green: 22, blue: 333 },
  at: { x: 5, label: "Home", visible: true },
  token: new Uint8Array(32).fill(7),
  discount: 0.5,
};
const MESSAGES: Record<string, [type: string, message: Record<string, unknown>]> = {
  "three fields": ["Point", { x: 5, label: "hello", visible: true }],
  "an order": ["Order", order],
  "2,000 numbers": ["Numbers", {
    values: Array.from({ length: 1_000 }, (_, i) => i * 77),
    samples: Array.from({ length: 1_000 }, (_, i) => i / 7),
  }],
};

const ours = await parseProto(TEXT);
const root = protobufjs.parse(TEXT).root;
const descriptors = wellKnownTypes().message("google.protobuf.FileDescriptorSet");
const registry = createFileRegistry(
  fromBinary(FileDescriptorSetSchema, descriptors.encode({ file: [ours.Point.file.proto] })),
);

const SHARED = { shared: true };

for (const [name, [typeName, message]] of Object.entries(MESSAGES)) {
  const type = ours[typeName];
  const bytes: Uint8Array = type.encode(message);
  const js = root.lookupType(`bench.${typeName}`);
  const jsMessage = js.fromObject(message);
  const es = registry.getMessage(`bench.${typeName}`)!;
  const esMessage = create(es, message);
  if (js.encode(jsMessage).finish().length !== bytes.length) throw new Error(`${name} differs`);
  if (toBinary(es, esMessage).length !== bytes.length) throw new Error(`${name} differs`);
  const write = `Protocol Buffers: write ${name}`;
  const read = `Protocol Buffers: read ${name}`;
  bench({
    name: "groundwork",
    group: write,
    baseline: true,
    fn: () => void type.encode(message, SHARED),
  });
  bench({ name: "protobufjs", group: write, fn: () => void js.encode(jsMessage).finish() });
  bench({ name: "protobuf-es", group: write, fn: () => void toBinary(es, esMessage) });
  bench({
    name: "groundwork",
    group: read,
    baseline: true,
    fn: () => void type.decode(bytes),
  });
  bench({ name: "protobufjs", group: read, fn: () => void js.decode(bytes) });
  bench({ name: "protobuf-es", group: read, fn: () => void fromBinary(es, bytes) });
}

await takeTurns({ rounds: 400, sliceMs: 0.5 });
