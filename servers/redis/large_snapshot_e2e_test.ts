// Needs Deno: it starts Deno with a small heap.
import { assertEquals } from "@std/assert";
import { heapFlags, STD_FLAGS } from "../../_internal/testing/deno.ts";
import { temporaryFolder } from "../../_internal/testing/folders.ts";
import { ifAllowed } from "../../_internal/testing/permissions.ts";

/** Fills a list up to 60 MB, prints its length, and saves it. */
const PROGRAM = `
  import { RedisServer } from "${import.meta.resolve("./mod.ts")}";
  import { RedisClient } from "${import.meta.resolve("../../cache/redis_client/mod.ts")}";
  const server = await RedisServer.start({ port: 0, dir: Deno.args[0], log() {} });
  const redis = await RedisClient.connect(server.url, { commandTimeoutMs: 300_000 });
  let length = await redis.llen("k");
  const loaded = length;
  while (length < 60_000) {
    const items = Array.from({ length: 100 }, (_, at) => String(length + at).padStart(1_000));
    length = await redis.rpush("k", ...items);
  }
  console.log(loaded + " " + length);
  await redis.destroy();
  await server.close({ save: true });`;

ifAllowed.test("a server loads its own snapshot, although one key takes almost half of the heap", async () => {
  using folder = temporaryFolder();
  const args = ["eval", ...STD_FLAGS, ...heapFlags(128), PROGRAM, folder.path];
  for (const expected of ["0 60000", "60000 60000"]) {
    const { stdout, stderr } = await new Deno.Command(Deno.execPath(), { args }).output();
    const decoder = new TextDecoder();
    assertEquals(decoder.decode(stdout).trim(), expected, decoder.decode(stderr));
  }
});
