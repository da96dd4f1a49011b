import { assertEquals } from "@std/assert";
import { userAfterFirstUse } from "../../_internal/testing/first_use.ts";
import { ifAllowed } from "../../_internal/testing/permissions.ts";

ifAllowed.test("`Broker.fetch()` leaves its caller's async context to no later request (Deno)", async () => {
  const setUp = `import { Broker } from "${import.meta.resolve("../../servers/broker/mod.ts")}";
    await using broker = await Broker.start({ port: 0 });`;
  const use = `await broker.fetch(new Request("http://127.0.0.1/api/overview"));`;
  assertEquals(await userAfterFirstUse(setUp, use), "nobody");
});

ifAllowed.test("`GrpcServer.start()` leaves its caller's async context to no later request (Deno)", async () => {
  const setUp = `import { GrpcServer } from "${import.meta.resolve("../grpc/mod.ts")}";`;
  const use = `await using server = new GrpcServer();
    await server.start({ port: 0, cors: { origin: "https://example.test" } });`;
  assertEquals(await userAfterFirstUse(setUp, use), "nobody");
});

const FIRST_USES = {
  "RpcServer.start()": `await using server = await rpc.RpcServer.start({ port: 0 });`,
  "RpcRegistry.start()": `await using registry = await rpc.RpcRegistry.start({ port: 0 });`,
  // The host is not an RPC server, but the client has loaded its modules when it finds out.
  "RpcClient.connect()": `await rpc.RpcClient.connect("ws://127.0.0.1:" + port).catch(() => {});`,
};

for (const [name, use] of Object.entries(FIRST_USES)) {
  ifAllowed.test(`\`${name}\` leaves its caller's async context to no later request (Deno)`, async () => {
    const setUp = `import * as rpc from "${import.meta.resolve("../mod.ts")}";`;
    assertEquals(await userAfterFirstUse(setUp, use), "nobody");
  });
}
