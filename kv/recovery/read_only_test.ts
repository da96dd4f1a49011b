import { assert, assertEquals, assertRejects } from "@std/assert";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import {
  CorruptionError,
  Database,
  DatabaseNotFoundError,
  MemoryFileSystem,
  ReadOnlyError,
  RealFileSystem,
} from "../mod.ts";

const bytes = (text: string) => new TextEncoder().encode(text);
const text = (value: Uint8Array) => new TextDecoder().decode(value);

/** A disk that is mounted read-only. */
class ReadOnlyDisk extends RealFileSystem {
  #refuse(): never {
    throw Object.assign(new Error("EROFS: read-only file system"), { code: "EROFS" });
  }
  override makeDirectory = () => this.#refuse();
  override create = () => this.#refuse();
  override openToAppend = () => this.#refuse();
  override rename = () => this.#refuse();
  override link = () => this.#refuse();
  override remove = () => this.#refuse();
  override removeDirectory = () => this.#refuse();
  override syncDirectory = () => this.#refuse();
  override lock = () => this.#refuse();
}

ifAllowed.test("`Database.open()` with `readOnly` reads a disk that can't be written, log and tables", async () => {
  const path = await Deno.makeTempDir();
  {
    await using db = await Database.open(path, { memtableBytes: 4000 });
    for (let i = 0; i < 300; i++) await db.put(bytes(`k${i}`), bytes(`v${i}`));
  }
  const fileSystem = new ReadOnlyDisk();
  await assertRejects(() => Database.open(path, { fileSystem }), Error, "EROFS");
  await using db = await Database.open(path, { fileSystem, readOnly: true });
  assertEquals([...db.keys()].length, 300);
  assertEquals(text(db.getSync(bytes("k299"))!), "v299");
  assertEquals(db.stats().sequence, 300);
  assertEquals((await db.verify()).problems, []);
  const refused: (() => Promise<unknown>)[] = [
    () => db.put(bytes("a"), bytes("1")),
    () => db.ingest([[bytes("a"), bytes("1")]]),
    () => db.compactRange(),
    () => db.transaction((tx) => tx.put(bytes("a"), bytes("1"))),
  ];
  for (const call of refused) await assertRejects(call, ReadOnlyError, "readOnly: true");
  assertEquals(await db.transaction((tx) => text(tx.getSync(bytes("k1"))!)), "v1");
  await db.close();
  await assertRejects(
    () => Database.open(`${path}/none`, { readOnly: true }),
    DatabaseNotFoundError,
  );
  await Deno.remove(path, { recursive: true });
});

Deno.test("`Database.open()` with `readOnly` reads and copies whole states beside a program that writes", async () => {
  const fileSystem = new MemoryFileSystem();
  const options = { fileSystem, memtableBytes: 3000, retainLogBytes: 0 };
  const writer = await Database.open("/db", options);
  const readers: { db: Database; round: number }[] = [];
  const check = (db: Database, round: number) => {
    const values = new Set([...db.values()].map(text));
    assertEquals([...values], [String(round)], "a state between two batches");
    assertEquals([...db.keys()].length, 20);
  };
  for (let round = 0; round < 200; round++) {
    await writer.write(
      Array.from(
        { length: 20 },
        (_, i) => ({ type: "put", key: bytes(`k${i}`), value: bytes(`${round}`) }),
      ),
    );
    if (round % 20 === 0) {
      const db = await Database.open("/db", { ...options, readOnly: true });
      check(db, round);
      await db.checkpoint(`/copy${round}`);
      readers.push({ db, round });
    }
  }
  await writer.compactRange();
  // Their tables and logs are gone from the folder by now.
  for (const { db, round } of readers) {
    check(db, round);
    await db.checkpoint(`/late${round}`);
    await db.close();
    for (const copy of [`/copy${round}`, `/late${round}`]) {
      await using opened = await Database.open(copy, options);
      check(opened, round);
      assertEquals((await opened.verify()).problems, []);
    }
  }
  await writer.close();
});

Deno.test("`Database.open()` with `readOnly` takes a torn log for its whole part, and reports damage", async () => {
  const fileSystem = new MemoryFileSystem();
  const db = await Database.open("/db", { fileSystem });
  await db.put(bytes("a"), bytes("1"), { sync: true });
  await db.put(bytes("b"), bytes("2"));
  await db.close();
  const log = fileSystem.list("/db").find((name) => name.endsWith(".log"))!;
  const contents = fileSystem.contents(`/db/${log}`).slice();
  fileSystem.create(`/db/${log}`).append(contents.subarray(0, contents.length - 3));
  await assertRejects(() => Database.open("/db", { fileSystem, readOnly: true }), CorruptionError);
  fileSystem.remove("/db/INVENTORY");
  const before = fileSystem.changes;
  const reader = await Database.open("/db", { fileSystem, readOnly: true });
  assertEquals([[...reader.keys()].map(text), reader.cuts.length], [["a"], 1]);
  await reader.close();
  assertEquals(fileSystem.changes, before);
  const manifest = fileSystem.list("/db").find((name) => name.startsWith("MANIFEST"))!;
  fileSystem.contents(`/db/${manifest}`)[10]! ^= 1;
  await assertRejects(() => Database.open("/db", { fileSystem, readOnly: true }), CorruptionError);
  assert(fileSystem.list("/db").length > 0);
});
