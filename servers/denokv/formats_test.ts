/** Addresses, the text of a status, backup files, and the folder of a cluster. */
import { assertEquals, assertRejects, assertThrows } from "@std/assert";
import * as fs from "node:fs";
import { temporaryFolder } from "../../_internal/testing/folders.ts";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { crc32c } from "../../_internal/bytes/crc32c.ts";
import { parseAddresses } from "./_addresses.ts";
import { readBackup, type Saved, writeBackup } from "./_backup.ts";
import { readDenoFile, writeDenoFile } from "./_deno_file.ts";
import { statusText } from "./_status_text.ts";
import { ShardedClient, ShardedCluster, ShardedError, ShardedNode } from "./mod.ts";
import { bytes } from "./store/_test_lists.ts";

async function* pagesOf<Item>(...pages: Item[][]): AsyncGenerator<Item[]> {
  yield* pages;
}

Deno.test("parseAddresses() takes URLs and host names, and shows no password", () => {
  assertEquals(parseAddresses(["a, b:80", "http://[::1]:7/"]), {
    addresses: ["a:4512", "b:80", "[::1]:7"],
    isSecure: false,
  });
  assertEquals(parseAddresses("https://a,b"), { addresses: ["a:4512", "b:4512"], isSecure: true });
  assertThrows(
    () => parseAddresses("http://me:secret@a"),
    ShardedError,
    '"http://a" is not an address',
  );
});

Deno.test("statusText() shows stores, regions and rules as tables", () => {
  const store = { region: "", zone: "", full: false, replicas: 2, leaders: 1, sizeBytes: 512 };
  const region = { end: bytes(""), voters: [1, 2], learners: [], sizeBytes: 0, move: undefined };
  const text = statusText({
    scheduler: 2,
    schedulerVoters: [1, 2],
    stores: [
      { ...store, id: 1, address: "a:1", state: "silent", full: true },
      { ...store, id: 2, address: "b:2", state: "up", region: "eu", zone: "z" },
    ],
    regions: [
      { ...region, id: 2, start: bytes("k".repeat(40)), leader: 0 },
      { ...region, id: 3, start: bytes("m".repeat(41)), leader: 2, learners: [3], move: "split" },
    ],
    rules: [
      { prefix: bytes(""), replicas: 3 },
      {
        prefix: bytes("p"),
        replicas: 1,
        regions: ["eu", "us"],
        leaderRegion: "eu",
        leaderZone: "z",
      },
    ],
  });
  assertEquals(text.split("\n").map((line) => line.trim().replaceAll(/  +/g, "|")), [
    "STORE|ADDRESS|PLACE|STATE|REPLICAS|LEADERS|SIZE",
    "1|a:1|-|silent, disk full|2|1|512 B",
    "2|b:2|eu/z|up|2|1|512 B|scheduler",
    "",
    "REGION|FIRST KEY|LEADER|STORES|SIZE|MOVE",
    `2|"${"k".repeat(40)}"|-|1 2|0 B`,
    `3|"${"m".repeat(40)}…"|2|1 2 (3)|0 B|split`,
    "",
    "RULE|REPLICAS|IN|LEADERS",
    '""|3|any|any',
    '"p"|1|eu,us|eu/z',
  ]);
});

ifAllowed.test("readBackup() says what is wrong with a file", async () => {
  using folder = temporaryFolder();
  const path = `${folder.path}/backup`;
  const pages = [..."ab"].map((
    key,
  ): Saved[] => [{ key: bytes(key), value: bytes("v"), expiresAt: 9 }]);
  await writeBackup(path, pagesOf(...pages));
  assertEquals(await Array.fromAsync(readBackup(path)), pages);
  // 26 bytes name the format, and each of the first two blocks has 16.
  const whole = fs.readFileSync(path);
  const later = Uint8Array.from(whole).fill(2, 34, 35);
  new DataView(later.buffer).setUint32(30, crc32c(later.subarray(34, 42)), true);
  const cases: [Iterable<number>, reason: string][] = [
    [whole.with(0, 0), "it is not a backup of a sharded store"],
    [whole.subarray(0, 40), "it is cut off"],
    [whole.subarray(0, 58), "it is cut off"],
    [whole.with(29, 2), "it is damaged"],
    [[...whole.subarray(0, 26), ...whole.subarray(42)], "it is damaged"],
    [later, "it was made by a later version"],
  ];
  for (const [content, reason] of cases) {
    fs.writeFileSync(path, Uint8Array.from(content));
    await assertRejects(() => Array.fromAsync(readBackup(path)), ShardedError, reason);
  }
});

ifAllowed.test("readDenoFile() ends a page after 1,000 entries or a mebibyte", async () => {
  if (!await import("node:sqlite").catch(() => false)) return;
  using folder = temporaryFolder();
  for (
    const [count, valueBytes, sizes] of [[1_001, 1, [1_000, 1]], [4, 2 ** 19, [2, 2]]] as const
  ) {
    const path = `${folder.path}/${count}`;
    const entries = Array.from({ length: count }, (_, at) => (
      { key: bytes(`=k${at}`), value: new Uint8Array(valueBytes), version: 1, expiresAt: 0 }
    ));
    await writeDenoFile(path, bytes("="), pagesOf(entries));
    const pages = await Array.fromAsync(readDenoFile(path, bytes("=")));
    assertEquals(pages.map(({ length }) => length), [...sizes]);
  }
});

ifAllowed.test("ShardedCluster finds its members' places again, and refuses what it cannot do", async () => {
  using folder = temporaryFolder();
  const file = `${folder.path}/members.json`;
  const start = () =>
    ShardedCluster.start({ path: folder.path, stores: 1, settings: { tickMs: 20 } });
  const places = () =>
    JSON.parse(fs.readFileSync(file, "utf8")).members.map(({ place }: { place: object }) => place);
  {
    await using cluster = await start();
    await cluster.add({ region: "eu", zone: "z" });
    await assertRejects(() => cluster.stop(9), ShardedError, "There is no store 9");
  }
  fs.writeFileSync(file, "{");
  await (await start()).close();
  assertEquals(
    new Set(places().map(JSON.stringify)),
    new Set(["{}", '{"region":"eu","zone":"z"}']),
  );
  fs.writeFileSync(file, '{"version":2}');
  await assertRejects(start, ShardedError, "it is of another version");
  await using inMemory = await ShardedCluster.start({ stores: 1 });
  await assertRejects(() => inMemory.restart(1), ShardedError, "Cannot restart a store in memory");
  await assertRejects(
    () => ShardedClient.connect(inMemory.urls, { token: "" }),
    ShardedError,
    "without an access token",
  );
  await assertRejects(
    () =>
      ShardedNode.start({
        password: "t",
        port: 0,
        join: inMemory.urls[0]!.replace("http", "https"),
      }),
    ShardedError,
    'joins over https needs "tls"',
  );
});
