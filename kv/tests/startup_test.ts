// @ts-nocheck: tests need no type annotations
/**
 * A process is killed before each sync of a change that replaces files. The next start removes the
 * old files, and then the power fails. The life contract reaches these instants only in long runs.
 */
import { assert, assertEquals } from "@std/assert";
import { RealFileSystem } from "../../_internal/disk/file_system.ts";
import { isWindows } from "../../_internal/platform_rules.ts";
import { afterPowerCut, ObservedDisk } from "../../_internal/testing/life/disk.ts";
import { Life } from "../../_internal/testing/life/life.ts";
import { observeFiles } from "../../_internal/testing/life/observe_files.ts";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { Database } from "../database.ts";
import { TestS3 } from "../../servers/s3/_test_client.ts";
import { SearchIndex } from "../../servers/elasticsearch/mod.ts";
import { TimeSeries } from "../../servers/prometheus/mod.ts";

const KEY = Uint8Array.of(1);
const BODY = "x".repeat(70_000);

const STORES = {
  "`Database`": {
    open: (folder) => Database.open(folder, { retainLogBytes: 0 }),
    write: (db) => db.put(KEY, KEY, { sync: true }),
    replace: (db) => db.compactRange(),
    check: (db) => assertEquals(db.getSync(KEY), KEY),
  },
  "`TimeSeries`": {
    open: (folder) => TimeSeries.open(folder, { packAfterMs: 1 }),
    async write(db) {
      await db.import([{ labels: { __name__: "up" }, timeMs: 1, value: 7 }]);
      db.append({ __name__: "up" }, 1e9, 8);
    },
    replace: (db) => db.compact(),
    check: async (db) => assertEquals((await db.query("up", { timeMs: 1 })).result[0]?.value, 7),
  },
  "`SearchIndex`": {
    open: (folder) => SearchIndex.open(folder),
    write: (index) => index.put("a", {}),
    replace: (index) => index.merge(),
    check: async (index) => assertEquals(await index.count(), 1),
  },
  "The S3 store": {
    open: (folder) => TestS3.open({}, folder),
    write: (s3) => s3.send("PUT /box/a", BODY),
    replace: (s3) => s3.send("PUT /box/a", BODY),
    check: async (s3) => assert(await s3.read("/box/a") === BODY),
  },
};

/** Returns what a crash would leave before the chosen operations of `run`, and at its end. */
async function imagesOf(disk, isChosen, run) {
  const images = [];
  const operations = [];
  disk.onOperation = (operation) => {
    if (isChosen(operation, operations)) images.push(disk.capture());
    operations.push(operation);
  };
  const store = await run();
  disk.onOperation = undefined;

  images.push(disk.capture());
  await store[Symbol.asyncDispose]();
  return images;
}

const isSync = (operation) => operation === "sync";

function isFirstSyncAfterRemoval(operation, earlier) {
  const removal = earlier.indexOf("remove");
  return isSync(operation) && removal >= 0 && !earlier.includes("sync", removal);
}

for (const [name, { open, write, replace, check }] of Object.entries(STORES)) {
  const title = `${name} syncs before it removes old files at start-up`;
  ifAllowed.test(title, { ignore: isWindows() }, async () => {
    using life = new Life(1);
    using disk = new ObservedDisk(life.folder);
    using _observed = observeFiles(disk, RealFileSystem.prototype);
    const start = () => open(life.folder);
    {
      await using first = await start();
      await write(first);
    }

    const store = await start();
    for (const killed of await imagesOf(disk, isSync, () => replace(store).then(() => store))) {
      disk.restore(killed);
      for (const started of await imagesOf(disk, isFirstSyncAfterRemoval, start)) {
        disk.restore(afterPowerCut(started, life.random, { keepsOnlyRemovals: true }));
        await using reopened = await start();
        await check(reopened);
      }
    }
  });
}
