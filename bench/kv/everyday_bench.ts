/** The everyday calls of the guide on `kv` beside classic-level, and a queue beside SQLite. */
import "../_optional_variables.ts";
import { DatabaseSync } from "node:sqlite";
import { deserialize, serialize } from "node:v8";
import { randomIntegers } from "../../_internal/testing/random.ts";
import { Database } from "../../kv/mod.ts";
import { addRow, orders, peer } from "../_rows.ts";

const { ClassicLevel } = await peer("classic-level@3.0.0");

const root = Deno.makeTempDirSync();
addEventListener("unload", () => Deno.removeSync(root, { recursive: true }));

/** The calls that both stores spell alike. */
interface Store {
  put(key: string, value: unknown): Promise<unknown>;
  get(key: string): Promise<unknown>;
  close(): Promise<void>;
}

const V8 = { name: "v8", format: "buffer", encode: serialize, decode: deserialize };
const ENCODINGS = { bytes: "view", json: "json", structured: V8 };

function opener(values: keyof typeof ENCODINGS): Record<string, (path: string) => Promise<Store>> {
  return {
    async groundwork(path): Promise<Store> {
      const db = await Database.open(path);
      const store = db.namespace("data", { keyEncoding: "utf8", valueEncoding: values });
      return { put: store.put.bind(store), get: store.get.bind(store), close: () => db.close() };
    },
    async "classic-level"(path): Promise<Store> {
      const db = new ClassicLevel(path, { valueEncoding: ENCODINGS[values] });
      await db.open();
      return db;
    },
  };
}

const below = randomIntegers(1);
const words = Array.from({ length: 2_000 }, () => below(36 ** (2 + below(4))).toString(36));
const prose = Array.from({ length: 8_000 }, () => words[below(1 + below(words.length))]).join(" ");
const large = {
  JSON: new TextEncoder().encode(JSON.stringify(orders(100))),
  prose: new TextEncoder().encode(prose),
  noise: Uint8Array.from({ length: 32_768 }, () => below(256)),
};

// The whole life of a database, so that the work of its compactions counts.
for (const [kind, value] of Object.entries(large)) {
  const keys = Array.from({ length: 1_000 }, () => `page:${below(1e9)}`);
  const sides = Object.entries(opener("bytes")).map(([name, open]) => [name, async () => {
    const path = Deno.makeTempDirSync({ dir: root });
    const db = await open(path);
    let sizeBytes = 0;
    for (const key of keys) await db.put(key, value);
    for (const key of keys) sizeBytes += (await db.get(key) as Uint8Array).length;
    await db.close();
    Deno.removeSync(path, { recursive: true });
    return sizeBytes;
  }]);
  await addRow(`kv: write and read 1,000 large values of ${kind}`, Object.fromEntries(sides));
}

for (const values of ["json", "structured"] as const) {
  for (const count of [1, 100]) {
    const value = orders(count);
    const sides = Object.entries(opener(values)).map(async ([name, open]) => {
      const db = await open(Deno.makeTempDirSync({ dir: root }));
      let next = 0;
      return [name, async () => {
        const key = `order:${next++ % 1_000}`;
        await db.put(key, value);
        return await db.get(key);
      }];
    });
    await addRow(
      `kv: put() and get() of ${count} orders, ${values}`,
      Object.fromEntries(await Promise.all(sides)),
    );
  }
}

// Neither side syncs a write. The deleted keys pile up for as long as the row runs.
for (const backlog of [0, 1_000]) {
  const [job] = orders(1);
  const db = await Database.open(Deno.makeTempDirSync({ dir: root }));
  const queue = db.namespace("jobs", { keyEncoding: "number", valueEncoding: "json" });

  const sqlite = new DatabaseSync(`${Deno.makeTempDirSync({ dir: root })}/jobs.db`);
  sqlite.exec("PRAGMA journal_mode = WAL; PRAGMA synchronous = OFF");
  sqlite.exec("CREATE TABLE jobs (id INTEGER PRIMARY KEY, job TEXT)");
  const insert = sqlite.prepare("INSERT INTO jobs (job) VALUES (?)");
  const first = sqlite.prepare("SELECT id, job FROM jobs ORDER BY id LIMIT 1");
  const remove = sqlite.prepare("DELETE FROM jobs WHERE id = ?");

  let next = 0;
  while (next < backlog) {
    await queue.put(next++, job);
    insert.run(JSON.stringify(job));
  }
  await addRow(`kv: a queue with ${backlog} waiting jobs`, {
    async groundwork(): Promise<unknown> {
      await queue.put(next++, job);
      const [key, value] = [...queue.iterator({ limit: 1 })][0]!;
      await queue.delete(key);
      return value;
    },
    SQLite(): unknown {
      insert.run(JSON.stringify(job));
      const row = first.get() as { id: number; job: string };
      remove.run(row.id);
      return JSON.parse(row.job);
    },
  });
}
