import { assertEquals, assertRejects, assertThrows } from "@std/assert";
import { Engine } from "../mod.ts";
import { SqlError } from "../sql_error.ts";
import { parseWhole } from "./grammar.ts";
import { plannable } from "./modifications.ts";
import { parseStatements, parseStoredBody } from "./statements.ts";

const REFUSED: readonly [statement: string, feature: string][] = [
  ["grant set on parameter work_mem to public", "GRANT or REVOKE ... ON PARAMETER"],
  ["revoke alter system on parameter work_mem from public", "GRANT or REVOKE ALTER SYSTEM"],
  ["alter table all in tablespace a set tablespace b", "ALTER ... ALL IN TABLESPACE"],
  [
    "create constraint trigger g after insert on t from u for each row execute function f()",
    "CREATE CONSTRAINT TRIGGER ... FROM",
  ],
  ["create foreign table f () inherits (t) server s", "CREATE FOREIGN TABLE ... INHERITS"],
  ["create cast (int as text) without function", "CREATE CAST ... WITHOUT FUNCTION"],
  ["create type r as range (subtype = int, canonical = f)", "a range type with CANONICAL"],
  ["create role r sysid 1", "a role with SYSID"],
  ["alter function f() support g", "a function or procedure with SUPPORT"],
  ["create foreign data wrapper w handler h", "CREATE FOREIGN DATA WRAPPER ... HANDLER"],
  ["copy t from program 'true'", "COPY ... FROM PROGRAM"],
  ["import foreign schema a from server s into b", "IMPORT FOREIGN SCHEMA"],
  ["create event trigger e on login execute function f()", "an event trigger ON login"],
  ["alter index i depends on extension e", "ALTER INDEX ... DEPENDS ON EXTENSION"],
  ["alter operator + (int, int) set (hashes)", "ALTER OPERATOR ... SET (...)"],
];

Deno.test("the refusal of a clause names the statement that has it", async () => {
  await using engine = await Engine.open(undefined, { version: 18 });
  await using session = engine.session();
  for (const [statement, feature] of REFUSED) {
    const { code, message } = await assertRejects(() => session.query(statement), SqlError);
    assertEquals([code, message], ["0A000", `${feature} is not supported`]);
  }
});

const ONCE_ACCEPTED = [
  "select from only t *",
  "select from t natural cross join u",
  "select from lateral t",
  "select from t as (a int)",
  "insert into t values (1) on conflict (a + 1) do nothing",
];

Deno.test("a view or a routine in a data folder keeps the mistakes that new SQL must not have", () => {
  for (const sql of ONCE_ACCEPTED) {
    assertThrows(() => parseStatements(sql), SqlError, "syntax error");
    assertEquals(parseWhole(sql, plannable).kind, sql.split(" ")[0]);
    assertEquals(parseStoredBody(sql, 15).map(({ source }) => source), [sql]);
  }
});
