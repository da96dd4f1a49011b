/** A snapshot follows the data that it was taken from, and is always listed somewhere. */
import { assert, assertEquals, assertStringIncludes } from "@std/assert";
import { cpSync, readdirSync, renameSync, rmSync } from "node:fs";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { otherDataIn, TestMachine } from "./_test_machine.ts";
import { countVisit, urlsIn } from "./_test_project.ts";

function postgresOn(source: string, service = "db"): string {
  const volumes = source && `${source}:/var/lib/postgresql/data`;
  const keys = `environment: [POSTGRES_PASSWORD=x], ports: ["5432"], volumes: [${volumes}]`;
  return `services:\n  ${service}: { image: postgres:17, ${keys} }\nvolumes: { data: }`;
}

/** Returns a project whose snapshot `base` has one visit. */
async function shopOn(source: string): Promise<TestMachine> {
  const files = { "shop/compose.yaml": postgresOn(source) };
  const machine = await TestMachine.start(["shop", "store"], files);
  await visit(machine);
  await machine.ok("shop", "snapshot save base");
  return machine;
}

async function visit(machine: TestMachine, folder = "shop"): Promise<number> {
  const urls = urlsIn(await machine.ok(folder, "up -d --remove-orphans"));
  return await countVisit(urls["db"] ?? urls["pg"]!);
}

/** Returns the names that `list` shows, and the options that it suggests. */
async function listIn(machine: TestMachine, folder = "shop"): Promise<[string[], string[]]> {
  const { code, stdout, stderr } = await machine.run(folder, "snapshot list --json");
  assertEquals(code, 0, stderr);
  const names = JSON.parse(stdout).map(({ name }: { name: string }) => name);
  return [names, otherDataIn(stderr)];
}

ifAllowed.test("each branch's folder has its own snapshots, and those of a deleted one are named", async () => {
  await using machine = await shopOn("./pg");
  await machine.ok("shop", "down");
  renameSync("shop/pg", "shop/pg.main");
  cpSync("shop/pg.main", "shop/pg", { recursive: true });
  assertEquals([await visit(machine), await visit(machine)], [2, 3]);
  assertEquals((await listIn(machine))[0], []);
  await machine.ok("shop", "snapshot save base --replace");

  await machine.ok("shop", "down");
  rmSync("shop/pg", { recursive: true });
  renameSync("shop/pg.main", "shop/pg");
  await machine.ok("shop", "reset --yes");
  await machine.up("shop");
  await machine.ok("shop", "snapshot restore base");
  assertEquals(await visit(machine), 2);

  const [, hints] = await listIn(machine);
  assertEquals(hints.length, 1);
  await machine.ok("shop", `snapshot restore base ${hints[0]}`);
  assertEquals(await visit(machine), 4);
});

ifAllowed.test("snapshots follow their data to another service or project, or `list` names them", async () => {
  const cases = [
    ["data", "service", true],
    ["./pg", "checkout", true],
    ["", "service", false],
    ["data", "checkout", false],
  ] as const;
  for (const [source, renamed, isFollowed] of cases) {
    await using machine = await shopOn(source);
    await machine.ok("shop", "down");
    const folder = renamed === "service" ? "shop" : "store";
    if (renamed === "service") machine.write("shop/compose.yaml", postgresOn(source, "pg"));
    else renameSync("shop", "store");

    const stopped = await listIn(machine, folder);
    await visit(machine, folder);
    const [names, hints] = await listIn(machine, folder);
    assertEquals([names, hints.length], isFollowed ? [["base"], 0] : [[], 1], source + renamed);
    assertEquals(stopped, [names, hints]);
    await machine.ok(folder, ["snapshot restore base", ...hints].join(" "));
    assertEquals(await visit(machine, folder), 2);
  }
});

ifAllowed.test("a snapshot of format 1 opens, also after its service is renamed", async () => {
  await using machine = await shopOn("data");
  const parent = ".home/projects/shop/snapshots/db";
  const info = { format: 1, name: "base", savedAt: "2026-01-01T00:00:00.000Z" };
  machine.write(`${parent}/${readdirSync(parent)[0]}/snapshot.json`, JSON.stringify(info));
  assertEquals(await listIn(machine), [["base"], []]);

  machine.write("shop/compose.yaml", postgresOn("data", "pg"));
  await visit(machine);
  assertEquals(await listIn(machine), [[], ["--of shop/db"]]);
  await machine.ok("shop", "snapshot restore base --of shop/db");
  assertEquals(await visit(machine), 2);
});

ifAllowed.test("`--purge` names the snapshots that stay, with a command that deletes them", async () => {
  const cases = [
    ["data", "down -v --purge"],
    ["data", "down", "volume rm shop_data --purge"],
    ["", "down --purge"],
    ["./pg", "reset --yes --purge"],
  ] as const;
  for (const [source, ...lines] of cases) {
    await using machine = await shopOn(source);
    let said = "";
    for (const line of lines) said = (await machine.run("shop", line)).stderr;
    assertStringIncludes(said, 'the snapshot "base"');

    const [command] = /snapshot delete [^"]+/.exec(said) ?? [];
    assert(command !== undefined, said);
    await machine.ok("shop", command);
    assertEquals([await listIn(machine), await machine.binned()], [[[], []], []]);
  }
});
