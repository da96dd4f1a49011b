// @ts-nocheck: tests need no type annotations
/** A namespace's scans decode entries where they lie. */
import { assertEquals, assertThrows } from "@std/assert";
import { Random } from "../../_internal/random.ts";
import { drawSeeds } from "../../_internal/testing/seeds.ts";
import { compareBytes } from "../_bytes.ts";
import { codecs, Database, EncodingError, MemoryFileSystem } from "../mod.ts";

const PIECES = ["", "a", "b", "ab", "\0", "\x7f", "é", "😀", "\ufffd", "\ufeff", "x".repeat(23)];

const text = (random) =>
  Array.from({ length: random.pick([1, 2, 4]) }, () => random.pick(PIECES)).join("");
const bytes = (random) => new TextEncoder().encode(text(random).repeat(random.pick([1, 1, 100])));
const number = (random) => random.pick([0, -1.5, 7, 1e300, Infinity]);
const DRAW = {
  bytes,
  utf8: text,
  hex: (random) => codecs.hex.decode(bytes(random)),
  json: (random) => random.pick([null, text(random), { list: [text(random), 1] }]),
  structured: (random) => new Map([[text(random), bytes(random)]]),
  number,
  bigint: (random) => random.pick([0n, -1n, 255n, 2n ** 70n]),
  tuple: (random) => [text(random), number(random), [bytes(random), null]],
};

/** Destroys the bytes that it is given. */
const GREEDY = {
  name: "greedy",
  encode: codecs.utf8.encode,
  decode(given) {
    const result = codecs.utf8.decode(given);
    given.fill(0);
    return result;
  },
};

function open(options) {
  return Database.open("/db", { fileSystem: new MemoryFileSystem(), ...options });
}

/** Overwrites every byte that a caller has received. */
function spoil(value) {
  if (value instanceof Uint8Array) value.fill(0);
  else if (Array.isArray(value) || value instanceof Map) value.forEach(spoil);
}

Deno.test("A namespace's scans list what a sorted map holds, and hand out only copies (seeded)", async () => {
  assertEquals(Object.keys(DRAW), Object.keys(codecs));

  for (const seed of drawSeeds(60)) {
    const random = new Random(seed);
    const pickCodec = (names) => random.pick([GREEDY, ...names.map((name) => codecs[name])]);
    const keyEncoding = pickCodec(["bytes", "utf8", "utf8", "hex", "number", "bigint", "tuple"]);
    const valueEncoding = pickCodec(Object.keys(codecs));
    const draw = ({ name }) => (DRAW[name] ?? text)(random);
    const order = (a, b) => compareBytes(keyEncoding.encode(a), keyEncoding.encode(b));

    await using db = await open({ ttl: random.chance(0.3), pooledReads: random.chance(0.7) });
    await db.namespace("z").put(Uint8Array.of(1), Uint8Array.of(1));
    const space = db.namespace("n", { keyEncoding, valueEncoding });
    let model = [];
    for (let step = 0; step < 60; step++) {
      const entry = [draw(keyEncoding), draw(valueEncoding)];
      model = model.filter(([key]) => order(key, entry[0]) !== 0);
      if (random.chance(0.2)) await space.delete(entry[0]);
      else {
        await space.put(...entry);
        model.push(entry);
      }
      if (random.chance(0.03)) await db.compactRange();
    }
    model.sort(([a], [b]) => order(a, b));

    for (let scan = 0; scan < 8; scan++) {
      const [gte, lt] = [0, 1].map(() => random.chance(0.5) ? draw(keyEncoding) : undefined);
      const options = { gte, lt, reverse: random.chance(0.3), limit: random.pick([3, 100]) };
      const inRange = model.filter(([key]) =>
        (gte === undefined || order(key, gte) >= 0) && (lt === undefined || order(key, lt) < 0)
      );
      const expected = (options.reverse ? inRange.reverse() : inRange).slice(0, options.limit);

      const found = ["iterator", "keys", "values"].map((method) => [...space[method](options)]);
      const columns = [0, 1].map((column) => expected.map((entry) => entry[column]));
      assertEquals(found, [expected, ...columns], `seed ${seed}`);
      spoil(found);
    }
  }
});

Deno.test("A namespace's scan refuses bytes that are not UTF-8, and only those", async () => {
  await using db = await open();
  const raw = db.namespace("n", { keyEncoding: "utf8" });
  await raw.put("a", codecs.utf8.encode("\ufffd"));
  await raw.put("b", Uint8Array.of(0xff));
  await db.compactRange();

  using values = db.namespace("n", { keyEncoding: "utf8", valueEncoding: "utf8" }).values();
  assertEquals(values.nextSync(), "\ufffd");
  assertThrows(() => values.nextSync(), EncodingError, "not UTF-8");
});

Deno.test("A namespace keeps the limit that its target puts on a scan", async () => {
  await using db = await open();
  const space = db.namespace("n", { keyEncoding: "utf8", valueEncoding: "number" });
  await db.write([space.putOperation("a", 1), space.putOperation("b", 2)]);

  const target = { iterator: (options) => db.iterator({ ...options, limit: 1 }) };
  assertEquals([...space.within(target).iterator()], [["a", 1]]);
});
