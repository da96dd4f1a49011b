import "../../_internal/testing/whole_file_if_allowed.ts";
import { assertEquals, assertRejects, assertThrows } from "@std/assert";
import { ClassicLevel } from "npm:classic-level@3.0.0";
import { encodeEdit, LEVELDB_COMPARATOR } from "../recovery/version.ts";
import { LogWriter } from "../write_ahead_log/log.ts";
import {
  ComparatorError,
  Database,
  DatabaseClosedError,
  DatabaseLockedError,
  MemoryFileSystem,
  RealFileSystem,
} from "../mod.ts";

const bytes = (text: string) => new TextEncoder().encode(text);
const text = (value: Uint8Array) => new TextDecoder().decode(value);

/** Runs a program of its own, which has `open(path)` for a database of LevelDB's. */
function peer(program: string, path: string): Deno.ChildProcess {
  const mod = new URL("../mod.ts", import.meta.url).href;
  const source = `
    import { ClassicLevel } from "npm:classic-level@3.0.0";
    import { Database } from ${JSON.stringify(mod)};
    const path = ${JSON.stringify(path)};
    const line = async () => { await Deno.stdin.read(new Uint8Array(100)); };
    ${program}`;
  const map = new URL("../../import_map.json", import.meta.url).pathname;
  const file = Deno.makeTempFileSync({ suffix: ".ts" });
  Deno.writeTextFileSync(file, source);
  return new Deno.Command(Deno.execPath(), {
    args: ["run", "-A", "--quiet", "--no-check", `--import-map=${map}`, file],
    stdin: "piped",
    stdout: "piped",
    stderr: "null",
  }).spawn();
}

Deno.test({
  name: "`Database` keeps LevelDB out while it is open, and is kept out by it (e2e)",
  ignore: Deno.build.os !== "linux", // elsewhere both kinds of locks are one, or exclusive by themselves
  async fn() {
    const path = await Deno.makeTempDir();
    await using db = await Database.open(path);
    await db.put(bytes("ours"), bytes("1"));
    const second = peer(
      `const db = new ClassicLevel(path);
       await db.open().then(() => console.log("open"), (error) => console.log(error.cause.code));
       Deno.exit();`,
      path,
    );
    await second.stdin.close();
    assertEquals(text((await second.output()).stdout), "LEVEL_LOCKED\n");
    // A second open in this process must leave the lock alone.
    const error = await assertRejects(() => Database.open(path), DatabaseLockedError);
    assertEquals(error.pid, Deno.pid);
    await db.put(bytes("ours"), bytes("2"));
    await db.close();

    const holder = peer(
      `const db = new ClassicLevel(path);
       await db.put("theirs", "1"); console.log("open"); await line();
       await db.put("theirs", "2"); await db.close(); Deno.exit();`,
      path,
    );
    const output = holder.stdout.getReader();
    assertEquals(text((await output.read()).value!), "open\n");
    await assertRejects(() => Database.open(path), DatabaseLockedError);
    await assertRejects(() => Database.repair(path), DatabaseLockedError);
    const input = holder.stdin.getWriter();
    await input.write(bytes("\n"));
    await input.close();
    await holder.status;
    await output.cancel();

    await using again = await Database.open(path);
    assertEquals([...again.iterator()].map((entry) => entry.map(text)), [
      ["ours", "2"],
      ["theirs", "2"],
    ]);
    await again.close();
    const level = new ClassicLevel(path);
    assertEquals(await level.get("ours"), "2");
    await level.close();
    await Deno.remove(path, { recursive: true });
  },
});

Deno.test("`RealFileSystem.lock()` takes over what a killed process has left", async () => {
  const path = await Deno.makeTempDir();
  Deno.writeTextFileSync(`${path}/LOCK`, "1\n");
  const fileSystem = new RealFileSystem();
  const lock = fileSystem.lock(`${path}/LOCK`);
  assertEquals(typeof lock, "object");
  assertEquals(fileSystem.lock(`${path}/../${path.split("/").at(-1)}/LOCK`), Deno.pid);
  if (typeof lock === "object") lock.release();
  assertEquals(Deno.readTextFileSync(`${path}/LOCK`), `${Deno.pid}\n`);
  const again = fileSystem.lock(`${path}/LOCK`);
  if (typeof again === "object") again.release();
  assertEquals(typeof again, "object");
  await Deno.remove(path, { recursive: true });
});

Deno.test("`Database` leaves a database alone whose program has an order of keys of its own", async () => {
  const fileSystem = new MemoryFileSystem();
  await (await Database.open("/db", { fileSystem })).close();
  const manifest = fileSystem.list("/db").find((name) => name.startsWith("MANIFEST"))!;
  const writer = new LogWriter(fileSystem.create(`/db/${manifest}`));
  writer.append(
    encodeEdit({
      comparator: "idb_cmp1",
      logNumber: 3,
      nextFile: 5,
      lastSequence: 0,
      removed: [],
      added: [],
    }),
  );
  writer.drain();
  const files = () =>
    fileSystem.list("/db").map((name) => [name, text(fileSystem.contents(`/db/${name}`))]);
  const before = files();
  for (const call of [Database.open, Database.repair]) {
    const error = await assertRejects(() => call("/db", { fileSystem }), ComparatorError);
    assertEquals(error.comparator, "idb_cmp1");
    assertEquals(files(), before);
  }
  // Also where CURRENT is gone, which a repair would make anew.
  fileSystem.remove("/db/CURRENT");
  await assertRejects(() => Database.repair("/db", { fileSystem }), ComparatorError);
  assertEquals(LEVELDB_COMPARATOR, "leveldb.BytewiseComparator");
});

Deno.test("Iterators end with `DatabaseClosedError` once their database is closed", async () => {
  const db = await Database.open("/db", {
    fileSystem: new MemoryFileSystem(),
    memtableBytes: 2000,
  });
  const users = db.namespace("users", { keyEncoding: "utf8" });
  for (let i = 0; i < 200; i++) await users.put(`k${i}`, bytes("value"));
  const iterators = [
    ...[db.iterator(), db.keys(), db.values(), db.iterator({ reverse: true }), users.keys()],
    ...[db.keys(), users.iterator()],
  ];
  for (const iterator of iterators.slice(0, 5)) iterator.nextSync();
  await db.close();
  for (const iterator of iterators) {
    await assertRejects(async () => await iterator.next(), DatabaseClosedError);
    assertThrows(() => iterator.nextMany(3), DatabaseClosedError);
    iterator.close();
  }
});
