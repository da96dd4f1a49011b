import { assertEquals } from "@std/assert";
import { hashKeys, prefetch } from "./_prefetch.ts";
import { Dict, hashOfBytes } from "./data/dict.ts";
import { toBytes } from "./data/values.ts";

const PIPELINE = toBytes(
  "*3\r\n$3\r\nSET\r\n$6\r\nkey:17\r\n$4\r\n*1\r\n\r\n*1\r\n$4\r\nPING\r\n" +
    "*2\r\n$3\r\nGET\r\n$6\r\nabsent\r\n*2\r\n$3\r\nGET\r\n$9\r\nkey:29999\r\n",
);

function keyspace(size: number): Dict<string> {
  const dict = new Dict<string>(true);
  for (let i = 0; i < size; i++) dict.add(`key:${i}`, "");
  return dict;
}

Deno.test("a prefetch finds the positions of a pipeline's keys, in one table and in segments", () => {
  for (const [size, positions] of [[5_000, [17, -1, -1]], [30_000, [17, -1, 29_999]]] as const) {
    const hashes = new Int32Array(8);
    const count = hashKeys(PIPELINE, PIPELINE.length, hashes);
    keyspace(size).prefetch(hashes, count);
    assertEquals([...hashes.subarray(0, count)], [...positions]);
  }
});

Deno.test("a prefetch takes whole keys only, wherever a read starts and ends", () => {
  const known = ["key:17", "absent", "key:29999"].map((key) =>
    hashOfBytes(toBytes(key), 0, key.length)
  );
  const dict = keyspace(5_000);
  const hashes = new Int32Array(2);
  for (let from = 0; from < PIPELINE.length; from++) {
    const bytes = PIPELINE.subarray(from);
    for (let end = 0; end <= bytes.length; end++) {
      const found = [...hashes.subarray(0, hashKeys(bytes, end, hashes))];
      assertEquals(found.filter((hash) => !known.includes(hash)), [], `from ${from}, ${end} bytes`);
      prefetch(dict, bytes, end);
    }
  }
  assertEquals([dict.size, dict.find("key:17")], [5_000, 17]);
});
