import { assertEquals, assertThrows } from "@std/assert";
import { temporaryFolder } from "../../../_internal/testing/folders.ts";
import { Wire } from "../_test_wire.ts";
import { RedisServer } from "../server.ts";
import { dumpValue } from "./dump.ts";
import { type RdbSink, readRdb, readRdbInParts } from "./file.ts";
import { RdbError } from "./reader.ts";

function contentsOf(read: (sink: RdbSink) => unknown): unknown[] {
  const keys: unknown[] = [];
  read({ key: (db, key, value, expiry) => keys.push([db, key, dumpValue(value), expiry]) });
  return keys;
}

Deno.test("`readRdbInParts()` reads the same wherever a file is split, and finds damage", async () => {
  using folder = temporaryFolder();
  await using server = await RedisServer.start({ port: 0, dir: folder.path });
  using wire = await Wire.to(server);
  const lines = "set s v ex 999,rpush l a b,sadd t a 1,select 2,hset h a 1,zadd z 1.5 a," +
    "xadd x 1-1 a 1,xgroup create x g 0,xreadgroup group g c streams x >,save";
  for (const line of lines.split(",")) await wire.call(...line.split(" "));
  const bytes = Deno.readFileSync(`${folder.path}/dump.rdb`);
  const inParts = (...parts: Uint8Array[]) =>
    contentsOf((sink) => [...readRdbInParts(() => parts.shift(), sink, true)]);
  const expected = contentsOf((sink) => readRdb(bytes, sink));
  assertEquals(expected.length, 6);
  for (let at = 1; at < bytes.length; at++) {
    assertEquals(inParts(bytes.subarray(0, at), bytes.subarray(at)), expected, `split at ${at}`);
    assertThrows(() => inParts(bytes.subarray(0, at)), RdbError);
  }
  assertThrows(() => inParts(bytes.with(-1, bytes.at(-1)! ^ 1)), RdbError, "wrong checksum");
});
