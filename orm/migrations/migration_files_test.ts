import { assertEquals, assertRejects } from "@std/assert";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { integer, memory, table } from "../mod.ts";
import {
  generateMigration,
  migrateDown,
  migrateUp,
  migrationStatus,
  readMigrations,
} from "../migrations.ts";
import { databaseTest } from "../testdata/databases.ts";

ifAllowed.test("`readMigrations()` skips a byte order mark, and refuses all but UTF-8", async () => {
  const folder = await Deno.makeTempDir();
  await Deno.writeTextFile(`${folder}/1.up.sql`, "\ufeffSELECT 1");
  await Deno.writeTextFile(`${folder}/1.down.sql`, ";\r\n");
  const migrations = await readMigrations(folder);
  assertEquals(migrations, [{ name: "1", up: "SELECT 1", down: ";\r\n" }]);
  // One that was applied with its mark is still the same.
  await using db = memory();
  await migrateUp(db, [{ name: "1", up: "\ufeffSELECT 1", down: "" }]);
  assertEquals(await migrateUp(db, migrations), []);

  const [latin1, utf16] = [Uint8Array.of(0x27, 0xe9, 0x27), Uint8Array.of(0xff, 0xfe, 0x3b, 0)];
  for (const bytes of [latin1, utf16]) {
    await Deno.writeFile(`${folder}/1.up.sql`, bytes);
    await assertRejects(() => readMigrations(folder), Error, "1.up.sql: it is not UTF-8");
  }
  await Deno.remove(folder, { recursive: true });
});

/** Creates a temporary folder with these files. */
async function folderOf(files: Record<string, string>) {
  const path = await Deno.makeTempDir();
  for (const [name, text] of Object.entries(files)) {
    await Deno.writeTextFile(`${path}/${name}`, text);
  }
  return { path, [Symbol.asyncDispose]: () => Deno.remove(path, { recursive: true }) };
}

const filesFor = (...names: string[]) =>
  Object.fromEntries(names.flatMap((name) => [
    [`${name}.up.sql`, `CREATE TABLE "t${name}" (id INTEGER);`],
    [`${name}.down.sql`, `DROP TABLE "t${name}";`],
  ]));

const namesOf = (list: readonly { name: string }[]) => list.map(({ name }) => name);

ifAllowed.test("`readMigrations()` sorts numbers by value and dates digit by digit", async () => {
  const names = ["1_a", "0002_b", "10_c", "20240131120000_d", "20240201_e"];
  await using folder = await folderOf(filesFor(...names));
  assertEquals(namesOf(await readMigrations(folder.path)), names);
});

databaseTest(
  "migrations are reverted in the reverse of the order in which they ran",
  async (db) => {
    await using folder = await folderOf(filesFor("1_a", "2_b", "10_c", "11_d"));
    const migrations = await readMigrations(folder.path);
    const [a, b, c] = migrations;
    const revertAll = () => migrateDown(db, migrations, { steps: 4, allowLoss: true });
    // A history in the order of the names as text.
    await migrateUp(db, [c!, a!, b!]);
    assertEquals(await migrateUp(db, migrations), ["11_d"]);
    assertEquals(namesOf(await migrationStatus(db, migrations)), ["1_a", "2_b", "10_c", "11_d"]);
    assertEquals(await revertAll(), ["11_d", "2_b", "1_a", "10_c"]);
    assertEquals(await migrateUp(db, migrations), ["1_a", "2_b", "10_c", "11_d"]);
    assertEquals(await revertAll(), ["11_d", "10_c", "2_b", "1_a"]);
  },
  { needsPermissions: true },
);

Deno.test("`generateMigration()` numbers a migration after the last one", async () => {
  const migrations = ["1_a", "10_c"].map((name) => ({ name, up: "", down: "" }));
  const made = await generateMigration(migrations, [table("t", { id: integer() })], "next");
  assertEquals(made?.name, "0011_next");
});

ifAllowed.test("a migration without a down file is applied but not reverted", async () => {
  await using folder = await folderOf({
    "001_a.up.sql": "CREATE TABLE a (id);",
    "._001_a.up.sql": "\0\x05\x16\x07",
  });
  const migrations = await readMigrations(folder.path);
  await using db = memory();
  assertEquals(await migrateUp(db, migrations), ["001_a"]);
  await assertRejects(() => migrateDown(db, migrations), Error, "001_a.down.sql does not exist");
  assertEquals(await migrationStatus(db, migrations), [{ name: "001_a", state: "applied" }]);
});

ifAllowed.test("`readMigrations()` refuses a folder that has only misnamed migrations", async () => {
  await using folder = await folderOf({ "001_init.sql": "SELECT 1" });
  await assertRejects(() => readMigrations(folder.path), Error, "001_init.sql");
});

ifAllowed.test("`readMigrations()` refuses a folder without migrations if they are `required`", async () => {
  await using folder = await folderOf({});
  const read = (path: string) => readMigrations(path, { required: true });
  await assertRejects(() => read(`${folder.path}/typo`), Error, "the folder does not exist");
  await assertRejects(() => read(folder.path), Error, "the folder is empty");
  await Deno.writeTextFile(`${folder.path}/1_a.up.sql`, "");
  assertEquals(namesOf(await read(folder.path)), ["1_a"]);
});

Deno.test("a migration without `down` is applied, and says why it cannot be reverted", async () => {
  for (const down of [undefined, null] as never[]) {
    const migrations = [{ name: "001_a", up: "CREATE TABLE a (id INTEGER);", down }];
    await using db = memory();

    assertEquals(await migrateUp(db, migrations), ["001_a"]);
    await assertRejects(() => migrateDown(db, migrations), Error, '001_a: it has no "down"');
    assertEquals(await migrationStatus(db, migrations), [{ name: "001_a", state: "applied" }]);
  }
});
