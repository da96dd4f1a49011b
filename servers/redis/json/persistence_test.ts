import { assertEquals, assertThrows } from "@std/assert";
import { ifAllowed } from "../../../_internal/testing/permissions.ts";
import { toBytes, toByteString } from "../data/values.ts";
import { readValue } from "../rdb/read_value.ts";
import { RdbError, RdbReader } from "../rdb/reader.ts";
import { assertInSync, call, replicaOf, startNode } from "../replication/_test_nodes.ts";
import { dumpBytes } from "../rdb/dump.ts";
import { JsonValue } from "../data/json.ts";

const TEXT = '{"b":1.0,"1":[9007199254740993]}';
/** The 64-bit length that says "ReJSON-RL", without its last byte, which is the version of the encoding. */
const MODULE_ID = "\x81\x45\xe2\x52\x38\xdf\x91\x2c";

function read(record: string): string {
  return String(readValue(new RdbReader(toBytes(record)), 7));
}

Deno.test("JSON documents have the RDB encoding of RedisJSON", () => {
  const payload = toByteString(dumpBytes(new JsonValue("[1.0]")));
  assertEquals(payload.slice(0, -10), `\x07${MODULE_ID}\x03\x05\x05[1.0]\x00`);
  assertEquals(read(`${MODULE_ID}\x02\x05\x02{}\x02\x01\x05\x01i\x05\x01p\x00`), "{}");
  const tree = "\x02\x20\x02\x01\x02\x40\x80\x05\x01a\x02\x40\x40\x02\x02\x02\x01\x02\x08\x02\x07";
  assertEquals(read(`${MODULE_ID}\x00${tree}\x00`), '{"a":[null,7]}');
  assertThrows(() => read(`${MODULE_ID}\x03\x05\x01{\x00`), RdbError, "damaged JSON");
  assertThrows(() => read(`${MODULE_ID}\x09\x00`), RdbError, "unknown encoding 9");
});

Deno.test("JSON documents are read from the CBOR of Redis 8.8", () => {
  const readCbor = (cbor: string) =>
    read(`${MODULE_ID}\x04\x05${String.fromCharCode(cbor.length)}${cbor}\x00`);
  assertEquals(
    readCbor("\xa2\x61b\x83\xf6\x39\x03\xe7\xf9\x3c\x00\x611\xf5"),
    '{"b":[null,-1000,1e+0],"1":true}',
  );
  assertEquals(readCbor("\xd8\x4d\x44\xfe\xff\x00\x01"), "[-2,256]");
  assertEquals(readCbor("\xd8\x55\x44\x00\x00\xc0\x3f"), "[1.5e+0]");
  assertThrows(() => readCbor("\x9a\xff\xff\xff\xff"), RdbError, "more elements than bytes");
  assertThrows(() => readCbor("\xa1\x01\x01"), RdbError, "damaged JSON");
});

for (const appendonly of ["no", "yes"]) {
  ifAllowed.test(`JSON documents open without the setting, with appendonly ${appendonly}`, async () => {
    const dir = await Deno.makeTempDir();
    try {
      const parameters = { dir, appendonly, save: appendonly === "no" ? "3600 1" : "" };
      {
        const config = "loadmodule /opt/redis-stack/lib/rejson.so";
        await using first = await startNode(parameters, { config });
        await call(first, "JSON.MSET", "k", "$", TEXT, "emptied", "$", "[1]");
        await call(first, "JSON.DEL", "emptied", "$[0]");
      }
      await using second = await startNode(parameters);
      assertEquals(await call(second, "JSON.MGET", "k", "emptied", "."), [TEXT, "[]"]);
    } finally {
      await Deno.remove(dir, { recursive: true });
    }
  });
}

ifAllowed.test("JSON documents reach replicas without the setting, and other keys by `DUMP`", async () => {
  await using primary = await startNode({}, { json: true });
  await using early = await startNode(replicaOf(primary));
  await assertInSync(primary, early);
  await call(primary, "JSON.SET", "k", "$", TEXT);
  await call(primary, "RESTORE", "twin", "0", String(await call(primary, "DUMP", "k")));
  await call(primary, "JSON.NUMINCRBY", "k", "$.b", "1");
  await using late = await startNode(replicaOf(primary));

  await assertInSync(primary, early, late);
  for (const replica of [early, late]) {
    assertEquals(await call(replica, "JSON.MGET", "k", "twin", ".b"), ["2.0", "1.0"]);
  }
});
