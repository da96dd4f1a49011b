import { assertEquals, assertRejects } from "@std/assert";
import * as fs from "node:fs";
import { RealFileSystem } from "../../../_internal/disk/file_system.ts";
import { temporaryFolder } from "../../../_internal/testing/folders.ts";
import { ifAllowed } from "../../../_internal/testing/permissions.ts";
import { firstMembers, SharedLog } from "../../multi_raft/internal.ts";
import { firstClusterState } from "./_cluster_machine.ts";
import {
  ADDRESS_BOOK,
  getJson,
  IDENTITY,
  type Identity,
  putJson,
  putRegion,
  readRegions,
  SCHEDULER,
} from "./_records.ts";
import { openRowStore } from "./_row_store.ts";
import { placesOf } from "./_test_layout.ts";
import { placeIn, repairStore } from "./repair.ts";
import { ShardedError } from "./sharded_error.ts";

/** What is left in a folder. An empty string stands for a record that is lost. */
const WHOLE = {
  format: 1,
  /** The stores in the scheduler's state; those in the region `x` are leaving. */
  stores: "a1",
  book: "a1",
  /** The regions, whose rows have the entries up to 5. */
  spans: "-m m-",
  /** The log of the first region has one entry after `baseIndex`. */
  log: { store: 1, baseIndex: 5, type: "EntryNormal" as "EntryNormal" | "EntryConfChangeV2" },
};

const disk = new RealFileSystem();
const openRows = (path: string) => openRowStore(`${path}/rows`, disk, 2 ** 20);

async function fill(path: string, left: Partial<typeof WHOLE>): Promise<void> {
  const { format, stores, book, spans, log: { store, baseIndex, type } } = { ...WHOLE, ...left };
  const members = firstMembers([store]);
  const applied = { index: 5, term: 1 };
  const progress = { ...applied, safePoint: 0, sizeBytes: 0, rows: 0, deletions: 0 };
  const records = placesOf(stores)
    .map((place) => ({ ...place, ticket: "", isLeaving: place.region === "x" }));
  const cluster = { ...firstClusterState(records[0]!, 9), stores: records };
  const rows = await openRows(path);
  await rows.write([
    putJson(IDENTITY, { format, ticket: "t", cluster: "old", store }),
    ...stores ? [putJson(SCHEDULER, { state: { id: 1, members, applied }, cluster })] : [],
    ...book ? [putJson(ADDRESS_BOOK, { version: 1, stores: placesOf(book) })] : [],
    ...spans.split(" ").flatMap((span, at) => {
      const [start, end] = span.split("-") as [string, string];
      return putRegion({ id: at + 2, start, end, version: 1, members, lastMerge: 0 }, progress);
    }),
  ]);
  await rows.close();
  const log = new SharedLog(disk, `${path}/log`, Infinity);
  const group = log.open(2, members.voters[0]!);
  log.truncate(group, baseIndex, 1);
  log.append(group, [{ index: baseIndex + 1, term: 1, type, data: new Uint8Array(1) }]);
  log.write();
  log.segments.close();
}

const NO_RECORDS = { stores: "", book: "" };
const CASES: [name: string, Partial<typeof WHOLE>, outcome: string][] = [
  ["a store that is whole", {}, "old cluster, 2 regions"],
  ["a store whose others have left", { stores: "a1 x2", book: "a1 x2" }, "old cluster, 2 regions"],
  [
    "a log that begins after the rows",
    { log: { ...WHOLE.log, baseIndex: 6 } },
    "old cluster, 2 regions, log",
  ],
  ["a gap between regions", { spans: "-f m-" }, "new cluster, 1 regions, log"],
  ["a lost first region", { spans: "m-" }, "new cluster, 1 regions, log"],
  ["regions in a circle", { spans: "-m m-p p-m" }, "new cluster, 1 regions, log"],
  ["regions that overlap", { spans: "- m-" }, "new cluster, 1 regions, log"],
  ["a lost address book", { book: "" }, "new cluster, 1 regions, log"],
  ["a lost scheduler", { stores: "" }, "new cluster, 1 regions, log"],
  [
    "a young log without records",
    { ...NO_RECORDS, log: { ...WHOLE.log, baseIndex: 1 } },
    "new cluster, 1 regions",
  ],
  ["a scheduler that knows others", { stores: "a1 a2" }, "log, rows"],
  ["an address book with others", { stores: "", book: "a1 a2" }, "log, rows"],
  ["the log of a second store", { ...NO_RECORDS, log: { ...WHOLE.log, store: 2 } }, "log, rows"],
  ["a log with a change of members", {
    ...NO_RECORDS,
    log: { ...WHOLE.log, type: "EntryConfChangeV2" },
  }, "log, rows"],
  [
    "an old change of members",
    { log: { ...WHOLE.log, type: "EntryConfChangeV2" } },
    "old cluster, 2 regions",
  ],
];

for (const [name, left, outcome] of CASES) {
  ifAllowed.test(`repairStore() keeps or moves aside what is due for ${name}`, async () => {
    using folder = temporaryFolder();
    await fill(folder.path, left);
    const sentence = await repairStore(folder.path);
    const names = fs.readdirSync(folder.path).sort();
    const found = ["log", "rows"].filter((name) => fs.existsSync(`${folder.path}/lost/${name}`));
    assertEquals(sentence.includes("goes on"), names.includes("rows"));
    if (names.includes("rows")) {
      const rows = await openRows(folder.path);
      const age = getJson<Identity>(rows, IDENTITY)!.cluster === "old" ? "old" : "new";
      found.unshift(`${age} cluster`, `${readRegions(rows).length} regions`);
      await rows.close();
    }
    assertEquals(found.join(", "), outcome);
  });
}

ifAllowed.test("repairStore() refuses a foreign folder and a newer one, and placeIn() reads a place", async () => {
  using folder = temporaryFolder();
  fs.writeFileSync(`${folder.path}/notes`, "");
  await assertRejects(() => repairStore(folder.path), ShardedError, "it is not a store's folder");
  assertEquals(await placeIn(folder.path), undefined);
  await fill(folder.path, { format: 2, book: "a1 b2", log: { ...WHOLE.log, store: 2 } });
  await assertRejects(() => repairStore(folder.path), ShardedError, "a newer release wrote it");
  assertEquals(await placeIn(folder.path), { id: 2, address: "s2", region: "b", zone: "2" });
});
