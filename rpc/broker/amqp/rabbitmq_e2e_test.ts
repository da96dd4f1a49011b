import { assert } from "@std/assert";
import { ifAllowed } from "../../../_internal/testing/permissions.ts";
import { IS_SOAK } from "../../../_internal/testing/settings.ts";
import { connect } from "../_test_helpers.ts";
import { HAS_RABBITMQ, spawnRabbitMq } from "../_test_processes.ts";
import { Broker } from "../mod.ts";
import { AmqpClient } from "./client.ts";
import { compareEpisode, type Manage } from "./_test_random_operations.ts";

const obstacle = !HAS_RABBITMQ ? "rabbitmq-server is not installed" : !IS_SOAK && "only in a soak";

ifAllowed.test({
  name: `100,000 random operations look as they do on RabbitMQ${obstacle ? ` (${obstacle})` : ""}`,
  ignore: obstacle !== false,
  async fn() {
    // Episodes run side by side, since each mostly waits for round trips.
    const vhosts = Array.from({ length: 20 }, (_, index) => `host${index}`);
    await using peer = await spawnRabbitMq(["/", ...vhosts]);
    await using broker = await Broker.start({ port: 0, vhosts });
    const differences: string[] = [];
    let [seed, deliveries] = [0, 0];
    await Promise.all(vhosts.map(async (vhost) => {
      using ours = await connect(broker, `amqp://localhost/${vhost}`);
      using theirs = await AmqpClient.connect(`${peer.url}/${vhost}`);
      const manage: Manage = async (client, method, name, body) => {
        const headers = { authorization: `Basic ${btoa("guest:guest")}` };
        const url = `${peer.managementUrl}/api/policies/${vhost}/${name}`;
        const request = new Request(url, { method, headers, body: JSON.stringify(body) });
        await (await (client === ours ? broker.fetch(request) : fetch(request))).text();
      };
      try {
        while (seed < 200 && differences.length < 3) {
          const count = await compareEpisode(seed++, ours, theirs, manage);
          deliveries += count;
        }
      } catch (error) {
        differences.push((error as Error).message);
      }
    }));
    assert(differences.length === 0, differences.join("\n"));
    console.log(`${deliveries} deliveries`);
    assert(deliveries > 20_000);
  },
});
