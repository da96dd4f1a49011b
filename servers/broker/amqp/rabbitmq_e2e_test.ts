import { assertGreater } from "@std/assert";
import { ifAllowed } from "../../../_internal/testing/permissions.ts";
import { drawSeeds } from "../../../_internal/testing/seeds.ts";
import { IS_SOAK } from "../../../_internal/testing/settings.ts";
import { connect } from "../_test_helpers.ts";
import { HAS_RABBITMQ, spawnRabbitMq } from "../_test_processes.ts";
import { Broker } from "../mod.ts";
import { AmqpClient } from "./client.ts";
import { compareEpisode, type Manage } from "./_test_random_operations.ts";

const obstacle = !HAS_RABBITMQ ? "rabbitmq-server is not installed" : !IS_SOAK && "only in a soak";

ifAllowed.test({
  name: `random operations look as they do on RabbitMQ (seeded)${obstacle ? ` (${obstacle})` : ""}`,
  ignore: obstacle !== false,
  async fn() {
    // Episodes run side by side, since each mostly waits for round trips.
    const vhosts = Array.from({ length: 10 }, (_, index) => `host${index}`);
    await using peer = await spawnRabbitMq(["/", ...vhosts]);
    await using broker = await Broker.start({ port: 0, vhosts });
    const runEpisode = async (vhost: string, seed: number) => {
      using ours = await connect(broker, `amqp://localhost/${vhost}`);
      using theirs = await AmqpClient.connect(`${peer.url}/${vhost}`);
      const manage: Manage = async (client, method, name, body) => {
        const headers = { authorization: `Basic ${btoa("guest:guest")}` };
        const url = `${peer.managementUrl}/api/policies/${vhost}/${name}`;
        const request = new Request(url, { method, headers, body: JSON.stringify(body) });
        await (await (client === ours ? broker.fetch(request) : fetch(request))).text();
      };
      return await compareEpisode(seed, ours, theirs, manage);
    };

    let episodes = 0;
    let deliveries = 0;
    for (const seed of drawSeeds(20, { first: 0 })) {
      const running = vhosts.map((vhost, index) => runEpisode(vhost, seed * vhosts.length + index));
      for (const result of await Promise.allSettled(running)) {
        if (result.status === "rejected") throw result.reason;
        episodes++;
        deliveries += result.value;
      }
    }
    assertGreater(deliveries, episodes >= 200 ? 20_000 : episodes);
  },
});
