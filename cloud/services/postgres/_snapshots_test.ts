import { assert, assertEquals, assertRejects } from "@std/assert";
import { join } from "@std/path";
import { cpSync, existsSync, readdirSync, renameSync } from "node:fs";
import { temporaryFolder } from "../../../_internal/testing/folders.ts";
import { ifAllowed } from "../../../_internal/testing/permissions.ts";
import { Engine } from "../../../servers/postgres/mod.ts";
import type { SnapshotRequest } from "../../stack/snapshots.ts";
import { recoverRestore, Snapshots } from "./_snapshots.ts";

/** A server without a port, with the table `t`. */
async function serverIn(root: string) {
  const folder = join(root, "sql");
  let engine = await Engine.open(folder);
  await engine.query("CREATE TABLE IF NOT EXISTS t (id serial PRIMARY KEY, note text)");
  const faults: string[] = [];
  const snapshots = new Snapshots(join(root, "snapshots"), {
    scope: { root },
    folder,
    optionsFor: () => ({}),
    engine: () => engine,
    suspend: () => engine.close(),
    async resume() {
      if (faults.length > 0) throw new Error(faults.shift());
      engine = await Engine.open(folder);
    },
  });
  return {
    folder,
    /** The errors of the next attempts to open the folder. */
    faults,
    ask: (action: SnapshotRequest["action"], name = "", replace = false) =>
      snapshots.answer({ action, name, replace }),
    names: async () => (await snapshots.answer({ action: "list" })).snapshots!.map((s) => s.name),
    add: (note: string) => engine.query("INSERT INTO t (note) VALUES ($1)", [note]),
    rows: async () =>
      (await engine.query("SELECT id, note FROM t ORDER BY id")).rows.map((row) =>
        `${row["id"]} ${row["note"]}`
      ),
    [Symbol.asyncDispose]: () => engine.close(),
  };
}

function filesBelow(folder: string, ending: string): string[] {
  return readdirSync(folder, { recursive: true, encoding: "utf8" })
    .filter((path) => path.endsWith(ending)).map((path) => join(folder, path));
}

ifAllowed.test("a restore returns to the rows and sequences, and can be undone", async () => {
  using root = temporaryFolder();
  await using server = await serverIn(root.path);
  await server.add("saved");
  await server.ask("save", "feature/Ünï");
  await server.add("later");

  await server.ask("restore", "feature/Ünï");
  await server.add("instead");
  assertEquals(await server.rows(), ["1 saved", "2 instead"]);
  assertEquals((await server.ask("diff", "before-restore")).changes![0]!.updated, 1);

  await server.ask("restore", "before-restore");
  assertEquals(await server.rows(), ["1 saved", "2 later"]);
  await server.ask("restore", "before-restore");
  assertEquals(await server.rows(), ["1 saved", "2 instead"]);
  assertEquals((await server.names()).sort(), [
    "before-restore",
    "before-restore-1",
    "before-restore-2",
    "feature/Ünï",
  ]);
  assertEquals(readdirSync(join(root.path, "snapshots")).length, 4);
});

ifAllowed.test("a second restore keeps what the first has replaced, and one that fails renames nothing", async () => {
  using root = temporaryFolder();
  await using server = await serverIn(root.path);
  await server.ask("save", "main");
  await server.add("work");
  await server.ask("restore", "main");

  server.faults.push("the port is taken");
  await assertRejects(() => server.ask("restore", "main"), Error, "the port is taken");
  assertEquals(await server.names(), ["before-restore", "main"]);

  await server.ask("restore", "main");
  await server.ask("restore", "before-restore-1");
  assertEquals(await server.rows(), ["1 work"]);
});

ifAllowed.test("a snapshot is replaced only on request, and bad names are refused", async () => {
  using root = temporaryFolder();
  await using server = await serverIn(root.path);
  await server.ask("save", "main");
  await server.add("new");
  await assertRejects(() => server.ask("save", "main"), Error, '"main" exists');
  await server.ask("save", "main", true);
  assertEquals((await server.ask("diff", "main")).changes, []);

  await assertRejects(() => server.ask("restore", "Main"), Error, 'There are: "main".');
  await assertRejects(() => server.ask("save", " "), Error, "needs a name");
  await assertRejects(() => server.ask("save", "a\nb"), Error, "one line");
  await assertRejects(() => server.ask("save", "before-restore"), Error, "Restores keep");
  await server.ask("save", "../..");
  await server.ask("delete", "../..");
  await server.ask("delete", "main");
  assertEquals(readdirSync(join(root.path, "snapshots")), []);
});

ifAllowed.test("a restore that fails leaves the present state", async (t) => {
  using root = temporaryFolder();
  await using server = await serverIn(root.path);
  await server.add("saved");
  await server.ask("save", "main");
  await server.add("present");
  const fails = async (reason: string) => {
    await assertRejects(() => server.ask("restore", "main"), Error, reason);
    assertEquals(await server.rows(), ["1 saved", "2 present"]);
    assertEquals(await server.names(), ["main"]);
    assertEquals(readdirSync(root.path).sort(), ["snapshots", "sql"]);
  };

  await t.step("when the new folder does not open", async () => {
    server.faults.push("the port is taken");
    await fails("the port is taken. The data is as it was.");
  });
  await t.step("when the server's folder has somebody else's file", async () => {
    Deno.writeTextFileSync(join(server.folder, "report.sql"), "");
    await fails('also holds "report.sql"');
    Deno.removeSync(join(server.folder, "report.sql"));
  });
  const [pages] = filesBelow(join(root.path, "snapshots"), ".pages");
  await t.step("when a page of the snapshot is damaged", async () => {
    Deno.writeFileSync(pages!, Deno.readFileSync(pages!).map((byte, i) => i === 5 ? ~byte : byte));
    await fails(".pages");
  });
  await t.step("when a file of the snapshot is missing", async () => {
    Deno.removeSync(pages!);
    await fails(".pages");
  });
});

ifAllowed.test("a start after a crash finds the state before a restore, or after it", async () => {
  using root = temporaryFolder();
  const folder = join(root.path, "sql");
  {
    await using server = await serverIn(root.path);
    await server.add("kept");
  }
  const rowsAfterStart = async () => {
    recoverRestore(folder);
    assert(!existsSync(`${folder}.restored`) && !existsSync(`${folder}.restoring`));
    await using server = await serverIn(root.path);
    return await server.rows();
  };

  for (const unfinished of ["restoring", "restored"]) {
    await (await Engine.open(`${folder}.${unfinished}`)).close();
    assertEquals(await rowsAfterStart(), ["1 kept"]);
  }
  cpSync(folder, `${folder}.restored`, { recursive: true });
  renameSync(folder, join(root.path, "replaced"));
  assertEquals(await rowsAfterStart(), ["1 kept"]);
});

ifAllowed.test("a snapshot of a later format is named, and not deleted", async () => {
  using root = temporaryFolder();
  await using server = await serverIn(root.path);
  await server.ask("save", "main");
  const [info] = filesBelow(root.path, "snapshot.json");
  assertEquals(JSON.parse(Deno.readTextFileSync(info!)).format, 1);

  Deno.writeTextFileSync(info!, '{"format": 3}');
  await assertRejects(() => server.ask("save", "other"), Error, "a later version");
  assert(existsSync(info!));
});
