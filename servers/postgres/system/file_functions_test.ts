import { assertEquals } from "@std/assert";
import { temporaryFolder } from "../../../_internal/testing/folders.ts";
import { ifAllowed } from "../../../_internal/testing/permissions.ts";
import { assertFails } from "../_test_helpers.ts";
import { Engine } from "../engine.ts";

/** An engine that may read the folder `open`, which has `seed.txt`, but not `secret.txt` beside that. */
async function openWithFiles(path: string): Promise<Engine> {
  await Deno.mkdir(`${path}/open`);
  await Deno.writeTextFile(`${path}/open/seed.txt`, "héllo");
  await Deno.writeTextFile(`${path}/secret.txt`, "secret");
  return await Engine.open(undefined, { readableFolders: [`${path}/open`] });
}

ifAllowed.test("the file functions read, list and import the files of a readable folder", async () => {
  using folder = temporaryFolder();
  await using db = await openWithFiles(folder.path);
  const [open, seed, absent] = ["", "/seed.txt", "/absent"].map((name) =>
    `'${folder.path}/open${name}'`
  );
  await Deno.utime(`${folder.path}/open/seed.txt`, 0, 86_400);

  const answers = {
    [`pg_read_file(${seed})`]: "héllo",
    [`pg_read_file(${seed}, -3, 2)`]: "ll",
    [`pg_read_file(${absent}, 0, 1, true)`]: null,
    [`pg_read_binary_file(${seed}, 1, 1)`]: "\\xc3",
    [`pg_ls_dir(${open})`]: "seed.txt",
    [`(pg_stat_file(${seed})).size`]: "6",
    [`date_part('epoch', (pg_stat_file(${seed})).modification)`]: "86400",
    [`(pg_stat_file(${open})).isdir`]: "true",
    [`convert_from(lo_get(lo_import(${seed})), 'utf8')`]: "héllo",
  };
  for (const [call, value] of Object.entries(answers)) {
    assertEquals((await db.query(`select ${call}::text as value`)).rows, [{ value }], call);
  }

  await assertFails(db.query(`select pg_read_file(${absent})`), "58P01");
  await assertFails(db.query(`select pg_read_file(${open})`), "42809");
  await assertFails(db.query(`select pg_read_file(${seed}, 1, 1)`), "22021");
  await assertFails(db.query(`select pg_read_file(${seed}, 0, -1)`), "22023");
});

ifAllowed.test("the file functions reach no other folder, and serve no ordinary role", async () => {
  using folder = temporaryFolder();
  const { path } = folder;
  await using db = await openWithFiles(path);
  await Deno.symlink(path, `${path}/open/link`, { type: "dir" });

  for (
    const name of ["pg_read_file", "pg_read_binary_file", "pg_stat_file", "pg_ls_dir", "lo_import"]
  ) {
    for (const file of ["secret.txt", "absent", "open/..", "open/link", "open/link/secret.txt"]) {
      await assertFails(db.query(`select ${name}('${path}/${file}')`), "42501");
    }
  }

  await db.query(`create table t (name text check (pg_read_file(name) <> ''));
    create role plain; grant insert on t to plain; set role plain`);
  await assertFails(db.query(`insert into t values ('${path}/open/seed.txt')`), "42501");
});
