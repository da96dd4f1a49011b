// @ts-nocheck: tests need no type annotations
import { assertEquals, assertObjectMatch, assertRejects, assertStringIncludes } from "@std/assert";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { remove, reset } from "./lifecycle.ts";
import { captured, compose, enterShop, groundwork, SHOP } from "./_test_commands.ts";

const ACTIVE = ["db", "cache", "seed", "app"];
const LONG_FORM = { options: {}, isShort: false };

ifAllowed.test("`stop` and `kill` pass on the services, the timeout and the signal", async () => {
  await using host = await enterShop(SHOP);
  await compose("up -d");
  assertEquals(await compose("stop -t 2 db app"), {
    code: 0,
    stdout: "",
    stderr: "skipped app (it does not run here)\n Container shop-db-1 Stopped",
  });
  assertEquals(host.take("stop"), { project: "shop", services: ["db", "app"], timeoutMs: 2_000 });
  assertEquals(await groundwork("stop cache"), { code: 0, stdout: "Stopped cache.", stderr: "" });
  assertEquals(host.take("stop"), { project: "shop", services: ["cache"] });

  for (const [flag, method] of [["", "kill"], [" -s 9", "kill"], [" -s sigterm", "stop"]]) {
    await compose(`kill${flag}`);
    assertEquals(host.take(method), { project: "shop", services: ACTIVE }, flag);
  }
  assertEquals((await compose("kill -s HUP")).code, 2);
});

ifAllowed.test("`start` creates no container, and fails only if the project has none", async () => {
  await using host = await enterShop(SHOP);
  assertObjectMatch(await compose("start db"), {
    code: 1,
    stderr: 'service "db" has no container to start',
  });
  assertEquals(host.take("start"), undefined);

  await compose("create db");
  assertObjectMatch(await compose("start cache"), {
    code: 0,
    stderr: 'service "cache" has no container to start\n Container shop-db-1 Started',
  });
  assertEquals(host.take("start").services, ["cache", "db"]);
  assertStringIncludes((await compose("start")).stderr, "skipped app");
});

ifAllowed.test("`restart` takes along the services that ask for it", async () => {
  await using host = await enterShop(SHOP);
  assertObjectMatch(await groundwork("restart"), {
    code: 1,
    stderr: "There is nothing to restart; start it with up",
  });
  assertEquals(host.take("restart").services, [...ACTIVE, "spare"]);

  await compose("up -d");
  const cases = [
    ["restart db", ["db", "cache"]],
    ["restart --no-deps db", ["db"]],
    ["restart seed", ["seed"]],
    ["restart", ACTIVE],
  ];
  for (const [words, services] of cases) {
    assertObjectMatch(await compose(words), { code: 0, stdout: "" });
    assertEquals(host.take("restart").services, services, words);
  }
  assertEquals((await groundwork("restart db")).stdout, "Restarted shop-cache-1, shop-db-1.");
});

ifAllowed.test("`rm` removes stopped containers, once its user agrees", async () => {
  await using host = await enterShop(SHOP);
  await compose("up -d");
  assertEquals((await compose("rm -f db")).stderr, "No stopped containers");

  let asked;
  const decline = (names) => Promise.resolve((asked = names) && false);
  await captured(() => remove(LONG_FORM, [], { stops: false, confirm: decline }));
  assertEquals([asked, host.take("remove")], [["shop-seed-1"], undefined]);

  await compose("rm -f --stop db");
  const { services, volumesOf, storages } = host.take("remove");
  assertEquals([services, volumesOf], [["db"], []]);
  assertEquals(Object.keys(storages), ["db", "cache", "spare"]);
});

ifAllowed.test("`down` deletes volumes and orphans only on request, and its short form stops all", async () => {
  await using host = await enterShop(SHOP);
  const cases = [
    [compose, "down", ACTIVE, [], [], ""],
    [compose, "down --remove-orphans db", ["db", "old"], [], [], ""],
    [compose, "down -v cache", ["cache"], [], ["cache", "db"], ""],
    [groundwork, "down", [...ACTIVE, "spare"], ["old"], [], "Stopped."],
    [groundwork, "down -v db", ["db"], [], ["db"], "Stopped. Deleted the data of db."],
    [groundwork, "down seed", ["seed"], [], [], "Nothing runs."],
  ];
  for (const [program, words, ...expected] of cases) {
    await compose("up -d");
    const db = host.views.get("db");
    host.views.set("old", { ...db, spec: { ...db.spec, service: "old" } });

    const { stdout } = await program(words);
    const { services, stopped, volumesOf } = host.take("remove");
    assertEquals([services, stopped, volumesOf, stdout], expected, words);
  }
});

ifAllowed.test("`reset()` deletes the data of servers, and of nothing else", async () => {
  await using host = await enterShop(SHOP);
  assertEquals((await captured(() => reset(LONG_FORM, []))).stdout, "There is no data.");
  assertEquals(host.take("reset").services, ["db", "cache", "spare"]);

  await compose("up -d");
  const { stdout } = await captured(() => reset(LONG_FORM, ["db"]));
  assertEquals(stdout, "Started anew, without their earlier data: db.");
  await assertRejects(() => reset(LONG_FORM, ["seed"]), Error, 'no server "seed" to reset');
});

ifAllowed.test("`wait` exits with a set-up container's code, and `up` can wait for a failure", async () => {
  await using host = await enterShop(
    SHOP.replace("echo seeded", "echo seeded, restart: on-failure:3"),
  );
  await compose("up -d");
  assertEquals(host.views.get("seed").spec.restart, { retries: 3 });

  host.update("seed", { exitCode: 4 });
  assertObjectMatch(await compose("wait seed"), {
    code: 4,
    stdout: "shop-seed-1 has exited with code 4",
  });
  assertStringIncludes((await compose("wait app")).stderr, "Cannot wait for app: it is built");

  await compose("up --abort-on-container-failure");
  assertEquals(host.take("logs").until, "first failure");
  assertEquals((await compose("up -d --abort-on-container-failure")).code, 2);
});
