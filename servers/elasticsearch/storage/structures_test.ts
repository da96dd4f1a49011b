// @ts-nocheck: tests need no type annotations
/** The structures of a segment, each written and read back by itself. */
import { assertEquals, assertThrows } from "@std/assert";
import { ByteWriter } from "../../../_internal/bytes/byte_writer.ts";
import { SearchError } from "../errors.ts";
import { IntList, pack, packedEnd, unpack } from "./packing.ts";
import { countBits, END, makeBits } from "./bits.ts";
import { Cache, Shelf } from "./cache.ts";
import { Column, ColumnWriter } from "./column.ts";
import { compareTerms, Dictionary, DictionaryWriter, sortTerms } from "./dictionary.ts";
import { pickMerge } from "./merge.ts";
import { decodeNorm, encodeNorm } from "./norms.ts";
import { MemoryFile, PagedReader, PagedWriter } from "./paged_file.ts";
import { PostingsCursor, PostingsWriter } from "./postings.ts";

const upTo = (count: number) => [...Array(count).keys()];

function fileOf<Result>(write: (file: PagedWriter) => Result) {
  const memory = new MemoryFile(), writer = new PagedWriter(memory), result = write(writer);
  writer.finish();
  const file = new PagedReader("test", memory, new Cache(2 ** 24));
  return { file, memory, result, [Symbol.dispose]: () => file.close() };
}

Deno.test("unpack() gives any part of what pack() wrote, at every width", () => {
  for (const width of upTo(32)) {
    const values = Int32Array.from(upTo(11), (i) => Math.floor((2 ** width - 1) / (1 + i % 4 * i)));
    const out = new ByteWriter(), read = new Int32Array(11).fill(-1);
    pack(out, values, 11);
    assertEquals(
      [out.length, packedEnd(out.bytes, 0, 11)],
      Array(2).fill(1 + Math.ceil(11 * width / 8)),
    );
    for (const first of [0, 3]) {
      unpack(out.bytes, 0, first, 11 - first, read);
      assertEquals(read.subarray(0, 11 - first), values.subarray(first), `width ${width}`);
    }
  }
});

Deno.test("PostingsCursor gives documents, places and the best score of each block, in any order of blocks", () => {
  const frequencyOf = (i: number) => i === 200 ? 9 : 1 + i % 3;
  const placesOf = (i: number) =>
    upTo(frequencyOf(i)).flatMap((n) => [i + 2 * n, 5 * i + n, 5 * i + 2 * n]);
  using written = fileOf(({ out }) => {
    const postings = new PostingsWriter();
    for (const i of upTo(300)) {
      postings.documents.push(3 * i);
      postings.frequencies.push(frequencyOf(i));
      for (const part of placesOf(i)) postings.places.push(part);
    }
    const norms = Uint8Array.from(upTo(900), (doc) => doc < 384 ? 2 : 1);
    const positionsBytes = postings.write(out, 3, norms);
    return {
      documents: 300,
      offset: 0,
      postingsBytes: out.length - positionsBytes,
      positionsBytes,
    };
  });
  const { file, result: entry } = written,
    open = (once = false) => new PostingsCursor(file, entry, once);
  const passing = open(true);
  assertEquals([passing.advance(1), passing.readPositions(), file.cache.sizeBytes], [3, 2, 0]);
  const cursor = open();
  for (const i of [0, 1, 20, 127, 128, 200, 299]) {
    const places = new IntList();
    assertEquals([cursor.advance(Math.max(0, 3 * i - 2)), cursor.frequency()], [
      3 * i,
      frequencyOf(i),
    ]);
    cursor.readPlaces(places, 3);
    assertEquals([...places.view()], placesOf(i));
  }
  assertEquals([cursor.advance(898), open().advance(766)], [END, 768]);
  const scorer = { score: (frequency: number, norm: number) => frequency / norm };
  const blocks = [0, 382, 765, 766, 898, 765, 381].map((
    target,
  ) => [cursor.shallow(target), cursor.blockMax(scorer)]);
  assertEquals(blocks, [[381, 1.5], [765, 9], [765, 9], [897, 3], [END, 0], [765, 9], [381, 1.5]]);
  assertEquals(cursor.max(scorer), 9);
  const growths = [900, 900, 20_000].map((size) => {
    const bits = makeBits(size), before = file.cache.sizeBytes;
    open().addTo(bits);
    assertEquals(countBits(bits), 300);
    return file.cache.sizeBytes > before;
  });
  assertEquals(growths, [true, false, false]);
});

Deno.test("Dictionary orders terms by code point, and finds each across its blocks", () => {
  const odd = ["\ud7ff", "\ue000", "\uffff", "😀", "😁"];
  const terms = [...upTo(130).map((i) => `t${1000 + 2 * i}`), ...odd];
  assertEquals(sortTerms(terms.toReversed()), terms);
  for (const [i, a] of odd.entries()) {
    assertEquals(
      odd.map((b) => Math.sign(compareTerms(a, b))),
      odd.map((_, j) => Math.sign(i - j)),
    );
  }
  using written = fileOf((file) => {
    const writer = new DictionaryWriter(file);
    for (const [i, term] of terms.entries()) writer.add(term, i, 2, 3);
    return writer.finish();
  });
  const dictionary = new Dictionary(written.file, written.result, terms.length),
    ordinals = upTo(terms.length);
  assertEquals(ordinals.map((i) => dictionary.term(i)), terms);
  assertEquals(terms.map((term) => dictionary.find(term)), ordinals);
  assertEquals(
    ["", "t1001", "t1127", "😂"].map((it) => [dictionary.seek(it), dictionary.find(it)]),
    [[0, -1], [1, -1], [64, -1], [135, -1]],
  );
  assertEquals(dictionary.entry(2), {
    documents: 2,
    offset: 10,
    postingsBytes: 2,
    positionsBytes: 3,
  });
});

Deno.test("Column keeps the values and the bounds of each block, and packs small integers", () => {
  const write = (size: number, values: [doc: number, value: number][]) =>
    fileOf((file) => {
      const writer = new ColumnWriter(file, size);
      for (const pair of values) writer.add(...pair);
      return writer.finish();
    });
  using sparse = write(8200, [[1, 2], [1, 4], [4095, 3], [8192, 1], [8199, 4]]);
  const column = new Column(sparse.file, sparse.result, 8200), counts = new Int32Array(5);
  assertEquals([0, 1, 4096, 8199].map((doc) => [column.seek(doc), column.first(doc, -1)]), [
    [0, -1],
    [2, 2],
    [0, -1],
    [1, 4],
  ]);
  const overlaps = [[0, 0, 1], [0, 0, 2], [0, 4, 9], [0, 5, 9], [1, -Infinity, Infinity], [
    2,
    1,
    1,
  ]] as const;
  assertEquals(overlaps.map((it) => column.overlaps(...it)), [
    false,
    true,
    true,
    false,
    false,
    true,
  ]);
  column.count(Int32Array.of(0, 1, 4095, 4096, 8199), counts);
  assertEquals([...counts], [0, 0, 1, 1, 2]);
  const blockBytes = (...values: [number, number][]) => {
    using written = write(2, values);
    const column = new Column(written.file, written.result, 2);
    assertEquals([...column.block(0).values], values.map(([, value]) => value));
    assertEquals(column.seek(1), values.filter(([doc]) => doc === 1).length);
    return written.result[0];
  };
  const sizes = [
    blockBytes([0, -7], [1, -6]),
    blockBytes([0, 1], [0, 2]),
    blockBytes([0, 0], [1, 2 ** 31]),
    blockBytes([0, 0], [1, 0.5]),
  ];
  assertEquals(sizes, [3, 5, 17, 17]);
});

Deno.test("PagedReader reads across pages, reads a page once in a row, and names damage", () => {
  const bytes = Uint8Array.from(upTo(40_000), (i) => i % 251);
  using written = fileOf(({ out }) => out.append(bytes));
  const { file, memory } = written, read = memory.read.bind(memory);
  let reads = 0;
  memory.read = (...args) => ++reads && read(...args);
  const kept = file.read(4090, 10);
  const counts = [[4092, 4092], [0, 8184], [8180, 5], [0, 4], [0, 40_000], [0, 4], [39_999, 1]].map(
    ([at, length]) => {
      assertEquals(file.peek(at, length).join(), bytes.subarray(at, at + length).join());
      return reads;
    },
  );
  assertEquals([counts, kept], [[1, 1, 2, 3, 4, 5, 6], bytes.slice(4090, 4100)]);
  for (const at of [-1, 40_000]) assertThrows(() => file.peek(at, 1), SearchError, "cut short");
  memory.contents.bytes[5000] ^= 1;
  assertThrows(() => [...file.verify()], SearchError, "page at byte 4096");
  memory.contents.length = 100;
  assertThrows(() => file.peek(0, 1), SearchError, "cut short");
});

Deno.test("Cache evicts the oldest entries that were not used, down to nine tenths", () => {
  const cache = new Cache(4000), shelf = new Shelf(cache);
  for (const key of upTo(4)) shelf.set(key, key, 840);
  assertEquals([shelf.get(0), cache.sizeBytes], [0, 4000]);
  shelf.set(4, 4, 840);
  assertEquals(upTo(5).flatMap((key) => shelf.get(key) ?? []), [0, 3, 4]);
  shelf.clear();
  assertEquals(cache.sizeBytes, 0);
});

// The values are those of Lucene's SmallFloat.intToByte4().
Deno.test("encodeNorm() is exact up to 40, and keeps four bits beyond", () => {
  const lengths = [0, 31, 32, 40, 41, 57, 1000, 2 ** 31 - 1];
  assertEquals(lengths.map(encodeNorm), [0, 31, 32, 40, 40, 48, 87, 255]);
  assertEquals([31, 40, 48, 87].map(decodeNorm), [31, 40, 56, 984]);
});

Deno.test("pickMerge() takes the smallest eight of like size, or else a large segment with many deletions", () => {
  const pick = (sizes: number[], busy: number[] = [], deleted = 0) => {
    const segments = sizes.map((size, id) => ({
      id,
      segment: { roots: 10, file: { sizeBytes: size * 16_384 } },
      documents: 10 - deleted,
      deletedRoots: deleted,
    }));
    return pickMerge(segments, new Set(busy.map((id) => segments[id].segment)))?.map(({ id }) => id)
      .join("");
  };
  const ones = (count: number) => Array(count).fill(1);
  assertEquals([pick(ones(7)), pick(ones(9)), pick([2, ...ones(8)])], [
    undefined,
    "01234567",
    "12345678",
  ]);
  assertEquals([pick([3.5, ...ones(7)]), pick([4, ...ones(7)]), pick(ones(9), [0])], [
    "01234567",
    undefined,
    "12345678",
  ]);
  assertEquals(pick(Array(8).fill(8192)), undefined);
  assertEquals([pick([2], [], 3), pick([1, 2], [], 4), pick([2], [0], 4)], [
    undefined,
    "1",
    undefined,
  ]);
});
