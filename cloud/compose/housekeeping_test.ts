/** Commands that look at a project, or tidy up after it, on real hosts. */
import { assertEquals, assertMatch, assertStringIncludes } from "@std/assert";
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

Deno.test("without a usual file, the commands use that of the dev container", async () => {
  await using machine = await TestMachine.start(["shop_devcontainer"], DEV_CONTAINER);
  assertEquals(await countVisit(await machine.up("shop/src")), 1);
  assertEquals(await machine.ok("shop", "compose ps --services"), "db");
  assertStringIncludes(await machine.ok("shop", "exec db redis-cli ping"), "PONG");

  machine.write("shop/.env", "COMPOSE_FILE=missing.yaml");
  assertEquals((await machine.run("shop", "compose down -v")).code, 1);
  machine.write("shop/.env", "");
  assertStringIncludes(await machine.ok("shop", "down -v"), "volume shop_devcontainer_data");
});

Deno.test("a project that runs from another file comes before the dev container", async () => {
  await using machine = await TestMachine.start(["shop"], DEV_CONTAINER);
  await machine.up("shop", "-f other.yaml");
  assertStringIncludes(await machine.ok("shop", "down -v"), "volume shop_data");
});

Deno.test("`system df` counts volumes, and `system prune --volumes` spares the named ones", async () => {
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
