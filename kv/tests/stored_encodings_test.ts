// @ts-nocheck: tests need no type annotations
/** Databases with a namespace in each encoding that releases have written, each with its export. */
import { assertEquals, assertRejects } from "@std/assert";
import { join } from "@std/path";
import * as fs from "node:fs";
import { ManualClock } from "../../_internal/manual_clock.ts";
import { temporaryFolder } from "../../_internal/testing/folders.ts";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import {
  checkFixtures,
  newFixture,
  packFolder,
  recordFixtures,
  saveFixture,
  unpackFixture,
} from "../../_internal/testing/store/fixtures.ts";
import { Database, DatabaseOptionsError, exportJsonLines, importJsonLines } from "../mod.ts";

const FIXTURES = { folder: new URL("../testdata/folders/encodings/", import.meta.url), format: 1 };
const START_MS = Date.parse("2025-03-01T00:00Z");
const TTL_MS = 60_000;
const TEXT = { keyEncoding: "utf8", valueEncoding: "utf8" };

/** The entries of each namespace are in the order of their keys. */
const NAMESPACES = {
  texts: {
    encodings: { keyEncoding: "utf8", valueEncoding: "json" },
    entries: [['a\n"b', { list: [1.5, null, "é"] }], ["😀", "\u2028"]],
  },
  numbers: {
    encodings: { keyEncoding: "number", valueEncoding: "bigint" },
    entries: [[-Infinity, -(2n ** 70n)], [0, 0n], [1.5, 2n ** 1100n]],
  },
  integers: {
    encodings: { keyEncoding: "bigint", valueEncoding: "number" },
    entries: [[-300n, -0.25], [2n ** 64n, Infinity]],
  },
  tuples: {
    encodings: { keyEncoding: "tuple", valueEncoding: "structured" },
    entries: [
      [[null, Uint8Array.of(0, 255)], new Map([[1n, new Set([new Date(0)])]])],
      [["a\0", [1, 2n], true], { missing: undefined, bytes: Uint8Array.of(1) }],
    ],
  },
  bytes: {
    encodings: { keyEncoding: "hex", valueEncoding: "bytes" },
    entries: [["00", new Uint8Array()], ["ff00", Uint8Array.of(255, 0)]],
  },
};

const openAt = (path, clock) => Database.open(path, { ttl: true, clock });

recordFixtures("encodings and exports", async () => {
  using folder = temporaryFolder();
  const db = await openAt(join(folder.path, "db"), new ManualClock(START_MS));
  for (const [name, { encodings, entries }] of Object.entries(NAMESPACES)) {
    for (const [key, value] of entries) await db.namespace(name, encodings).put(key, value);
  }
  await db.namespace("sessions", TEXT).put("ada", "logged in", { ttlMs: TTL_MS });

  await fs.promises.writeFile(join(folder.path, "export.jsonl"), exportJsonLines(db));
  await db.close();
  saveFixture(newFixture(FIXTURES), packFolder(folder.path));
});

async function checkEntries(db, clock) {
  for (const [name, { encodings, entries }] of Object.entries(NAMESPACES)) {
    assertEquals([...db.namespace(name, encodings).iterator()], entries, name);
  }

  const sessions = db.namespace("sessions", TEXT);
  await sessions.put("alan", "new");
  await clock.advance(TTL_MS - 1);
  assertEquals([...sessions.iterator()], [["ada", "logged in"], ["alan", "new"]]);
  await clock.advance(1);
  assertEquals([...sessions.iterator()], [["alan", "new"]]);
}

ifAllowed.test("a stored database keeps the entries of each encoding, and refuses other encodings", () =>
  checkFixtures(FIXTURES, async (fixture) => {
    using folder = temporaryFolder();
    unpackFixture(fixture, folder.path);
    const clock = new ManualClock(START_MS);
    await using db = await openAt(join(folder.path, "db"), clock);

    for (const other of [{ keyEncoding: "utf8" }, { valueEncoding: "json" }]) {
      const encodings = { ...NAMESPACES.numbers.encodings, ...other };
      const read = async () => await db.namespace("numbers", encodings).iterator().all();
      await assertRejects(read, DatabaseOptionsError);
    }
    await checkEntries(db, clock);
  }));

ifAllowed.test("a stored export is imported whole, with its lifetimes", () =>
  checkFixtures(FIXTURES, async (fixture) => {
    using folder = temporaryFolder();
    unpackFixture(fixture, folder.path);
    const clock = new ManualClock(START_MS);
    await using db = await openAt(join(folder.path, "copy"), clock);

    const lines = new Blob([fs.readFileSync(join(folder.path, "export.jsonl"))]).stream();
    assertEquals((await importJsonLines(db, lines)).entries, 12);
    await checkEntries(db, clock);
  }));
