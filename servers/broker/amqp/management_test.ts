import { assertEquals, assertRejects } from "@std/assert";
import { temporaryFolder } from "../../../_internal/testing/folders.ts";
import { ifAllowed } from "../../../_internal/testing/permissions.ts";
import { connect } from "../_test_helpers.ts";
import { AmqpError, Broker } from "../mod.ts";

const loginOf = (login: string) => ({ authorization: `Basic ${btoa(login)}` });

ifAllowed.test("the management API has a port, and refuses other sites and names", async () => {
  await using broker = await Broker.start({ port: 0, managementPort: 0 });
  const headers = loginOf("guest:guest");
  const response = await fetch(`${broker.managementUrl}/api/whoami`, { headers });
  assertEquals(await response.json(), { name: "guest", tags: ["administrator"] });
  const statusOf = async (host: string, headers: HeadersInit) =>
    (await broker.fetch(new Request(`http://${host}/api/whoami`, { headers }))).status;
  assertEquals(await statusOf("localhost", { ...headers, origin: "http://other.test" }), 403);
  assertEquals(await statusOf("other.test", headers), 421);
  assertEquals(await statusOf("localhost", {}), 401);
});

ifAllowed.test("settings outlive a restart, and a stored guest stays on this machine", async () => {
  using folder = temporaryFolder();
  const options = { port: 0, dataDir: folder.path, password: "p" };
  {
    await using broker = await Broker.start(options);
    await broker.manage("PUT", "vhosts/shop", { default_queue_type: "quorum" });
    await broker.manage("PUT", "users/guest", { password: "guest", tags: "management" });
    await broker.manage("PUT", "policies/shop/p", { pattern: "", definition: { "max-length": 1 } });
    await assertRejects(() => broker.manage("DELETE", "users/admin"), AmqpError, "options");
  }
  await using broker = await Broker.start(options);
  const shop = broker.vhost("shop");
  await shop.declareQueue("q");
  for (const body of "ab") await shop.publish("q", body);
  const queues = await broker.manage("GET", "queues?columns=type,messages");
  assertEquals(queues, [{ type: "quorum", messages: 1 }]);
  for (const [hostname, status] of [["127.0.0.1", 200], ["192.0.2.1", 401]] as const) {
    const request = new Request("http://localhost/api/whoami", { headers: loginOf("guest:guest") });
    const response = await broker.fetch(request, {
      remoteAddr: { transport: "tcp", hostname, port: 1 },
    });
    assertEquals(response.status, status);
  }
});

ifAllowed.test("a queue from before the rules of its type keeps its arguments, and can be declared again", async () => {
  await using broker = await Broker.start({ port: 0 });
  await broker.amqp.declareQueue("q", { arguments: { "x-delivery-limit": 0 } });
  using client = await connect(broker);
  await client.declare("q", { "x-delivery-limit": 0 });
  client.put("q", "poison");
  const { deliveryTag } = (await client.get("q", false))!;
  client.send(1, "basic.reject", { deliveryTag, requeue: true });
  assertEquals(await client.count("q"), 0);
});

ifAllowed.test("a connection that the API closes is told the reason in X-Reason", async () => {
  await using broker = await Broker.start({ port: 0 });
  using client = await connect(broker);
  const [connection] = await broker.manage("GET", "connections") as { name: string }[];

  const url = `http://localhost/api/connections/${encodeURIComponent(connection!.name)}`;
  const headers = { ...loginOf("guest:guest"), "x-reason": "moving house" };
  assertEquals((await broker.fetch(new Request(url, { method: "DELETE", headers }))).status, 204);
  await assertRejects(() => client.next(), AmqpError, "moving house");
});
