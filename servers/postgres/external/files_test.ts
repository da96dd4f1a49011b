import { assertEquals, assertMatch, assertRejects } from "@std/assert";
import { Buffer } from "node:buffer";
import { ifAllowed } from "../../../_internal/testing/permissions.ts";
import { assertFails, valuesOf } from "../_test_helpers.ts";
import { Engine, SqlError } from "../mod.ts";
import { engineWithFiles } from "./_test_files.ts";

const CSV =
  'zip,name,price,sold\n01067,"Café, ""A""",1234.5,2024-02-01\n20095,5" nail,,2024-12-31\n';
const ROWS = [
  { zip: "01067", name: 'Café, "A"', price: "1234.5", sold: "2024-02-01" },
  { zip: "20095", name: '5" nail', price: null, sold: "2024-12-31" },
];
const COLUMNS = "zip text, name text, price numeric, sold date";
const GERMAN = 'zip;name;price;sold\n01067;"Café, ""A""";1.234,5;1.2.2024\n20095;5" nail;;31.12.24';

ifAllowed.test("a CSV file reads the same however it was saved", async () => {
  await using files = await engineWithFiles();
  const saved: [content: string | Uint8Array, options?: string][] = [
    [CSV],
    [CSV.replace(/,(?! )/g, ", ")],
    [`\ufeff${CSV.replaceAll("\n", "\r\n")}`],
    [CSV.replaceAll("\n", "\r")],
    [CSV.replaceAll("\n", ",\n")],
    [`Sales,,,\n\n${CSV},,,\n\n`],
    [Buffer.from(`\ufeff${CSV.replace(/,(?! )/g, "\t")}`, "utf16le"), "encoding 'utf-16le'"],
    [Buffer.from(CSV, "latin1"), "encoding 'WIN1252'"],
    [CSV.replace(",,", ",NA,").replace('""A""', '\\"A\\"'), "null 'NA', escape '\\'"],
    [`sep=;\n${GERMAN}`, "dateorder 'dmy'"],
  ];
  for (const [content, options] of saved) {
    for (const columns of ["", COLUMNS]) {
      const db = await files.load("a.csv", content, columns, options);
      const { rows } = await db.query("select * from t where sold + 1 > '2000-01-01'");
      assertEquals(rows, ROWS, String(content));
    }
  }
});

ifAllowed.test("CSV columns are matched by name, and a field may span lines and reads", async () => {
  await using files = await engineWithFiles();
  const long = "é\r\n".repeat(70_000);
  const db = await files.load(
    "a.csv",
    `Note,x,Unit Price\n"${long}",,1\n"",,2.0`,
    "unit_price int, note text",
  );
  assertEquals(await valuesOf(db, "table t"), [1, long, 2, ""]);
  await files.load("a.csv", "1,a\n2,b", "", "header 'false'");
  assertEquals(await valuesOf(db, "select column2 from t where column1 = 1"), ["a"]);
});

ifAllowed.test("a file that is ambiguous or malformed is refused with the cause", async () => {
  await using files = await engineWithFiles();
  const refused: [content: string | Uint8Array, message: string, options?: string][] = [
    [GERMAN, '"1.2.2024" can be read in more than one way'],
    [GERMAN.replace(",5", ""), '"1.234" can be read in more than one way'],
    [Buffer.from(CSV, "latin1"), "is not text in utf-8"],
    [Buffer.from(`\ufeff${CSV}`, "utf16le"), "is not text in utf-8"],
    [`${CSV}Total,1\n`, "should have 4 fields, but has 2"],
    [`${CSV}"open`, "unterminated quoted field"],
    [CSV.replace("price", "cost"), 'no column "price"'],
    [CSV, 'invalid option "heder"', "heder 'on'"],
    [CSV, 'invalid value for option "delimiter"', "delimiter ''"],
    ["", "should be a header"],
    [CSV, "is not a JSON object", "format 'jsonl'"],
  ];
  for (const [content, message, options] of refused) {
    await assertRejects(
      async () => (await files.load("a.csv", content, COLUMNS, options)).query("table t"),
      SqlError,
      message,
    );
  }
});

ifAllowed.test("JSON lines keep exact numbers, nested values and missing keys", async () => {
  await using files = await engineWithFiles();
  const lines = '\ufeff{"id": 9007199254740993, "tags": ["a"]}\r\n\r\n{"id": 2, "unitPrice": 0.10}';
  assertEquals((await (await files.load("a.jsonl", lines)).query("table t")).rows, [
    { id: 9007199254740993n, tags: ["a"], unitPrice: null },
    { id: 2, tags: null, unitPrice: "0.10" },
  ]);
  const db = await files.load("a.jsonl", lines, "tags text[], unit_price float8");
  assertEquals(await valuesOf(db, "select tags[1], unit_price from t"), ["a", null, null, 0.1]);
});

ifAllowed.test("a foreign table reaches only the readable folders, and only a superuser creates one", async () => {
  await using files = await engineWithFiles();
  await using other = await engineWithFiles();
  await other.load("a.csv", CSV);
  await Deno.symlink(other.folder, `${files.folder}/link`);
  const create = (folder: string) =>
    files.db.query(
      `create foreign table u (zip text) server files options (filename '${folder}/a.csv')`,
    );
  for (
    const folder of [
      other.folder,
      `${files.folder}/link`,
      `${files.folder}/../${other.folder.split("/").pop()}`,
    ]
  ) {
    await assertFails(create(folder), "42501");
  }
  await assertFails(create(files.folder), "58P01");
  await files.load("a.csv", CSV);
  await files.db.query("create role app; grant all on schema public to app; set role app");
  await assertFails(create(files.folder), "42501");
  await assertFails(files.db.query("table t"), "42501");
});

ifAllowed.test("a foreign table is read-only", async () => {
  await using files = await engineWithFiles();
  const db = await files.load("a.csv", CSV);
  for (
    const sql of [
      "insert into t default values",
      "delete from t",
      "update t set zip = ''",
      "truncate t",
      "create index on t (zip)",
      "alter table t add primary key (zip)",
      "alter table t alter zip set not null",
      "alter table t add check (false)",
      "create table u () inherits (t)",
      "select from t for update",
    ]
  ) {
    await assertRejects(() => db.query(sql), SqlError, "foreign table", sql);
  }
});

ifAllowed.test("a CSV column that is text for lack of an option gets a notice", async () => {
  await using files = await engineWithFiles();
  await Deno.writeTextFile(
    `${files.folder}/a.csv`,
    'price,day,iso,name\n"1,200",05.03.2024,2024/03/15,a\n9,1.4.2024,2024/04/01,b',
  );
  const notices: unknown[] = [];
  await using session = files.db.session({
    onNotice: ({ message, fields }) => notices.push([message, fields.hint]),
  });
  await session.query(
    `create foreign table t () server files options (filename '${files.folder}/a.csv')`,
  );
  assertEquals(await valuesOf(session, "select max(iso) + 1 from t"), ["2024-04-02"]);
  assertEquals(notices, [
    ['taking column "price" as text', "Add the option decimal to read it as numbers."],
    ['taking column "day" as text', "Add the option dateorder to read it as dates."],
  ]);
});

ifAllowed.test("a CSV column has numbers or dates if only one reading fits all its cells", async () => {
  await using files = await engineWithFiles();
  const cases = [
    { cells: ["99.99", "1,200", "1,200.75"], values: ["99.99", "1200", "1200.75"] },
    { cells: ["1,200", "12,5"], values: ["1.200", "12.5"] },
    { cells: ["01/12/2023", "14/03/2024"], values: ["2023-12-01", "2024-03-14"] },
    { cells: ["01/12/2023", "03/14/2024"], values: ["2023-01-12", "2024-03-14"] },
    { cells: ["14/03/2024", "03/14/2024"] },
    { cells: ["1.500", "12,5"] },
    { cells: ["1.13.20", "2.14.21"] },
    { cells: ["192.168.100.200"] },
  ];
  for (const { cells, values = cells } of cases) {
    const text = `id,x\n${cells.map((cell) => `1,"${cell}"\n`).join("")}`;
    const db = await files.load("a.csv", text, "", "");
    assertEquals(await valuesOf(db, "select x::text from t"), values);
  }
});

/** More records than a sample of a file's start would have. */
const MANY = 10_001;

ifAllowed.test("a guessed type holds the values of a file's last line too", async () => {
  await using files = await engineWithFiles();
  const db = await files.load("a.csv", `id,zip\n${"1,12345\n".repeat(MANY)}2.5,01234\n`);
  assertEquals(await valuesOf(db, "select * from t where id > 1"), ["2.5", "01234"]);

  await files.load("a.jsonl", `${'{"zip":12345}\n'.repeat(MANY)}{"zip":"01234","late":true}\n`);
  assertEquals(await valuesOf(db, "select zip from t where late"), ["01234"]);
});

ifAllowed.test("a guessed type refuses, with the line, a new value that it would change", async () => {
  await using files = await engineWithFiles();
  const changes = [
    ["a.csv", "zip\n12345\n", "01234", 3],
    ["a.csv", "phone\n12345\n", "+4912345", 3],
    ["a.csv", "day\n2024-01-02\n", "2024-01-02 03:04:05", 3],
    ["a.csv", "at\n2024-01-02 03:04\n", "2024-01-02 03:04+02", 3],
    ["a.jsonl", '{"zip":12345}\n', '{"zip":"01234"}', 2],
  ] as const;
  for (const [name, content, added, line] of changes) {
    const db = await files.load(name, content);
    await Deno.writeTextFile(`${files.folder}/${name}`, content + added);
    const error = await assertRejects(() => db.query("table t"), SqlError, "does not fit");
    assertMatch(error.fields.where!, new RegExp(`line ${line},`));
  }

  const db = await files.load("a.csv", "zip\n01234\n", "zip int");
  assertEquals(await valuesOf(db, "table t"), [1234]);
});

Deno.test("a type that was guessed from attached objects refuses a value that it would change", async () => {
  await using db = await Engine.open();
  for (const [early, late] of [[12345, "01234"], [0.5, 2n ** 62n + 1n]]) {
    await db.attach("t", [...Array(MANY).fill({ n: early }), { n: late }]);
    await assertRejects(() => db.query("select max(n) from t"), SqlError, "does not fit");
  }
});

ifAllowed.test("a field does not fill a column of a similar name beside its own", async () => {
  await using files = await engineWithFiles();
  const db = await files.load("a.csv", "userid\n1\n", "user_id int, userid int");
  await assertRejects(() => db.query("table t"), SqlError, 'no column "user_id"');
});

ifAllowed.test("a key of JSON that is too long for a name still fills its column", async () => {
  await using files = await engineWithFiles();
  const db = await files.load("a.jsonl", `{"${"é".repeat(40)}":1}`);
  assertEquals(await valuesOf(db, "table t"), [1]);
});
