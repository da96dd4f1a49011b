import { assertEquals } from "@std/assert";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { denoRun } from "../testdata/deno_run.ts";
import { run } from "../testdata/run.ts";

ifAllowed.test("A select works where code generation is forbidden (Deno)", async () => {
  const [deno, command, ...rest] = denoRun("../testdata/joined_rows.ts", import.meta);
  const flag = "--v8-flags=--disallow-code-generation-from-strings";
  assertEquals(JSON.parse(await run(deno!, [command!, flag, ...rest])), [
    { users: { id: 1, isAdmin: true }, posts: { userId: 1 } },
    { users: { id: 2, isAdmin: null }, posts: null },
  ]);
});
