/** Commands that look at a project, or tidy up after it, on real hosts. */
import { assertEquals, assertMatch, assertStringIncludes } from "@std/assert";
import { readdirSync, readFileSync, statSync } from "node:fs";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { redisWith, TestMachine } from "./_test_machine.ts";
import { countVisit } from "./_test_project.ts";

const WITH_VOLUME = redisWith("data:/data");
const DEV_CONTAINER = {
  "shop/src/main.js": "",
  "shop/other.yaml": WITH_VOLUME,
  "shop/.devcontainer/compose.yaml": redisWith(
    "data:/data",
    "  app: { image: alpine, command: echo }\nvolumes: { data: }",
  ),
  "shop/.devcontainer/devcontainer.json": `{ // A "comment".
    "name": "http://a/*,}", "dockerComposeFile": ["compose.yaml",], "service": "app", /* last */ }`,
};

ifAllowed.test("without a usual file, the commands use that of the dev container", async () => {
  await using machine = await TestMachine.start(["shop_devcontainer"], DEV_CONTAINER);
  assertEquals(await countVisit(await machine.up("shop/src")), 1);
  assertEquals(await machine.ok("shop", "compose ps --all --services"), "db");
  assertStringIncludes(await machine.ok("shop", "exec db redis-cli ping"), "PONG");

  machine.write("shop/.env", "COMPOSE_FILE=missing.yaml");
  assertEquals((await machine.run("shop", "compose down -v")).code, 1);
  machine.write("shop/.env", "");
  assertStringIncludes(await machine.ok("shop", "down -v"), "volume shop_devcontainer_data");
});

ifAllowed.test("a project that runs from another file comes before the dev container", async () => {
  await using machine = await TestMachine.start(["shop"], DEV_CONTAINER);
  await machine.up("shop", "-f other.yaml");
  assertStringIncludes(await machine.ok("shop", "down -v"), "volume shop_data");
});

ifAllowed.test("`system df` counts volumes, and `system prune --volumes` spares the named ones", async () => {
  await using machine = await TestMachine.start(["shop"], { "shop/compose.yaml": WITH_VOLUME });
  await countVisit(await machine.up("shop"));
  const anonymous = await machine.ok(".", "docker volume create");
  assertMatch(
    await machine.ok(".", "docker system df"),
    /Images +1 +1 .*\nContainers +1 +1 .*\nLocal Volumes +2 +1 +[1-9]/,
  );

  await machine.ok("shop", "compose stop");
  const refused = await machine.run(".", "docker system prune -f --volumes --filter until=0s");
  assertStringIncludes(refused.stderr, "--volumes excludes the filter until");
  assertStringIncludes(await machine.ok(".", "docker system prune -af"), "Deleted Containers");
  assertStringIncludes(await machine.ok(".", "docker system prune -af --volumes"), anonymous);
  assertEquals(await machine.ok(".", "docker volume ls -q"), "shop_data");
  assertEquals(await countVisit(await machine.up("shop")), 2);
});

/** Returns the paths below the current folder, and the contents of the files that no server writes. */
function readFiles(): string[] {
  const paths = (readdirSync(".", { recursive: true }) as string[]).sort();
  return paths.map((path) =>
    statSync(path).isFile() && !/volumes|\.log$|lock$/i.test(path)
      ? `${path}: ${readFileSync(path)}`
      : path
  );
}

ifAllowed.test("`--dry-run` changes nothing, and tells what the command then does", async () => {
  const fileWith = (text: string) =>
    redisWith(
      "data:/data",
      `volumes: { data: }\nconfigs: { note: { content: ${text} } }`,
      `configs: [note], labels: [${text}]`,
    );
  await using machine = await TestMachine.start(["shop"], { "shop/compose.yaml": fileWith("a") });
  const check = async (line: string) => {
    const before = readFiles();
    const dry = await machine.run("shop", `compose --dry-run ${line}`);
    assertEquals(await machine.run("shop", `compose ${line} --dry-run`), dry);
    assertEquals(readFiles(), before, line);

    const { stderr } = await machine.run("shop", `compose ${line}`);
    assertEquals(
      dry,
      {
        code: 0,
        stdout: "",
        stderr: stderr.replace(/\nMoved to the bin: .*/, "").replace(
          /^(?= Container| Volume)/gm,
          " DRY-RUN MODE - ",
        ),
      },
      line,
    );
  };

  for (const line of ["up -d", "up -d", "pause", "unpause", "restart", "stop", "start"]) {
    await check(line);
  }
  machine.write("shop/compose.yaml", fileWith("b"));
  for (const line of ["up -d", "rm -sf", "create", "start", "down -v"]) await check(line);
  assertEquals((await machine.run("shop", "compose --dry-run run db true")).code, 2);
});

ifAllowed.test("`--dry-run` starts no host for a new project", async () => {
  await using machine = await TestMachine.start([], { "shop/compose.yaml": WITH_VOLUME });
  assertStringIncludes((await machine.run("shop", "compose --dry-run up")).stderr, "db-1 Started");
  assertEquals(readdirSync(machine.store), []);
});

ifAllowed.test("`cp` takes a `dump.rdb` out of a stopped service, and puts it back", async () => {
  await using machine = await TestMachine.start(["shop"], { "shop/compose.yaml": WITH_VOLUME });
  for (const paths of ["db:/data/dump.rdb one.rdb", "one.rdb db:/data/dump.rdb"]) {
    await countVisit(await machine.up("shop"));
    await machine.ok("shop", "exec db redis-cli save");
    await machine.ok("shop", "compose stop");
    await machine.ok("shop", `compose cp ${paths}`);
  }
  assertStringIncludes(
    (await machine.run("shop", "compose exec db true")).stderr,
    "is not running",
  );
  assertEquals(await countVisit(await machine.up("shop")), 2);
});
