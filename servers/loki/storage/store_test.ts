import { assert, assertEquals, assertRejects, assertStringIncludes } from "@std/assert";
import { Buffer } from "node:buffer";
import { MemoryFileSystem } from "../../../_internal/disk/memory_file_system.ts";
import { readContents } from "../../common/disk/read_contents.ts";
import { runtimeHas } from "../../../_internal/runtime_has.ts";
import { randomIntegers } from "../../../_internal/testing/random.ts";
import { drawSeeds, IS_SHORT_FORM } from "../../../_internal/testing/seeds.ts";
import { IS_SOAK } from "../../../_internal/testing/settings.ts";
import { storeOf } from "../_internals.ts";
import { found, linesIn, NOW, numbered, openStore, surroundings, texts } from "../_test_helpers.ts";
import { LogsError, type LogStore } from "../mod.ts";
import { Entry } from "./entry.ts";

function send(logs: LogStore, batch: number) {
  const entries = numbered(5, 5 * batch).map((line) => new Entry(NOW, 0, line, ""));
  return storeOf(logs).append({
    runs: [{ labels: ["source", `s${batch % 2}`], entries }],
    agent: "web",
    id: `b${batch}`,
  });
}

function overwrite(fileSystem: MemoryFileSystem, path: string, bytes: Uint8Array): void {
  const file = fileSystem.create(path);
  file.append(bytes);
  file.sync();
  file.close();
}

Deno.test("a power cut at any step loses no acknowledged batch, and a repeated one is stored once (seeded)", async () => {
  const fileSystem = new MemoryFileSystem(),
    limits = { maxHeadBytes: 1_000 },
    acknowledgedAt: number[] = [];
  const batches = IS_SOAK ? 7 : 3;
  {
    await using logs = await openStore({ fileSystem, limits }, "/logs");
    for (let batch = 0; batch < batches; batch++) {
      acknowledgedAt.push(await send(logs, batch).then(() => fileSystem.changes));
    }
  }

  const outcomes = new Set<boolean>();
  for (const seed of drawSeeds(fileSystem.changes + 1, { first: 0 })) {
    const at = seed % (fileSystem.changes + 1);
    const pass = Math.floor(seed / (fileSystem.changes + 1));
    const losesAll = (at + pass) % 3 === 0;
    const after = fileSystem.crash(
        losesAll ? () => 0 : randomIntegers(Math.imul(seed, 0x9e37_79b1)),
        at,
      ),
      message = `cut at ${at}, seed ${seed}`;
    await using logs = await openStore({ fileSystem: after, limits }, "/logs");
    for (const [batch, changes] of acknowledgedAt.entries()) {
      const { isDuplicate } = await send(logs, batch);
      assert(isDuplicate || changes > at, message);
      outcomes.add(isDuplicate);
    }
    assertEquals(await texts(logs), numbered(5 * batches), message);
  }
  if (IS_SHORT_FORM) assertEquals(outcomes, new Set([false, true]));
});

Deno.test("a failure of any call to the disk loses nothing and doubles nothing", async () => {
  const batches = IS_SOAK ? 5 : 3;
  for (let failing = 0, hasFailed = true; hasFailed; failing++) {
    const fileSystem = new MemoryFileSystem(),
      options = { fileSystem, limits: { maxHeadBytes: 1_000 } } as const;
    {
      await using logs = await openStore(options, "/logs");
      const first = fileSystem.calls;
      hasFailed = false;
      fileSystem.fail = ({ index, name }) => {
        if (index !== first + failing) return undefined;
        hasFailed = true;
        return name === "append" ? "short" : "EIO";
      };
      for (let batch = 0; batch < batches; batch++) {
        await send(logs, batch).catch(() => send(logs, batch));
      }
      fileSystem.fail = undefined;
      assertEquals(await texts(logs), numbered(5 * batches), `call ${failing}`);
      await using crashed = await openStore({ fileSystem: fileSystem.crash(() => 0) }, "/logs");
      assertEquals(
        await texts(crashed),
        numbered(5 * batches),
        `call ${failing}, after a power cut`,
      );
    }
  }
});

Deno.test("batches that wait together share one fsync, and so does a repetition of one", async () => {
  const fileSystem = new MemoryFileSystem();
  await using logs = await openStore({ fileSystem }, "/logs");
  let syncs = 0;
  fileSystem.fail = ({ name }) => void (syncs += Number(name.startsWith("sync")));
  const receipts = await Promise.all([0, 1, 2, 1].map((batch) => send(logs, batch)));
  assertEquals([syncs, ...receipts.map(({ lines }) => lines)], [1, 5, 5, 5, 0]);
});

Deno.test("a full disk refuses new lines and deletes none, also with a retention", async () => {
  for (const retention of [{}, { retentionBytes: 2 ** 30 }]) {
    const fileSystem = new MemoryFileSystem(), world = surroundings();
    await using logs = await openStore({ ...world, fileSystem, ...retention }, "/logs");
    for (const time of ["1h ago", "2h ago"]) {
      await logs.write({ source: "a" }, [{ line: time, time }]).then(() => logs.flush());
    }

    fileSystem.fail = ({ name }) => name === "append" ? "short" : undefined;
    const error = await assertRejects(() => logs.write({ source: "a" }, ["new"]), LogsError);
    assertEquals([error.code, logs.stats().isFull], ["full", true]);

    fileSystem.fail = undefined;
    await logs.write({ source: "a" }, ["new"]);
    assertEquals(await texts(logs), ["2h ago", "1h ago", "new"]);
    assertEquals(world.logged.map(({ message }) => message), ["refusing new lines"]);
    assertEquals([logs.stats().isFull, logs.stats().linesEvicted], [false, 0]);
  }
});

Deno.test("a deletion frees a full disk", async () => {
  const fileSystem = new MemoryFileSystem();
  await using logs = await openStore({ fileSystem }, "/logs");
  await logs.write({ source: "noisy" }, ["flushed"]).then(() => logs.flush());
  await Promise.all([
    logs.write({ source: "noisy" }, ["recent"]),
    logs.write({ source: "a" }, ["kept"]),
  ]);
  let isFull = true;
  fileSystem.fail = ({ name, path }) => {
    if (name === "remove" && path.endsWith(".seg")) isFull = false;
    return isFull && name === "append" ? "short" : undefined;
  };
  assertEquals([await logs.delete({ source: "noisy" }), await texts(logs)], [{ lines: 2 }, [
    "kept",
  ]]);
});

Deno.test("`retentionBytes` bounds the files", async () => {
  const random = randomIntegers(1),
    noise = () => Array.from({ length: 100 }, () => random(2 ** 30).toString(36)).join("");
  const fileSystem = new MemoryFileSystem();
  await using logs = await openStore({ fileSystem, retentionBytes: 10_000 }, "/logs");
  for (let i = 0; i < 60; i++) {
    await logs.write({ source: "a" }, [{ line: `${i} ${noise()}`, time: NOW - 100 + i }]);
  }
  await logs.flush();
  const kept = (await texts(logs)).map((line) => parseInt(line));
  assertEquals(kept, Array.from(kept, (_, i) => logs.stats().linesEvicted + i));
  assert(kept.at(-1) === 59 && kept.length > 5);
  assert(
    fileSystem.list("/logs").filter((name) => name !== "LOCK").reduce(
      (sum, name) => sum + fileSystem.contents(`/logs/${name}`).length,
      0,
    ) < 11_000,
  );
});

Deno.test("a full store in memory refuses lines until some are deleted", async () => {
  await using logs = await openStore();
  Object.assign(storeOf(logs).settings, { capacityBytes: 1_000 });
  await logs.write({ source: "a" }, ["x".repeat(1_000)]);
  await assertRejects(() => logs.write({ source: "a" }, ["more"]), LogsError, "retentionBytes");
  assertEquals(logs.stats().lines, 1);

  await logs.delete({ source: "*" });
  await logs.write({ source: "a" }, ["again"]);
  assertEquals(await texts(logs), ["again"]);
});

Deno.test("damage to any byte of a segment costs one chunk at most, and is reported", async () => {
  const fileSystem = new MemoryFileSystem(), path = "/logs/00000001.seg";
  {
    await using logs = await openStore({ fileSystem }, "/logs");
    await Promise.all([send(logs, 0), send(logs, 1)]);
  }
  const bytes = fileSystem.contents(path).slice(), counts = new Set<number>();
  for (let at = 0; at < bytes.length; at += IS_SOAK ? 1 : 13) {
    overwrite(fileSystem, path, bytes.with(at, bytes[at]! ^ 0x55));
    await using logs = await openStore({ fileSystem }, "/logs");
    const events = (await Array.fromAsync(logs.search({ text: "line" }))).flat(),
      lines = linesIn(events);
    counts.add(lines.length);
    assertEquals(events.length - lines.length, Number(lines.length < 10), `byte ${at}`);
    assertEquals(
      (await logs.count({ text: "line" })).warnings?.length ?? 0,
      logs.stats().damagedChunks,
    );
  }
  assertEquals([...counts], [10, 5]);
  overwrite(fileSystem, path, new Uint8Array(bytes.length));
  const world = surroundings();
  await using logs = await openStore({ ...world, fileSystem }, "/logs");
  assertStringIncludes(world.logged[0]!.reason as string, `${path} is unreadable`);
  assertEquals((await logs.count()).warnings?.length, 1);
});

Deno.test("damage inside the write-ahead log costs one batch", async () => {
  const original = new MemoryFileSystem(), path = "/logs/00000001.wal";
  await using first = await openStore({ fileSystem: original }, "/logs");
  for (let batch = 0; batch < 3; batch++) await send(first, batch);
  const fileSystem = original.crash(() => 0), bytes = Buffer.from(fileSystem.contents(path));
  overwrite(fileSystem, path, bytes.with(bytes.indexOf("line 7"), 0));
  await using logs = await openStore({ fileSystem }, "/logs");
  assertEquals([await texts(logs), logs.stats().damagedChunks], [[
    ...numbered(5),
    ...numbered(5, 10),
  ], 1]);
});

Deno.test("damage to an acknowledged batch stops the start, and a repair keeps the others", async () => {
  const original = new MemoryFileSystem();
  const path = "/logs/00000001.wal";
  await using first = await openStore({ fileSystem: original }, "/logs");
  for (let batch = 0; batch < 3; batch++) await send(first, batch);
  const fileSystem = original.crash(() => 0);
  const bytes = Buffer.from(fileSystem.contents(path));
  overwrite(fileSystem, path, bytes.with(bytes.indexOf("line 7"), 0));
  // Unlike a power cut, a kill leaves the record of what was acknowledged.
  overwrite(fileSystem, "/logs/INVENTORY", original.contents("/logs/INVENTORY"));

  const { message } = await assertRejects(() => openStore({ fileSystem }, "/logs"), LogsError);
  assertStringIncludes(message, `${path}: it is damaged at offset`);
  for (const repair of [true, false]) {
    await using logs = await openStore({ fileSystem, repair }, "/logs");
    assertEquals(await texts(logs), [...numbered(5), ...numbered(5, 10)]);
  }
});

Deno.test("a deleted line is in no file, and stays deleted after a power cut", async () => {
  const fileSystem = new MemoryFileSystem();
  await using logs = await openStore({ fileSystem }, "/logs");
  await logs.write({ source: "a" }, ["kept", "password=hunter2"]);
  assertEquals(await logs.delete({ query: '{source="a"} | logfmt | password != ""' }), {
    lines: 1,
  });
  const after = fileSystem.crash(() => 0),
    names = after.list("/logs").filter((name) => /^\d/.test(name));
  assertEquals(
    names.filter((name) => Buffer.from(after.contents(`/logs/${name}`)).includes("hunter2")),
    [],
  );
  await using reopened = await openStore({ fileSystem: after }, "/logs");
  assertEquals(await texts(reopened), ["kept"]);
});

Deno.test("a folder of something else, of another version or with an owner is refused", async () => {
  const fileSystem = new MemoryFileSystem();
  await using _owner = await openStore({ fileSystem }, "/logs");
  assertEquals(
    (await assertRejects(() => openStore({ fileSystem }, "/logs"), LogsError)).code,
    "locked",
  );
  for (
    const [name, reason] of [["notes.txt", "has other files"], [
      "FORMAT",
      'its format is "groundwork logs 2"',
    ]]
  ) {
    fileSystem.makeDirectory(`/of-${name}`);
    overwrite(fileSystem, `/of-${name}/${name}`, Buffer.from("groundwork logs 2\n"));
    await assertRejects(() => openStore({ fileSystem }, `/of-${name}`), LogsError, reason);
  }
  assertEquals(fileSystem.list("/of-notes.txt"), ["notes.txt"]);
});

Deno.test("a runtime without zstd writes deflate, and reads the zstd of another", async () => {
  const fileSystem = new MemoryFileSystem(), { zstd } = runtimeHas;
  const add = async (line: string) => {
    await using logs = await openStore({ fileSystem }, "/logs");
    await logs.write({ source: "a" }, [line]);
    return await texts(logs);
  };
  try {
    runtimeHas.zstd = false;
    assertEquals([await add("a"), await add("b")], [["a"], ["a", "b"]]);
    if (!(runtimeHas.zstd = zstd)) return;
    const long = "c".repeat(5_000);
    assertEquals(await add(long), ["a", "b", long]);
    runtimeHas.zstd = false;
    assertEquals(await add("d"), ["a", "b", long, "d"]);
  } finally {
    runtimeHas.zstd = zstd;
  }
});

Deno.test("the limits on streams count the batches that wait, and each stream once", async () => {
  await using logs = await openStore({ limits: { maxStreams: 3, maxStreamsPerSource: 2 } });
  const write = (...names: string[]) =>
    Promise.all(
      names.map(([source, part]) =>
        logs.write({ source: source!, part: part! }, ["x"]).then(() => "ok", ({ message }) =>
          message.split(" ").pop())
      ),
    );
  assertEquals(await write("a1", "a1", "a2", "a3", "b1", "c1"), [
    "ok",
    "ok",
    "ok",
    "maxStreamsPerSource",
    "ok",
    "maxStreams",
  ]);
  assertEquals(await write("a1", "a3", "b2"), ["ok", "maxStreamsPerSource", "maxStreams"]);
  await logs.flush();
  assertEquals(await write("a1", "a2", "c1"), ["ok", "ok", "maxStreams"]);
  await logs.delete({ source: "a" });
  assertEquals(await write("b2", "b3", "c1"), ["ok", "ok", "maxStreams"]);
});

Deno.test("the store reports its rate, logs one refusal a minute, and flushes an old head", async () => {
  const world = surroundings(), { clock, logged } = world;
  await using logs = await openStore(world);
  const rates = [];
  for (const count of [40, 0, 80, 0, 0, 0, 0, 0]) {
    await logs.write({ source: "a" }, numbered(count));
    rates.push(logs.stats().linesPerSecond);
    await clock.advance(1000);
  }
  assertEquals(rates, [10, 10, 30, 30, 30, 20, 20, 0]);
  for (const waitMs of [0, 0, 60_000]) {
    await clock.advance(waitMs);
    await logs.write({}, ["no labels"]).catch(() => {});
  }
  assertEquals([logged.length, logs.stats().linesRefused], [2, 3]);
  const chunksAfter = async (waitMs: number) => {
    await clock.advance(waitMs);
    await storeOf(logs).rewrite(() => Promise.resolve());
    return logs.stats().chunks;
  };
  assertEquals([await chunksAfter(3_500_000), await chunksAfter(60_000)], [0, 1]);
});

Deno.test("expired chunks leave a segment at once if they are most of it, and else after an hour", async () => {
  const random = randomIntegers(1), noise = Array.from({ length: 500 }, () => random(1e9)).join();
  for (
    const [brief, lasting, expected] of [[noise, "x", [2, 1, 1]], ["x", noise, [2, 2, 1]]] as const
  ) {
    const world = surroundings(), chunks = [];
    await using logs = await openStore({ ...world, retentionMsBySource: { brief: 1000 } });
    await logs.write({ source: "brief" }, [brief]);
    await logs.write({ source: "lasting" }, [lasting]);
    await logs.flush();
    let elapsedMs = 0;
    world.clock.now = () => NOW + elapsedMs;
    for (elapsedMs of [1000, 3_601_000, 3_601_001]) {
      await storeOf(logs).contents.expire();
      chunks.push(logs.stats().chunks);
    }
    assertEquals(chunks, [...expected]);
  }
});

Deno.test("a lost FORMAT or a shortened segment is refused, and `repair` keeps the other lines", async () => {
  const fileSystem = new MemoryFileSystem(),
    open = (repair = false) => openStore({ fileSystem, repair }, "/logs");
  {
    await using logs = await open();
    for (const batch of [0, 1]) await send(logs, batch);
  }
  const repaired = async (part: string) => {
    assertEquals((await assertRejects(() => open(), LogsError, part)).code, "corrupt");
    await using logs = await open(true);
    return await texts(logs);
  };
  fileSystem.remove("/logs/FORMAT");
  assertEquals(await repaired("FORMAT: the file is missing"), numbered(10));
  const path = "/logs/00000001.seg",
    shorten = (keep: (bytes: Buffer) => number) => {
      const bytes = Buffer.from(readContents(fileSystem, path));
      overwrite(fileSystem, path, bytes.subarray(0, keep(bytes)));
    };
  shorten((bytes) => bytes.length - bytes.readUInt32LE() - 5);
  assertEquals(await repaired(path), numbered(5));
  shorten(() => 7);
  assertEquals(await repaired(path), []);
  assertEquals(fileSystem.list("/logs").filter((name) => name.endsWith(".seg")), []);
});

Deno.test("the write-ahead log gives back metadata and the streams of one batch", async () => {
  const fileSystem = new MemoryFileSystem();
  await using logs = await openStore({ fileSystem, limits: { maxStreams: 2 } }, "/logs");
  const runs = [..."aba"].map((source, i) => ({
    labels: ["source", source],
    entries: [new Entry(NOW, 0, `é${i}`, i === 1 ? "" : `["n","${i}"]`)],
  }));
  await storeOf(logs).append({ runs, agent: "", id: "" });
  await using crashed = await openStore({ fileSystem: fileSystem.crash(() => 0) }, "/logs");
  assertEquals(
    (await found(crashed)).map(({ source, line, fields }) => [source, line, fields?.n]),
    [["a", "é0", "0"], ["b", "é1", undefined], ["a", "é2", "2"]],
  );
});

Deno.test("a log that a flush could not remove brings no deleted lines back", async () => {
  const fileSystem = new MemoryFileSystem();
  await using logs = await openStore({ fileSystem }, "/logs");
  await send(logs, 0);
  fileSystem.fail = ({ name, path }) =>
    name === "remove" && path.endsWith(".wal") ? "EIO" : undefined;
  await assertRejects(() => logs.delete({ source: "s0" }), Error, "EIO");
  fileSystem.fail = undefined;

  assertEquals(await logs.delete({ source: "s0" }), { lines: 5 });
  await using after = await openStore({ fileSystem: fileSystem.crash(() => 0) }, "/logs");
  assertEquals(await texts(after), []);
});

Deno.test("opening removes the store's unfinished files, and no other program's", async () => {
  const fileSystem = new MemoryFileSystem();
  await (await openStore({ fileSystem }, "/logs")).close();
  for (const name of ["00000009.seg.tmp", "report.tmp"]) {
    overwrite(fileSystem, `/logs/${name}`, Uint8Array.of(1));
  }

  await (await openStore({ fileSystem }, "/logs")).close();
  assertEquals(fileSystem.list("/logs").filter((name) => name.endsWith(".tmp")), ["report.tmp"]);
});
