import { assert, assertEquals, assertRejects } from "@std/assert";
import { Random } from "../../_internal/random.ts";
import { runtimeHas } from "../../_internal/runtime_has.ts";
import { drawSeeds } from "../../_internal/testing/seeds.ts";
import {
  ChangesGoneError,
  Database,
  type DatabaseOptions,
  DatabaseOptionsError,
  MemoryFileSystem,
  WriteError,
} from "../mod.ts";

const bytes = (text: string) => new TextEncoder().encode(text);
const text = (value: Uint8Array) => new TextDecoder().decode(value);
const keys = (db: Database) => [...db.keys()].map(text);

/** A disk that has room for so many bytes. */
class SmallDisk extends MemoryFileSystem {
  full = false;
  /** Syncs in another thread wait for this. */
  gate: Promise<void> = Promise.resolve();
  override fail = (call: { readonly name: string }) =>
    this.full && call.name === "append" ? "short" as const : undefined;
  override create(path: string): ReturnType<MemoryFileSystem["create"]> {
    const file = super.create(path);
    const syncLater = file.syncLater.bind(file);
    file.syncLater = async () => {
      await this.gate;
      await syncLater();
    };
    return file;
  }
}

async function open(options: DatabaseOptions = {}): Promise<{ disk: SmallDisk; db: Database }> {
  const disk = new SmallDisk();
  return { disk, db: await Database.open("/db", { fileSystem: disk, ...options }) };
}

Deno.test("`Database` undoes a write that a full disk refuses, and goes on when there is room", async () => {
  const { disk, db } = await open();
  await db.put(bytes("a"), bytes("1"), { sync: true });
  using before = db.snapshot();
  disk.full = true;
  const refused = [
    db.put(bytes("b"), bytes("2")),
    db.put(bytes("a"), bytes("2")),
    db.delete(bytes("a"), { sync: true }),
  ];
  for (const write of refused) await assertRejects(() => write, WriteError);
  assertEquals([keys(db), text(db.getSync(bytes("a"))!)], [["a"], "1"]);
  await assertRejects(() => db.put(bytes("c"), new Uint8Array(3_000_000)), WriteError);
  disk.full = false;
  await db.put(bytes("d"), bytes("4"));
  await db.put(bytes("a"), bytes("5"), { sync: true });
  assertEquals(keys(db), ["a", "d"]);
  assertEquals(text(db.getSync(bytes("a"), { snapshot: before })!), "1");
  await db.close();
  await using again = await Database.open("/db", { fileSystem: disk.crash(() => 0) });
  assertEquals([keys(again), text(again.getSync(bytes("a"))!)], [["a", "d"], "5"]);
});

Deno.test("`Database` keeps everything when the disk is full while a memtable is written or merged", async () => {
  const { disk, db } = await open({ memtableBytes: 3000, retainLogBytes: 0 });
  const expected: string[] = [];
  let refused = 0;
  for (let i = 0; i < 2000; i++) {
    disk.full = i % 100 > 80;
    const key = `k${String(i).padStart(4, "0")}`;
    try {
      await db.put(bytes(key), bytes("v".repeat(50)));
      expected.push(key);
    } catch (error) {
      assert(error instanceof WriteError, String(error));
      refused++;
    }
  }
  assert(refused > 300, `${refused} were refused`);
  disk.full = false;
  assertEquals(keys(db), expected);
  await db.compactRange();
  assertEquals((await db.verify()).problems, []);
  // Half-written files are gone: a full disk has no room for them.
  const tables = disk.list("/db").filter((name) => name.endsWith(".ldb")).length;
  assertEquals(tables, db.stats().levels.reduce((sum, level) => sum + level.tables, 0));
  await db.close();
  await using again = await Database.open("/db", { fileSystem: disk.crash(() => 0) });
  assertEquals(keys(again), expected);
});

Deno.test("`Database.changes()` and `watch()` give nothing that was undone, or say that they did", async () => {
  const { disk, db } = await open();
  await using early = db.watch();
  const next = early.next();
  disk.full = true;
  await assertRejects(() => db.put(bytes("a"), bytes("1")), WriteError);
  disk.full = false;
  await db.put(bytes("b"), bytes("1"), { sync: true });
  assertEquals(text((await next).value!.key), "b");

  // While one sync runs, later writes are visible and not yet with the disk.
  await using changes = db.changes();
  await using watch = db.watch();
  const running = Promise.withResolvers<void>();
  disk.gate = running.promise;
  const written = [
    db.put(bytes("c"), bytes("1"), { sync: true }),
    db.put(bytes("d"), bytes("1"), { sync: true }),
  ];
  for (const key of ["c", "d"]) assertEquals(text((await watch.next()).value!.key), key);
  const refused = assertRejects(() => db.put(bytes("e"), bytes("1"), { sync: true }), WriteError);
  assertEquals(text((await watch.next()).value!.key), "e");
  for (const _ of "cde") await changes.next();
  disk.full = true;
  running.resolve();
  await Promise.all([...written, refused]);
  disk.full = false;
  assertEquals(keys(db), ["b", "c", "d"]);
  await assertRejects(() => changes.next(), ChangesGoneError);
  await assertRejects(() => watch.next(), ChangesGoneError);
  await db.close();
});

Deno.test("A runtime without zstd says so, and `Database.repair()` drops nothing there", async () => {
  const options = { compression: "zstd", levelDbCompatible: false } as const;
  const { disk: fileSystem, db } = await open(options);
  await db.ingest([[bytes("a"), new Uint8Array(1000)]]);
  await db.close();
  runtimeHas.zstd = false;
  try {
    await assertRejects(() => open(options), DatabaseOptionsError, "no zstd");
    await assertRejects(
      () => Database.repair("/db", { fileSystem }),
      DatabaseOptionsError,
      "no zstd",
    );
  } finally {
    runtimeHas.zstd = true;
  }
  await using again = await Database.open("/db", { fileSystem });
  assertEquals(keys(again), ["a"]);
});

Deno.test("`Database.changes()` skips nothing over full disks, flushes and restarts (seeded)", async () => {
  for (const seed of drawSeeds(10)) {
    const random = new Random(seed);
    let disk: MemoryFileSystem = new MemoryFileSystem();
    let isFull = false;
    const start = () => {
      disk.fail = ({ name }) => isFull && name === "append" ? "short" : undefined;
      return Database.open("/db", { fileSystem: disk, memtableBytes: 2_000, retainLogBytes: 1e8 });
    };
    let db = await start();
    const written: { key: string; sequence: number }[] = [];
    let seen = 0;

    for (let step = 0; step < 150; step++) {
      if (random.chance(0.2)) isFull = !isFull;
      if (random.chance(0.1)) {
        if (random.chance(0.5)) await db.close();
        const left = disk.crash(() => 0);
        await db.close();
        [disk, isFull] = [left, false];
        db = await start();
      }
      const key = `k${step}`;
      const value = new Uint8Array(random.pick([1, 300, 300, 40_000]));
      if (await db.put(bytes(key), value, { sync: true }).then(() => true, () => false)) {
        assert(db.sequence > seen, `Seed ${seed}: ${db.sequence} was given out before`);
        written.push({ key, sequence: db.sequence });
      }
      seen = db.sequence;
    }

    isFull = false;
    for (const from of [0, random.below(written.length), written.length]) {
      await using changes = db.changes({ since: written[from - 1]?.sequence ?? 0 });
      for (const { key } of written.slice(from)) {
        assertEquals(text((await changes.next()).value!.operations[0]!.key), key, `Seed ${seed}`);
      }
      // The feed reaches the end of the logs before the next write.
      const next = changes.next();
      await db.put(bytes(`last${from}`), bytes("1"));
      written.push({ key: `last${from}`, sequence: db.sequence });
      assertEquals(text((await next).value!.operations[0]!.key), `last${from}`, `Seed ${seed}`);
    }
    await db.close();
  }
});
