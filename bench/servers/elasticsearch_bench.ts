/**
 * The search engine beside SQLite's FTS5, MiniSearch and Orama, on the descriptions of Debian's
 * packages, or on generated text where those are absent.
 * Times are the process's CPU time. Each engine indexes the summary and the body, keeps the
 * documents, and returns the best ten by BM25 with their text. Queries differ from those of the warm-up.
 * `PEERS=fts5` leaves out the others. It prints one row of `deno task bench` for each figure and peer.
 */
import process from "node:process";
import { DatabaseSync } from "node:sqlite";
import { setting } from "../../_internal/testing/settings.ts";
import { collectGarbage, heapUsedBytes } from "../../_internal/memory.ts";
import { temporaryFolder } from "../../_internal/testing/folders.ts";
import { type Query, SearchIndex } from "../../servers/elasticsearch/mod.ts";
import {
  type Description,
  generateDescriptions,
  readDescriptions,
  wordPairs,
} from "../_debian_descriptions.ts";

type Pair = [string, string];
/** Returns the number of hits or buckets. */
type Ask = (pair: Pair) => number | Promise<number>;

interface Engine {
  asks: Partial<Record<keyof typeof QUERIES, Ask>>;
  /** Opens the stored index anew and closes it. */
  reopen?(): unknown;
  close(): unknown;
}

/** Whether the words of each kind of query are neighbours. */
const QUERIES = { "either word": false, "both words": false, "phrase": true, "facet": false };
const FIELDS = {
  id: { type: "keyword", enabled: false },
  section: "keyword",
  summary: "text",
  body: "text",
} as const;
const WARM_UP = 300;

async function groundwork(documents: Description[], folder: string): Promise<Engine> {
  let index = await SearchIndex.open<Description>(folder, { fields: FIELDS });
  await index.putAll(documents);
  await index.flush();
  const match = (pair: Pair, more: object = {}): Query => ({
    type: "match",
    fields: ["body"],
    text: pair.join(" "),
    ...more,
  });
  const best = async (query: Query): Promise<number> =>
    (await index.search({ query, countUpTo: 0 })).hits.length;
  const facets = { sections: { type: "terms", field: "section" } } as const;
  return {
    asks: {
      "either word": (pair) => best(match(pair)),
      "both words": (pair) => best(match(pair, { operator: "and" })),
      "phrase": (pair) => best(match(pair, { mode: "phrase" })),
      "facet": async (pair) =>
        (await index.search({ query: match(pair), limit: 0, facets })).facets.sections!.buckets!
          .length,
    },
    async reopen() {
      await index.close();
      index = await SearchIndex.open(folder, { fields: FIELDS });
    },
    close: () => index.close(),
  };
}

function fts5(documents: Description[], folder: string): Engine {
  const open = (): DatabaseSync => {
    const opened = new DatabaseSync(`${folder}/fts.db`);
    opened.exec("PRAGMA cache_size = -65536; SELECT count(*) FROM sqlite_schema");
    return opened;
  };
  let db = open();
  db.exec(`CREATE VIRTUAL TABLE texts USING fts5(summary, body);
    CREATE TABLE packages (row INTEGER PRIMARY KEY, id TEXT, section TEXT); BEGIN`);
  const texts = db.prepare("INSERT INTO texts (rowid, summary, body) VALUES (?, ?, ?)");
  const packages = db.prepare("INSERT INTO packages VALUES (?, ?, ?)");
  documents.forEach(({ id, section, summary, body }, row) => {
    texts.run(BigInt(row), summary, body);
    packages.run(BigInt(row), id, section);
  });
  db.exec("COMMIT");
  const best = db.prepare(
    "SELECT rowid, summary, body FROM texts WHERE body MATCH ? ORDER BY rank LIMIT 10",
  );
  const facet = db.prepare(
    `SELECT section, count(*) AS n FROM texts JOIN packages ON row = texts.rowid
    WHERE body MATCH ? GROUP BY section ORDER BY n DESC LIMIT 10`,
  );
  return {
    asks: {
      "either word": ([a, b]) => best.all(`"${a}" OR "${b}"`).length,
      "both words": ([a, b]) => best.all(`"${a}" AND "${b}"`).length,
      "phrase": ([a, b]) => best.all(`"${a} ${b}"`).length,
      "facet": ([a, b]) => facet.all(`"${a}" OR "${b}"`).length,
    },
    reopen() {
      db.close();
      db = open();
    },
    close: () => db.close(),
  };
}

async function minisearch(documents: Description[]): Promise<Engine> {
  const { default: MiniSearch } = await import("npm:minisearch@7");
  const index = new MiniSearch({
    fields: ["summary", "body"],
    storeFields: ["section", "summary", "body"],
  });
  index.addAll(documents);
  const best = (combineWith: "OR" | "AND"): Ask => (pair) =>
    index.search(pair.join(" "), { fields: ["body"], combineWith }).slice(0, 10).length;
  return { asks: { "either word": best("OR"), "both words": best("AND") }, close() {} };
}

async function orama(documents: Description[]): Promise<Engine> {
  const { create, insertMultiple, search } = await import("npm:@orama/orama@3");
  const db = create({
    schema: { section: "enum", summary: "string", body: "string" } as const,
    sort: { enabled: false },
  });
  await insertMultiple(db, documents);
  const find = async (pair: Pair, more: object) =>
    await search(db, { term: pair.join(" "), properties: ["body"], limit: 10, ...more });
  return {
    asks: {
      "either word": async (pair) => (await find(pair, {})).hits.length,
      "both words": async (pair) => (await find(pair, { threshold: 0 })).hits.length,
      "facet": async (pair) =>
        (await find(pair, { facets: { section: {} } })).facets!.section!.count,
    },
    close() {},
  };
}

async function cpuMs(run: () => unknown): Promise<number> {
  const before = process.cpuUsage();
  await run();
  const { user, system } = process.cpuUsage(before);
  return (user + system) / 1_000;
}

type Figures = Map<string, [value: number, unit: string]>;

/** @param count The number of queries of each kind; fewer for engines that take long. */
async function measure(
  start: (documents: Description[], folder: string) => Engine | Promise<Engine>,
  documents: Description[],
  count: number,
): Promise<Figures> {
  using folder = temporaryFolder();
  const figures: Figures = new Map();
  let engine!: Engine;
  collectGarbage();
  figures.set("indexing", [
    await cpuMs(async () => engine = await start(documents, folder.path)),
    "CPU ms",
  ]);
  for (const [name, ask] of Object.entries(engine.asks)) {
    const pairs = wordPairs(documents, WARM_UP + count, QUERIES[name as keyof typeof QUERIES]);
    let found = 0;
    for (const pair of pairs.slice(0, Math.min(WARM_UP, count / 3))) await ask(pair);
    const time = await cpuMs(async () => {
      for (const pair of pairs.slice(WARM_UP)) found += await ask(pair);
    });
    if (found < count) throw new Error(`Cannot measure "${name}": its results are empty`);
    figures.set(name, [time / count, "CPU ms"]);
  }
  if (engine.reopen) {
    const time = await cpuMs(async () => {
      for (let i = 0; i < 20; i++) await engine.reopen!();
    });
    const sizes = [...Deno.readDirSync(folder.path)].map(({ name }) =>
      Deno.statSync(`${folder.path}/${name}`).size
    );
    figures.set("reopening", [time / 20, "CPU ms"]).set("folder", [
      sizes.reduce((a, b) => a + b) / 1e6,
      "MB",
    ]);
  }
  await engine.close();
  return figures;
}

/** The most that the heap holds beyond the corpus, while ten times the documents are indexed and searched. */
async function heapMegabytes(documents: Description[]): Promise<number> {
  using folder = temporaryFolder();
  const live = (): number => (collectGarbage(), heapUsedBytes());
  const before = live();
  let most = 0;
  await using index = await SearchIndex.open<Description>(folder.path, { fields: FIELDS });
  for (let copy = 0; copy < 10; copy++) {
    await index.putAll(
      documents.values().map((document) => ({ ...document, id: `${document.id}/${copy}` })),
    );
    for (const pair of wordPairs(documents, 100, false)) await index.search(pair.join(" "));
    most = Math.max(most, live() - before);
  }
  return most / 1e6;
}

const debian = readDescriptions();
const documents = debian ?? generateDescriptions(5_000);
const suffix = debian === undefined ? ", generated text" : "";
const wanted = setting("PEERS");
const own = await measure(groundwork, documents, 1_000);
for (
  const [peer, start, count] of [["fts5", fts5, 300], ["minisearch", minisearch, 60], [
    "orama",
    orama,
    30,
  ]] as const
) {
  if (wanted !== undefined && !wanted.includes(peer)) continue;
  for (const [name, [peerValue, unit]] of await measure(start, documents, count)) {
    const [ours] = own.get(name)!;
    console.log(
      JSON.stringify({
        group: `search ${name}${suffix}`,
        unit,
        ours,
        peer,
        peerValue,
        ratio: peerValue / ours,
      }),
    );
  }
}
if (wanted === undefined) {
  const ours = await heapMegabytes(documents);
  const row = { group: `search heap, ten times the documents${suffix}`, unit: "MB", ours };
  console.log(JSON.stringify({ ...row, peer: "the goal", peerValue: 64, ratio: 64 / ours }));
}
