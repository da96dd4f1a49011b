import { assertEquals, assertRejects } from "@std/assert";
import { Engine } from "../mod.ts";
import { SqlError } from "../sql_error.ts";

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
];

Deno.test("the refusal of a clause names the statement that has it", async () => {
  await using engine = await Engine.open();
  await using session = engine.session();
  for (const [statement, feature] of REFUSED) {
    const { code, message } = await assertRejects(() => session.query(statement), SqlError);
    assertEquals([code, message], ["0A000", `${feature} is not supported`]);
  }
});
