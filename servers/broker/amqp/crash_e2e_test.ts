import { assertGreater } from "@std/assert";
import { IS_SOAK } from "../../../_internal/testing/settings.ts";
import { temporaryFolder } from "../../../_internal/testing/folders.ts";
import { spawnBroker } from "../_test_processes.ts";
import { freePort } from "../../../_internal/testing/free_port.ts";
import { ifAllowed } from "../../../_internal/testing/permissions.ts";
import { drawSeeds } from "../../../_internal/testing/seeds.ts";
import { surviveKills } from "./_test_kills.ts";

const KILLS = IS_SOAK ? 10 : 3;

ifAllowed.test("Queues keep what was confirmed through kills (seeded)", async () => {
  for (const seed of drawSeeds([0])) {
    using folder = temporaryFolder();
    const port = freePort();
    let broker = await spawnBroker(folder.path, port);
    await using _last = { [Symbol.asyncDispose]: () => broker[Symbol.asyncDispose]() };
    const count = await surviveKills([broker.url], KILLS, seed, async () => {
      await broker[Symbol.asyncDispose]();
      broker = await spawnBroker(folder.path, port);
    });
    assertGreater(count, KILLS);
  }
});
