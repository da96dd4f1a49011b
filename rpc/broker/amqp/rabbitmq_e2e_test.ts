import { assert } from "@std/assert";
import { connect, IS_SOAK } from "../_test_helpers.ts";
import { HAS_RABBITMQ, spawnRabbitMq } from "../_test_processes.ts";
import { Broker } from "../mod.ts";
import { AmqpClient } from "./_client.ts";
import { compareEpisode } from "./_test_random_operations.ts";

const obstacle = !HAS_RABBITMQ ? "rabbitmq-server is not installed" : !IS_SOAK && "only in a soak";

Deno.test({
  name: `100,000 random operations look as they do on RabbitMQ${obstacle ? ` (${obstacle})` : ""}`,
  ignore: obstacle !== false,
  async fn() {
    await using peer = await spawnRabbitMq();
    await using broker = await Broker.start({ port: 0 });
    using ours = await connect(broker);
    using theirs = await AmqpClient.connect(peer.url);
    let deliveries = 0;
    for (let seed = 0; seed < 200; seed++) deliveries += await compareEpisode(seed, ours, theirs);
    console.log(`${deliveries} deliveries`);
    assert(deliveries > 20_000);
  },
});
