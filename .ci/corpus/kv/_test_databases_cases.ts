/** Opening, encodings, sublevels and maintenance. */
import { ClassicLevel } from "npm:classic-level@3.0.0";
import { Database } from "../../../kv/mod.ts";
import type { Case } from "../case.ts";
import { fails, inFolder, withLevel, withStore } from "./_test_stores.ts";

const PEER = "classic-level";

export const cases: Case[] = [
  {
    task: "Create a database in a new folder, and reopen it",
    peer: PEER,
    theirs: inFolder(async (folder) => {
      const level = new ClassicLevel(`${folder}/a/b`);
      await level.put("k", "v");
      await level.close();
      await level.open();
      return level.get("k").finally(() => level.close());
    }),
    ours: inFolder(async (folder) => {
      const first = await Database.open(`${folder}/a/b`);
      await first.sublevel("s").put("k", "v");
      await first.close();
      await using db = await Database.open(`${folder}/a/b`);
      return await db.sublevel("s").get("k");
    }),
    result: "v",
  },
  {
    task: "Fail if the database is missing",
    peer: PEER,
    theirs: inFolder((folder) =>
      fails(() => new ClassicLevel(folder, { createIfMissing: false }).open())
    ),
    ours: inFolder((folder) => fails(() => Database.open(folder, { createIfMissing: false }))),
    result: true,
  },
  {
    task: "Fail if the database is in use",
    peer: PEER,
    theirs: withLevel((level) => fails(() => new ClassicLevel(level.location).open())),
    ours: withStore((_, db) => fails(() => Database.open(db.path))),
    result: true,
  },
  {
    task: "Close twice, with a write under way",
    peer: PEER,
    theirs: withLevel(async (level) => {
      const write = level.put("k", "v");
      await Promise.all([level.close(), level.close(), write]);
      return fails(() => level.get("k"));
    }),
    ours: withStore(async (store, db) => {
      const write = store.put("k", "v");
      await Promise.all([db.close(), db.close(), write]);
      return fails(() => store.get("k"));
    }),
    result: true,
  },
  {
    task: "Store JSON",
    peer: PEER,
    theirs: withLevel(async (level) => {
      const users = level.sublevel<string, object>("users", { valueEncoding: "json" });
      await users.put("ada", { born: new Date(0), note: undefined, tags: [null] });
      return users.get("ada");
    }),
    ours: withStore(async (_, db) => {
      const users = db.sublevel("users", { valueEncoding: "json" });
      await users.put("ada", { born: new Date(0), note: undefined, tags: [null] });
      return users.get("ada");
    }),
    result: { born: "1970-01-01T00:00:00.000Z", tags: [null] },
  },
  {
    task: "Store `NaN` in JSON",
    peer: PEER,
    theirs: withLevel(async (level) => {
      const stats = level.sublevel<string, object>("stats", { valueEncoding: "json" });
      await stats.put("day", { mean: NaN });
      return stats.get("day");
    }),
    ours: withStore(async (_, db) => {
      const stats = db.sublevel("stats", { valueEncoding: "json" });
      await stats.put("day", { mean: NaN });
      return stats.get("day");
    }),
    result: { mean: null },
    difference: {
      kind: "protective",
      reason: "It is refused, since JSON would store `null` and lose the value. Write `null` " +
        "yourself, or use the encoding `structured`.",
      error: /NaN/,
    },
  },
  {
    task: "Store bytes under a key in hex",
    peer: PEER,
    theirs: withLevel(async (level) => {
      const blobs = level.sublevel<string, Uint8Array>("blobs", {
        keyEncoding: "hex",
        valueEncoding: "view",
      });
      await blobs.put("00FF", Uint8Array.of(1, 2));
      const [[key, value] = []] = await blobs.iterator().all();
      return [key, [...value!]];
    }),
    ours: withStore(async (_, db) => {
      const blobs = db.sublevel("blobs", { keyEncoding: "hex", valueEncoding: "bytes" });
      await blobs.put("00FF", Uint8Array.of(1, 2));
      const [[key, value] = []] = blobs.iterator();
      return [key, [...value!]];
    }),
    result: ["00ff", [1, 2]],
  },
  {
    task: "Use an encoding of your own",
    peer: PEER,
    theirs: withLevel(async (level) => {
      const valueEncoding = {
        name: "list",
        format: "utf8" as const,
        encode: (list: string[]) => list.join(),
        decode: (text: string) => text.split(","),
      };
      const lists = level.sublevel<string, string[]>("lists", { valueEncoding });
      await lists.put("k", ["x", "y"]);
      return lists.get("k");
    }),
    ours: withStore(async (_, db) => {
      const valueEncoding = {
        name: "list",
        encode: (list: string[]) => new TextEncoder().encode(list.join()),
        decode: (bytes: Uint8Array) => new TextDecoder().decode(bytes).split(","),
      };
      const lists = db.sublevel("lists", { valueEncoding });
      await lists.put("k", ["x", "y"]);
      return lists.get("k");
    }),
    result: ["x", "y"],
  },
  {
    task: "Choose an encoding for one call",
    peer: PEER,
    theirs: withLevel((level) => level.get<string, number>("a", { valueEncoding: "json" })),
    result: 1,
    difference: {
      kind: "missing",
      reason:
        "An encoding belongs to a namespace or a sublevel. Open the sublevel a second time, " +
        "with the other encoding.",
    },
  },
  {
    task: "Nest sublevels",
    peer: PEER,
    theirs: withLevel(async (level) => {
      const outer = level.sublevel("outer");
      await outer.sublevel("inner").put("k", "v");
      return outer.keys().all();
    }),
    ours: withStore(async (_, db) => {
      const outer = db.sublevel("outer");
      await outer.sublevel("inner").put("k", "v");
      return outer.keys().toArray();
    }),
    result: ["!inner!k"],
  },
  {
    task: "Write to two sublevels atomically",
    peer: PEER,
    theirs: withLevel(async (level) => {
      const [people, index] = [level.sublevel("people"), level.sublevel("index")];
      await level.batch().put("1", "Ada", { sublevel: people }).put("Ada", "1", { sublevel: index })
        .write();
      return [await people.get("1"), await index.get("Ada")];
    }),
    ours: withStore(async (_, db) => {
      const [people, index] = [db.sublevel("people"), db.sublevel("index")];
      await db.write([people.putOperation("1", "Ada"), index.putOperation("Ada", "1")]);
      return [await people.get("1"), await index.get("Ada")];
    }),
    result: ["Ada", "1"],
  },
  {
    task: "Listen for writes",
    peer: PEER,
    theirs: withLevel(async (level) => {
      const seen: string[] = [];
      level.on("write", ([operation]) => seen.push(operation.key));
      await level.put("k", "v");
      return seen;
    }),
    ours: withStore(async (store) => {
      await using changes = store.watch();
      await store.put("k", "v");
      return [(await changes.next()).value.key];
    }),
    result: ["k"],
  },
  {
    task: "Add to each write in a hook",
    peer: PEER,
    theirs: withLevel(async (level) => {
      level.hooks.prewrite.add((operation, batch) =>
        batch.add({ type: "put", key: "last", value: operation.key })
      );
      await level.put("k", "v");
      return level.get("last");
    }),
    result: "k",
    difference: {
      kind: "missing",
      reason:
        "There are no hooks. Write an entry and its index together, with `db.write()` or in a" +
        " transaction.",
    },
  },
  {
    task: "Compact, and estimate the size",
    peer: PEER,
    theirs: withLevel(async (level) => {
      await level.compactRange("a", "z");
      return await level.approximateSize("a", "z") > 0;
    }),
    ours: withStore(async (_, db) => {
      await db.compactRange();
      return db.approximateSize() > 0;
    }),
    result: true,
  },
  {
    task: "Repair a database",
    peer: PEER,
    theirs: withLevel(async (level) => {
      await level.close();
      await ClassicLevel.repair(level.location);
      await level.open();
      return level.get("a");
    }),
    ours: withStore(async (_, db) => {
      await db.close();
      await Database.repair(db.path);
      await using repaired = await Database.open(db.path);
      return await repaired.namespace("store", { keyEncoding: "utf8", valueEncoding: "utf8" }).get(
        "a",
      );
    }),
    result: "1",
  },
  {
    task: "Destroy a database, whether or not it is there",
    peer: PEER,
    theirs: inFolder(async (folder) => {
      const level = new ClassicLevel(`${folder}/db`);
      await level.open();
      await level.close();
      await ClassicLevel.destroy(level.location);
      await ClassicLevel.destroy(level.location);
      return [...Deno.readDirSync(folder)];
    }),
    ours: inFolder(async (folder) => {
      const db = await Database.open(`${folder}/db`);
      await db.close();
      await Database.destroy(db.path);
      await Database.destroy(db.path);
      return [...Deno.readDirSync(folder)];
    }),
    result: [],
  },
];
