import { assertEquals, assertMatch, assertStringIncludes } from "@std/assert";
import { existsSync } from "node:fs";
import { temporaryFolder } from "../../_internal/testing/folders.ts";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { RedisClient } from "../../cache/redis_client/mod.ts";
import { run, StartedStack } from "../stack/_test_cli.ts";

async function countVisit(url: string): Promise<number> {
  await using client = await RedisClient.connect(url);
  return await client.incr("visits");
}

ifAllowed.test("the services of `start` are containers of a host", async (t) => {
  using folder = temporaryFolder();
  const data = `${folder.path}/data`;
  // In a process, so that the commands are of the stack's build.
  const groundwork = async (words: string) => {
    const { stdout, stderr } = await run([...words.split(" "), "--data", data]);
    return { stdout: stdout.trimEnd(), stderr };
  };

  const stack = new StartedStack(data, ["redis", "console", "--log", "-"]);
  await using cleanUp = new AsyncDisposableStack();
  cleanUp.defer(async () => {
    await groundwork("stop");
    assertEquals((await stack.end()).code, 0);
  });
  const [, original, page] = await stack.until(/redis runs at (\S+)\n.* console runs at (\S+)\n/);

  await t.step("a fork has the data of its original, and goes its own way", async () => {
    await countVisit(original!);
    const { stdout: copy } = await groundwork("fork redis copy");
    assertEquals([await countVisit(copy), await countVisit(copy)], [2, 3]);
    assertEquals(await countVisit(original!), 2);
    assertMatch((await groundwork("status")).stdout, new RegExp(`\\ncopy +running +${copy}`));
  });

  await t.step("`fork` refuses what it cannot do", async () => {
    for (
      const [words, message] of [
        ["fork redis copy", "a service or a fork has this name"],
        ["fork redis sql", "a service or a fork has this name"],
        ["fork redis ../up", "use letters"],
        ["fork console page", "it needs data and a port of its own"],
        ["fork postgres db", "The servers are redis, console, copy."],
        ["fork --delete redis", 'There is no fork "redis"'],
        ["fork redis", "fork needs a service and a name"],
      ] as const
    ) {
      assertStringIncludes((await groundwork(words)).stderr, message);
    }
  });

  await t.step("a service that the console stops keeps its place and its port", async () => {
    const press = async (action: string) => {
      const body = new URLSearchParams({ name: "redis", do: action });
      await (await fetch(`${page}services`, { method: "POST", body })).text();
    };

    await press("stop");
    assertMatch((await groundwork("status")).stdout, /\nredis +stopped/);
    assertStringIncludes((await groundwork("fork redis late")).stderr, "no server of its own runs");

    await press("start");
    assertEquals(await countVisit(original!), 3);
  });

  await t.step("each has a log, also without a log file", async () => {
    const { stdout } = await run(["logs", "redis", "copy", "--data", data]);
    assertMatch(stdout, / copy: Ready at redis:[^]* redis: It was stopped by request\n/);
  });

  await t.step("`undo` brings back what `reset` and `fork --delete` have removed", async () => {
    assertStringIncludes((await groundwork("reset redis --yes")).stderr, `undo --data ${data}`);
    assertEquals(await countVisit(original!), 1);
    assertEquals((await groundwork("undo")).stdout, "Restored the data of redis.");
    await using client = await RedisClient.connect(original!);
    assertEquals(await client.get("visits"), "3");

    await groundwork("fork --delete copy");
    assertEquals((await groundwork("undo")).stdout, "Restored the fork copy.");
    const [, copy] = /\ncopy +running +(\S+)/.exec((await groundwork("status")).stdout)!;
    assertEquals(await countVisit(copy!), 4);
  });

  await t.step("forks end with `--delete`, or with the stack", async () => {
    assertEquals((await groundwork("fork --delete copy")).stdout, "Deleted the fork copy.");
    assertEquals(await countVisit((await groundwork("fork redis copy")).stdout), 4);

    await cleanUp.disposeAsync();
    assertEquals(existsSync(`${data}/.forks`), false);
    const { stdout } = await groundwork("volume ls");
    assertMatch(stdout, /the fork copy +fork --delete copy +\d/);
    assertMatch(stdout, /the fork copy +stop +never/);
  });
});
