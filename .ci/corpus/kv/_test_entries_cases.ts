/** Reads, writes and scans. */
import type { Case } from "../case.ts";
import { fails, withLevel, withStore } from "./_test_stores.ts";

const PEER = "classic-level";

export const cases: Case[] = [
  {
    task: "Overwrite and read a value",
    peer: PEER,
    theirs: withLevel(async (level) => {
      await level.put("a", "new");
      return level.get("a");
    }),
    ours: withStore(async (store) => {
      await store.put("a", "new");
      return store.get("a");
    }),
    result: "new",
  },
  {
    task: "Read several keys, one of them absent",
    peer: PEER,
    theirs: withLevel((level) => level.getMany(["c", "x", "a"])),
    ours: withStore((store) => store.getMany(["c", "x", "a"])),
    result: ["4", undefined, "1"],
  },
  {
    task: "Read without a promise",
    peer: PEER,
    theirs: withLevel((level) => level.getSync("b")),
    ours: withStore((store) => store.getSync("b")),
    result: "2",
  },
  {
    task: "Delete a key twice",
    peer: PEER,
    theirs: withLevel(async (level) => {
      await level.del("a");
      await level.del("a");
      return level.has("a");
    }),
    ours: withStore(async (store) => {
      await store.delete("a");
      await store.delete("a");
      return store.has("a");
    }),
    result: false,
  },
  {
    task: "Test several keys at once",
    peer: PEER,
    theirs: withLevel((level) => level.hasMany(["a", "x"])),
    result: [true, false],
    difference: {
      kind: "missing",
      reason: "There is no `hasMany()`. Write `keys.map((key) => store.hasSync(key))`.",
    },
  },
  {
    task: "Store an empty value under an empty key, durably",
    peer: PEER,
    theirs: withLevel(async (level) => {
      await level.put("", "", { sync: true });
      return level.get("");
    }),
    ours: withStore(async (store) => {
      await store.put("", "", { sync: true });
      return store.get("");
    }),
    result: "",
  },
  {
    task: "Reject an undefined value",
    peer: PEER,
    theirs: withLevel((level) => fails(() => level.put("a", undefined!))),
    ours: withStore((store) => fails(() => store.put("a", undefined!))),
    result: true,
  },
  {
    task: "Store a number in a store of text",
    peer: PEER,
    theirs: withLevel(async (level) => {
      await level.put("n", 1 as never);
      return level.get("n");
    }),
    ours: withStore(async (store) => {
      await store.put("n", 1 as never);
      return store.get("n");
    }),
    result: "1",
    difference: {
      kind: "protective",
      reason: 'It is refused, since the value would lose its type: `1` would come back as `"1"`, ' +
        "and an object as `[object Object]`. Write `String(n)`, or use the encoding `json` or" +
        " `number`.",
      error: /utf8/,
    },
  },
  {
    task: "Write a batch from an array",
    peer: PEER,
    theirs: withLevel(async (level) => {
      await level.batch([{ type: "put", key: "d", value: "5" }, { type: "del", key: "a" }]);
      return level.keys().all();
    }),
    ours: withStore(async (store, db) => {
      await db.write([store.putOperation("d", "5"), store.deleteOperation("a")]);
      return store.keys().toArray();
    }),
    result: ["b", "ba", "c", "d"],
  },
  {
    task: "Write a chained batch",
    peer: PEER,
    theirs: withLevel(async (level) => {
      await level.batch().del("a").put("a", "again").write();
      return level.get("a");
    }),
    ours: withStore(async (store, db) => {
      await db.batch().add(store.deleteOperation("a")).add(store.putOperation("a", "again"))
        .write();
      return store.get("a");
    }),
    result: "again",
  },
  {
    task: "Write an empty batch",
    peer: PEER,
    theirs: withLevel(async (level) => {
      await level.batch([]);
      await level.batch().write();
      return level.get("a");
    }),
    ours: withStore(async (store, db) => {
      await db.write([]);
      await db.batch().write();
      return store.get("a");
    }),
    result: "1",
  },
  {
    task: "Loop over a range",
    peer: PEER,
    theirs: withLevel((level) => Array.fromAsync(level.iterator({ gte: "b", lt: "c" }))),
    ours: withStore((store) => Array.fromAsync(store.iterator({ gte: "b", lt: "c" }))),
    result: [["b", "2"], ["ba", "3"]],
  },
  {
    task: "Read the last values",
    peer: PEER,
    theirs: withLevel((level) => level.values({ reverse: true, limit: 2 }).all()),
    ours: withStore((store) => store.values({ reverse: true, limit: 2 }).toArray()),
    result: ["4", "3"],
  },
  {
    task: "Scan with a limit of -1",
    peer: PEER,
    theirs: withLevel((level) => level.keys({ gt: "b", limit: -1 }).all()),
    ours: withStore((store) => store.keys({ gt: "b", limit: -1 }).toArray()),
    result: ["ba", "c"],
  },
  {
    task: "Scan a range whose bounds cross",
    peer: PEER,
    theirs: withLevel((level) => level.keys({ gt: "c", lt: "a" }).all()),
    ours: withStore((store) => store.keys({ gt: "c", lt: "a" }).toArray()),
    result: [],
  },
  {
    task: "Filter by an optional prefix",
    peer: PEER,
    theirs: withLevel((level) =>
      Promise.all([{ gte: "b", lt: "b\xff" }, {}].map((range) => level.keys(range).all()))
    ),
    ours: withStore((store) => ["b", undefined].map((prefix) => store.keys({ prefix }).toArray())),
    result: [["b", "ba"], ["a", "b", "ba", "c"]],
  },
  {
    task: "Transform the entries of a scan",
    peer: PEER,
    theirs: withLevel(async (level) =>
      (await level.iterator({ limit: 2 }).all()).map(([key, value]) => key + value)
    ),
    ours: withStore((store) =>
      store.iterator({ limit: 2 }).map(([key, value]) => key + value).toArray()
    ),
    result: ["a1", "b2"],
  },
  {
    task: "Seek, and read a page",
    peer: PEER,
    theirs: withLevel((level) => {
      const keys = level.keys();
      keys.seek("az");
      return keys.nextv(2);
    }),
    ours: withStore((store) => {
      using keys = store.keys();
      keys.seek("az");
      return keys.nextMany(2);
    }),
    result: ["b", "ba"],
  },
  {
    task: "Abort a scan",
    peer: PEER,
    theirs: withLevel((level) => fails(() => level.keys({ signal: AbortSignal.abort() }).all())),
    ours: withStore((store) => fails(() => store.keys({ signal: AbortSignal.abort() }).toArray())),
    result: true,
  },
  {
    task: "Write during a scan",
    peer: PEER,
    theirs: withLevel(async (level) => {
      for await (const key of level.keys()) await level.put(`${key}z`, "");
      return (await level.keys().all()).length;
    }),
    ours: withStore(async (store) => {
      for await (const key of store.keys()) await store.put(`${key}z`, "");
      return store.keys().toArray().length;
    }),
    result: 8,
  },
  {
    task: "Read from a snapshot",
    peer: PEER,
    theirs: withLevel(async (level) => {
      const snapshot = level.snapshot();
      await level.put("a", "new");
      return [await level.get("a", { snapshot }), await level.values({ snapshot, limit: 1 }).all()];
    }),
    ours: withStore(async (store, db) => {
      using snapshot = db.snapshot();
      await store.put("a", "new");
      return [await store.get("a", { snapshot }), store.values({ snapshot, limit: 1 }).toArray()];
    }),
    result: ["1", ["1"]],
  },
  {
    task: "Delete a range",
    peer: PEER,
    theirs: withLevel(async (level) => {
      await level.clear({ gt: "a", lte: "ba" });
      return level.keys().all();
    }),
    ours: withStore(async (store) => {
      await store.deleteRange({ gt: "a", lte: "ba" });
      return store.keys().toArray();
    }),
    result: ["a", "c"],
  },
  {
    task: "Delete everything",
    peer: PEER,
    theirs: withLevel(async (level) => {
      await level.clear();
      return level.keys().all();
    }),
    ours: withStore(async (store) => {
      await store.clear();
      return store.keys().toArray();
    }),
    result: [],
  },
  {
    task: "Clear a range",
    peer: PEER,
    theirs: withLevel(async (level) => {
      await level.clear({ gte: "b" });
      return level.keys().all();
    }),
    ours: withStore(async (store) => {
      await store.clear({ gte: "b" });
      return store.keys().toArray();
    }),
    result: ["a"],
  },
  {
    task: "Delete the last entries of a range",
    peer: PEER,
    theirs: withLevel(async (level) => {
      await level.clear({ reverse: true, limit: 2 });
      return level.keys().all();
    }),
    result: ["a", "b"],
    difference: {
      kind: "missing",
      reason: "`clear()` and `deleteRange()` have no `limit` or `reverse`. Scan with those " +
        "options, and write a `deleteOperation()` for each key.",
    },
  },
];
