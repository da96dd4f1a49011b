/**
 * For statements over a large table, prints the longest stretch of CPU time in which no other client could
 * run. It is that of the main thread, so a busy machine changes it little, and it includes garbage collection.
 *
 * `node bench/servers/postgres/stalls.mjs PACKAGE` measures the package for Node.js in a folder (`deno task pack --build`
 * makes `dist`). `--rows=N` sets the size, `--folder` stores the tables, and a further word chooses statements.
 */
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { setImmediate } from "node:timers/promises";
import { pathToFileURL } from "node:url";
import { parseArgs } from "node:util";

const LIMIT_MS = 100;

const STATEMENTS = {
  "count(DISTINCT)": "SELECT count(DISTINCT note) FROM t",
  "DISTINCT by group": "SELECT count(DISTINCT n) FROM t GROUP BY id % 2",
  "ordered aggregate": "SELECT cardinality(array_agg(id ORDER BY note)) FROM t",
  percentile: "SELECT percentile_disc(0.5) WITHIN GROUP (ORDER BY n) FROM t",
  "hypothetical rank": "SELECT rank(5) WITHIN GROUP (ORDER BY n) FROM t",
  json_agg:
    "SELECT json_agg(id) IS NULL, jsonb_agg(id) IS NULL, string_agg(note, '') IS NULL FROM t",
  sort: "SELECT count(*) FROM (SELECT id FROM t ORDER BY note OFFSET 1) s",
  "GROUP BY": "SELECT count(*) FROM (SELECT note, count(*) FROM t GROUP BY 1) s",
  "hash join": "SELECT count(*) FROM t a JOIN t b ON a.n + 1 = b.n + 2",
  "full join": "SELECT count(*) FROM (VALUES (1)) v (n) FULL JOIN t USING (n)",
  "NOT IN": "SELECT count(*) FROM t WHERE n NOT IN (SELECT n + 1 FROM t)",
  window: "SELECT max(r) FROM (SELECT rank() OVER (ORDER BY n) r FROM t) s",
  "window of all": "SELECT max(r) FROM (SELECT sum(n) OVER () r FROM t) s",
  EXCEPT: "SELECT count(*) FROM (SELECT n FROM t EXCEPT SELECT -id FROM t) s",
  recursion:
    "WITH RECURSIVE r (n) AS (SELECT 1 UNION SELECT n + 1 FROM r WHERE n < $rows) SELECT count(*) FROM r",
  "OR of ranges": "SET LOCAL enable_seqscan = off; SELECT sum(n) FROM t WHERE id > 9 OR id < 5",
  "CREATE INDEX": "CREATE INDEX i ON t (n)",
  REINDEX: "REINDEX INDEX i",
  "ADD UNIQUE": "ALTER TABLE t ADD CONSTRAINT u UNIQUE (n, id); ALTER TABLE t DROP CONSTRAINT u",
  "ADD CHECK": "ALTER TABLE t ADD CHECK (length(note) > 0)",
  "SET NOT NULL": "ALTER TABLE t ALTER n SET NOT NULL",
  "ADD FOREIGN KEY": "ALTER TABLE t ADD CONSTRAINT k FOREIGN KEY (n) REFERENCES t",
  VALIDATE:
    `ALTER TABLE t DROP CONSTRAINT IF EXISTS k, ADD CONSTRAINT k FOREIGN KEY (n) REFERENCES t NOT VALID;
    ALTER TABLE t VALIDATE CONSTRAINT k; ALTER TABLE t DROP CONSTRAINT k`,
  "ALTER DOMAIN": "ALTER DOMAIN amount ADD CHECK (VALUE >= 0)",
  ATTACH: `CREATE TABLE p (LIKE t INCLUDING CONSTRAINTS) PARTITION BY RANGE (id);
    ALTER TABLE p ATTACH PARTITION t FOR VALUES FROM (0) TO (MAXVALUE);
    ALTER TABLE p DETACH PARTITION t`,
  ANALYZE: "ANALYZE t",
  VACUUM: "VACUUM FULL t",
  CLUSTER: "CREATE INDEX IF NOT EXISTS i ON t (n); CLUSTER t USING i",
  REFRESH:
    "CREATE MATERIALIZED VIEW m AS SELECT id FROM t WITH NO DATA; REFRESH MATERIALIZED VIEW m",
  "COPY and COMMIT": "copy",
};

const { values: options, positionals: [packageFolder, word = ""] } = parseArgs({
  allowPositionals: true,
  options: { rows: { type: "string", default: "1000000" }, folder: { type: "boolean" } },
});

/** Linux tells the time of each thread, in nanoseconds. */
function cpuMs() {
  return parseInt(readFileSync("/proc/thread-self/schedstat", "utf8")) / 1e6;
}

/** Runs `work`, and returns its CPU time and the most that has passed between two turns of the event loop. */
async function watch(work) {
  const start = cpuMs();
  let last = start, longestMs = 0;
  const look = () => {
    const now = cpuMs();
    longestMs = Math.max(longestMs, now - last);
    last = now;
  };
  const timer = setInterval(look, 1);
  await work().finally(() => clearInterval(timer));
  look();
  return { longestMs, totalMs: last - start };
}

const entry = (path) => import(pathToFileURL(resolve(packageFolder, path)).href);
const { Engine, EngineServer } = await entry("servers/postgres/mod.js");
const { PostgresConnection } = await entry("orm/postgres/mod.js");

const folder = options.folder ? mkdtempSync(join(tmpdir(), "stalls-")) : undefined;
const engine = await Engine.open(folder);
const server = await EngineServer.start({ engine, port: 0 });
const client = await PostgresConnection.connect(server.url);

async function copy() {
  await client.script("BEGIN; CREATE TABLE copied (id int PRIMARY KEY, note text)");
  const copyIn = client.copyIn("COPY copied FROM STDIN");
  const writer = copyIn.writable.getWriter();
  for (let start = 0; start < options.rows; start += 1000) {
    const lines = Array.from({ length: 1000 }, (_, i) => `${(start + i) * 7919 % 1000003}\tx\n`);
    await writer.write(new TextEncoder().encode(lines.join("")));
    await setImmediate();
  }
  await writer.close();
  await client.script("COMMIT");
  await client.copyOut("COPY copied TO STDOUT").pipeTo(new WritableStream());
}

const load = `CREATE DOMAIN amount AS int;
  CREATE TABLE t (id int PRIMARY KEY, n int, amount amount, note text);
  INSERT INTO t SELECT i, 1 + i::bigint * 7919 % $rows, i, md5(i::text) FROM generate_series(1, $rows) i`;
const chosen = Object.entries(STATEMENTS).filter(([name]) => new RegExp(word).test(name));
for (const [name, sql] of [["INSERT", load], ...chosen]) {
  const { longestMs, totalMs } = await watch(() =>
    sql === "copy" ? copy() : client.script(sql.replaceAll("$rows", options.rows))
  );
  const figures = `${longestMs.toFixed(0).padStart(6)} ms of ${totalMs.toFixed(0).padStart(6)}`;
  console.log(`${figures}  ${name}${longestMs > LIMIT_MS ? "  (over the limit)" : ""}`);
}

await client.close();
await server.close();
await engine.close();
if (folder) rmSync(folder, { recursive: true });
