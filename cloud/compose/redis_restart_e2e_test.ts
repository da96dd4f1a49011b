// @ts-nocheck: tests need no type annotations
/** A project's Redis starts again only with all its data. */
import { assertEquals, assertStringIncludes } from "@std/assert";
import { canMountSmallDisk, fillDisk, onSmallDisk } from "../../_internal/testing/folders.ts";
import { RedisClient } from "../../cache/redis_client/mod.ts";
import { redisWith, TestMachine } from "./_test_machine.ts";
import { countVisit } from "./_test_project.ts";

Deno.test("`up` fails for a Redis that has lost its `--databases`, and works with the earlier file", async () => {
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

const FULL_DISK =
  `\`restart\` of a Redis on a full disk keeps its data, and does not find itself in the way${
    canMountSmallDisk() ? "" : " (needs mount namespaces)"
  }`;

Deno.test(
  FULL_DISK,
  { ignore: !canMountSmallDisk() },
  () =>
    onSmallDisk(FULL_DISK, async (disk) => {
      const file = redisWith(`"${disk}/files:/data"`, "");
      await using machine = await TestMachine.start(["shop"], { "shop/compose.yaml": file });
      await countVisit(await machine.up("shop"));
      {
        using _ballast = fillDisk(disk);
        const { stderr } = await machine.run("shop", "restart db");
        const said = stderr + await machine.ok("shop", "logs db");
        assertEquals(said.match(/in use by another server|Going on/g), null, said);
      }
      assertEquals(await countVisit(await machine.up("shop")), 2);
    }),
);
