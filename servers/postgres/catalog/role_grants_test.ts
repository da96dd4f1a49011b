import { assertEquals } from "@std/assert";
import { temporaryFolder } from "../../../_internal/testing/folders.ts";
import { ifAllowed } from "../../../_internal/testing/permissions.ts";
import { valuesOf } from "../_test_helpers.ts";
import { Engine } from "../mod.ts";

ifAllowed.test("A superuser revokes a stored membership whose grantor lacks ADMIN", async () => {
  using folder = temporaryFolder();
  {
    await using earlier = await Engine.open(folder.path, { version: 15 });
    for (const name of ["team", "ann", "boss"]) await earlier.query(`create role ${name}`);
    await earlier.query("grant team to ann granted by boss");
  }

  await using engine = await Engine.open(folder.path, { version: 17 });
  const isMember = () => valuesOf(engine, "select pg_has_role('ann', 'team', 'member')");
  assertEquals(await isMember(), [true]);
  await engine.query("revoke team from ann");
  assertEquals(await isMember(), [false]);
});
