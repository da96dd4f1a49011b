import { assert, assertEquals } from "@std/assert";
import { MemoryFileSystem } from "../../_internal/disk/memory_file_system.ts";
import { Random } from "../../_internal/random.ts";
import { drawSeeds } from "../../_internal/testing/seeds.ts";
import type { Cursor } from "../reads/cursor.ts";
import { type Compression, LARGE_VALUE_BYTES, TableBuilder } from "./table_builder.ts";
import { TableReader } from "./table_reader.ts";

/** Writes a table, and returns its bytes and a cursor at its first entry. */
function build(
  compression: Compression,
  fill: (builder: TableBuilder) => void,
): { bytes: Uint8Array; cursor: Cursor } {
  const files = new MemoryFileSystem();
  const builder = new TableBuilder(files.create("/table"), compression);
  fill(builder);
  builder.finish();

  const cursor = new TableReader(files.open("/table"), "table", 0, undefined).cursor(false);
  cursor.first();
  return { bytes: files.contents("/table"), cursor };
}

function drawTable(random: Random, compression: Compression): Cursor {
  return build(compression, (builder) => {
    for (let key = 0; key < 12; key++) {
      const length = random.pick([0, 100, LARGE_VALUE_BYTES - 1, LARGE_VALUE_BYTES, 70_000]);
      const phrase = Uint8Array.from({ length: random.pick([7, length]) }, () => random.below(256));
      const value = new Uint8Array(length).map((_, at) => phrase[at % phrase.length]!);
      builder.add(Uint8Array.of(key), 0, 1, 1, true, value, 0, length);
    }
  }).cursor;
}

Deno.test("`TableBuilder` writes the same table with the origins of values as without (seeded)", () => {
  for (const seed of drawSeeds(15)) {
    const random = new Random(seed);
    const cursor = drawTable(random, random.pick(["none", "snappy"]));
    const compression = random.pick<Compression>(["none", "snappy"]);

    const [plain, reused] = [false, true].map((hasOrigins) =>
      build(compression, (builder) => {
        const changes = new Random(seed);
        for (cursor.first(); cursor.valid; cursor.next()) {
          const { key, keyLength, value, valueStart, valueLength } = cursor;
          const origin = hasOrigins ? cursor.origin : undefined;
          const sequence = changes.pick([1, 1, 1, 2]);
          const live = changes.chance(0.8);
          const length = live ? valueLength : 0;
          builder.add(key, 0, keyLength, sequence, live, value, valueStart, length, origin);
        }
      }).bytes
    );
    assertEquals(reused, plain, `seed ${seed}`);
  }
});

Deno.test("`TableBuilder` does not compress a large value again, whatever comes before it", () => {
  const value = new Uint8Array(LARGE_VALUE_BYTES);
  const write = (builder: TableBuilder, origin?: Cursor["origin"]) => {
    builder.add(Uint8Array.of(1), 0, 1, 1, true, value, 0, 10);
    builder.add(Uint8Array.of(2), 0, 1, 1, true, value, 0, value.length, origin);
  };
  const { cursor } = build("snappy", write);
  cursor.next();
  assert(cursor.origin !== undefined);

  // Only a copy of the stored bytes can have this mark.
  const mark = "copied";
  new TextEncoder().encodeInto(mark, cursor.origin.stored);
  const { bytes } = build("snappy", (builder) => write(builder, cursor.origin));
  assert(new TextDecoder("latin1").decode(bytes).includes(mark));
});
