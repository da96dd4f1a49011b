/** A copy into or out of a server's data path works, or fails by name. */
import { assert, assertEquals, assertMatch, assertStringIncludes } from "@std/assert";
import { existsSync, readFileSync } from "node:fs";
import { RedisServer } from "../../servers/redis/mod.ts";
import { RedisClient } from "../../cache/redis_client/mod.ts";
import { temporaryFolder } from "../../_internal/testing/folders.ts";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { IS_SOAK } from "../../_internal/testing/settings.ts";
import { redisWith, TestMachine } from "./_test_machine.ts";
import { countVisit } from "./_test_project.ts";

async function snapshotWith(visits: number): Promise<Uint8Array> {
  using folder = temporaryFolder();
  await using server = await RedisServer.start({ port: 0, dir: folder.path });
  await using client = await RedisClient.connect(server.url);
  await client.set("visits", String(visits));
  await client.command("SAVE");
  return readFileSync(`${folder.path}/dump.rdb`);
}

/** Returns the visits that a Redis finds in a file. */
async function visitsIn(path: string): Promise<number> {
  using folder = temporaryFolder();
  Deno.copyFileSync(path, `${folder.path}/dump.rdb`);
  await using server = await RedisServer.start({ port: 0, dir: folder.path });
  return await countVisit(server.url) - 1;
}

function shopWith(mounts: string, keys = ""): Promise<TestMachine> {
  const file = `name: shop\n${redisWith(mounts, undefined, keys)}`;
  return TestMachine.start(["shop"], { "compose.yaml": file });
}

async function visit(machine: TestMachine): Promise<number> {
  return await countVisit(await machine.up("."));
}

const MOUNTS = ["data:/data", "./state:/data", ""];
/** Outside a soak test, the two commands share the mounts between them. */
const COMMANDS = [
  { copy: "compose cp", db: "db", mounts: IS_SOAK ? MOUNTS : MOUNTS.slice(0, 1) },
  { copy: "docker cp", db: "shop-db-1", mounts: IS_SOAK ? MOUNTS : MOUNTS.slice(1) },
];

for (const { copy, db, mounts } of COMMANDS) {
  for (const mount of mounts) {
    ifAllowed.test(`\`${copy}\` backs up and restores dump.rdb, in ${mount || "no mount"}`, async () => {
      await using machine = await shopWith(mount, "command: --loglevel warning");
      await visit(machine);
      assertEquals((await machine.run(".", `${copy} ${db}:/data/dump.rdb none.rdb`)).code, 1);

      machine.write("my.rdb", await snapshotWith(40));
      await machine.ok(".", `${copy} my.rdb ${db}:/data/dump.rdb`);
      await machine.ok(".", "restart");
      assertEquals(await visit(machine), 41);
      await machine.ok(".", "exec db redis-cli SAVE");
      await machine.ok(".", `${copy} ${db}:/data/dump.rdb backup.rdb`);
      assertEquals(await visitsIn("backup.rdb"), 41);

      // The backup has the very bytes that the server has saved last.
      await machine.ok(".", "restart");
      assertEquals(await visit(machine), 42);
      await machine.ok(".", "exec db redis-cli SAVE");
      await machine.ok(".", `${copy} ${db}:/data/dump.rdb backup.rdb`);
      assertEquals(await visit(machine), 43);
      await machine.ok(".", `${copy} backup.rdb ${db}:/data/dump.rdb`);
      await machine.ok(".", "restart");
      assertEquals(await visit(machine), 43);
    });
  }

  ifAllowed.test(`\`${copy}\` refuses a server's other data by name, and takes other files`, async () => {
    await using machine = await TestMachine.start(["shop"], {
      "compose.yaml": `name: shop
services:
  db:
    image: postgres:16
    environment: [POSTGRES_PASSWORD=x]
    ports: ["5432"]
    volumes: ["data:/var/lib/postgresql/data"]
volumes: { data: }`,
      "old/PG_VERSION": "16",
      "old/base/1/1259": "",
      "shop.dump": "",
    });
    await machine.up(".");

    const data = `${db}:/var/lib/postgresql/data`;
    const parent = `${db}:/var/lib/postgresql`;
    for (const paths of [`${data} backup`, `${data}/. backup`, `old/. ${data}`]) {
      const { code, stderr } = await machine.run(".", `${copy} ${paths}`);
      assertEquals([code, stderr.includes("Use pg_dump")], [1, true], `${paths}: ${stderr}`);
    }
    assertEquals((await machine.run(".", `${copy} ${parent} backup`)).code, 1);
    assert(!existsSync("backup"));

    await machine.ok(".", `${copy} shop.dump ${data}`);
    await machine.ok(".", `${copy} ${data}/shop.dump again.dump`);
  });
}

ifAllowed.test("`cp` of Redis' folder names dump.rdb, and that of a missing dump.rdb names SAVE", async () => {
  await using machine = await shopWith("data:/data");
  await visit(machine);
  assertMatch((await machine.run(".", "compose cp db:/data backup")).stderr, /Copy .data.dump.rdb/);
  assertMatch((await machine.run(".", "compose cp db:/data/dump.rdb .")).stderr, /Send SAVE/);
  assert(!existsSync("backup"));
});

ifAllowed.test("what a copied dump.rdb replaces is set aside, and a damaged one replaces nothing", async () => {
  await using machine = await shopWith("data:/data");
  await visit(machine);
  const whole = await snapshotWith(40);

  for (const damaged of [whole.subarray(0, -12), "SET a 1"]) {
    machine.write("my.rdb", damaged);
    await machine.ok(".", "docker cp my.rdb shop-db-1:/data/dump.rdb");
    const { code, stderr } = await machine.run(".", "restart");
    assertEquals([code, await machine.setAside()], [1, []]);
    assertStringIncludes(stderr, "cannot load /data/dump.rdb");
  }

  machine.write("my.rdb", whole);
  await machine.ok(".", "docker cp my.rdb shop-db-1:/data/dump.rdb");
  assertEquals(await visit(machine), 41);
  await machine.ok(".", "down");
  await machine.ok(".", `volume restore ${await machine.setAside()}`);
  assertEquals(await visit(machine), 2);

  await machine.ok(".", "reset --yes");
  assertEquals(await visit(machine), 1);
});

ifAllowed.test("a mounted dump.rdb is loaded and saved, and the user's first file is kept", async () => {
  await using machine = await shopWith("./dump.rdb:/data/dump.rdb");
  machine.write("dump.rdb", await snapshotWith(40));
  assertEquals(await visit(machine), 41);
  await machine.ok(".", "down");
  assertEquals([await visitsIn("dump.rdb"), await visit(machine)], [41, 42]);

  await machine.ok(".", "down");
  await machine.ok(".", `volume restore ${await machine.setAside()}`);
  assertEquals(await visit(machine), 41);

  await machine.ok(".", "down");
  machine.write("dump.rdb", "");
  assertEquals(await visit(machine), 1);
});

ifAllowed.test("a read-only dump.rdb fills the server at first, and after each `reset`", async () => {
  await using machine = await shopWith("data:/data, ./seed.rdb:/data/dump.rdb:ro");
  machine.write("seed.rdb", await snapshotWith(40));
  assertEquals(await visit(machine), 41);
  await machine.ok(".", "restart");
  assertEquals(await visit(machine), 42);
  await machine.ok(".", "reset --yes");
  assertEquals([await visit(machine), await visitsIn("seed.rdb")], [41, 40]);
});

ifAllowed.test("a dump.rdb does not replace data that has no note of it", async () => {
  await using machine = await shopWith("data:/data");
  await visit(machine);
  await machine.ok(".", "down");
  Deno.removeSync(".home/projects/shop/volumes/data/_/redis.snapshot.json");
  machine.write(".home/projects/shop/volumes/data/files/dump.rdb", await snapshotWith(40));
  assertEquals(await visit(machine), 2);
});

ifAllowed.test("`cp` from a stopped Redis refuses a dump.rdb that the server does not write", async () => {
  for (const [mode, expected] of [["ro", 1], ["rw", 0]]) {
    await using machine = await shopWith(`./seed.rdb:/data/dump.rdb:${mode}`);
    machine.write("seed.rdb", await snapshotWith(40));
    await visit(machine);
    await machine.ok(".", "compose stop");
    for (const copy of ["compose cp db", "docker cp shop-db-1"]) {
      const { code, stderr } = await machine.run(".", `${copy}:/data/dump.rdb backup.rdb`);
      assertEquals(code, expected, `${copy}: ${stderr}`);
    }
  }
});
