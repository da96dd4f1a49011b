/** Orders of deletions, maintenance and restarts that the model test seldom reaches. */
import { assertEquals, assertRejects } from "@std/assert";
import { MemoryFileSystem } from "../../../_internal/disk/memory_file_system.ts";
import { Matcher, Samples } from "../../series/internal.ts";
import { toSettings } from "../options.ts";
import { Store } from "./store.ts";

const HOUR_MS = 3_600_000;
const DAY_MS = 24 * HOUR_MS;

function open(files: MemoryFileSystem): Promise<Store> {
  return Store.open(files, "/db", toSettings({ log() {} }, true));
}

async function restart(store: Store, files: MemoryFileSystem): Promise<Store> {
  await store.close();
  return await open(files);
}

function append(store: Store, name: string, hour: number): void {
  const samples = new Samples();
  samples.push(hour * HOUR_MS, 1);
  assertEquals(store.append({ labels: ["__name__", name] }, samples), undefined);
}

function deleteSeries(store: Store, name: string): Promise<void> {
  return store.delete([[new Matcher("__name__", "=", name)]], [0, DAY_MS]);
}

async function hoursOf(store: Store, name: string): Promise<number[]> {
  using view = store.reader();
  const samples = new Samples();
  const [series] = await view.find([new Matcher("__name__", "=", name)], [0, DAY_MS]);
  series?.read(samples);
  return Array.from(samples.times.subarray(0, samples.length), (timeMs) => timeMs / HOUR_MS);
}

Deno.test("a series with two numbers in the log stays deleted after a checkpoint", async () => {
  const files = new MemoryFileSystem();
  let store = await open(files);
  append(store, "other", 0);
  append(store, "gone", 0);
  await deleteSeries(store, "gone");

  // Each start begins a segment. The second has the sample, the third its tombstone under the first number.
  store = await restart(store, files);
  append(store, "gone", 2.5);
  store = await restart(store, files);
  await deleteSeries(store, "gone");
  append(store, "other", 3.5);
  await store.compact();

  store = await restart(store, files);
  assertEquals([store.wal!.checkpoint, await hoursOf(store, "gone")], [0, []]);
  await store.close();
});

Deno.test("a series with two numbers in the log keeps its samples after a checkpoint", async () => {
  const files = new MemoryFileSystem();
  let store = await open(files);
  append(store, "kept", 0);
  await deleteSeries(store, "kept");
  append(store, "kept", 1);

  // As when a segment is full: the next has a sample under the second number, but not the series.
  store.wal!.seal();
  append(store, "kept", 3.5);
  store = await restart(store, files);
  await store.compact();

  store = await restart(store, files);
  assertEquals([store.wal!.checkpoint, await hoursOf(store, "kept")], [0, [1, 3.5]]);
  await store.close();
});

Deno.test("a block that could not be removed after a merge brings no deleted samples back", async () => {
  const files = new MemoryFileSystem();
  let store = await open(files);
  for (const name of ["first", "second", "kept"]) append(store, name, 0);
  append(store, "kept", 3.5);
  await store.compact();

  await deleteSeries(store, "first");
  files.fail = ({ name, path }) =>
    name === "rename" && path.endsWith("/meta.json") ? "EIO" : undefined;
  await assertRejects(() => store.compact(), Error, "EIO");
  files.fail = undefined;
  await deleteSeries(store, "second");
  await store.compact();

  store = await restart(store, files);
  assertEquals([await hoursOf(store, "second"), await hoursOf(store, "kept")], [[], [0, 3.5]]);
  await store.close();
});
