import { assertGreater } from "@std/assert";
import { fromFileUrl } from "@std/path";
import { IS_SOAK } from "../../_internal/testing/settings.ts";
import { temporaryFolder } from "../../_internal/testing/folders.ts";
import { spawnBroker } from "../broker/_test_processes.ts";
import { freePort } from "../../_internal/testing/free_port.ts";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { drawSeeds } from "../../_internal/testing/seeds.ts";
import { surviveKills } from "../broker/amqp/_test_kills.ts";

const CLI = fromFileUrl(new URL("./cli.ts", import.meta.url));
const IDS = [0, 1, 2];
const KILLS = IS_SOAK ? 5 : 1;

ifAllowed.test("A cluster's queues keep what was confirmed through kills (seeded)", async () => {
  for (const seed of drawSeeds([0])) {
    using folder = temporaryFolder();
    const ports = IDS.map(() => freePort());
    const peers = IDS.map((id) => `${id}=127.0.0.1:${freePort()}`).join();
    const start = (id: number) =>
      spawnBroker(`${folder.path}/${id}`, ports[id], [CLI, "--id", `${id}`, "--peers", peers]);
    const members = await Promise.all(IDS.map(start));
    await using stopping = new AsyncDisposableStack();
    for (const id of IDS) stopping.defer(async () => await members[id]![Symbol.asyncDispose]());
    const count = await surviveKills(
      members.map(({ url }) => url),
      KILLS,
      seed,
      async (random) => {
        const id = random(IDS.length);
        await members[id]![Symbol.asyncDispose]();
        members[id] = await start(id);
      },
    );
    assertGreater(count, 0);
  }
});
