/**
 * A new user's first steps, on any system: two small programs, a parallel run, a Compose project, and a test with
 * Testcontainers. It runs on Node.js, in a folder that has the package, `pg` and `@testcontainers/postgresql`.
 */
import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { mkdirSync, writeFileSync } from "node:fs";
import { resolve } from "node:path";
import process from "node:process";

const GROUNDWORK = resolve("node_modules/@groundwork/std/cloud/_bin.cjs");
/** Words that a shell or a batch file would change, unless they are passed with care. */
const AWKWARD = ["a b", 'say "hi"', "x&y|z>w", "back\\slash\\", "^caret", "", "ünï"];
// Wine's cmd.exe expands a variable's value again, which Windows' does not.
if (!process.env.WINEPREFIX) AWKWARD.push("%PATH%");

const QUERY = `import pg from "pg";
export async function sum(connectionString) {
  const pool = new pg.Pool({ connectionString });
  const { rows } = await pool.query("SELECT 1 + 1 AS sum");
  await pool.end();
  return rows[0].sum;
}`;

const FILES = {
  "package.json": JSON.stringify({
    name: "shop",
    scripts: {
      test: "node fresh.mjs",
      serial: "node --test --test-concurrency=1 a.test.mjs b.test.mjs",
    },
  }),
  "query.mjs": QUERY,
  "service.mjs": `import { startPostgres } from "@groundwork/std/testing";
    import { sum } from "./query.mjs";
    const db = await startPostgres();
    console.log("sum", await sum(db.url));
    await db.stop();`,
  "library.mjs": `import { App, serve } from "@groundwork/std/web";
    const app = new App().get("/hello/:name", (c) => c.json({ hello: c.param("name") }));
    const server = serve({ port: 0 }, app);
    console.log(await (await fetch(server.url + "/hello/Ada")).text());
    await server.close();`,
  "fresh.mjs": `import { sum } from "./query.mjs";
    console.log("sum", await sum(process.env.DATABASE_URL), process.env.REDIS_URL);`,
  "containers.mjs": `import { PostgreSqlContainer } from "@testcontainers/postgresql";
    import { execSync } from "node:child_process";
    import { sum } from "./query.mjs";
    const container = await new PostgreSqlContainer("postgres:16").start();
    console.log("sum", await sum(container.getConnectionUri()));
    console.log(String(execSync("docker exec " + container.getId() + " pg_isready")));
    await container.stop();`,
  "a.test.mjs": 'import { check } from "./isolated.mjs"; check("a", "b");',
  "b.test.mjs": 'import { check } from "./isolated.mjs"; check("b", "a");',
  "isolated.mjs": `import assert from "node:assert/strict";
    import { once } from "node:events";
    import { existsSync, writeFileSync } from "node:fs";
    import { createServer } from "node:http";
    import { test } from "node:test";
    import { setTimeout } from "node:timers/promises";
    import pg from "pg";
    export const check = (name, other) => test(name, async () => {
      const pool = new pg.Pool({ connectionString: process.env.DATABASE_URL });
      await pool.query("CREATE TABLE owner AS SELECT '" + name + "' AS name");
      writeFileSync(name + ".written", "");
      while (!existsSync(other + ".written")) await setTimeout(10);

      const server = createServer(async (_request, response) => {
        response.end((await pool.query("TABLE owner")).rows[0].name.repeat(100_000));
      });
      await once(server.listen(0, "127.0.0.1"), "listening");
      const response = await fetch("http://127.0.0.1:" + server.address().port);
      assert.equal(await response.text(), name.repeat(100_000));
      server.close();
      await pool.end();
    });`,
  "words.mjs": "console.log(JSON.stringify(process.argv.slice(2)));",
  "words.cmd": "@node words.mjs %*\r\n",
  "compose.yaml": `name: first-use
services:
  db:
    image: postgres:16
    environment: { POSTGRES_PASSWORD: secret }
    ports: ["5432"]
    volumes: [data:/var/lib/postgresql/data]
volumes: { data: }`,
};

function node(...args) {
  const { status, stdout, stderr, error } = spawnSync(process.execPath, args, {
    cwd: "shop",
    encoding: "utf8",
  });
  assert.equal(status, 0, `${args.join(" ")} has failed: ${error ?? ""}\n${stdout}${stderr}`);
  return stdout;
}

function groundwork(words, ...more) {
  return node(GROUNDWORK, ...words.split(" "), ...more);
}

function sql(statement) {
  return groundwork("exec db psql -U postgres -Atc", statement).trim();
}

mkdirSync("shop");
for (const [name, text] of Object.entries(FILES)) writeFileSync(`shop/${name}`, text);

assert.match(groundwork("run postgres redis -- npm test"), /sum 2 redis:/);
assert.match(groundwork("run --parallel=2 postgres -- npm run serial"), /pass 2/);
// The other steps need ports.
if (process.argv.includes("--no-network")) process.exit();

assert.match(node("service.mjs"), /sum 2/);
assert.match(node("library.mjs"), /{"hello":"Ada"}/);
assert.match(groundwork("run --docker -- node containers.mjs"), /sum 2\s[^]*accepting connections/);

const started = groundwork("start --detach --port 0 postgres redis console");
try {
  const page = await fetch(/console\s.*?(http:\S+\/)/i.exec(started)[1]);
  assert.match(await page.text(), /PostgreSQL/);
} finally {
  groundwork("stop");
}

const printer = process.platform === "win32" ? "words" : "node words.mjs";
assert.deepEqual(JSON.parse(groundwork(`run redis -- ${printer}`, ...AWKWARD)), AWKWARD);

assert.match(groundwork("up --detach"), /postgres:\/\/postgres:secret@/);
try {
  assert.match(groundwork("status"), /db +running/);
  sql("CREATE TABLE items AS SELECT 'pen' AS name");
  groundwork("snapshot save first");
  sql("DELETE FROM items");
  groundwork("snapshot restore first");

  groundwork("stop");
  groundwork("up --detach");
  assert.equal(sql("TABLE items"), "pen");
} finally {
  groundwork("down --volumes");
}
console.log("All steps have passed.");
