import { assertEquals, assertThrows } from "@std/assert";
import { temporaryFolder } from "../../../_internal/testing/folders.ts";
import { ifAllowed } from "../../../_internal/testing/permissions.ts";
import { IS_SOAK } from "../../../_internal/testing/settings.ts";
import { Wire } from "../_test_wire.ts";
import { toBytes } from "../data/values.ts";
import { RedisServer } from "../server.ts";
import { dumpValue } from "./dump.ts";
import { type RdbSink, readRdb, readRdbInParts } from "./file.ts";
import { RdbError } from "./reader.ts";

function contentsOf(read: (sink: RdbSink) => unknown): unknown[] {
  const keys: unknown[] = [];
  read({ key: (db, key, value, expiry) => keys.push([db, key, dumpValue(value), expiry]) });
  return keys;
}

ifAllowed.test("`readRdbInParts()` reads the same wherever a file is split, and finds damage", async () => {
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
  const stride = IS_SOAK ? 1 : 3;
  for (let at = bytes.length - 1; at > 0; at -= stride) {
    assertEquals(inParts(bytes.subarray(0, at), bytes.subarray(at)), expected, `split at ${at}`);
    assertThrows(() => inParts(bytes.subarray(0, at)), RdbError);
  }
  assertThrows(() => inParts(bytes.with(-1, bytes.at(-1)! ^ 1)), RdbError, "wrong checksum");
});

/** The expected values follow the opcodes of Redis' `rdb.h`. */
Deno.test("`readRdb()` reads each kind of record, and skips those of modules and slots", () => {
  const read = (text: string, checksSum = true): unknown[] => {
    const seen: unknown[] = [];
    const note = (...values: unknown[]): void => void seen.push(values);
    const bytes = toBytes(text);
    assertEquals(
      readRdb(bytes, { key: note, field: note, library: note }, checksSum),
      bytes.length,
    );
    return seen;
  };
  const module = `\xf7\x81moduleid\x02\x02\x01\x05\x02\x06\x03four\x04eightbyt\x05\x01s\x00`;
  const records = `\xfa\x01n\x01v\xf5\x03lua${module}\xfe\x03\xfb\x02\x01\xf4\x01\x02\x03` +
    "\xfd\x02\0\0\0\xf8\x07\0\x01a\x011\xfc\x05\0\0\0\0\0\0\0\xf9\x09\0\x01b\x012" +
    "\x01\x05empty\0\0\x01c\x013\xff";
  const expected = [
    ["n", "v"],
    ["lua"],
    [3, "a", "1", 2000, 7, -1],
    [3, "b", "2", 5, -1, 9],
    [3, "c", "3", -1, -1, -1],
  ];
  assertEquals(read(`REDIS0004${records}`), expected);
  assertEquals(read(`REDIS0011${records}${"\0".repeat(8)}`), expected);
  assertEquals(read(`REDIS0014${records}${"\0".repeat(8)}`), expected);
  assertEquals(read(`REDIS0005${records}checksum`, false), expected);
  for (
    const [text, message] of [
      ["REDIS0000\xff", "known version"],
      ["REDIS0015\xff", "known version"],
      ["REDIS0014\x1d\x01k", "unknown value type 29"],
      ["REDIS", "known version"],
      ["REDIS0005\xffchecksum", "wrong checksum"],
      ["REDIS0010\xf6", "preview"],
      ["REDIS0010\xf7\x01\x02\x02\x06", "unknown field of a module"],
      ["REDIS0010\x07\x01k\x81moduleid", "modules are not supported"],
      ["REDIS0010\xfe\x81\xff\0\0\0\0\0\0\0", "length out of range"],
      ["REDIS0010\0\x80\x7f\0\0\0", "string too long"],
      ["REDIS0010\0\xc3\x01\x80\x7f\0\0\0", "string too long"],
      ["REDIS0010\0\xc3\x01\x80\0\x01\0\0", "implausible compression"],
      ["REDIS0010\x02\x01k\x09\x01a", "more elements than bytes"],
    ] as const
  ) assertThrows(() => read(text), RdbError, message);
});
