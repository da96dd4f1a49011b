import { assertEquals } from "@std/assert";
import { runWithHeap } from "../../_internal/testing/deno.ts";
import { temporaryFolder } from "../../_internal/testing/folders.ts";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { IS_SOAK } from "../../_internal/testing/settings.ts";

/** Runs a program that has an engine `db`, and returns the value that it gives to `report()`. */
async function run(
  heapMib: number,
  options: string,
  body: string,
  folder?: string,
): Promise<unknown> {
  return JSON.parse(
    await runWithHeap(
      heapMib,
      `import { Engine } from ${JSON.stringify(import.meta.resolve("./mod.ts"))};
      import { collectGarbage, heapGuard, heapUsedBytes } from ${
        JSON.stringify(import.meta.resolve("../../_internal/memory.ts"))
      };
      await using db = await Engine.open(${JSON.stringify(folder)}, ${options});
      const report = (value) => console.log(JSON.stringify(value));
      const liveMib = () => (collectGarbage(), heapUsedBytes() / 2 ** 20);
      const codeOf = (promise) => promise.then(() => "ok", (error) => error.code);
      ${body}`,
    ),
  );
}

const UNLIMITED = "{ maxQueryBytes: Infinity, maxDatabaseBytes: Infinity }";

ifAllowed.test("Engine fails with 53200 at the end of the heap, and its sessions live on (soak)", async () => {
  const outcome = await run(
    128,
    "{}",
    `const other = db.session();
    await db.query(\`CREATE TABLE o (id int PRIMARY KEY, usr int, at timestamptz, a text, b text, n numeric)\`);
    await other.query("BEGIN");
    let code = "ok", rows = 0;
    for (; code === "ok"; rows += 10_000) {
      const copyData = Array.from({ length: 10_000 }, (_, i) =>
        \`\${rows + i},\${i},2024-01-01 10:00:00.\${i},user\${rows + i}@example.com,c\${i},\${i}.25\\n\`).join("");
      code = await codeOf(db.query("COPY o FROM STDIN (FORMAT csv)", [], { copyData }));
    }
    const [{ n }] = (await other.query("SELECT count(*)::int n FROM o")).rows;
    await other.query("COMMIT");
    await db.query("TRUNCATE o");
    const refill = await codeOf(db.query("INSERT INTO o (id) SELECT generate_series(1, 10000)"));
    report({ code, isWhole: n === rows - 10_000 && n > 30_000, refill });`,
  );
  assertEquals(outcome, { code: "53200", isWhole: true, refill: "ok" });
});

ifAllowed.test("Engine guards the heap in single statements, whatever its limits (soak)", async () => {
  const outcome = await run(
    128,
    UNLIMITED,
    `await db.query("CREATE TABLE t (id int PRIMARY KEY, body text)");
    const codes = [];
    for (const sql of [
      "INSERT INTO t SELECT g, lpad(g::text, 32) FROM generate_series(1, 100000000) g",
      "SELECT g, lpad(g::text, 32) FROM generate_series(1, 100000000) g",
      "INSERT INTO t SELECT g, repeat(g::text, 30000000) FROM generate_series(1, 9) g",
      "INSERT INTO t VALUES (1, 'small')",
    ]) codes.push(await codeOf(db.query(sql)));
    report(codes);`,
  );
  assertEquals(outcome, ["53200", "53200", "53200", "ok"]);
});

ifAllowed.test("Engine keeps no text alive through a piece of it", async () => {
  const outcome = await run(
    128,
    "{}",
    `await db.query("CREATE TABLE d (t text, a text[], j jsonb)");
    const before = liveMib();
    const piece = "left(repeat(md5(g::text), 30000), 40)";
    await db.query(\`INSERT INTO d (t) SELECT \${piece} FROM generate_series(1, 200) g\`);
    const { rowCount } = await db.query(\`SELECT \${piece} FROM generate_series(1, 200) g\`);
    for (let i = 0; i < 40; i++) {
      const padding = " ".repeat(1_000_000), word = "a_word_of_some_length_" + i;
      await db.query(\`CREATE TABLE \${word} (\${word} text DEFAULT '\${word}'); \${padding}
        INSERT INTO d VALUES ('\${word}', '{\${word}}', '{"\${word}": ["\${word}"]}')\`);
      await db.query("INSERT INTO d (t, j) VALUES (btrim($1), $2::text::jsonb)",
        [word + padding, \`{"\${word}": "\${word}"}\${padding}\`]);
      await db.query("COPY d (t) FROM STDIN WHERE t < 'b'", [], { copyData: \`\${word}\\nz\${padding}\\n\` });
    }
    const { rows } = await db.query("SELECT count(*)::int n, count(DISTINCT j)::int j FROM d");
    report({ rowCount, rows, isSmall: liveMib() - before < 15 });`,
  );
  assertEquals(outcome, { rowCount: 200, rows: [{ n: 320, j: 80 }], isSmall: true });
});

ifAllowed.test("Engine derives its default limits from the heap", async () => {
  const outcome = await run(
    128,
    "{}",
    `const { rows } = await db.query(
      "SELECT count(*)::int n FROM (SELECT DISTINCT lpad(g::text, 32) FROM generate_series(1, 200000) g) s");
    await db.query("SELECT generate_series(1, 1000000)").catch(({ fields }) => report([rows, fields.detail]));`,
  );
  assertEquals(outcome, [
    [{ n: 200_000 }],
    `The statement needs more than maxQueryBytes (${16 * 2 ** 20}).`,
  ]);
});

ifAllowed.test("A full engine refuses what it has no room for, and rows can be deleted", async () => {
  const outcome = await run(
    64,
    "{}",
    `await db.query("CREATE TABLE o (id int PRIMARY KEY, u int)");
    const fill = "INSERT INTO o SELECT g, g FROM generate_series($1::int, $1 + 9999) g";
    for (let n = 0; await codeOf(db.query(fill, [n])) === "ok"; n += 10_000);
    const codes = [];
    for (const sql of [
      "CREATE INDEX ON o (u)",
      "DELETE FROM o WHERE u >= 0 RETURNING id",
      "DELETE FROM o WHERE id < 500",
      "TRUNCATE o",
      "INSERT INTO o SELECT generate_series(1, 5000)",
    ]) codes.push(await codeOf(db.query(sql)));
    report(codes);`,
  );
  assertEquals(outcome, ["53200", "53200", "ok", "ok", "ok"]);
});

ifAllowed.test("DELETE of a whole table makes room on a full heap (soak)", async () => {
  const isFull = IS_SOAK;
  const outcome = await run(
    isFull ? 256 : 64,
    "{}",
    `await db.query("CREATE TABLE o (id int PRIMARY KEY, body text)");
      const fill = "INSERT INTO o SELECT g, repeat(lpad(g::text, 32), 4) FROM generate_series($1::int, $1 + 4999) g";
      const count = async (session) => (await session.query("SELECT count(*)::int n FROM o")).rows[0].n;
      let code, n = 0;
      while ((code = await codeOf(db.query(fill, [n]))) === "ok") n += 5000;
      await db.query("BEGIN; DELETE FROM o");
      const counts = [await count(db), await count(db.session()) - n];
      await db.query("ROLLBACK");
      counts.push((await db.query("DELETE FROM o")).rowCount - n);
      for (let i = 0; i < 3; i++) await db.query(fill, [i * 5000]);
      report([code, ...counts, await count(db)]);`,
  );
  assertEquals(outcome, ["53200", 0, 0, 0, 15_000]);
});

ifAllowed.test("A heap that fills in the pause after a slow collection can still be emptied", async () => {
  const outcome = await run(
    512,
    "{}",
    `const { systemClock } = await import("${import.meta.resolve("../../_internal/time.ts")}");
    await db.query("CREATE TABLE o (id int PRIMARY KEY, body text)");

    // Other data leaves 16 MiB. The guard collects, and its pause never ends.
    const ballastMib = heapGuard.limitBytes / 2 ** 20 - liveMib() - 16;
    globalThis.ballast = Array.from({ length: ballastMib }, () => Array(2 ** 17).fill(0.5));
    heapGuard.excessBytes(heapGuard.limitBytes);
    systemClock.monotonic = () => 0;

    const fill = "INSERT INTO o SELECT g, upper(lpad(g::text, 2000, 'x')) FROM generate_series($1::int, $1 + 499) g";
    let code, n = 0;
    while ((code = await codeOf(db.query(fill, [n]))) === "ok") n += 500;
    report([code, n > 0, await codeOf(db.query("DELETE FROM o"))]);`,
  );
  assertEquals(outcome, ["53200", true, "ok"]);
});

ifAllowed.test("DELETE with a condition makes room on a full heap (soak)", async () => {
  const outcome = await run(
    64,
    "{}",
    `await db.query("CREATE TABLE o (id int PRIMARY KEY, u int)");
    const fill = "INSERT INTO o SELECT g, g FROM generate_series($1::int, $1 + 9999) g";
    let code, n = 0;
    while ((code = await codeOf(db.query(fill, [n]))) === "ok") n += 10_000;
    const { rowCount } = await db.query("DELETE FROM o WHERE u % 100 NOT IN (0, 2)");
    const refill = await codeOf(db.query("INSERT INTO o VALUES (1, 1); DELETE FROM o WHERE id = 2"));
    const { rows } = await db.query("SELECT u FROM o WHERE id = 200");
    report([code, rowCount === n / 100 * 98, refill, rows]);`,
  );
  assertEquals(outcome, ["53200", true, "ok", [{ u: 200 }]]);
});

ifAllowed.test("A folder holds more than the heap, and single statements change all of it (soak)", async () => {
  using folder = temporaryFolder();
  const counts = await run(
    64,
    "{}",
    `const counts = [];
    for (const sql of [
      "CREATE TABLE t (id int PRIMARY KEY, u int, body text)",
      "INSERT INTO t SELECT g, g, repeat(md5(g::text), 1024) FROM generate_series(1, 2500) g",
      "CREATE INDEX ON t (left(body, 32))",
      "UPDATE t SET u = u + 1",
      "CREATE TABLE copy AS TABLE t",
      "ALTER TABLE copy ALTER u TYPE bigint",
      "DELETE FROM t WHERE id % 100 > 0",
    ]) counts.push((await db.query(sql)).rowCount);
    report(counts.filter(Boolean));`,
    folder.path,
  );
  assertEquals(counts, [2_500, 2_500, 2_500, 2_475]);

  const sums = await run(
    64,
    "{}",
    `report((await db.query(\`SELECT sum(length(body))::int characters,
      (SELECT u FROM t WHERE left(body, 32) = md5('200')) FROM copy\`)).rows);`,
    folder.path,
  );
  assertEquals(sums, [{ characters: 2_500 * 32_768, u: 201 }]);
});

ifAllowed.test("A full engine refuses large aggregates and values, and can still be streamed (soak)", async () => {
  const outcome = await run(
    64,
    "{}",
    `await db.query("CREATE TABLE t (id serial, v text)");
    const insert = "INSERT INTO t (v) SELECT upper(g || repeat('x', 40000)) FROM generate_series(1, 20) g";
    let stored = 0, streamed = 0;
    while (await codeOf(db.query(insert)) === "ok") stored += 20;
    const codes = [];
    for (const sql of [
      "SELECT xmlagg(xmlelement(name a, lower(v))) FROM t",
      "SELECT id, max(lower(v)) FROM t GROUP BY 1",
      "SELECT cardinality(string_to_array(repeat('ab,', 1500000), ','))",
      "SELECT jsonb_array_length(('[' || repeat('{},', 600000) || '1]')::jsonb)",
      "SELECT upper(repeat('€', 30000000))",
    ]) codes.push(await codeOf(db.query(sql)));
    for await (const _ of db.stream("TABLE t")) streamed++;
    report({ codes, isWhole: streamed === stored });`,
  );
  assertEquals(outcome, { codes: Array(5).fill("53200"), isWhole: true });
});
