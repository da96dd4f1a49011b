// @ts-nocheck: tests need no type annotations
/** What readers, watchers and databases must not share. */
import { assertEquals, assertRejects } from "@std/assert";
import { AsyncLocalStorage } from "node:async_hooks";
import { codecs, Database, DatabaseOptionsError, MemoryFileSystem } from "../mod.ts";

const KEY = Uint8Array.of(1);
const VALUE = Uint8Array.of(2);

function open(path, options) {
  return Database.open(path, { fileSystem: new MemoryFileSystem({ record: false }), ...options });
}

Deno.test("each watcher and each reader of changes gets its own bytes", async () => {
  await using db = await open("/db");
  const streams = [db.watch(), db.changes(), db.watch(), db.changes()];
  await db.put(KEY, VALUE);

  for (const stream of streams) {
    const { value: event } = await stream.next();
    const { key, value } = event.operations?.[0] ?? event;
    assertEquals([key, value], [KEY, VALUE]);
    key.fill(0);
    value.fill(0);
  }
});

Deno.test("`watch()` reports all of a batch that is larger than its queue", async () => {
  await using db = await open("/db", { memtableBytes: 2 ** 26 });
  await using events = db.watch();
  await db.write(Array(20).fill({ type: "put", key: KEY, value: new Uint8Array(2 ** 20) }));
  await db.delete(KEY);

  const types = [];
  while (types.length < 21) types.push((await events.next()).value.type);
  assertEquals(types, [...Array(20).fill("put"), "delete"]);
});

Deno.test("a result's buffer holds nothing else", async () => {
  await using db = await open("/db");
  await db.put(KEY, VALUE);
  const results = [await db.get(KEY), ...db.keys(), ...db.values()];

  // Repeated reads come from the cache of rows.
  await db.compactRange();
  results.push(...await db.getMany(Array(5).fill(KEY)), ...[...db.iterator()].flat());
  await db.transaction((transaction) => {
    transaction.put(VALUE, KEY);
    results.push(transaction.getSync(VALUE), ...[...transaction.iterator()].flat());
  });
  assertEquals(results.map(({ buffer }) => buffer.byteLength), Array(15).fill(1));
});

Deno.test("the bytes of a namespace, a codec and a change have their own buffer", async () => {
  await using db = await open("/db", { ttl: true });
  const files = db.namespace("files");
  const names = db.namespace("names", { keyEncoding: "utf8" });
  await using events = files.watch();
  await files.put(KEY, VALUE, { ttlMs: 1e9 });
  await using changes = db.changes({ since: 0 });

  const event = (await events.next()).value;
  const [change] = (await changes.next()).value.operations;
  const results = [
    ...[await files.get(KEY), ...[...files.iterator()].flat()],
    ...await db.transaction((tx) => [...tx.namespace(files).iterator()].flat()),
    ...[event.key, event.value, change.key, change.value],
    ...[codecs.utf8.encode("a"), names.encodeKey("a"), names.deleteOperation("a").key],
    ...[names.putOperation("a", VALUE).key, names.putOperation("a", VALUE).value],
  ];
  assertEquals(results.map(({ buffer }) => buffer.byteLength), results.map(({ length }) => length));
});

Deno.test("with `pooledReads`, small results share a buffer", async () => {
  await using db = await open("/db", { pooledReads: true });
  await db.put(KEY, VALUE);
  assertEquals(db.getSync(KEY).buffer === db.getSync(KEY).buffer, true);
});

Deno.test("`onCommit()` calls a listener in its own async context", async () => {
  await using db = await open("/db");
  const user = new AsyncLocalStorage();
  const seen = [];
  using _listener = user.run("listener", () => db.onCommit(() => seen.push(user.getStore())));

  await user.run("writer", () => db.put(KEY, VALUE));
  assertEquals(seen, ["listener"]);
});

Deno.test("a database refuses another database's namespace", async () => {
  const uses = [
    (db, users) => db.write([users.putOperation(KEY, VALUE)]),
    (db, users) => db.batch().add(users.deleteOperation(KEY)).write(),
    (db, users) => db.transaction((tx) => tx.write([users.deleteRangeOperation()])),
    (db, users) => db.transaction((tx) => tx.namespace(users.namespace("inner")).put(KEY, VALUE)),
    (db, users) => db.transaction((tx) => users.within(tx).put(KEY, VALUE)),
  ];
  for (const use of uses) {
    await using a = await open("/a");
    await use(a, a.namespace("users"));
    const before = a.sequence;

    // The second has the same path, in another file system.
    for (const path of ["/b", "/a"]) {
      await using other = await open(path);
      const run = async () => await use(a, other.namespace("users"));
      await assertRejects(run, DatabaseOptionsError, `of the database ${path} with another`);
    }
    assertEquals(a.sequence, before);
  }
});
