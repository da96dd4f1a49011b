import { assertEquals, assertRejects } from "@std/assert";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { serve } from "../../web/mod.ts";
import { BrowserRpcClient } from "../browser.ts";
import { RpcError, RpcServer } from "../mod.ts";

Deno.test("`RpcServer.post` refuses what is not part of a connection", async () => {
  await using server = new RpcServer();
  const statusOf = async (init: RequestInit) =>
    (await server.post(new Request("http://localhost/_rpc_", init))).status;
  assertEquals(await statusOf({}), 405);
  assertEquals(await statusOf({ method: "POST", body: "a form" }), 400);
  assertEquals(await statusOf({ method: "POST", headers: { "groundwork-rpc": "1" } }), 410);
});

ifAllowed.test("A server that closes lets a call over fetch finish, and takes no more", async () => {
  const [started, gate] = [Promise.withResolvers<void>(), Promise.withResolvers<number>()];
  const wait = () => (started.resolve(), gate.promise);
  const server = new RpcServer({ services: { Gate: { wait } } });
  await using web = serve({ port: 0, hostname: "127.0.0.1" }, server.post);
  const url = `http://127.0.0.1:${web.addr.port}`;
  await using client = await BrowserRpcClient.connect(url, { transport: "fetch" });
  const call = client.call("Gate.wait");
  await started.promise;
  const closed = server.close();
  gate.resolve(7);
  assertEquals(await call, 7);
  await closed;
  await assertRejects(() => client.call("Gate.wait"), RpcError);
});

ifAllowed.test("`BrowserRpcClient` says when a route is not that of a server", async () => {
  await using web = serve({ port: 0, hostname: "127.0.0.1" }, () => new Response("<html>"));
  await assertRejects(
    () => BrowserRpcClient.connect(`http://127.0.0.1:${web.addr.port}`, { transport: "fetch" }),
    RpcError,
    "is not the route of an RpcServer",
  );
});
