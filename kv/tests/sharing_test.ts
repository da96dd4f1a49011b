// @ts-nocheck: tests need no type annotations
/** What readers, watchers and databases must not share. */
import { assertEquals, assertMatch } from "@std/assert";
import { AsyncLocalStorage } from "node:async_hooks";
import { collectWarnings } from "../../_internal/testing/warnings.ts";
import { Database, MemoryFileSystem } from "../mod.ts";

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

Deno.test("with `pooledReads: false`, a result's buffer holds nothing else", async () => {
  await using db = await open("/db", { pooledReads: false });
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

Deno.test("`onCommit()` calls a listener in its own async context", async () => {
  await using db = await open("/db");
  const user = new AsyncLocalStorage();
  const seen = [];
  using _listener = user.run("listener", () => db.onCommit(() => seen.push(user.getStore())));

  await user.run("writer", () => db.put(KEY, VALUE));
  assertEquals(seen, ["listener"]);
});

Deno.test("a database warns of another database's namespace", async () => {
  const uses = [
    (db, users) => db.write([users.putOperation(KEY, VALUE)]),
    (db, users) => db.batch().add(users.deleteOperation(KEY)).write(),
    (db, users) => db.transaction((tx) => tx.write([users.deleteRangeOperation()])),
    (db, users) => db.transaction((tx) => tx.namespace(users.namespace("inner")).put(KEY, VALUE)),
  ];
  for (const use of uses) {
    using warnings = collectWarnings();
    await using a = await open("/a");
    await using b = await open("/b");

    await use(a, a.namespace("users"));
    assertEquals(warnings.messages, []);
    await use(a, b.namespace("users"));
    assertMatch(warnings.messages.join(), /of the database \/b was used with \/a/);
  }
});
