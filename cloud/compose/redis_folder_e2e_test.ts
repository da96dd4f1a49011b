/** The `dump.rdb` in a mounted folder neither hides newer data, nor gets a format that its image cannot read. */
import { assertEquals, assertStringIncludes } from "@std/assert";
import { cpSync, readdirSync, readFileSync, rmSync, statSync, utimesSync } from "node:fs";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { findProgram } from "../../_internal/testing/programs.ts";
import { redisWith, TestMachine } from "./_test_machine.ts";
import { countVisit } from "./_test_project.ts";

function fileWith(image: string, command = ""): string {
  const keys = command && `command: ${command}`;
  return `name: shop\n${redisWith("./rd:/data", "", keys).replace("redis:7", image)}`;
}

function shopWith(image: string, command?: string): Promise<TestMachine> {
  return TestMachine.start(["shop"], { "compose.yaml": fileWith(image, command) });
}

async function visit(machine: TestMachine): Promise<number> {
  return await countVisit(await machine.up("."));
}

async function shell(script: string): Promise<void> {
  assertEquals((await new Deno.Command("sh", { args: ["-c", script] }).output()).code, 0, script);
}

function header(): string {
  return readFileSync("rd/dump.rdb", "latin1").slice(0, 9);
}

ifAllowed.test("a folder that is copied back whole has all its writes", {
  ignore: findProgram("tar") === undefined,
}, async () => {
  const ways = [
    ["--appendonly yes", true, "tar cf b.tar rd", "tar xf b.tar"],
    ["--appendonly yes", false, "tar cf b.tar rd", "tar xf b.tar"],
    ["--appendonly yes", true, "cp -r rd b", "cp -r b/. rd"],
    ["--appendonly no", true, "cp -r rd b", "cp -r b/. rd"],
  ] as const;
  for (const [command, isSaved, backUp, restore] of ways) {
    await using machine = await shopWith("redis:7", command);
    await visit(machine);
    if (isSaved) await machine.ok(".", "exec db redis-cli SAVE");
    await visit(machine);
    await shell(backUp);
    await machine.ok(".", "exec db redis-cli FLUSHALL");
    await machine.ok(".", "down");
    await shell(restore);
    assertEquals(
      [await visit(machine), await machine.setAside()],
      [3, []],
      `${command} ${isSaved} ${restore}`,
    );
  }
});

ifAllowed.test("`touch dump.rdb` loses no write, and `cp` of the same bytes still restores", async () => {
  for (const command of ['--appendonly yes --save ""', "--appendonly no"]) {
    await using machine = await shopWith("redis:7", `'${command}'`);
    await visit(machine);
    await machine.ok(".", "exec db redis-cli SAVE");
    await visit(machine);
    utimesSync("rd/dump.rdb", 1, 1);
    await machine.ok(".", "restart");
    assertEquals([await visit(machine), await machine.setAside()], [3, []], command);

    await machine.ok(".", "exec db redis-cli SAVE");
    cpSync("rd/dump.rdb", "backup.rdb");
    await visit(machine);
    await machine.ok(".", "compose cp backup.rdb db:/data/dump.rdb");
    await machine.ok(".", "restart");
    assertEquals(await visit(machine), 4, command);
  }
});

ifAllowed.test("a folder whose description has no marks opens whole", async () => {
  await using machine = await shopWith("redis:7", `'--appendonly yes --save ""'`);
  await visit(machine);
  await machine.ok(".", "exec db redis-cli SAVE");
  await visit(machine);
  await machine.ok(".", "down");

  const stem = "rd/groundwork-data/_/redis.snapshot";
  const { version, digests, modifiedMs, identity, isOwn } = JSON.parse(
    readFileSync(`${stem}.json`, "utf8"),
  );
  machine.write(`${stem}.json`, JSON.stringify({ version, digests, modifiedMs, identity, isOwn }));
  rmSync(`${stem}.marks`, { recursive: true });
  utimesSync("rd/dump.rdb", 1, 1);
  assertEquals([await visit(machine), await machine.setAside()], [3, []]);
});

ifAllowed.test("dump.rdb has a format that the image reads", async () => {
  const formats = [
    ["redis:3", "REDIS0007"],
    ["redis:6.2-alpine", "REDIS0009"],
    ["redis:7.0", "REDIS0010"],
    ["valkey/valkey:9", "REDIS0011"],
    ["redis:7.4", "REDIS0012"],
  ] as const;
  for (const [image, expected] of formats) {
    await using machine = await shopWith(image);
    await visit(machine);
    await machine.ok(".", "down");
    assertEquals(header(), expected, image);
  }
});

ifAllowed.test("dump.rdb keeps its format while that holds the data, and stays if the image has none that does", async () => {
  await using machine = await shopWith("redis:4");
  await visit(machine);
  await machine.ok(".", "exec db redis-cli SAVE");
  const before = readFileSync("rd/dump.rdb");
  await machine.ok(".", "exec db redis-cli XADD events 1 a b");
  await machine.ok(".", "exec db redis-cli SAVE");
  assertEquals(readFileSync("rd/dump.rdb"), before);
  assertStringIncludes(
    await machine.ok(".", "compose logs db"),
    "redis:4 could not read some of the data",
  );

  await machine.ok(".", "exec db redis-cli DEL events");
  machine.write("compose.yaml", fileWith("redis:latest"));
  assertEquals(await visit(machine), 2);
  await machine.ok(".", "exec db redis-cli SAVE");
  assertEquals(header(), "REDIS0008");
  await machine.ok(".", "exec db redis-cli XADD events 1 a b");
  await machine.ok(".", "exec db redis-cli SAVE");
  assertEquals(header(), "REDIS0014");
});

ifAllowed.test("dump.rdb gets no value that a later image has left, and the log says so", async () => {
  for (const mount of ["./rd", "data"]) {
    const fileOn = (image: string) =>
      `name: shop\n${redisWith(`${mount}:/data`).replace("redis:7", image)}`;
    await using machine = await TestMachine.start(["shop"], {
      "compose.yaml": fileOn("redis:7.4"),
    });
    await machine.up(".");
    await machine.ok(".", "exec db redis-cli HSET cart a 1");
    await machine.ok(".", "exec db redis-cli HEXPIRE cart 10000 FIELDS 1 a");
    machine.write("compose.yaml", fileOn("redis:7.0"));
    await machine.up(".");
    await machine.ok(".", "exec db redis-cli SAVE");

    const log = await machine.ok(".", "compose logs db");
    assertStringIncludes(log, "redis:7.0 could not read some of the data");
    if (mount === "./rd") assertEquals(header(), "REDIS0012");
  }
});

/** Returns the files below the current folder that have a text. */
function filesWith(text: string): string[] {
  return (readdirSync(".", { recursive: true }) as string[])
    .filter((path) => statSync(path).isFile() && readFileSync(path, "latin1").includes(text));
}

ifAllowed.test("`reset` takes the server's dump.rdb along with its data", async () => {
  const cases = [
    ["./rd:/data", "status"],
    ["./rd:/data", "down"],
    ["data:/data", "compose stop"],
    ["data:/data", "down"],
    ["", "status"],
    ["./dump.rdb:/data/dump.rdb", "compose stop"],
  ] as const;
  for (const [mount, line] of cases) {
    const files = { "compose.yaml": `name: shop\n${redisWith(mount)}`, "dump.rdb": "" };
    await using machine = await TestMachine.start(["shop"], files);
    await visit(machine);
    await machine.ok(".", "exec db redis-cli SET key CONFIDENTIAL");
    await machine.ok(".", "exec db redis-cli SAVE");
    await machine.ok(".", line);
    await machine.ok(".", "reset --yes");
    assertEquals(filesWith("CONFIDENTIAL").filter((path) => !path.includes(".bin")), [], mount);

    await machine.ok(".", "undo");
    // Only the data of a server that `reset` has restarted is in the way.
    const setAside = (await machine.setAside()).map((name) => name.replace(/-\d+T[\d-]+$/, ""));
    assertEquals(
      [await visit(machine), setAside],
      [2, line === "status" ? ["shop-db"] : []],
      mount,
    );
    await machine.ok(".", "compose cp db:/data/dump.rdb copy.rdb");
    assertStringIncludes(readFileSync("copy.rdb", "latin1"), "CONFIDENTIAL");
    rmSync("copy.rdb");

    await machine.ok(".", line);
    await machine.ok(".", "reset --yes --purge");
    assertEquals([filesWith("CONFIDENTIAL"), await visit(machine)], [[], 1], mount);
  }
});

ifAllowed.test("`reset` leaves a dump.rdb that the user has put there", async () => {
  await using machine = await shopWith("redis:7");
  await visit(machine);
  await machine.ok(".", "down");
  const own = readFileSync("rd/dump.rdb");
  await visit(machine);
  await machine.ok(".", "down");

  machine.write("rd/dump.rdb", own);
  await machine.ok(".", "reset --yes --purge");
  assertEquals([readFileSync("rd/dump.rdb"), await visit(machine)], [own, 2]);
});

ifAllowed.test("with `appendonly yes`, another dump.rdb leaves the data as it is", async () => {
  await using machine = await shopWith("redis:7", "--appendonly yes");
  await visit(machine);
  await machine.ok(".", "exec db redis-cli SAVE");
  cpSync("rd/dump.rdb", "other_branch.rdb");
  await visit(machine);
  await machine.ok(".", "down");

  await shell("mv other_branch.rdb rd/dump.rdb");
  assertEquals(await visit(machine), 3);
});

ifAllowed.test("without persistence, a restart keeps only what was on disk and what is saved", async () => {
  await using machine = await shopWith("redis:7", "--appendonly yes");
  const visitWith = async (command: string) => {
    await machine.ok(".", "down");
    machine.write("compose.yaml", fileWith("redis:7", `'${command}'`));
    return await visit(machine);
  };
  const volatile = '--save "" --appendonly no';
  await visit(machine);
  assertEquals([await visitWith(volatile), await visitWith(volatile)], [2, 2]);

  await machine.ok(".", "exec db redis-cli SAVE");
  await visit(machine);
  assertEquals(await visitWith(volatile), 3);
  assertEquals([await visitWith("--appendonly yes"), await visitWith("--appendonly yes")], [3, 4]);
});
