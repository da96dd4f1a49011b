import { assertEquals } from "@std/assert";
import { partsOf, placeOf } from "./_script.ts";

Deno.test("partsOf() leaves an ordinary script whole", () => {
  const sql = "-- no transaction is needed here\nCREATE TABLE t ();\nCOPY t FROM '/rows';\n";
  assertEquals([...partsOf(sql)], [{ sql, line: 1 }]);
});

Deno.test("partsOf() takes the rows out of a dump, and keeps count of its lines", () => {
  for (const end of ["\n", "\r\n"]) {
    const lines = [
      "\\restrict k3y",
      "COPY a (x) FROM stdin;",
      "\\\\.",
      "\\.",
      "COPY b FROM stdin;",
    ];
    const parts = [...partsOf([...lines, "\\.", "SELECT nope;", "\\unrestrict k3y"].join(end))];
    assertEquals(parts, [
      { sql: lines[1]!, line: 2, data: `\\\\.${end}` },
      { sql: lines[4]!, line: 5, data: "" },
      { sql: `${end}SELECT nope;${end}`, line: 6 },
    ]);
    const places = parts.map((part) => placeOf("f", part, { fields: { position: 10 } }));
    assertEquals(places, ["f:2", "f:5", "f:7"]);
  }
});

Deno.test("partsOf() yields each statement of a script that turns transactions off", () => {
  const statements = [
    "\nSELECT ';', \";\", E'\\';' /* ; */ -- it's;\n;",
    "DO $a$ BEGIN PERFORM $$;$$; END $a$;",
    "CREATE PROCEDURE p() BEGIN ATOMIC SELECT CASE WHEN true THEN 1 END; END;",
    "VACUUM",
  ];
  const comments = [
    "-- no transaction",
    "-- no-transaction",
    "-- +goose NO TRANSACTION",
    "-- +migrate Up notransaction",
    "-- migrate:up transaction:false\r",
  ];
  for (const comment of comments) {
    const parts = [...partsOf(comment + statements.join(""))];
    assertEquals(parts.map(({ sql }) => sql), statements.map((sql) => sql.trim()));
    assertEquals(parts.map(({ line }) => line), [2, 3, 3, 3]);
  }
});
