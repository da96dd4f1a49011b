/** The three rules of the bin, and what its commands say. */
import { assert, assertEquals, assertMatch, assertStringIncludes } from "@std/assert";
import {
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  writeFileSync,
} from "node:fs";
import { join } from "node:path";
import process from "node:process";
import { canMountSmallDisk, onSmallDisk } from "../../_internal/testing/folders.ts";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { override } from "../testing/projects.ts";
import { TestClock } from "./_test_clock.ts";
import { TestDisk } from "./_test_disk.ts";
import { redisWith, TestMachine } from "./_test_machine.ts";
import { countVisit, projectWith } from "./_test_project.ts";
import { contentsAt, LOGINS } from "./_test_setting.ts";

const MIB = 2 ** 20;
const TIME = String.raw`\d{4}-\d\d-\d\d \d\d:\d\d`;
const WITH_VOLUME = redisWith("data:/data");
const WITH_FOLDER = redisWith("./state:/data");
const [, APP, APP_WITH_OTHER_PASSWORD, WEB] = LOGINS as [string, string, string, string];

function shopWith(file: string, mountHome?: (path: string) => Disposable): Promise<TestMachine> {
  return TestMachine.start(["shop", "blog"], {
    "shop/compose.yaml": file,
    "blog/compose.yaml": redisWith(""),
  }, mountHome);
}

function postgresWith(login: string): string {
  const keys = `environment: ${JSON.stringify(login.split(" "))}, ports: ["5432"]`;
  const mount = "data:/var/lib/postgresql/data";
  return `services:\n  db: { image: postgres:16, ${keys}, volumes: [${mount}] }\nvolumes: { data: }`;
}

async function visit(machine: TestMachine, folder = "shop"): Promise<number> {
  return await countVisit(await machine.up(folder));
}

/** Returns what a command says on standard error, which must end with an exit code. */
async function said(
  machine: TestMachine,
  line: string,
  code = 0,
  folder = "shop",
): Promise<string> {
  const outcome = await machine.run(folder, line);
  assertEquals(outcome.code, code, `${line}: ${outcome.stderr}`);
  return outcome.stderr;
}

/** Returns the folder of the Redis in `./state`. */
function dataInState(machine: TestMachine): string {
  return machine.at("shop/state/groundwork-data/_/redis");
}

ifAllowed.test("what `undo` and `up` displace is set aside, and never expires", async () => {
  using clock = new TestClock();
  await using machine = await shopWith(WITH_VOLUME);
  await visit(machine);
  await machine.ok("shop", "reset --yes");
  for (const _ of [1, 2, 3]) await visit(machine);
  assertMatch(await said(machine, "undo"), /^Set aside the data of db; ".* volume restore /m);
  await machine.ok("shop", "fork db scratch");
  assertStringIncludes(await said(machine, "up -d --force-recreate"), "Set aside the fork scratch");
  assertEquals(await machine.binned(), []);

  clock.jump(400);
  await machine.up("shop");
  await machine.stopAll();
  await machine.ok("shop", `volume restore ${(await machine.setAside()).join(" ")}`);
  assertEquals(await visit(machine), 4);
  assertMatch(await machine.ok("shop", "compose ps"), /^scratch /m);
});

async function stopWithoutRoom(namespace: string): Promise<void> {
  for (const isBindMount of [true, false]) {
    using disk = new TestDisk(namespace, !isBindMount);
    using variables = new DisposableStack();
    if (isBindMount) variables.defer(override(process.env, { TMPDIR: disk.path }));
    const file = WITH_FOLDER.replace("services:", "services:\n  cache: { image: redis:7 }");
    await using machine = await shopWith(file, (path) => disk.mountAt(path));
    await visit(machine);
    await machine.ok("shop", "reset db --yes");
    await visit(machine);
    await visit(machine);
    writeFileSync(join(dataInState(machine), "work"), new Uint8Array(26 * MIB));
    const binned = await machine.binned();

    disk.leave(20 * MIB);
    assertMatch(
      await said(machine, "reset --yes", 2),
      /no room to copy .* volume purge.* --purge/,
    );
    for (const line of ["undo --dry-run", "undo"]) {
      assertMatch(
        await said(machine, line, 1),
        /no room to set aside .* volume purge.* --purge/,
      );
    }
    assertEquals([await visit(machine), await machine.binned()], [3, binned]);

    disk.leave(MIB);
    assertMatch(
      await said(machine, "up -d", 0, "blog"),
      /Warning: the bin has .* only .* free/,
    );
    assertEquals(await machine.binned(), binned);
    disk.leave(undefined);
  }
}

async function undoOnTightDisk(namespace: string): Promise<void> {
  using disk = new TestDisk(namespace, true);
  await using machine = await shopWith(WITH_FOLDER, (path) => disk.mountAt(path));
  const store = (sizeBytes: number) =>
    writeFileSync(join(dataInState(machine), "work"), new Uint8Array(sizeBytes));
  for (const _ of [1, 2]) await visit(machine);
  store(2 * MIB);
  await machine.ok("shop", "reset --yes");
  disk.leave(3 * MIB);
  await machine.ok("shop", "undo");
  assertEquals(await visit(machine), 3);

  disk.leave(undefined);
  await machine.ok("shop", "reset --yes");
  store(6 * MIB);
  disk.leave(3 * MIB);
  assertMatch(await said(machine, "undo", 1), /but not with "[^"]* volume purge"/);

  disk.leave(undefined);
  await visit(machine, "blog");
  await machine.ok("blog", "down");
  const [wanted, other] = await machine.binned();
  disk.leave(3 * MIB);
  const refusal = await said(machine, "undo", 1);
  const advice = refusal.match(/volume (?:purge|restore)[^"]*/g);
  assertEquals(advice, [`volume purge ${other}`, `volume restore ${wanted}`]);
  await machine.ok("shop", advice![0]!);
  await machine.ok("shop", "reset --yes --purge");
  await machine.stopAll();
  await machine.ok("shop", advice![1]!);
  assertEquals(await visit(machine), 4);
  disk.leave(undefined);
}

async function purgeOnFullDisk(namespace: string): Promise<void> {
  using disk = new TestDisk(namespace);
  await using machine = await shopWith(WITH_VOLUME, (path) => disk.mountAt(path));
  await visit(machine);
  disk.leave(0);
  assertMatch(await said(machine, "down -v", 2), /--purge.* stop[^"]*" stops the services/);
  assertMatch(await machine.ok("shop", "compose ps"), / Up /);

  disk.leave(undefined);
  await machine.ok("shop", "down");
  disk.leave(0);
  for (const line of ["docker volume rm shop_data", "volume rm shop_data"]) {
    assertMatch(await said(machine, line, 1), /no room .* volume purge.* --purge/);
  }
  assertEquals(await machine.ok(".", "volume ls -q"), "shop_data");
  await machine.ok("shop", "volume rm shop_data --purge");
  assertEquals(await machine.ok(".", "volume ls -q"), "");
}

// The steps share a process, which takes longer to load than they take to run.
const SMALL_DISK = "the bin keeps its rules on a small disk (Deno)";
ifAllowed.test(
  SMALL_DISK,
  { ignore: !canMountSmallDisk() },
  (t) =>
    onSmallDisk(SMALL_DISK, async (namespace) => {
      await t.step(
        "a lack of room stops a command, and deletes nothing",
        () => stopWithoutRoom(namespace),
      );
      await t.step(
        "`undo` on a tight disk works if it can, and never advises to purge its data",
        () => undoOnTightDisk(namespace),
      );
      await t.step("on a full disk, only `--purge` removes data", () => purgeOnFullDisk(namespace));
    }),
);

ifAllowed.test("data comes back with its login and its sort order", async () => {
  await using machine = await shopWith(postgresWith(APP));
  const read = async (added?: number) => await contentsAt(await machine.up("shop"), added);
  const first = await read(1);
  await machine.ok("shop", "snapshot save seed");
  await machine.stopAll();
  await machine.ok("shop", "volume export shop_data shop.tar");

  for (const login of [WEB, APP_WITH_OTHER_PASSWORD]) {
    machine.write("shop/compose.yaml", postgresWith(login));
    await machine.up("shop");
    await machine.ok("shop", "reset --yes");
    const second = await read(2);
    assert(second.traits !== first.traits);

    const steps = [
      ["undo", first],
      ["undo", second],
      ["snapshot restore seed", first],
      ["restart", first],
      ["snapshot restore before-restore", second],
      ["snapshot restore seed", first],
    ] as const;
    for (const [line, expected] of steps) {
      await machine.ok("shop", line);
      assertEquals(await read(), expected, line);
    }
  }

  assertEquals(await contentsAt(await machine.ok("shop", "fork db scratch")), first);
  await machine.ok("shop", "down -v");
  await machine.ok("shop", "volume import shop_data shop.tar");
  assertEquals(await read(), first);
});

ifAllowed.test("an entry of version 1 comes back, with the login that has stayed behind", async () => {
  await using machine = await shopWith(postgresWith(APP));
  const first = await contentsAt(await machine.up("shop"), 1);
  await machine.stopAll();

  // An entry of version 1: its note names no login, which stays in the store.
  const from = "shop/volumes/data/_/sql";
  const entry = join(machine.store, ".bin/shop-db-20270101T120000");
  const stamp = { command: "c", project: "shop", sequence: 1, timeMs: Date.now(), sizeBytes: 1 };
  const note = { version: 1, description: "the data of db", from, users: [], stamp };
  const reset = () => {
    mkdirSync(entry, { recursive: true });
    writeFileSync(join(entry, "bin.json"), JSON.stringify(note));
    renameSync(join(machine.store, from), join(entry, "data"));
  };
  reset();
  machine.write("shop/compose.yaml", postgresWith(WEB));
  assertMatch(await said(machine, "undo"), new RegExp(`^Undoing the command of ${TIME}\\.$`));
  assertEquals(await contentsAt(await machine.up("shop")), first);

  // A first start has replaced that login, so only the Compose file can tell it.
  await machine.stopAll();
  stamp.sequence = 9;
  stamp.command = "d";
  reset();
  await machine.up("shop");
  machine.write("shop/compose.yaml", postgresWith(APP));
  await machine.up("shop");
  for (const line of ["undo --dry-run", "undo"]) {
    assertStringIncludes(await said(machine, line), "has not kept the login and locale", line);
  }
  assertEquals(await contentsAt(await machine.up("shop")), first);
});

ifAllowed.test("no command has the services of another build remove data", async () => {
  await using machine = await shopWith(postgresWith(APP));
  await visit(machine);
  await machine.ok("shop", "reset --yes");
  await visit(machine);
  await machine.ok("shop", "snapshot save seed");

  await machine.underOtherBuild(async () => {
    const lines = [
      ...["reset --yes", "down", "down -v db", "compose rm -fs", "undo --dry-run", "undo"],
      ...["fork db scratch", "fork --delete scratch"],
      ...["snapshot save seed --replace", "snapshot restore seed", "snapshot delete seed"],
    ];
    for (const line of lines) {
      assertMatch(await said(machine, line, 1), /^Another build .* stop --data /, line);
    }
  });
  assertEquals(await visit(machine), 2);
});

ifAllowed.test("`env` and `status` follow the login of a restored snapshot", async () => {
  // Beside another server, PostgreSQL has a thread of its own.
  const services = "services:\n  cache: { image: redis:7 }";
  const fileWith = (login: string) => postgresWith(login).replace("services:", services);
  await using project = projectWith({ "compose.yaml": fileWith(APP) });
  await project.ok("up -d");
  await project.ok("snapshot save seed");
  writeFileSync(join(project.path, "compose.yaml"), fileWith(WEB));
  await project.ok("up -d");
  await project.ok("reset --yes");

  const { stderr } = await project.gw("snapshot restore seed");
  const { DATABASE_URL: url } = JSON.parse(await project.ok("env --json"));
  assertMatch(url, /^postgres:\/\/app:one@.*\/shop$/);
  assertStringIncludes(await project.ok("status"), `psql ${url}`);
  assertEquals(await countVisit(url), 1);
  assertMatch(stderr, /now has the snapshot's user, database, locale and ctype/);
});

ifAllowed.test("a snapshot without its login is restored with a warning, whose advice works", async () => {
  await using machine = await shopWith(postgresWith(APP));
  const first = await contentsAt(await machine.up("shop"), 1);
  await machine.ok("shop", "snapshot save seed");
  assertEquals(await said(machine, "snapshot restore seed"), "");

  // A snapshot may lack the record of its data's first start.
  const snapshots = join(machine.store, "shop/snapshots/db");
  for (const id of readdirSync(snapshots)) rmSync(join(snapshots, id, "data.first-start.json"));
  machine.write("shop/compose.yaml", postgresWith(WEB));
  await machine.up("shop");
  await machine.ok("shop", "reset --yes");
  const warning = await said(machine, "snapshot restore seed");
  assertStringIncludes(warning, 'has not kept the login and locale of the snapshot "seed"');

  machine.write("shop/compose.yaml", postgresWith(APP));
  rmSync(/delete (?<path>.*) and run/.exec(warning)!.groups!["path"]!);
  await machine.ok("shop", "up -d --force-recreate");
  assertEquals(await contentsAt(await machine.up("shop")), first);
});

ifAllowed.test("forks that are set aside come with the way to remove them", async () => {
  await using machine = await shopWith(WITH_VOLUME);
  await visit(machine);
  const remedies: string[] = [];
  for (let count = 0; count < 5; count++) {
    assertEquals(await said(machine, "up -d"), "");
    await machine.ok("shop", "fork db scratch");
    const notes = await said(machine, "up -d --force-recreate");
    assertMatch(notes, /^Set aside the fork scratch; .* volume rm \S+" deletes it$/m);
    remedies.push(/volume rm [^"]+/.exec(notes)![0]);
  }
  assertMatch(await said(machine, "up -d"), /^Warning: 5 forks .* set aside.* volume rm NAME/);

  for (const line of remedies) await machine.ok("shop", line);
  assertEquals([await machine.setAside(), await said(machine, "up -d")], [[], ""]);
});

ifAllowed.test("a purge names the copies that are set aside, and how to purge them", async () => {
  await using machine = await shopWith(WITH_VOLUME);
  await visit(machine);
  for (const line of ["reset --yes", "undo", "fork db scratch", "up -d --force-recreate"]) {
    await machine.ok("shop", line);
  }
  const [replaced] = (await machine.setAside()).filter((name) => name.startsWith("shop-db"));
  assertStringIncludes(
    await said(machine, `volume purge ${replaced}`, 1),
    `rm ${replaced} --purge`,
  );

  const both =
    /^Still set aside: the fork scratch and the data of db\. ".* (volume rm .*)" deletes/m;
  assertMatch(await said(machine, "reset --yes --purge"), both);
  assertMatch(await said(machine, "down --purge"), both);
  assertMatch(
    await said(machine, "volume rm shop_data --purge"),
    /^Still set aside: the data of db\./,
  );
  assertEquals(await said(machine, "down -v --purge", 0, "blog"), "");

  const notes = await said(machine, "volume purge --yes");
  await machine.ok("shop", both.exec(notes)![1]!);
  assertEquals([await machine.setAside(), await machine.binned()], [[], []]);
});

ifAllowed.test("`up` names a server's latest data, also if that is set aside", async () => {
  await using machine = await shopWith(WITH_VOLUME);
  await visit(machine);
  await machine.ok("shop", "reset --yes");
  for (const _ of [1, 2]) await visit(machine);
  for (const line of ["down -v", "undo", "undo"]) await machine.ok("shop", line);

  const hint = await said(machine, "up -d");
  assertMatch(hint, /^db starts empty: "undo" .* has set its data aside/);
  await machine.stopAll();
  await machine.ok("shop", /volume restore [^"]+/.exec(hint)![0]);
  assertEquals(await visit(machine), 3);
});

ifAllowed.test("`undo --dry-run` refuses while another project runs on the data, as `undo` does", async () => {
  const file = redisWith("data:/data", "volumes: { data: { name: shared } }");
  await using machine = await shopWith(file);
  machine.write("blog/compose.yaml", file);
  await visit(machine);
  for (const line of ["reset --yes", "down"]) await machine.ok("shop", line);
  await visit(machine, "blog");
  for (const line of ["undo --dry-run", "undo"]) {
    assertMatch(await said(machine, line, 1), /^Cannot undo: blog-db-1 runs/, line);
  }
});

ifAllowed.test("`undo` names its command, and `--dry-run` changes nothing", async () => {
  await using machine = await shopWith(WITH_VOLUME);
  await visit(machine);
  assertMatch(
    await said(machine, "reset db --yes"),
    new RegExp(`brings it back until ${TIME}\\.$`),
  );
  await visit(machine);
  await visit(machine);

  const printed = await machine.ok("shop", "undo --dry-run");
  assertEquals(printed.replace(new RegExp(TIME), "TIME").replace(/\(.*\)/, "(SIZE)").split("\n"), [
    'Would undo "reset db" of TIME.',
    "Would restore the data of db.",
    "Would set aside the data of db as it is now (SIZE).",
  ]);
  assertEquals(await visit(machine), 3);

  // Without a terminal, nobody is asked about an old command.
  using clock = new TestClock();
  clock.jump(3);
  assertMatch(await said(machine, "undo"), new RegExp(`^Undoing "reset db" of ${TIME}\\.$`, "m"));
  assertEquals(await visit(machine), 2);
});

ifAllowed.test("`up` and `volume ls` point to the bin, and an expiry is told of", async () => {
  using clock = new TestClock();
  await using machine = await shopWith(WITH_VOLUME);
  await visit(machine);
  const date = new RegExp(TIME).exec(await said(machine, "down -v"))![0];
  const [name] = await machine.binned();
  assertMatch(
    await machine.ok(".", "volume ls"),
    new RegExp(`shop_data +down --volumes +${date}$`),
  );
  const [{ Command, Expires }] = JSON.parse(await machine.ok(".", "volume ls --bin --json"));
  assertEquals([Command, Math.floor(Date.parse(Expires) / 60_000)], [
    "down --volumes",
    Date.parse(date) / 60_000,
  ]);

  clock.jump(6.99);
  const hint = `^db starts empty: "down --volumes" .* Until ${date}, ".* volume restore ${name}"`;
  assertMatch(await said(machine, "up -d"), new RegExp(hint));
  clock.jump(0.02);
  assertMatch(await said(machine, "up -d", 0, "blog"), /^Expired from the bin .* shop_data/);
  assertMatch(await said(machine, "undo", 1), /"down --volumes" .* expired after 7 days/);
});

ifAllowed.test("`undo` follows a mounted folder that was swapped, or refuses", async () => {
  await using machine = await shopWith(WITH_FOLDER);
  const move = (from: string, to: string) => renameSync(machine.at(from), machine.at(to));
  for (const _ of [1, 2, 3]) await visit(machine);
  await machine.ok("shop", "reset --yes");
  await machine.ok("shop", "down");
  move("shop/state", "elsewhere");
  await visit(machine);
  assertStringIncludes(await said(machine, "undo", 1), "Move that folder back");

  move("elsewhere", "shop/state-main");
  assertStringIncludes(await machine.ok("shop", "undo"), machine.at("shop/state-main"));
  assertEquals(await visit(machine), 2);
  await machine.ok("shop", "down");
  rmSync(machine.at("shop/state"), { recursive: true });
  move("shop/state-main", "shop/state");
  assertEquals(await visit(machine), 4);
});

ifAllowed.test("data follows a moved checkout, also if a restart has made its old path anew", async () => {
  await using machine = await shopWith(`name: shop\n${WITH_FOLDER}`);
  await visit(machine);
  await machine.ok("shop", "reset --yes");
  await machine.stopAll();
  renameSync(machine.at("shop"), machine.at("moved"));
  await machine.ok("moved", "restart");
  assert(existsSync(machine.at("shop/state")));

  await machine.ok("moved", "undo");
  assertEquals(await visit(machine, "moved"), 2);
});

ifAllowed.test("`undo` does not reach past `snapshot restore`", async () => {
  await using machine = await shopWith(postgresWith(APP));
  await visit(machine);
  for (const line of ["snapshot save seed", "reset --yes", "snapshot restore seed"]) {
    await machine.ok("shop", line);
  }
  assertMatch(
    await said(machine, "undo", 1),
    /"snapshot restore" .* snapshot restore before-restore"/,
  );
});

ifAllowed.test("`undo` says what is still in the bin", async () => {
  const mail = "services:\n  mail: { image: redis:7 }";
  await using machine = await shopWith(WITH_VOLUME.replace("services:", mail));
  await visit(machine);
  for (const line of ["down -v", "up -d", "down"]) await machine.ok("shop", line);
  const left = (await said(machine, "undo")).match(/^Still in the bin.*/gm)!;
  assertMatch(left.join("|"), /^[^|]*"down --volumes" .*: the volume shop_data; [^|]*$/);
});

ifAllowed.test("`undo` says what is still in the bin of `start`", async () => {
  const files = ["data/stack.lock", "data/sql/INVENTORY", "data/redis/INVENTORY"];
  await using machine = await TestMachine.start([], {
    "data/.gitignore": "*\n",
    ...Object.fromEntries(files.map((name) => [name, ""])),
  });
  for (const name of ["postgres", "redis"]) {
    await machine.ok(".", `reset ${name} --yes --data data`);
  }
  assertMatch(
    await said(machine, "undo --data data", 0, "."),
    /^Still in the bin, from "reset postgres" .*: the data of postgres; .* --data /m,
  );
});

ifAllowed.test("`undo` says how to reach the data of a container that is gone", async () => {
  await using machine = await shopWith(WITH_VOLUME);
  await machine.ok("shop", "docker run -d redis:7");
  const name = await machine.ok("shop", "docker ps --format {{.Names}}");
  await machine.ok("shop", `docker exec ${name} redis-cli set kept yes`);
  await machine.ok("shop", `docker stop ${name}`);
  await machine.ok("shop", `docker rm ${name}`);

  assertStringIncludes(await said(machine, "undo"), `"docker run --name ${name}"`);
  await machine.ok("shop", `docker run -d --name ${name} redis:7`);
  await machine.ok("shop", `docker stop ${name}`);
  const folder = join(machine.store, "shop/standalone", name, "_/redis");
  const files = readdirSync(folder, { recursive: true, withFileTypes: true }).filter((file) =>
    file.isFile()
  );
  assert(
    files.some(({ parentPath, name }) => readFileSync(join(parentPath, name)).includes("kept")),
  );
});

ifAllowed.test("`undo` names the project that a renamed folder had", async () => {
  await using machine = await shopWith(WITH_VOLUME);
  await visit(machine);
  await machine.ok("shop", "down -v");
  renameSync(machine.at("shop"), machine.at("store"));
  assertStringIncludes(await said(machine, "undo", 1, "store"), 'undo --project-name shop"');
  assertEquals(
    await machine.ok("store", "undo --project-name shop"),
    "Restored the volume shop_data.",
  );
});

ifAllowed.test("`up` names the subfolder that has the earlier data", async () => {
  const fileWith = (folder: string) =>
    redisWith("data:/data", undefined, `command: --dir ${folder}`);
  await using machine = await shopWith(fileWith("/data/data"));
  await visit(machine);
  machine.write("shop/compose.yaml", fileWith("/data"));
  assertStringIncludes(
    await said(machine, "up -d"),
    'though the volume data has data in its subfolder "data"',
  );
});

ifAllowed.test("`volume export` keeps the files that are in its way", async () => {
  await using machine = await shopWith(WITH_VOLUME);
  await visit(machine);
  await machine.stopAll();
  machine.write("shop/backup.tar", "earlier");
  for (const count of [1, 2]) {
    const line = `Kept the earlier backup.tar as backup.tar.${count}.`;
    assertEquals(await said(machine, "volume export shop_data backup.tar"), line);
  }
  assertEquals(readFileSync(machine.at("shop/backup.tar.1"), "utf8"), "earlier");
  assert(existsSync(machine.at("shop/backup.tar")));
});
