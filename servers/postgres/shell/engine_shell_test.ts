import { assertEquals, assertRejects, fail } from "@std/assert";
import { Buffer } from "node:buffer";
import { inputLines } from "../../../orm/_test_internal.ts";
import { Engine } from "../mod.ts";
import { EngineShell } from "./engine_shell.ts";

async function run(format: EngineShell["format"], input: string) {
  const [out, errors]: [string[], string[]] = [[], []];
  await using engine = await Engine.open();
  await using shell = new EngineShell(engine, format, {
    log: (text) => out.push(text),
    error: (text) => errors.push(text),
  });
  const failed = (await shell.feed(input)).failed + (await shell.finish()).failed;
  return { text: out.join("\n"), errors, failed };
}

Deno.test("`EngineShell` prints tables, plans, and one line for consecutive INSERTs", async () => {
  const { text } = await run(
    "table",
    `CREATE TABLE users (id INT, name TEXT, age INT);
INSERT INTO users VALUES (1, 'Alice', 30);
INSERT INTO users VALUES (2, 'Bob', 25);
INSERT INTO users VALUES (3, 'Charlie', 35);
SELECT name, age
  FROM users WHERE age > 27;
EXPLAIN SELECT * FROM users WHERE age > 25;
exit
SELECT 1;`,
  );
  assertEquals(
    text,
    `Table 'users' created.

Inserted 3 rows.

┌─────────┬─────┐
│ name    │ age │
├─────────┼─────┤
│ Alice   │ 30  │
│ Charlie │ 35  │
└─────────┴─────┘
2 rows returned

Query Plan:
└─ Filter: age > 25
   └─ TableScan: users
   Estimated cost: 3 rows scanned
`,
  );
});

Deno.test("`EngineShell` reports pasted INSERTs after the last of them", async () => {
  const out: string[] = [];
  await using engine = await Engine.open();
  await engine.query("CREATE TABLE t ()");
  await using shell = new EngineShell(engine, "table", {
    ...console,
    log: (text) => out.push(text),
  });
  const insert = "INSERT INTO t DEFAULT VALUES;\n";
  for (const ahead of [insert, "TABLE t;", ""]) await shell.feed(insert, ahead);
  assertEquals(out, ["Inserted 2 rows.\n", "Inserted 1 row.\n"]);
});

Deno.test("`EngineShell` prints only rows as JSON and CSV, and errors apart", async () => {
  const script =
    'CREATE TABLE t (n int8, s text);\nCOPY t FROM stdin;\n9007199254740993\ta,";\n\\N\t\n\\.\nSELECT 1/0;\nTABLE t';
  assertEquals(await run("json", script), {
    text: '[{"n":9007199254740993,"s":"a,\\";"},{"n":null,"s":""}]',
    errors: ["Error (22012): division by zero"],
    failed: 1,
  });
  assertEquals((await run("csv", script)).text, 'n,s\n9007199254740993,"a,"";"\n,""');
  assertEquals((await run("csv", "VALUES ('a'), ('\\.'), ('b')")).text, 'column1\na\n"\\."\nb');
  assertEquals(
    (await run("csv", "CREATE TABLE t (n int);\n\\d\n\\d t")).text,
    "schema,name,type\npublic,t,base table\ncolumn,type,nullable\nn,integer,t",
  );
});

Deno.test("piped input follows client_encoding, and invalid UTF-8 names its line", async () => {
  const out: string[] = [];
  await using engine = await Engine.open();
  await using shell = new EngineShell(engine, "csv", {
    log: (text) => out.push(text),
    error: fail,
  });
  const pipe = async (...chunks: string[]) => {
    const input = ReadableStream.from(chunks.map((chunk) => Buffer.from(chunk, "latin1")));
    for await (const [line] of inputLines(input, (bytes) => shell.decode(bytes))) {
      await shell.feed(line);
    }
  };
  await assertRejects(() => pipe("\n\nselect 'é';\n"), Error, "Line 3 of the input");
  await pipe(
    "\xef\xbb\xbfselect '\xc3",
    "\xa4' a;\nset client_encoding = 'LATIN1';\nselect 'é' b;",
  );
  assertEquals(out, ["a\nä", "b\né"]);
});

Deno.test("`EngineShell` refuses a table that padding would make huge, and goes on", async () => {
  const wide = "SELECT repeat('x', CASE g WHEN 1 THEN 100000 END) FROM generate_series(1, 6000) g";
  const { errors, text } = await run("table", `${wide};\nSELECT 'alive';`);
  assertEquals([errors, text.includes("alive")], [
    ["Error (54000): requested length too large\nDetail: A computed value can have at most 67108864 characters or bytes."],
    true,
  ]);
});
