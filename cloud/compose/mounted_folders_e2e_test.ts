/** The data of a mounted folder goes where the folder goes. */
import { assert, assertEquals, assertMatch, assertStringIncludes } from "@std/assert";
import { createHash } from "node:crypto";
import { cpSync, existsSync, mkdirSync, readdirSync, renameSync, rmSync, statSync } from "node:fs";
import { dirname, join } from "node:path";
import { runCommands } from "../../_internal/cli/run_commands.ts";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { findProgram } from "../../_internal/testing/programs.ts";
import { startDocker } from "../docker/_test_docker.ts";
import { openFolderHost } from "../host/folder_servers.ts";
import { captured } from "./_test_commands.ts";
import { redisWith, TestMachine } from "./_test_machine.ts";
import { countVisit } from "./_test_project.ts";

const BOUND = `name: shop\n${redisWith("./state:/data", "")}`;

/** Starts the project, counts a visit, and removes its containers. */
async function visit(machine: TestMachine, folder = "."): Promise<number> {
  const count = await countVisit(await machine.up(folder));
  await machine.ok(folder, "down");
  return count;
}

function move(machine: TestMachine, from: string, to: string): void {
  mkdirSync(dirname(machine.at(to)), { recursive: true });
  renameSync(machine.at(from), machine.at(to));
}

/** As `rm -rf FOLDER/*`, which leaves hidden names. */
function empty(folder: string): void {
  for (const name of readdirSync(folder).filter((name) => !name.startsWith("."))) {
    rmSync(join(folder, name), { recursive: true });
  }
}

ifAllowed.test("a mounted folder takes its data along when it is renamed or swapped", async () => {
  await using machine = await TestMachine.start(["shop"], { "compose.yaml": BOUND });
  assertEquals([await visit(machine), await visit(machine), await visit(machine)], [1, 2, 3]);
  move(machine, "state", "state.main");
  assertEquals(await visit(machine), 1);

  move(machine, "state", "state.feature");
  move(machine, "state.main", "state");
  assertEquals(await visit(machine), 4);

  move(machine, "state", "state.main");
  assertEquals(await visit(machine), 1);
  for (const [name, expected] of [["state.main", 5], ["state.feature", 2]] as const) {
    rmSync(machine.at("state"), { recursive: true });
    move(machine, name, "state");
    assertEquals(await visit(machine), expected, name);
  }
});

ifAllowed.test("a mounted folder's data ends when the folder is emptied or made anew", async () => {
  await using machine = await TestMachine.start(["shop"], { "compose.yaml": BOUND });
  await visit(machine);
  rmSync(machine.at("state"), { recursive: true });
  mkdirSync(machine.at("state"));
  assertEquals(await visit(machine), 1);

  empty(machine.at("state"));
  assertEquals(await visit(machine), 1);
  assertEquals(await machine.ok(".", "volume ls -q"), "");
});

ifAllowed.test("a copy of a project has a copy of its mounted folder's data", async () => {
  await using machine = await TestMachine.start(["shop"], { "a/compose.yaml": BOUND });
  await visit(machine, "a");
  cpSync(machine.at("a"), machine.at("b"), { recursive: true });
  assertEquals([await visit(machine, "b"), await visit(machine, "b")], [2, 3]);
  assertEquals(await visit(machine, "a"), 2);
  assertEquals(await machine.setAside(), []);
});

ifAllowed.test("`git clean -fd` leaves the data of a mounted folder, and Git does not see it", {
  ignore: findProgram("git") === undefined,
}, async () => {
  const files = { "compose.yaml": BOUND, ".gitignore": "state/*\n.home\n" };
  await using machine = await TestMachine.start(["shop"], files);
  const script = "git init -q && git add . && git clean -fdq && git ls-files";
  await visit(machine);
  const { stdout } = await new Deno.Command("sh", { args: ["-c", script] }).output();
  assertEquals(new TextDecoder().decode(stdout), ".gitignore\ncompose.yaml\n");
  assertEquals(await visit(machine), 2);
});

ifAllowed.test("a folder with a real server's files is left alone, and its data still follows it", async () => {
  const real = { "state/appendonlydir/appendonly.aof.manifest": "", "state/dump.rdb": "theirs" };
  await using machine = await TestMachine.start(["shop"], { "compose.yaml": BOUND, ...real });
  assertStringIncludes(await machine.ok(".", "up -d"), "it has the files of another server");
  assertEquals([await visit(machine), await visit(machine)], [1, 2]);
  assertEquals(readdirSync(machine.at("state")).sort(), ["appendonlydir", "dump.rdb"]);
  assertEquals(Deno.readTextFileSync("state/dump.rdb"), "theirs");

  move(machine, "state", "state.main");
  cpSync(machine.at("state.main"), machine.at("state"), { recursive: true });
  assertMatch((await machine.run(".", "up -d")).stderr, /starts empty.*volume restore state-/);
  assertEquals(await visit(machine), 1);
  move(machine, "state", "state.feature");
  move(machine, "state.main", "state");
  assertEquals(await visit(machine), 3);

  // What the user empties is set aside, and neither comes back by itself nor is overwritten.
  const [feature] = await machine.setAside();
  for (const _ of [1, 2]) {
    empty(machine.at("state"));
    assertEquals(await visit(machine), 1);
  }
  const [main] = (await machine.setAside()).filter((name) => name !== feature);
  assertMatch(
    await machine.ok(".", "volume ls"),
    /^state-\w+ +[\d.]+ \w+ +the data of an earlier/m,
  );
  rmSync(machine.at("state/dump.rdb"));
  await machine.ok(".", `volume restore ${main}`);
  assertEquals(await visit(machine), 4);

  const left = await machine.setAside();
  assertEquals(left.length, 2);
  await machine.ok(".", `volume rm ${left.join(" ")}`);
  assertEquals(await machine.setAside(), []);
});

ifAllowed.test("the servers of a test run neither read nor change the data in a mounted folder", async () => {
  await using machine = await TestMachine.start(["shop"], { "compose.yaml": BOUND });
  await visit(machine);
  {
    await using resources = new AsyncDisposableStack();
    const options = { dataDir: machine.at("run"), isTemporary: true };
    const docker = await startDocker(resources.use(await openFolderHost(options)), resources);
    const run = (...args: string[]) => captured(() => runCommands(docker, args, undefined));

    await run("run", "-d", "--name", "db", "-v", `${machine.at("state")}:/data`, "redis:7");
    assertEquals(
      (await run("exec", "db", "sh", "-c", "test $(redis-cli INCR visits) = 1")).code,
      0,
    );
    assertEquals((await run("exec", "db", "sh", "-c", "redis-cli SAVE > /dev/null")).code, 0);
    assertStringIncludes((await run("cp", "db:/data/dump.rdb", "out")).stderr, "Use redis-cli");
  }
  assertEquals([await visit(machine), await machine.setAside()], [2, []]);
});

/** Returns the data of a server that has had some visits, as a folder outside the project. */
async function dataWith(machine: TestMachine, visits: number): Promise<string> {
  machine.write("maker/compose.yaml", `name: maker\n${redisWith("data:/data")}`);
  for (let count = 0; count < visits; count++) await visit(machine, "maker");
  const made = `made-${visits}`;
  move(machine, ".home/projects/maker/volumes/data/_/redis", `${made}/_/redis`);
  return made;
}

/** Returns the file `mounted` of version 1 for a folder, as if that were at a path. */
function markerOf(folder: string, path: string): string {
  const { ino, birthtimeMs } = statSync(folder);
  return JSON.stringify({ version: 1, path, identity: `${ino} ${Math.floor(birthtimeMs)}` });
}

ifAllowed.test("data that the user's store has for mounted folders moves into them", async () => {
  await using machine = await TestMachine.start(["shop", "maker"], { "compose.yaml": BOUND });
  const path = machine.at("state");
  const hash = createHash("sha256").update(path).digest("hex").slice(0, 24);
  for (const [name, place, visits] of [["state", "deleted", 2], ["other", "binds", 4]] as const) {
    const stored = `.home/projects/_shared/${place}/${hash}`;
    mkdirSync(machine.at(name));
    move(machine, await dataWith(machine, visits), stored);
    machine.write(`${stored}/mounted`, markerOf(machine.at(name), path));
  }

  assertEquals(await visit(machine), 3);
  assert(existsSync(machine.at("state/groundwork-data/_/redis")));
  empty(path);
  assertEquals(await visit(machine), 1);

  move(machine, "state", "state.old");
  move(machine, "other", "state");
  assertEquals(await visit(machine), 5);
  assertEquals(await machine.setAside(), []);
});

for (
  const [layout, stored, marker] of [
    ["version 1", "shop/bind/state", undefined],
    ["version 2", "_shared/binds/state/_", ""],
  ] as const
) {
  ifAllowed.test(`data that a \`.groundwork\` of ${layout} has for a mounted folder moves into it`, async () => {
    await using machine = await TestMachine.start(["a/.groundwork/shop", "maker"], {
      "a/compose.yaml": BOUND,
      "a/state/notes.txt": "",
    });
    move(machine, `${await dataWith(machine, 2)}/_`, `a/.groundwork/${stored}`);
    if (marker !== undefined) machine.write("a/.groundwork/_shared/binds/state/mounted", marker);

    assertEquals(await visit(machine, "a"), 3);
    assert(existsSync(machine.at("a/state/groundwork-data/_/redis")));
  });
}
