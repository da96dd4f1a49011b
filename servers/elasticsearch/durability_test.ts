// @ts-nocheck: tests need no type annotations
// Slow: it opens a store again after each of many faults.
/** Power cuts, full disks and damaged files. */
import {
  assert,
  assertEquals,
  assertGreater,
  assertRejects,
  assertStringIncludes,
  equal,
} from "@std/assert";
import { stub } from "@std/testing/mock";
import { MemoryFileSystem } from "../../_internal/disk/memory_file_system.ts";
import { exposedPaths, temporaryFolder } from "../../_internal/testing/folders.ts";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { drawSeeds, IS_SHORT_FORM } from "../../_internal/testing/seeds.ts";
import { IS_SOAK } from "../../_internal/testing/settings.ts";
import { until } from "../../_internal/testing/until.ts";
import { systemClock } from "../../_internal/time.ts";
import { FIELDS, makeDocument, randomFrom } from "./_test_corpus.ts";
import { SearchError, SearchIndex } from "./mod.ts";

const SMALL = { bufferBytes: 3_000 };

async function contents(index) {
  const { hits } = await index.search({ limit: 10_000, sort: [{ field: "_id" }] });
  return hits.map(({ id, document }) => [id, document]);
}

const sorted = (model) => [...model].sort(([a], [b]) => a < b ? -1 : 1);

async function codeOf(promise) {
  return (await assertRejects(() => promise, SearchError)).code;
}

function overwrite(fileSystem, path, bytes) {
  const file = fileSystem.create(path);
  file.append(bytes);
  file.close();
}

Deno.test("a power cut at any write leaves every acknowledged document, and at most one more write (seeded)", async () => {
  for (const seed of drawSeeds([0])) {
    const random = randomFrom(seed);
    const fileSystem = new MemoryFileSystem();
    const index = await SearchIndex.open("/i", { fields: FIELDS, fileSystem, limits: SMALL });
    const model = new Map();
    const states = [{ changes: 0, documents: [] }];
    for (let step = 0; step < (IS_SOAK ? 50 : 20); step++) {
      const id = `d${random.below(20)}`;
      if (random.below(5) === 0) {
        model.delete(id);
        await index.delete(id);
      } else {
        model.set(id, { ...makeDocument(random), [`new${step % 7}`]: step });
        await index.put(id, model.get(id));
      }
      states.push({ changes: fileSystem.changes, documents: sorted(model) });
      if (random.below(2) === 0) index.refresh();
      if (random.below(15) === 0) await index.merge();
    }
    if (IS_SHORT_FORM) assertGreater(index.stats().segments.length, 0);
    await index.close();
    for (let at = 0; at <= fileSystem.changes; at++) {
      await using reopened = await SearchIndex.open("/i", {
        fields: FIELDS,
        fileSystem: fileSystem.crash(random.below, at),
      });
      const found = await contents(reopened);
      const last = states.findLastIndex(({ changes }) => changes <= at);
      const isNext = JSON.stringify(found) === JSON.stringify(states[last + 1]?.documents);
      if (!isNext) assertEquals(found, states[last].documents, `seed ${seed}, change ${at}`);
      const withField = found.filter(([, document]) => "new3" in document).length;
      assertEquals(await reopened.count({ type: "exists", field: "new3" }), withField);
    }
  }
});

Deno.test("a disk that fills at any call refuses writes, keeps searching, and recovers", async () => {
  for (let from = 10; from < 170; from += IS_SOAK ? 1 : 7) {
    const fileSystem = new MemoryFileSystem();
    const index = await SearchIndex.open("/i", { fileSystem, limits: { bufferBytes: 300 } });
    const start = fileSystem.calls;
    fileSystem.fail = ({ index, name }) =>
      index >= start + from && /^(append|create|sync)/.test(name)
        ? (name === "append" ? "short" : "ENOSPC")
        : undefined;
    let stored = 0;
    assertEquals(
      await codeOf((async () => {
        for (;; stored++) await index.put(`d${stored}`, { text: `word number ${stored}` });
      })()),
      "full",
    );
    assertEquals(await codeOf(index.put("refused", { text: "word" })), "full");
    assert(await index.count("word") >= stored);
    assertEquals(await index.get("refused"), undefined);
    const crashed = fileSystem.crash(() => 0);
    crashed.fail = ({ name }) => name === "append" ? "ENOSPC" : undefined;
    await using stillFull = await SearchIndex.open("/i", { fileSystem: crashed });
    assert(await stillFull.count("word") >= stored, `call ${from}`);
    fileSystem.fail = undefined;
    await index.put("later", { text: "word" });
    await using reopened = await SearchIndex.open("/i", { fileSystem: fileSystem.crash(() => 0) });
    assertEquals(await contents(reopened), await contents(index), `call ${from}`);
    await index.close();
  }
});

async function twoSegments() {
  const random = randomFrom(1);
  const fileSystem = new MemoryFileSystem();
  await using index = await SearchIndex.open("/i", { fields: FIELDS, fileSystem });
  await index.putAll(Array.from({ length: 500 }, (_, id) => ({ id, ...makeDocument(random) })));
  await index.flush();
  await index.put("other", { title: "w1" });
  await index.delete("7");
  const [{ name, storedBytes }] = index.stats().segments;
  return {
    fileSystem,
    name,
    storedBytes,
    all: await contents(index),
    best: (await index.search("w1 w9")).hits,
  };
}

Deno.test("damage to a segment's index is named, and repaired from its stored documents", async () => {
  for (const place of ["postings", "end"]) {
    const { fileSystem, name, storedBytes, all, best } = await twoSegments();
    const bytes = fileSystem.contents(`/i/${name}`);
    bytes[storedBytes + 9_000] ^= 1;
    overwrite(
      fileSystem,
      `/i/${name}`,
      place === "end" ? bytes.subarray(0, storedBytes + 5_000) : bytes,
    );
    if (place === "end") {
      assertStringIncludes(
        (await assertRejects(() => SearchIndex.open("/i", { fileSystem }))).message,
        name,
      );
    } else {
      await using damaged = await SearchIndex.open("/i", { fileSystem });
      assertStringIncludes((await damaged.check())[0], `${name} is damaged: the page at byte`);
      assertEquals(await codeOf(damaged.merge()), "corrupt");
    }
    const entries = [];
    await using index = await SearchIndex.open("/i", {
      fileSystem,
      repair: true,
      log: (entry) => entries.push(entry),
    });
    assertEquals(entries.map(({ file, saved, lost }) => [file, saved, lost]), [[name, 499, 0]]);
    assertEquals(await contents(index), all);
    assertEquals((await index.search("w1 w9")).hits, best);
    assertEquals(await index.check(), []);
  }
});

Deno.test("repair counts the documents that damage took, and keeps all others", async () => {
  const { fileSystem, name, all } = await twoSegments();
  const bytes = fileSystem.contents(`/i/${name}`);
  bytes[10_000] ^= 1;
  overwrite(fileSystem, `/i/${name}`, bytes);
  let lost;
  await using index = await SearchIndex.open("/i", {
    fileSystem,
    repair: true,
    log: (entry) => lost = entry.lost,
  });
  assert(lost > 0 && lost < 120, `${lost}`);
  assertEquals(await index.count(), all.length - lost);
});

Deno.test("damage in front of acknowledged writes in the log is refused, unless it is to be repaired", async () => {
  const original = new MemoryFileSystem();
  await using index = await SearchIndex.open("/i", { fileSystem: original });
  for (const id of ["first", "second", "third"]) await index.put(id, { id });
  const fileSystem = original.crash((count) => count - 1);
  const path = `/i/${fileSystem.list("/i").find((name) => name.endsWith(".log"))}`;
  const bytes = original.contents(path);
  bytes[new TextDecoder("latin1").decode(bytes).indexOf("second")] ^= 1;
  overwrite(fileSystem, path, bytes);
  assertEquals(await codeOf(SearchIndex.open("/i", { fileSystem })), "corrupt");
  await using repaired = await SearchIndex.open("/i", { fileSystem, repair: true });
  assertEquals(await contents(repaired), [["first", { id: "first" }]]);
});

ifAllowed.test("a real folder is private, has one owner, and keeps a snapshot's files through a merge", async () => {
  using folder = temporaryFolder();
  const path = `${folder.path}/index`;
  const random = randomFrom(2);
  const filler = () =>
    Array.from({ length: 400 }, () => random.below(2 ** 30).toString(36)).join("");
  {
    await using index = await SearchIndex.open(path, {
      fields: { raw: { type: "keyword", enabled: false } },
      limits: { bufferBytes: 400_000 },
    });
    assertEquals(await codeOf(SearchIndex.open(path)), "locked");
    await index.putAll(
      Array.from({ length: 600 }, (_, id) => ({ id, text: "word", raw: filler() })),
    );
    using snapshot = index.snapshot();
    const merging = index.merge();
    await index.bulk(Array.from({ length: 100 }, (_, id) => ({ type: "delete", id: `${id * 2}` })));
    await merging;
    assertEquals([await snapshot.count("word"), await index.count("word")], [600, 500]);
    assertEquals((await snapshot.get("0")).document.text, "word");
  }
  assertEquals([...Deno.readDirSync(path)].filter(({ name }) => name.endsWith(".seg")).length, 1);
  assertEquals(exposedPaths(path), []);
  await using index = await SearchIndex.open(path);
  assertEquals([await index.count("word"), index.stats().cacheBytes > 0], [500, true]);
  assertEquals(await codeOf(SearchIndex.open(folder.path)), "invalid_argument");
});

/** All that a caller can see of an index. */
async function stateOf(index) {
  const { hits } = await index.search({ limit: 10_000, sort: [{ field: "_id" }] });
  return [hits.map(({ id, version, document }) => [id, version, document]), index.schema()];
}

/** Returns the operations that have taken effect. */
async function storedAmong(operations, index) {
  const found = await Promise.all(operations.map(({ id }) => index.get(id)));
  return operations.filter(({ document }, at) => equal(found[at]?.document, document));
}

Deno.test("on a disk that fills at any call, exactly the writes that are reported take effect", async () => {
  const operations = (name) =>
    Array.from(
      { length: 12 },
      (_, n) =>
        n % 4 === 3 ? { type: "delete", id: `${name}-old${n}` } : {
          type: "put",
          id: `${name}-${n % 2 ? "old" : "new"}${n}`,
          document: { [name + n]: "word ".repeat(20) },
        },
    );
  const start = async (path, options) => {
    const index = await SearchIndex.open(path, options);
    await index.putAll(
      [..."ab"].flatMap((name) =>
        Array.from({ length: 12 }, (_, n) => ({ id: `${name}-old${n}` }))
      ),
    );
    return index;
  };
  let mixed = 0;
  for (let from = 0, wasRefused = true; wasRefused; from += IS_SOAK ? 1 : 7) {
    const fileSystem = new MemoryFileSystem();
    await using index = await start("/i", {
      fileSystem,
      limits: { bufferBytes: 1_200 },
      refreshIntervalMs: Infinity,
    });
    await using model = await start();
    const { calls } = fileSystem;
    fileSystem.fail = ({ index, name }) =>
      index >= calls + from && /^(append|create|sync)/.test(name)
        ? (name === "append" ? "short" : "ENOSPC")
        : undefined;
    const bulks = [operations("a"), operations("b")];
    const pending = bulks.map((list) => index.bulk(list).catch((error) => list.map(() => error)));
    index.refresh();
    const results = (await Promise.all(pending)).flat();
    const done = bulks.flat().filter((_, at) => !(results[at] instanceof SearchError));
    await model.bulk(done);
    wasRefused = done.length < results.length;
    if (wasRefused && done.length > 0) mixed++;
    const expected = await stateOf(model);
    index.refresh();
    assertEquals(await stateOf(index), expected, `call ${from}`);
    for (const choose of [() => 0, () => 1]) {
      await using crashed = await SearchIndex.open("/i", { fileSystem: fileSystem.crash(choose) });
      // An fsync may have been under way, as in the next test. The error then says so.
      const isPowerCut = choose() === 0;
      const doubtful = bulks.flat().filter((_, at) => isPowerCut && results[at].isOutcomeUnknown);
      await using recovered = await start();
      await recovered.bulk([...done, ...await storedAmong(doubtful, crashed)]);
      assertEquals(await stateOf(crashed), await stateOf(recovered), `a crash after call ${from}`);
    }
    fileSystem.fail = undefined;
    await index.flush();
    assertEquals(await stateOf(index), expected, `with room after call ${from}`);
  }
  assert(mixed > 0);
});

Deno.test("a write whose fsync overlaps another's failure has an unknown outcome", async () => {
  const fileSystem = new MemoryFileSystem();
  await using index = await SearchIndex.open("/i", { fileSystem });
  using _clock = stub(systemClock, "monotonic", () => 0);

  let second;
  fileSystem.fail = ({ name }) => {
    if (name !== "syncLater") return undefined;
    fileSystem.fail = ({ name }) => /^(append|create|sync)/.test(name) ? "ENOSPC" : undefined;
    second = assertRejects(() => index.put("2", {}));
  };
  const first = await assertRejects(() => index.put("1", {}));
  await second;

  await using crashed = await SearchIndex.open("/i", { fileSystem: fileSystem.crash(() => 0) });
  assertEquals([first.isOutcomeUnknown, await crashed.count(), await index.count()], [true, 1, 0]);
  fileSystem.fail = undefined;
});

Deno.test("a refused write leaves nothing in searches, versions or the schema", async () => {
  const fileSystem = new MemoryFileSystem();
  await using index = await SearchIndex.open("/i", { fileSystem, refreshIntervalMs: Infinity });
  await index.put("1", { text: "word" });
  index.refresh();
  const before = await stateOf(index);
  fileSystem.fail = ({ name }) => /^(syncLater|create)/.test(name) ? "ENOSPC" : undefined;
  const writes = [
    index.delete("2", { version: 7 }),
    index.putAll([{ id: "3", added: 1 }, { id: "4" }]),
  ];
  index.refresh();
  const [, error] = await Promise.all(
    writes.map((write) => assertRejects(() => write, SearchError)),
  );
  assertStringIncludes(error.message, "the disk is full (document 1)");
  assertEquals(await codeOf(index.extend({ fields: { more: "long" } })), "full");
  assertEquals(await stateOf(index), before);
  fileSystem.fail = undefined;
  assertEquals((await index.delete("2", { version: 7 })).version, 7);
  await index.extend({ fields: { key: "keyword" } });
  assertEquals(
    await codeOf(index.put("5", { late: "text", key: "x".repeat(40_000) })),
    "invalid_document",
  );
  await index.put("5", { late: 5 });
  await index.merge();
  index.refresh();
  assertEquals(await index.count({ type: "range", field: "late", gt: 4.5, lt: 10 }), 1);
});

Deno.test("an index whose log is deleted while it is open loses nothing", async () => {
  const fileSystem = new MemoryFileSystem();
  const removeLog = () =>
    fileSystem.remove(`/i/${fileSystem.list("/i").find((name) => name.endsWith(".log"))}`);
  await using index = await SearchIndex.open("/i", { fileSystem });
  await index.put("1", {});
  removeLog();
  await until("a new log", async () => {
    await index.put("2", {});
    return fileSystem.list("/i").some((name) => name.endsWith(".log"));
  });
  await using crashed = await SearchIndex.open("/i", { fileSystem: fileSystem.crash(() => 1) });
  assertEquals(await crashed.count(), 2);
});
