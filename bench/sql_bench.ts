/** The SQL engine beside `node:sqlite`, both in memory, with the same tables and prepared statements. */
import { DatabaseSync } from "node:sqlite";
import { assertEquals } from "@std/assert";
import { Engine } from "../orm/engine/mod.ts";

const ROWS = 10_000;
const SEED = `
  CREATE TABLE users (id integer PRIMARY KEY, name text, age integer);
  CREATE TABLE orders (user_id integer, amount integer);
  WITH RECURSIVE n(i) AS (SELECT 0 UNION ALL SELECT i + 1 FROM n WHERE i + 1 < ${ROWS})
  INSERT INTO users SELECT i, 'user ' || i, i % 90 FROM n;
  INSERT INTO orders SELECT id * 7 % ${ROWS}, id % 100 FROM users`;
const QUERIES = {
  "point read": "SELECT name, age FROM users WHERE id = $1",
  "point update": "UPDATE users SET age = 89 - age WHERE id = $1 RETURNING age",
  "scan and sum": "SELECT sum(amount) AS total FROM orders WHERE user_id <> $1",
  "join and group": `SELECT age, sum(amount) AS total FROM users JOIN orders ON user_id = id
    WHERE id <> $1 GROUP BY age ORDER BY age`,
};

const engine = await Engine.open();
await engine.query(SEED);
const sqlite = new DatabaseSync(":memory:");
sqlite.exec(SEED);

Deno.bench("groundwork", { group: "new database to first result", baseline: true }, async () => {
  await using db = await Engine.open();
  await db.query("SELECT 1 + 1");
});

Deno.bench("node:sqlite", { group: "new database to first result" }, () => {
  const db = new DatabaseSync(":memory:");
  db.prepare("SELECT 1 + 1").all();
  db.close();
});

Deno.bench("groundwork", { group: "fork" }, () => engine.fork().close());

for (const [group, sql] of Object.entries(QUERIES)) {
  const statement = sqlite.prepare(sql.replace("$1", "?"));
  assertEquals((await engine.query(sql, [1])).rows, statement.all(1).map((row) => ({ ...row })));
  let id = 0;
  Deno.bench(
    "groundwork",
    { group, baseline: true },
    async () => void await engine.query(sql, [id++ % ROWS]),
  );
  Deno.bench("node:sqlite", { group }, () => void statement.all(id++ % ROWS));
}
