/**
 * Range scans beside `all()` of `node:sqlite`. Both stores are on disk and fit their caches, and both
 * return an array of `[key, value]` pairs.
 */
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { DatabaseSync } from "node:sqlite";
import { assertEquals } from "@std/assert";
import { randomIntegers } from "../../_internal/testing/random.ts";
import { Database } from "../../kv/mod.ts";
import { type Contest, printRatios } from "../_turns.ts";

const ENTRIES = 30_000;
const BATCH = 1_000;
const CACHE_BYTES = 64 * 2 ** 20;
/** It has no divisor in common with `ENTRIES`, so its multiples shuffle the keys. */
const STRIDE = 7_919;

const encoder = new TextEncoder();
const keyOf = (id: number) => `user:${String(id).padStart(8, "0")}`;
const prose = (id: number) => `Entry ${id} of the table. `.repeat(4);

const KINDS = [
  { name: "text", encoding: "utf8", valueOf: prose, isCompacted: true },
  { name: "text, not compacted", encoding: "utf8", valueOf: prose, isCompacted: false },
  {
    name: "text beyond ASCII",
    encoding: "utf8",
    valueOf: (id: number) => `Grüße, ${prose(id)}`,
    isCompacted: true,
  },
  {
    name: "JSON",
    encoding: "json",
    valueOf: (id: number) => ({ id, name: `User ${id}`, tags: ["reader"] }),
    isCompacted: true,
  },
  {
    name: "bytes",
    encoding: "bytes",
    valueOf: (id: number) => encoder.encode(prose(id)),
    isCompacted: true,
  },
] as const;

/** Deno's types lack `setReturnArrays()`. */
interface Range {
  setReturnArrays(isOn: boolean): void;
  all(from: string, limit: number): [key: string, value: unknown][];
}

await using stores = new AsyncDisposableStack();
const folder = mkdtempSync(`${tmpdir()}/kv_scan`);
stores.defer(() => rmSync(folder, { recursive: true }));

const contests: Contest[] = [];
for (const [index, { name, encoding, valueOf, isCompacted }] of KINDS.entries()) {
  const db = stores.use(await Database.open(`${folder}/${index}`, { cacheBytes: CACHE_BYTES }));
  const users = db.namespace("users", { keyEncoding: "utf8", valueEncoding: encoding });
  const sqlite = stores.adopt(new DatabaseSync(`${folder}/${index}.db`), (open) => open.close());
  sqlite.exec(`PRAGMA journal_mode = WAL; PRAGMA synchronous = NORMAL;
    PRAGMA cache_size = -${CACHE_BYTES / 1024};
    CREATE TABLE users (key TEXT PRIMARY KEY, value NOT NULL) WITHOUT ROWID;`);
  const insert = sqlite.prepare("INSERT INTO users VALUES (?, ?)");

  for (let start = 0; start < ENTRIES; start += BATCH) {
    const ids = Array.from({ length: BATCH }, (_, at) => (start + at) * STRIDE % ENTRIES);
    await db.write(ids.map((id) => users.putOperation(keyOf(id), valueOf(id))));
    sqlite.exec("BEGIN");
    for (const id of ids) {
      const value = valueOf(id);
      insert.run(keyOf(id), encoding === "json" ? JSON.stringify(value) : value as string);
    }
    sqlite.exec("COMMIT");
  }
  if (isCompacted) await db.compactRange();

  const range = sqlite
    .prepare(
      "SELECT key, value FROM users WHERE key >= ? ORDER BY key LIMIT ?",
    ) as unknown as Range;
  range.setReturnArrays(true);
  const select = (from: string, limit: number) => {
    const rows = range.all(from, limit);
    if (encoding === "json") { for (const row of rows) row[1] = JSON.parse(row[1] as string); }
    return rows;
  };
  const scan = (from: string, limit: number) => [...users.iterator({ from, limit })];

  for (const limit of [100, 1_000]) {
    assertEquals(scan(keyOf(5), limit), select(keyOf(5), limit));
    const below = randomIntegers(limit);
    contests.push({
      title: `${limit} entries of ${name}`,
      ours: () => scan(keyOf(below(ENTRIES - limit)), limit),
      theirs: () => select(keyOf(below(ENTRIES - limit)), limit),
    });
  }
}
await printRatios("node:sqlite", contests);
