/** Losses and refusals that the contract for stores does not reach. */
import { assertEquals, assertMatch, assertRejects } from "@std/assert";
import * as fs from "node:fs";
import { MemoryFileSystem } from "../../../_internal/disk/memory_file_system.ts";
import { temporaryFolder } from "../../../_internal/testing/folders.ts";
import { ifAllowed } from "../../../_internal/testing/permissions.ts";
import { TimeSeries, TimeSeriesError } from "../mod.ts";
import { Matcher, Samples } from "../../series/internal.ts";
import { toSettings } from "../options.ts";
import { Store } from "./store.ts";

const HOUR = 3_600_000, QUIET = { log() {} };

async function countIn(path: string, options = {}): Promise<unknown> {
  await using db = await TimeSeries.open(path, { ...QUIET, ...options });
  const { result } = await db.query("sum(count_over_time(up[1y]))", { timeMs: 10 * HOUR });
  return (result as { value: number }[])[0]?.value;
}

/** Ten samples, of which the first eight are in blocks. The log has a checkpoint. */
async function fill(path: string): Promise<string[]> {
  await using db = await TimeSeries.open(path);
  for (let hour = 0; hour < 10; hour++) {
    db.append({ __name__: "up" }, hour * HOUR + 1, hour);
    await db.compact();
  }
  return fs.readdirSync(path).filter((name) => name.length === 26).sort();
}

ifAllowed.test("a lost checkpoint or block is named, and a repair keeps the other samples", async () => {
  for (const isBlock of [true, false]) {
    using folder = temporaryFolder();
    const [block] = await fill(folder.path);
    const checkpoint = fs.readdirSync(`${folder.path}/wal`).find((name) => name[0] === "c");
    const lost = isBlock ? block! : `wal/${checkpoint}`;
    fs.rmSync(`${folder.path}/${lost}`, { recursive: true });
    await assertRejects(() => countIn(folder.path), TimeSeriesError, lost);
    const left = isBlock ? 4 : 8;
    assertEquals([await countIn(folder.path, { repair: true }), await countIn(folder.path)], [
      left,
      left,
    ]);
  }
});

ifAllowed.test("a folder without an inventory is refused for a missing index or first segment", async () => {
  for (const isBlock of [true, false]) {
    using folder = temporaryFolder();
    const [block] = await fill(folder.path);
    fs.rmSync(`${folder.path}/INVENTORY`, { force: true });
    assertEquals(await countIn(folder.path), 10);
    fs.rmSync(`${folder.path}/INVENTORY`, { force: true });
    const checkpoint = fs.readdirSync(`${folder.path}/wal`).find((name) => name[0] === "c");
    fs.rmSync(`${folder.path}/${isBlock ? `${block}/index` : `wal/${checkpoint}`}`, {
      recursive: true,
    });
    await assertRejects(() => countIn(folder.path), TimeSeriesError, "prometheus serve --repair");
  }
});

ifAllowed.test("a block that Prometheus has removed in the meantime is no loss", async () => {
  using folder = temporaryFolder();
  const [block] = await fill(folder.path);
  fs.mkdirSync(`${folder.path}/chunks_head`);
  fs.rmSync(`${folder.path}/${block}`, { recursive: true });
  assertEquals([await countIn(folder.path), await countIn(folder.path)], [4, 4]);
});

Deno.test("a full disk leaves nothing of a sender's samples or of a deletion", async () => {
  const files = new MemoryFileSystem(), settings = toSettings(QUIET, true);
  const store = await Store.open(files, "/db", settings);
  const append = (name: string, times: number[], sender?: Parameters<Store["append"]>[2]) => {
    const samples = new Samples();
    for (const timeMs of times) samples.push(timeMs, 1);
    store.append({ labels: ["__name__", name] }, samples, sender);
  };
  const contents = async (store: Store) => {
    using view = store.reader();
    return (await view.find([], [0, 99])).map((series) => {
      const samples = new Samples();
      series.read(samples);
      return `${series.labels[1]} ${samples.times.subarray(0, samples.length)}`;
    });
  };
  append("old", [2, 4]);
  await store.sync();
  files.fail = ({ name }) => name === "append" ? "short" : undefined;
  const sender = { undoneFloats: 0, undoneHistograms: 0 };
  append("old", [1, 3, 4, 5], sender);
  append("new", [1], sender);
  await assertRejects(() => store.sync(), TimeSeriesError, "full");
  await assertRejects(() => store.delete([[new Matcher("__name__", "=", "old")]], [0, 9]));
  assertEquals([await contents(store), sender.undoneFloats], [["old 2,4"], 4]);
  files.fail = undefined;
  append("new", [6]);
  await store.close();
  const reopened = await Store.open(files, "/db", settings);
  assertEquals(await contents(reopened), ["new 6", "old 2,4"]);
  await reopened.close();
});

for (const step of ["compact", "close"] as const) {
  Deno.test(`a deletion needs no room for its times, which \`${step}()\` writes later`, async () => {
    const files = new MemoryFileSystem();
    const settings = toSettings(QUIET, true);
    const store = await Store.open(files, "/db", settings);
    const samples = new Samples();
    samples.push(5, 1);
    store.append({ labels: ["__name__", "up"] }, samples);
    await store.sync();

    files.fail = ({ name }) => name === "create" ? "ENOSPC" : undefined;
    await store.delete([[new Matcher("__name__", "=", "up")]], [0, 9]);
    assertEquals([store.stats().headSeries, store.deletedEnds.of("up")], [0, 5]);

    files.fail = undefined;
    await store[step]();
    const reopened = await Store.open(files.crash(() => 0), "/db", settings);
    assertEquals([reopened.stats().headSeries, reopened.deletedEnds.of("up")], [0, 5]);
    await Promise.all([store.close(), reopened.close()]);
  });
}

Deno.test("a failed fsync ends all writes, and the statistics say so", async () => {
  const files = new MemoryFileSystem();
  const store = await Store.open(files, "/db", toSettings(QUIET, true));
  const samples = new Samples();
  samples.push(1, 1);
  store.append({ labels: ["__name__", "up"] }, samples);
  files.fail = ({ name }) => name === "syncLater" ? "EIO" : undefined;
  await assertRejects(() => store.sync(), Error, "EIO");
  files.fail = undefined;
  await assertRejects(() => store.sync(), Error, "EIO");
  assertMatch(store.stats().failure ?? "", /^cannot sync the write-ahead log: EIO/);
  await assertRejects(() => store.close(), Error, "EIO");
});
