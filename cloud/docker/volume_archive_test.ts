import { assertEquals, assertStringIncludes } from "@std/assert";
import { Buffer } from "node:buffer";
import { execFile, execFileSync } from "node:child_process";
import { lstatSync, readdirSync, readFileSync, symlinkSync } from "node:fs";
import { join } from "node:path";
import process from "node:process";
import { promisify } from "node:util";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { tarEnd, tarHeader } from "../../_internal/tar.ts";
import { redisWith, TestMachine } from "../compose/_test_machine.ts";
import { countVisit } from "../compose/_test_project.ts";

const FILES = {
  "shop/compose.yaml": redisWith("data:/data"),
  "blog/compose.yaml": redisWith("data:/data"),
};

async function visitAndStop(machine: TestMachine, folder: string): Promise<number> {
  const count = await countVisit(await machine.up(folder));
  await machine.ok(folder, "compose stop");
  return count;
}

ifAllowed.test("a volume is exported, imported and copied, and what that replaces is set aside", async () => {
  await using machine = await TestMachine.start(["shop", "blog"], FILES);
  await visitAndStop(machine, "shop");
  const refused = await machine.run(".", "docker run --rm -v shop_data:/data alpine tar c /data");
  assertStringIncludes(refused.stderr, "volume export");
  await machine.ok(".", "volume export shop_data one.tgz");
  await visitAndStop(machine, "shop");
  await machine.ok(".", "volume copy shop_data blog_data");
  assertEquals([await visitAndStop(machine, "blog"), await machine.setAside()], [3, []]);

  await machine.ok(".", "volume import blog_data one.tgz");
  assertEquals(await visitAndStop(machine, "blog"), 2);
  await machine.ok(".", `volume restore ${await machine.setAside()}`);
  assertEquals([await visitAndStop(machine, "blog"), await visitAndStop(machine, "shop")], [4, 3]);
});

ifAllowed.test("a bad archive or a running server leaves the volume and the file as they are", async () => {
  await using machine = await TestMachine.start(["shop"], FILES);
  await visitAndStop(machine, "shop");
  await machine.ok(".", "volume export shop_data good.tar");
  await machine.ok(".", "volume export shop_data good.tgz");
  const [tar, gzip] = [readFileSync("good.tar"), readFileSync("good.tgz")];
  const withFile = (path: string) =>
    Buffer.concat([
      tarHeader({ path, kind: "file", sizeBytes: 0, mode: 0o600, mtimeMs: 0 }),
      tarEnd(),
    ]);

  const archives = [
    "",
    tarEnd(),
    tar.subarray(0, 1_024),
    gzip.fill(0, gzip.length - 8, gzip.length - 4),
    withFile("PG_VERSION"),
    withFile("groundwork-volume-1/../../outside"),
  ];
  for (const [index, archive] of archives.entries()) {
    machine.write("bad.tar", archive);
    const { stderr } = await machine.run(".", "volume import shop_data bad.tar");
    assertStringIncludes(stderr, "Cannot import bad.tar", `archive ${index}`);
  }

  const url = await machine.up("shop");
  for (
    const line of ["export shop_data good.tar", "import shop_data good.tar", "copy shop_data b"]
  ) {
    assertStringIncludes((await machine.run(".", `volume ${line}`)).stderr, "shop-db-1 runs");
  }
  assertEquals([await countVisit(url), readFileSync("good.tar")], [2, tar]);
  assertEquals(readdirSync(join(machine.store, "_shared")), []);
});

ifAllowed.test("`cp` in a container refuses a folder that would lack its server's data", async () => {
  await using machine = await TestMachine.start(["shop"], {
    "shop/compose.yaml": `volumes: { data: , other: }
services:
  db: { image: redis, ports: ["6379"], volumes: [data:/data] }
  copy:
    image: redis
    profiles: [tools]
    volumes: [data:/from, other:/to]
    command: sh -c "cp -r /from/* /to"`,
  });
  await countVisit(await machine.up("shop"));
  await machine.ok("shop", "exec db mkdir /data/notes /data/more");
  await machine.ok("shop", "compose run copy cp -r /from/notes /to");

  const lines = ["exec db cp -r /data /tmp/copy", "run copy cp -a /from/. /to", "up --wait copy"];
  for (const line of lines) {
    const { code, stderr } = await machine.run("shop", `compose ${line}`);
    assertEquals([code, stderr.includes("volume copy")], [1, true], `${line}: ${stderr}`);
  }
});

ifAllowed.test("`volume copy` removes what an interrupted copy has left, but not a running copy's files", async () => {
  await using machine = await TestMachine.start(["shop"], FILES);
  await visitAndStop(machine, "shop");
  const shared = join(machine.store, "_shared");
  for (const name of [".import-killed", ".import-running"]) {
    Deno.mkdirSync(join(shared, name, "groundwork-volume-1"), { recursive: true });
    Deno.writeTextFileSync(join(shared, `${name}.lock`), "");
  }
  using lock = Deno.openSync(join(shared, ".import-running.lock"), { write: true });
  lock.lockSync(true);

  await machine.ok(".", "volume copy shop_data blog_data");
  assertEquals(readdirSync(shared).sort(), [".import-running", ".import-running.lock", "volumes"]);
});

ifAllowed.test("an export goes through a link or a pipe, and replaces neither", {
  ignore: process.platform === "win32",
}, async () => {
  const files = { ...FILES, "disk/old.tar": "earlier", "disk/empty.tar": "" };
  await using machine = await TestMachine.start(["shop"], files);
  await visitAndStop(machine, "shop");
  await machine.ok(".", "volume export shop_data disk/empty.tar");
  const archive = readFileSync("disk/empty.tar");

  for (const name of ["old.tar", "new.tar"]) {
    symlinkSync(`disk/${name}`, name);
    await machine.ok(".", `volume export shop_data ${name}`);
    assertEquals([lstatSync(name).isSymbolicLink(), readFileSync(`disk/${name}`)], [true, archive]);
  }
  assertEquals(readdirSync("disk").sort(), ["empty.tar", "new.tar", "old.tar", "old.tar.1"]);

  execFileSync("mkfifo", ["pipe"]);
  const reader = promisify(execFile)("cp", ["pipe", "piped.tar"]);
  try {
    assertEquals(await machine.ok(".", "volume export shop_data pipe"), "");
    assertEquals(lstatSync("pipe").isFIFO(), true);
  } catch (error) {
    reader.child.kill();
    await reader.catch(() => {});
    throw error;
  }
  await reader;
  assertEquals(readFileSync("piped.tar"), archive);

  const { stderr } = await machine.run(".", "volume export shop_data disk");
  assertEquals(stderr, "Cannot write disk: it is a folder");
});
