import { IS_SOAK } from "../../../_internal/testing/settings.ts";
import { temporaryFolder } from "../../../_internal/testing/folders.ts";
import { spawnBroker } from "../_test_processes.ts";
import { freePort } from "../../../_internal/testing/free_port.ts";
import { ifAllowed } from "../../../_internal/testing/permissions.ts";
import { surviveKills } from "./_test_kills.ts";

/** Each round has a folder of its own, since a start reads the whole backlog. */
const [ROUNDS, KILLS] = IS_SOAK ? [25, 20] : [1, 3];

for (let round = 0; round < ROUNDS; round++) {
  ifAllowed.test(`Queues keep what was confirmed through ${KILLS} kills (round ${round + 1})`, async () => {
    using folder = temporaryFolder();
    const port = freePort();
    let broker = await spawnBroker(folder.path, port);
    await using _last = { [Symbol.asyncDispose]: () => broker[Symbol.asyncDispose]() };
    const count = await surviveKills([broker.url], KILLS, round, async () => {
      await broker[Symbol.asyncDispose]();
      broker = await spawnBroker(folder.path, port);
    });
    if (IS_SOAK) console.log(`${count} confirmed`);
  });
}
