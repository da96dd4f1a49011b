/** The bin and `undo`, and data that once went to the wrong owner or out of reach. */
import { assertEquals, assertMatch, assertStringIncludes } from "@std/assert";
import { renameSync, rmSync, statSync, truncateSync } from "node:fs";
import { join } from "node:path";
import process from "node:process";
import { commandLine } from "../../_internal/cli/command_name.ts";
import { canMountSmallDisk, fillDisk } from "../../_internal/testing/folders.ts";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { listBin } from "../stack/bin.ts";
import { describeBinned } from "../stack/bin_messages.ts";
import { TestClock } from "./_test_clock.ts";
import { override } from "../testing/projects.ts";
import { redisWith, TestMachine } from "./_test_machine.ts";
import { countVisit, projectWith, runCommandsOnSmallDisk, urlsIn } from "./_test_project.ts";

const WITH_VOLUME = redisWith("data:/data");
const PLAIN = redisWith("", "", "command: --appendonly yes --appendfsync always");

function postgresWith(mounts: string): string {
  const keys = 'environment: [POSTGRES_PASSWORD=x], ports: ["5432"]';
  return `services:\n  db: { image: postgres:17, ${keys}, volumes: [${mounts}] }\nvolumes: { data: }`;
}

async function visit(machine: TestMachine, folder = "shop"): Promise<number> {
  return await countVisit(await machine.up(folder));
}

/** Starts the project, and counts a visit to its fork `scratch`. */
async function visitFork(machine: TestMachine, line = "up -d"): Promise<number> {
  const printed = await machine.ok("shop", line);
  assertMatch(printed, /^scratch /m);
  return await countVisit(/^scratch .* (\S+)$/m.exec(printed)![1]!);
}

/** Returns the arguments of the command that a line about the bin prints, which must be one of groundwork. */
function remedyIn(said: string): string {
  const command = /"([^"]*)" brings \w+ back/.exec(said)?.[1] ?? said;
  const program = `${commandLine("")} `;
  assertEquals(command.slice(0, program.length), program);
  return command.slice(program.length);
}

/** Returns what `undo` says, which must fail. */
async function refusalOf(machine: TestMachine, folder: string): Promise<string> {
  const { code, stdout, stderr } = await machine.run(folder, "undo");
  assertEquals([code, stdout], [1, ""]);
  return stderr;
}

ifAllowed.test("`undo` brings back what each command has removed, and can be undone", async () => {
  await using machine = await TestMachine.start(["shop"], { "shop/compose.yaml": PLAIN });
  const cases = [
    [PLAIN, "down"],
    [PLAIN, "compose rm -fsv"],
    [PLAIN, "up -d -V"],
    [PLAIN, "docker rm -f shop-db-1"],
    [PLAIN, "compose stop", "docker system prune -f"],
    [WITH_VOLUME, "down -v"],
    [WITH_VOLUME, "reset --yes"],
    [WITH_VOLUME, "down", "volume rm shop_data"],
    [WITH_VOLUME, "down", "docker volume prune -af"],
    [redisWith("./state:/data"), "reset --yes"],
  ] as const;

  for (const [file, ...lines] of cases) {
    machine.write("shop/compose.yaml", file);
    const count = await visit(machine);
    let said = "";
    for (const line of lines) said = (await machine.run("shop", line)).stderr;
    if (!lines.at(-1)!.startsWith("docker")) {
      assertEquals(said.match(/^Moved to the bin: .*" brings \w+ back/gm)?.length, 1, `${lines}`);
    }
    assertEquals(await visit(machine), 1, `${lines}`);

    for (const expected of [count + 1, 2, count + 2]) {
      assertMatch(await machine.ok("shop", "undo"), /^Restored the /);
      assertEquals(await visit(machine), expected, `${lines}`);
    }
  }
});

ifAllowed.test("`undo` takes all of one command, and nothing of another project", async () => {
  const file = WITH_VOLUME.replace("services:", "services:\n  cache: { image: redis:7 }");
  await using machine = await TestMachine.start(["shop", "blog"], {
    "shop/compose.yaml": file.replace("image: redis:7 }", 'image: redis:7, ports: ["6379"] }'),
    "blog/compose.yaml": WITH_VOLUME,
  });
  assertStringIncludes((await machine.run("shop", "undo")).stderr, "nothing to undo");
  for (const folder of ["shop", "blog"]) {
    await visit(machine, folder);
    await machine.ok(folder, "down -v");
  }
  assertEquals(await machine.ok(".", "volume ls -q"), "");

  assertEquals(
    await machine.ok("shop", "undo"),
    "Restored the data of cache and the volume shop_data.",
  );
  assertEquals(await machine.ok(".", "volume ls -q"), "shop_data\nshop-cache");
  await machine.ok("shop", "undo");
  // A name that was taken within the same second gets a number.
  const names = (await machine.ok(".", "volume ls -q")).replace(/-\d+T\d+(?:-2)?$/gm, "-TIME");
  assertEquals(names, "shop-cache-TIME\nshop_data-TIME");

  const [blog] = await machine.binned();
  await machine.ok(".", `volume restore ${blog}`);
  assertEquals([await visit(machine, "blog"), await visit(machine)], [2, 1]);
});

ifAllowed.test("only `--purge` and `volume purge` delete for good", async () => {
  await using machine = await TestMachine.start(["shop"], { "shop/compose.yaml": WITH_VOLUME });
  for (const lines of [["down -v"], ["reset --yes"], ["down", "volume rm shop_data"]]) {
    await visit(machine);
    for (const line of lines) await machine.ok("shop", `${line} --purge`);
    assertEquals([await machine.binned(), await visit(machine)], [[], 1]);
  }

  for (const _ of [1, 2]) await machine.ok("shop", "reset --yes");
  const [first, second] = await machine.binned();
  assertStringIncludes((await machine.run(".", `volume rm ${first}`)).stderr, "volume purge");
  assertStringIncludes((await machine.run(".", "volume purge shop_data")).stderr, "not in the bin");
  assertEquals((await machine.run(".", "volume purge")).code, 2);
  await machine.ok(".", `volume purge ${first}`);
  assertEquals(await machine.binned(), [second]);
  await machine.ok(".", "volume purge --yes");
  assertEquals(await machine.binned(), []);
});

ifAllowed.test("`undo` follows a mounted folder whose checkout has moved", async () => {
  await using machine = await TestMachine.start(["shop"], {
    "old/compose.yaml": `name: shop\n${redisWith("./state:/data")}`,
  });
  await visit(machine, "old");
  await machine.ok("old", "down");
  await machine.ok("old", "reset --yes");
  renameSync(machine.at("old"), machine.at("new"));

  await machine.ok("new", "undo");
  assertEquals(await visit(machine, "new"), 2);
});

ifAllowed.test("`undo` leaves the mounted folder of another checkout alone", async () => {
  for (const name of ["", "name: docker\n"]) {
    const file = name + redisWith("./state:/data");
    await using machine = await TestMachine.start(["docker"], {
      "a/docker/compose.yaml": file,
      "b/docker/compose.yaml": file,
    });
    for (const _ of [1, 2, 3]) await visit(machine, "a/docker");
    await machine.ok("a/docker", "reset --yes");
    await machine.ok("a/docker", "down");
    await visit(machine, "b/docker");
    assertStringIncludes(await refusalOf(machine, "b/docker"), machine.at("a/docker"));

    // Each checkout has its own latest command.
    await machine.ok("b/docker", "reset --yes");
    for (const [folder, expected] of [["a/docker", 4], ["b/docker", 2]] as const) {
      const restored = `Restored the data of db in ${machine.at(`${folder}/state`)}.`;
      assertEquals(await machine.ok(folder, "undo"), restored);
      assertEquals(await visit(machine, folder), expected);
    }
  }
});

ifAllowed.test("`undo` refuses if another checkout has removed the same volume since", async () => {
  await using machine = await TestMachine.start(["shop"], {
    "a/shop/compose.yaml": WITH_VOLUME,
    "b/shop/compose.yaml": WITH_VOLUME,
  });
  await visit(machine, "a/shop");
  await machine.ok("a/shop", "down");
  await machine.ok("a/shop", "docker volume rm shop_data");
  assertStringIncludes(await refusalOf(machine, "b/shop"), machine.at("a/shop"));

  for (const folder of ["b/shop", "a/shop"]) {
    await visit(machine, folder);
    await machine.ok(folder, "down -v");
  }
  assertStringIncludes(await refusalOf(machine, "b/shop"), machine.at("a/shop"));
});

ifAllowed.test("the printed `undo` needs none of the command's variables", async () => {
  await using machine = await TestMachine.start(["shop", "feat"], {
    "shop/compose.yaml": WITH_VOLUME,
    "feat/compose.yaml": WITH_VOLUME,
  });
  await visit(machine);
  await machine.ok("shop", "reset --yes");

  const cases = [{ COMPOSE_PROJECT_NAME: "feat" }, { COMPOSE_FILE: "../feat/compose.yaml" }];
  for (const variables of cases as Record<string, string>[]) {
    for (const line of ["down -v --yes", "compose down -v --yes"]) {
      let said: string;
      {
        using stack = new DisposableStack();
        stack.defer(override(process.env, variables));
        await visit(machine);
        said = (await machine.run("shop", line)).stderr;
      }
      assertEquals(await machine.ok("shop", remedyIn(said)), "Restored the volume feat_data.");
    }
  }
});

ifAllowed.test("`undo` tells a project from the stack of `start` in the same folder", async () => {
  await using machine = await TestMachine.start(["shop", "shop/data"], {
    "shop/compose.yaml": WITH_VOLUME,
    "shop/data/.gitignore": "*\n",
  });
  await visit(machine);
  const { stderr } = await machine.run("shop", "compose down -v");
  assertEquals(await machine.ok("shop", remedyIn(stderr)), "Restored the volume shop_data.");
  await machine.ok("shop", "compose down -v");
  assertEquals(await machine.ok("shop", "undo"), "Restored the volume shop_data.");
});

ifAllowed.test("the `undo` that `start` prints leaves a project in the same folder alone", async () => {
  await using machine = await TestMachine.start(["shop"], {
    "shop/compose.yaml": WITH_VOLUME,
    "shop/data/.gitignore": "*\n",
    "shop/data/stack.lock": "",
    "shop/data/sql/INVENTORY": "",
  });
  const { stderr } = await machine.run("shop", "reset postgres --yes --data data");
  await visit(machine);
  await machine.ok("shop", "reset --yes");
  assertEquals(await machine.ok("shop", remedyIn(stderr)), "Restored the data of postgres.");
});

ifAllowed.test("the printed `volume restore` names the data folder of `start`", async () => {
  await using machine = await TestMachine.start([], {
    "other/.gitignore": "*\n",
    "other/stack.lock": "",
    "other/sql/INVENTORY": "",
  });
  await machine.ok(".", "reset postgres --yes --data other");
  const line = describeBinned("other", listBin("other"));
  assertEquals(await machine.ok(".", remedyIn(line)), "Restored the data of postgres.");
});

ifAllowed.test("our `docker` prints commands of groundwork, and its own name in help", {
  ignore: process.platform === "win32",
}, async () => {
  await using machine = await TestMachine.start(["shop"], { "shop/compose.yaml": WITH_VOLUME });
  await machine.ok("shop", "env --docker");
  async function docker(line: string): Promise<string> {
    const options = { args: line.split(" "), cwd: machine.at("shop") };
    const { stderr } = await new Deno.Command(join(machine.store, "shop/bin/docker"), options)
      .output();
    return new TextDecoder().decode(stderr);
  }

  await visit(machine);
  const remedy = remedyIn(await docker("compose down -v"));
  assertEquals(await machine.ok("shop", remedy), "Restored the volume shop_data.");
  assertStringIncludes(await docker("compose nothing"), "See docker compose --help");
});

ifAllowed.test("`undo` does not reach past a command whose data is deleted for good", async () => {
  await using machine = await TestMachine.start(["shop"], { "shop/compose.yaml": WITH_VOLUME });
  const cases = [
    ["down -v --purge"],
    ["reset --yes --purge"],
    ["down", "volume rm shop_data --purge"],
    ["down -v", "volume purge LATEST"],
    ["down -v", "volume rm LATEST --purge"],
  ];

  await visit(machine);
  await machine.ok("shop", "down -v");
  for (const lines of cases) {
    await visit(machine);
    for (const line of lines) {
      await machine.ok("shop", line.replace("LATEST", (await machine.binned()).at(-1)!));
    }
    await visit(machine);
    assertMatch(await refusalOf(machine, "shop"), /deleted for good.* volume ls"/, `${lines}`);
    assertEquals([await visit(machine), (await machine.binned()).length], [2, 1], `${lines}`);
  }
});

ifAllowed.test("`undo` does not reach past expired data to data that is set aside", async () => {
  await using machine = await TestMachine.start(["shop"], { "shop/compose.yaml": WITH_VOLUME });
  await visit(machine);
  await machine.ok("shop", "down -v");
  await visit(machine);
  await machine.ok("shop", "down");
  await machine.ok("shop", `volume restore ${(await machine.binned())[0]}`);
  await machine.ok("shop", "down -v");

  using clock = new TestClock();
  clock.jump(8);
  await machine.up("shop");
  assertEquals(await machine.binned(), []);
  assertStringIncludes(await refusalOf(machine, "shop"), "deleted for good");
  await machine.ok(".", "volume purge --yes");
  assertStringIncludes(await refusalOf(machine, "shop"), "deleted for good");
});

ifAllowed.test("the printed `undo` works when the checkout is deleted or moved", async () => {
  await using machine = await TestMachine.start(["shop"]);
  const remove = () => rmSync(machine.at("shop"), { recursive: true });
  const move = () => renameSync(machine.at("shop"), machine.at("moved"));
  const cases = [
    { before: remove, folder: "." },
    { after: remove, folder: "." },
    { after: move, folder: "moved" },
  ];

  let count = 0;
  for (const { before, after, folder } of cases) {
    machine.write("shop/compose.yaml", WITH_VOLUME);
    assertEquals(await visit(machine), ++count);
    before?.();
    const { stderr } = await machine.run(".", "down -v -p shop");
    after?.();
    assertEquals(await machine.ok(folder, remedyIn(stderr)), "Restored the volume shop_data.");
  }
});

ifAllowed.test("`undo` says so if a folder has no project", async () => {
  await using machine = await TestMachine.start([]);
  assertMatch(await refusalOf(machine, "."), /no Compose file.* --project-name.* volume ls"/);
});

ifAllowed.test("a tmpfs in an override file leaves the data in no volume alone", async () => {
  await using machine = await TestMachine.start(["shop"], {
    "shop/compose.yaml": postgresWith(""),
    "shop/test.yaml": "services: { db: { tmpfs: [/var/lib/postgresql/data] } }",
  });
  await visit(machine);
  const { stderr } = await machine.run("shop", "compose -f compose.yaml -f test.yaml up -d");
  const listed = await machine.ok(".", "volume ls -q");
  assertEquals(await visit(machine), 2);
  assertStringIncludes(stderr, "db now mounts a tmpfs, so it starts without its earlier data");
  assertEquals([listed, await machine.binned()], ["shop-db", []]);
});

ifAllowed.test("a snapshot belongs to its data, and not to the project's name", async () => {
  const file = postgresWith("./pg:/var/lib/postgresql/data");
  await using machine = await TestMachine.start(["docker"], {
    "shop/docker/compose.yaml": file,
    "blog/docker/compose.yaml": file,
  });
  await visit(machine, "shop/docker");
  await machine.ok("shop/docker", "snapshot save seed");
  for (const _ of [1, 2, 3]) await visit(machine, "blog/docker");
  await machine.ok("blog/docker", "snapshot save seed --replace");

  await machine.up("shop/docker");
  await machine.ok("shop/docker", "snapshot restore seed");
  assertEquals(await visit(machine, "shop/docker"), 2);
  assertStringIncludes(
    (await machine.run("shop/docker", "snapshot list")).stderr,
    "blog/docker/pg",
  );

  // It follows the folder, and is listed while nothing runs.
  await machine.ok("shop/docker", "down");
  renameSync(machine.at("shop"), machine.at("store"));
  const names = JSON.parse(await machine.ok("store/docker", "snapshot list --json"))
    .map(({ name }: { name: string }) => name);
  assertEquals(names.sort(), ["before-restore", "seed"]);
});

ifAllowed.test("a snapshot that is replaced or deleted comes back, and `--of` reaches other data", async () => {
  await using machine = await TestMachine.start(["shop"], {
    "shop/compose.yaml": postgresWith(""),
  });
  await visit(machine);
  await machine.ok("shop", "snapshot save seed");
  await visit(machine);
  for (const line of ["snapshot save seed --replace", "snapshot delete seed"]) {
    assertStringIncludes((await machine.run("shop", line)).stderr, 'the bin: the snapshot "seed"');
    await machine.ok("shop", "undo");
  }

  machine.write("shop/compose.yaml", postgresWith("data:/var/lib/postgresql/data"));
  await machine.up("shop");
  assertStringIncludes(
    (await machine.run("shop", "snapshot restore seed")).stderr,
    "--of no-volume",
  );
  await machine.ok("shop", "snapshot restore seed --of no-volume");
  assertEquals(await visit(machine), 2);
});

ifAllowed.test("`down --volumes` asks about a product from the same starter kit", async () => {
  const configOf = (name: string) =>
    `[remote "origin"]\nurl = https://example.com/${name}\n[remote "upstream"]\nurl = https://example.com/kit`;
  const files = ["one", "two"].flatMap((name) => [
    [`${name}/.git/config`, configOf(name)],
    [`${name}/infra/compose.yaml`, WITH_VOLUME],
  ]);
  await using machine = await TestMachine.start(["infra"], Object.fromEntries(files));
  await visit(machine, "one/infra");
  assertEquals((await machine.run("two/infra", "down -v")).code, 2);
  assertEquals(await visit(machine, "one/infra"), 2);
});

ifAllowed.test("a fork survives `stop` and a kill, is listed, and comes back after `down`", async () => {
  await using machine = await TestMachine.start(["shop"], { "shop/compose.yaml": PLAIN });
  await visit(machine);
  assertEquals(await countVisit(await machine.ok("shop", "fork db scratch")), 2);
  await machine.stopAll();
  assertMatch(await machine.ok("shop", "compose ps -a"), /^scratch .*Exited/m);
  assertMatch(await machine.ok("shop", "volume ls"), /^shop-scratch .* scratch$/m);
  assertEquals(await visitFork(machine), 3);

  await machine.kill();
  assertEquals(await visitFork(machine, "up -d scratch"), 4);
  await machine.ok("shop", "stop scratch");
  await machine.ok("shop", "compose start scratch");
  assertMatch(await machine.ok("shop", "compose ps scratch"), /^scratch .* Up /m);
  assertEquals(await machine.ok("shop", "restart scratch"), "Restarted scratch.");

  assertStringIncludes((await machine.run("shop", "down")).stderr, "the fork scratch and the data");
  await machine.ok("shop", "undo");
  assertEquals([await visitFork(machine), await visit(machine)], [5, 2]);
});

ifAllowed.test("a fork whose copy a kill has interrupted is plainly gone", async () => {
  await using machine = await TestMachine.start(["shop"], { "shop/compose.yaml": PLAIN });
  await visit(machine);
  await machine.kill([], { changes: 0, run: () => machine.ok("shop", "fork db scratch") });

  assertStringIncludes((await machine.run("shop", "up -d")).stderr, "The fork scratch is gone");
  assertEquals(await countVisit(await machine.ok("shop", "fork db scratch")), 2);
});

ifAllowed.test("`up` warns of a named volume that misses the data path", async () => {
  await using machine = await TestMachine.start(["shop"]);
  const warnings = [];
  for (const target of ["/var/lib/postgres", "/data", "/var/lib/postgresql/data"]) {
    machine.write("shop/compose.yaml", postgresWith(`data:${target}`));
    const { stderr } = await machine.run("shop", "up --no-start");
    warnings.push(stderr.includes(`at ${target}, but keeps its data in /var/lib/postgresql/data.`));
  }
  assertEquals(warnings, [true, true, false]);
});

const NO_ROOM = "`reset` keeps data that does not fit into the bin, unless it is told to purge";
ifAllowed.test(
  NO_ROOM,
  { ignore: !canMountSmallDisk() },
  () =>
    runCommandsOnSmallDisk(NO_ROOM, async (disk) => {
      await using project = projectWith({ "compose.yaml": redisWith("./state:/data") }, disk);
      const visit = async () => await countVisit(urlsIn(await project.ok("up -d"))["db"]!);
      await visit();
      {
        using _ballast = fillDisk(disk);
        // The host needs a little room for its own files.
        truncateSync(join(disk, "ballast"), statSync(join(disk, "ballast")).size - 2 ** 20);
        const { code, stderr } = await project.gw("reset --yes");
        assertEquals(code, 2);
        assertMatch(stderr, /no room to copy the data of db .* add --purge/);
        assertEquals(await visit(), 2);
        await project.ok("reset --yes --purge");
      }
      assertEquals(await visit(), 1);
    }),
);
