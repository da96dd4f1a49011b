// @ts-nocheck: tests need no type annotations
/** Stored snapshots in the formats of Redis 7.4 and later, which a field's deadline requires. */
import { assertEquals } from "@std/assert";
import { temporaryFolder } from "../../../_internal/testing/folders.ts";
import { ifAllowed } from "../../../_internal/testing/permissions.ts";
import {
  checkFixtures,
  newFixture,
  packFolder,
  recordFixtures,
  saveFixture,
  unpackFixture,
} from "../../../_internal/testing/store/fixtures.ts";
import { Wire } from "../_test_wire.ts";
import { RedisServer } from "../mod.ts";
import { MAX_VERSION } from "../rdb/file.ts";

const FIXTURES = {
  folder: new URL("../testdata/folders/later_rdb/", import.meta.url),
  format: MAX_VERSION,
};
const DEADLINE_SECONDS = Date.UTC(2200, 0, 1) / 1_000;

/** Starts a server, returns its replies to some commands, and saves. */
async function run(dir, version, ...lines) {
  await using server = await RedisServer.start({ port: 0, dir, version, log() {} });
  using wire = await Wire.to(server);
  const replies = [];
  for (const line of lines) replies.push(await wire.call(...line.split(" ")));
  assertEquals(await wire.call("SAVE"), "OK");
  return replies;
}

recordFixtures("later snapshots", async () => {
  for (const version of ["7.4", "8.6", "8.8"]) {
    using folder = temporaryFolder();
    await run(
      folder.path,
      version,
      "HSET h a 1 b 2",
      `HEXPIREAT h ${DEADLINE_SECONDS} FIELDS 1 a`,
      "XADD s 1-1 c 3",
    );

    const header = new TextDecoder().decode(
      Deno.readFileSync(`${folder.path}/dump.rdb`).slice(5, 9),
    );
    saveFixture(newFixture({ ...FIXTURES, format: Number(header) }), packFolder(folder.path), {
      version,
    });
  }
});

ifAllowed.test("a stored snapshot of format 12 to 14 has all its values and deadlines", () =>
  checkFixtures(FIXTURES, async (fixture) => {
    using folder = temporaryFolder();
    const { version } = unpackFixture(fixture, folder.path);
    await run(folder.path, version, "HSET h c 3");

    const reads = ["DBSIZE", "HGETALL h", "HEXPIRETIME h FIELDS 2 a b", "XRANGE s - +"];
    assertEquals(await run(folder.path, version, ...reads), [
      2,
      ["a", "1", "b", "2", "c", "3"],
      [DEADLINE_SECONDS, -1],
      [["1-1", ["c", "3"]]],
    ]);
  }));
