// @ts-nocheck: tests need no type annotations
/** A project's Redis starts again only with all its data. */
import { assertEquals, assertStringIncludes } from "@std/assert";
import { canMountSmallDisk, fillDisk, onSmallDisk } from "../../_internal/testing/folders.ts";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { until } from "../../_internal/testing/until.ts";
import { RedisClient } from "../../cache/redis_client/mod.ts";
import { redisWith, TestMachine } from "./_test_machine.ts";
import { countVisit } from "./_test_project.ts";

ifAllowed.test("`up` fails for a Redis that has lost its `--databases`, and works with the earlier file", async () => {
  const wide = redisWith("data:/data", undefined, "command: redis-server --databases 32");
  await using machine = await TestMachine.start(["shop"], { "shop/compose.yaml": wide });
  const url = await machine.up("shop");
  await countVisit(url);
  {
    await using other = await RedisClient.connect(`${url.replace(/\/\d*$/, "")}/20`);
    await other.set("t", "1");
    await other.flushdb();
  }

  machine.write("shop/compose.yaml", redisWith("data:/data"));
  const { code, stderr } = await machine.run("shop", "up -d");
  assertEquals(code, 1);
  assertStringIncludes(stderr, "(--databases 21 or more)");

  machine.write("shop/compose.yaml", wide);
  assertEquals(await countVisit(await machine.up("shop")), 2);
});

/** Registers a test of a project whose Redis has counted one visit, and has its data on a small disk. */
function testOnSmallDisk(title: string, run): void {
  const name = `${title}${canMountSmallDisk() ? "" : " (needs mount namespaces)"}`;
  ifAllowed.test(name, { ignore: !canMountSmallDisk() }, () =>
    onSmallDisk(name, async (disk) => {
      const files = { "shop/compose.yaml": redisWith(`"${disk}/files:/data"`, "") };
      await using machine = await TestMachine.start(["shop"], files);
      const url = await machine.up("shop");
      await countVisit(url);
      await run(machine, disk, url);
    }));
}

testOnSmallDisk("a Redis restarts on a full disk with all its data", async (machine, disk) => {
  {
    using _ballast = fillDisk(disk);
    await machine.ok("shop", "restart db");
    const log = await machine.ok("shop", "logs db");
    assertEquals(log.match(/in use by another server|without loss/g), null, log);
  }
  assertEquals(await countVisit(await machine.up("shop")), 2);
});

testOnSmallDisk(
  "`restart` refuses while a Redis has unsaved writes",
  async (machine, disk, url) => {
    const value = "x".repeat(100_000);
    {
      await using client = await RedisClient.connect(url);
      {
        using _ballast = fillDisk(disk);
        await client.set("late", value);
        const { code, stderr } = await machine.run("shop", "restart db");
        assertEquals(code, 1);
        assertStringIncludes(stderr, "Its latest writes may be only in memory");
      }
      await until("a write", () => client.set("after", "1").then(() => true, () => false));
    }

    await machine.ok("shop", "restart db");
    await using client = await RedisClient.connect(await machine.up("shop"));
    assertEquals(await client.get("late"), value);
  },
);
