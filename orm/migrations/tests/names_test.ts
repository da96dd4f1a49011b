// @ts-nocheck: tests need no type annotations
/** The names of migrations and of indexes. */
import { assertEquals, assertRejects } from "@std/assert";
import * as orm from "../../mod.ts";
import {
  generateMigration,
  introspect,
  mergeMigrations,
  migrateUp,
  pushSchema,
} from "../../migrations.ts";
import { cluster, postgresTest } from "../../postgres/_test_cluster.ts";

postgresTest("Two long default names of indexes stay apart", async () => {
  const columns = {
    organization_id: orm.text(),
    invited_email: orm.text(),
    a: orm.text(),
    b: orm.text(),
  };
  const modelWith = (...lasts) =>
    orm.table("organization_membership_invitations", columns, (t) => ({
      indexes: lasts.map((last) => ({ columns: [t.organization_id, t.invited_email, t[last]] })),
    }));
  await using db = orm.open(await cluster.createDatabase());
  await pushSchema(db, [modelWith("b")]);
  await pushSchema(db, [modelWith("a", "b")]);

  const [{ indexes }] = (await introspect(db)).tables.values();
  assertEquals(indexes.size, 2);
  assertEquals(await pushSchema(db, [modelWith("b", "a")]), []);
  assertEquals(
    indexes.has("organization_membership_invitations_organization_id_invited_ema"),
    true,
  );
});

Deno.test("A migration without a title is named `merge` or `changes`", async () => {
  const models = [orm.table("t", { a: orm.text() })];
  assertEquals((await mergeMigrations([], models)).name, "0001_merge");
  assertEquals((await generateMigration([], models)).name, "0001_changes");
});

Deno.test("A migration without `up` is refused by its name", async () => {
  await using db = orm.memory();
  await assertRejects(
    () => migrateUp(db, [{ name: "0001_a", down: "" }]),
    Error,
    'Migration 0001_a needs the field "up", with its SQL',
  );
});
