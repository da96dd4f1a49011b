import { assert, assertEquals, assertNotEquals } from "@std/assert";
import { ifAllowed } from "../../../../_internal/testing/permissions.ts";
import { randomIntegers } from "../../../../_internal/testing/random.ts";
import { drawSeeds, IS_SHORT_FORM } from "../../../../_internal/testing/seeds.ts";
import { assertFails, valuesOf } from "../../_test_helpers.ts";
import { engineWithFiles } from "../_test_files.ts";

const FILES = ["arrow_snappy", "arrow_gzip", "duckdb_zstd"];
/** The rows that testdata/parquet/write.py writes. */
const EXPECTED =
  `create table expected as select i id, i % 3 = 0 flag, (i % 7 - 3) * 3000000000000000001 big,
  18446744073709551615 - i % 2 huge, case i when 5 then 'NaN' else i / 4::float8 end ratio,
  'café ' || nullif(i % 5, 0) as label, i * -1.25 price, (i % 3 - 1.5)::numeric(30, 20) wide,
  date '1969-12-20' + i born, timestamp '1969-12-31 23:59:58' + i * interval '1.000001 s' seen,
  case i % 3 when 0 then array[i % 4, null]::int8[] when 1 then '{}' end list,
  case when i % 4 > 0 then format('{"a": [[1], [], [%s, 2]], "m": {"k": %s}}', i % 2,
    case i % 2 when 0 then 'null' else '1' end)::jsonb end nested from generate_series(0, 47) i`;
const FILTERS = [
  "true",
  "id = 16",
  "id < 16",
  "id <= 16",
  "31 < id",
  "id >= 31",
  "ratio > 100",
  "price < -50",
  "label = 'café 4'",
  "born > '1970-01-20'",
  "seen < '1970-01-01'",
  "id > 14.5",
  "huge > 5",
  "wide < 0",
];

function read(name: string): Uint8Array {
  return Deno.readFileSync(new URL(`../../testdata/parquet/${name}.parquet`, import.meta.url));
}

ifAllowed.test("Parquet files of pyarrow and DuckDB have the types and values that were written", async () => {
  await using files = await engineWithFiles();
  await files.db.query(EXPECTED);
  for (const name of FILES) {
    const db = await files.load("a.parquet", read(name));
    for (const filter of FILTERS) {
      const from = (table: string) => db.query(`select * from ${table} where ${filter}`);
      assertEquals(await from("t"), await from("expected"), `${name}: ${filter}`);
    }
  }
  assertEquals(await valuesOf(await files.load("a.parquet", read("types")), "table t"), [
    "00112233-4455-6677-8899-aabbccddeeff",
    "01:02:03.5",
    "1 mon 2 days 00:00:03",
    { x: 1 },
    Uint8Array.of(97, 98),
    1.5,
    new Date("2019-12-31T22:00Z"),
    4294967295,
    -3,
    "2020-01-01 00:00:00.123456",
  ]);
});

ifAllowed.test("a Parquet scan reads only the columns and row groups that it needs", async () => {
  await using files = await engineWithFiles();
  // The damage is in the first group's chunk of `id`.
  const db = await files.load(
    "a.parquet",
    read("arrow_snappy").fill(7, 50, 54),
    "flag text, id int8",
  );
  assertEquals(await valuesOf(db, "select count(*) from t where flag = 'true'"), [16]);
  assertEquals(await valuesOf(db, "select min(id) from t where id > $1", 15), [16]);
  await assertFails(db.query("select from t where id >= 15"), "22P04");
});

ifAllowed.test("damaged Parquet files never cause an internal error (seeded)", async () => {
  await using files = await engineWithFiles();
  let refusals = 0;
  for (const seed of drawSeeds(1)) {
    const random = randomIntegers(seed);
    for (let round = 0; round < 40; round++) {
      const bytes = read([...FILES, "types"][round % 4]!);
      bytes[random(bytes.length)] = random(256);
      await files.load("a.parquet", bytes).then((db) => db.query("table t"))
        .catch((error) => {
          assertNotEquals(error.code, "XX000", error.cause?.stack);
          refusals++;
        });
    }
  }

  if (IS_SHORT_FORM) assert(refusals > 0 && refusals < 40, `${refusals} refusals`);
  await assertFails(files.load("a.parquet", ""), "22P04");
});
