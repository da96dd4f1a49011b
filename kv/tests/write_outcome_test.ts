// @ts-nocheck: tests need no type annotations
import { assertEquals, assertMatch, assertRejects } from "@std/assert";
import { Random } from "../../_internal/random.ts";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { drawSeeds, IS_SHORT_FORM } from "../../_internal/testing/seeds.ts";
import { serve } from "../../web/server/mod.ts";
import { LogClient, LogStore } from "../../servers/loki/mod.ts";
import { Database, MemoryFileSystem } from "../mod.ts";
import { TestS3 } from "../../servers/s3/_test_client.ts";
import { SearchIndex } from "../../servers/elasticsearch/mod.ts";

/** Starts overlapping writes on a failing disk. Returns what each was told, by its key. */
async function writeWithFailures(db, fileSystem, random) {
  fileSystem.fail = ({ name }) => {
    if (name === "append") return random.chance(0.2) ? "short" : undefined;
    return random.chance(0.03) ? "EIO" : undefined;
  };

  const outcomes = [];
  for (let key = 0; key < 12; key++) {
    const sync = random.chance(0.5);
    const value = new Uint8Array(random.chance(0.2) ? 300_000 : 10);
    outcomes.push(
      db.put(Uint8Array.of(key), value, { sync }).then(
        () => sync ? "durable" : "written",
        (error) => error.isOutcomeUnknown ? "unknown" : "refused",
      ),
    );
    if (random.chance(0.5)) await Promise.resolve();
  }
  return await Promise.all(outcomes);
}

Deno.test("a failed write is absent after a power cut, or its error says otherwise (seeded)", async () => {
  const seen = new Set();
  for (const seed of drawSeeds(60)) {
    const random = new Random(seed);
    const fileSystem = new MemoryFileSystem();
    await using db = await Database.open("/db", { fileSystem, memtableBytes: 700_000 });
    const outcomes = await writeWithFailures(db, fileSystem, random);
    fileSystem.fail = undefined;

    const left = fileSystem.crash((count) => random.below(count));
    await using reopened = await Database.open("/db", { fileSystem: left });
    for (const [key, outcome] of outcomes.entries()) {
      seen.add(outcome);
      if (outcome === "written" || outcome === "unknown") continue;
      const isThere = reopened.hasSync(Uint8Array.of(key));
      assertEquals(isThere, outcome === "durable", `seed ${seed}: key ${key} was ${outcome}`);
    }
  }
  if (IS_SHORT_FORM) assertEquals([...seen].sort(), ["durable", "refused", "unknown", "written"]);
});

Deno.test("a database opens although a log that could not be begun could not be removed", async () => {
  const fileSystem = new MemoryFileSystem();
  const value = new Uint8Array(300_000);
  const db = await Database.open("/db", { fileSystem, memtableBytes: 700_000 });
  const [first] = fileSystem.list("/db").filter((name) => name.endsWith(".log"));

  fileSystem.fail = ({ name, path }) => {
    if (!path.endsWith(".log") || path.endsWith(first)) return undefined;
    return { append: "short", remove: "EIO" }[name];
  };
  const put = (key) => db.put(Uint8Array.of(key), value, { sync: true });
  for (const key of [1, 2]) await put(key);
  await assertRejects(() => put(0));
  fileSystem.fail = undefined;

  await put(3);
  const left = fileSystem.crash((count) => count - 1);
  await db.close();

  await using reopened = await Database.open("/db", { fileSystem: left });
  assertEquals([...reopened.keys()].map(([key]) => key), [1, 2, 3]);
});

const WRITERS = [
  [LogStore, (store) => store.write({ source: "a" }, ["line"]), (store) => store.stats().lines],
  [SearchIndex, (index) => index.put("a", {}), (index) => index.count()],
];

for (const [Store, write, count] of WRITERS) {
  Deno.test(`\`${Store.name}\` says when it cannot take a failed write back`, async () => {
    for (const failing of [["syncLater"], ["syncLater", "truncate"]]) {
      const fileSystem = new MemoryFileSystem();
      await using store = await Store.open("/data", { fileSystem, log() {} });
      fileSystem.fail = ({ name }) => failing.includes(name) ? "ENOSPC" : undefined;
      const error = await assertRejects(() => write(store));
      fileSystem.fail = undefined;

      await using reopened = await Store.open("/data", { fileSystem: fileSystem.crash(() => 1) });
      const expected = failing.includes("truncate") ? [true, 1] : [false, 0];
      assertEquals([error.isOutcomeUnknown, await count(reopened)], expected);
    }
  });
}

Deno.test("S3 does not report a failed sync as a refusal", async () => {
  const fileSystem = new MemoryFileSystem();
  await using s3 = await TestS3.open({ fileSystem }, "/data");
  fileSystem.fail = ({ name }) => name.startsWith("sync") ? "ENOSPC" : undefined;
  assertMatch((await s3.send("PUT /box/a", "text")).text, /InternalError.*may or may not/);
});

ifAllowed.test("`LogClient` says whether a failed write may have reached the store", async () => {
  let respond = () => new Response("ready");
  await using server = serve({ port: 0 }, () => respond());
  await using client = await LogClient.connect(`127.0.0.1:${server.addr.port}`);
  const outcomeOf = async (response) => {
    respond = response;
    const error = await assertRejects(() => client.write({ source: "a" }, ["line"]));
    return [error.code, error.isOutcomeUnknown];
  };

  const status = (status) => () => new Response("", { status });
  assertEquals(await outcomeOf(status(429)), ["rate_limited", false]);
  assertEquals(await outcomeOf(status(504)), ["unavailable", true]);
  assertEquals(await outcomeOf(() => client.close().then(status(200))), ["closed", true]);
  assertEquals(await outcomeOf(status(200)), ["closed", false]);
});
