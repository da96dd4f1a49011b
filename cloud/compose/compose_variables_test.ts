// @ts-nocheck: tests need no type annotations
import { assertEquals, assertObjectMatch, assertStringIncludes, assertThrows } from "@std/assert";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { readProject } from "../compose_file/project.ts";
import { compose, enterFolder, enterShop, SHOP } from "./_test_commands.ts";

// The names are those that Compose 5.5 gives.
ifAllowed.test("`COMPOSE_ENV_FILES` and `COMPOSE_DISABLE_ENV_FILE` choose the env files", () => {
  using _folder = enterFolder({
    "compose.yaml": "name: plain\nservices: { a: { image: redis } }",
    ".env": "COMPOSE_PROJECT_NAME=dot\nCOMPOSE_ENV_FILES=.env.test\nCOMPOSE_DISABLE_ENV_FILE=1",
    ".env.test": "COMPOSE_PROJECT_NAME=test",
    ".env.other": "TAG=7",
  });
  const cases = [
    [{}, [], "dot"],
    [{ COMPOSE_ENV_FILES: "" }, [], "dot"],
    [{ COMPOSE_ENV_FILES: ".env.test" }, [], "test"],
    [{ COMPOSE_ENV_FILES: ".env.other,.env.test,," }, [], "test"],
    [{ COMPOSE_ENV_FILES: ".env.test" }, [".env.other"], "plain"],
    [{ COMPOSE_DISABLE_ENV_FILE: "0" }, [], "dot"],
    [{ COMPOSE_DISABLE_ENV_FILE: "T" }, [], "plain"],
    [{ COMPOSE_DISABLE_ENV_FILE: "1" }, [".env.test"], "test"],
  ];
  for (const [env, envFiles, name] of cases) {
    assertEquals(readProject({ env, envFiles }).name, name, JSON.stringify(env));
  }
  assertThrows(() => readProject({ env: { COMPOSE_ENV_FILES: "missing" } }), Error, "missing");
  assertThrows(() => readProject({ env: { COMPOSE_DISABLE_ENV_FILE: "yes" } }), Error, "true or");
});

async function withOrphan(variables, words) {
  await using host = await enterShop(SHOP, { ".env": variables });
  await compose("up -d db");
  const db = host.views.get("db");
  host.views.set("old", { ...db, spec: { ...db.spec, service: "old" } });
  return { ...await compose(words), isKept: host.views.has("old"), name: db.spec.name };
}

ifAllowed.test("the variables for orphans, names and progress take effect", async () => {
  assertStringIncludes((await withOrphan("", "up -d db")).stderr, "no longer has old");
  assertObjectMatch(await withOrphan("COMPOSE_IGNORE_ORPHANS=1", "up -d db"), {
    stderr: " Container shop-db-1 Created",
    isKept: true,
  });
  for (const words of ["up -d db", "down"]) {
    assertEquals((await withOrphan("COMPOSE_REMOVE_ORPHANS=true", words)).isKept, false);
  }
  const both = await withOrphan("COMPOSE_IGNORE_ORPHANS=1", "up -d --remove-orphans");
  assertObjectMatch(both, { code: 2, isKept: true });

  assertEquals((await withOrphan("COMPOSE_COMPATIBILITY=true", "ps")).name, "shop_db_1");
  assertStringIncludes((await withOrphan("", "--compatibility up -d db")).stderr, "shop_db_1");
  assertObjectMatch(await withOrphan("COMPOSE_STATUS_STDOUT=1", "stop db"), {
    stdout: " Container shop-db-1 Stopped",
    stderr: "",
  });
  assertEquals((await withOrphan("COMPOSE_PROGRESS=quiet", "stop db")).stderr, "");
  assertEquals((await withOrphan("", "--progress quiet stop db")).stderr, "");
});
