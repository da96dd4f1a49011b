// @ts-nocheck: tests need no type annotations
import { assertEquals } from "@std/assert";
import { AsyncLocalStorage } from "node:async_hooks";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { fromMessagePort, RpcClient, RpcServer } from "../mod.ts";

const user = new AsyncLocalStorage();
const services = { Session: { name: () => user.getStore() ?? "nobody" } };

const OPENERS = {
  "serve(stream)": (server) => {
    const { port1, port2 } = new MessageChannel();
    void server.serve(fromMessagePort(port2));
    return RpcClient.over(() => fromMessagePort(port1));
  },
  "RpcClient.connect(server)": (server) => RpcClient.connect(server),
};

/** Has two users each open a connection, and ask who they are. */
async function askNames(open, options) {
  await using server = new RpcServer({ services, ...options });
  await using ada = await user.run("ada", () => open(server));
  await using bob = await user.run("bob", () => open(server));
  return [await ada.call("Session.name"), await bob.call("Session.name")];
}

for (const [name, open] of Object.entries(OPENERS)) {
  Deno.test(`calls over \`${name}\` do not get the stores of its caller`, async () => {
    assertEquals(await askNames(open, {}), ["nobody", "nobody"]);
  });

  Deno.test(`with \`inheritContext\`, calls over \`${name}\` get them`, async () => {
    assertEquals(await askNames(open, { inheritContext: true }), ["ada", "bob"]);
  });
}

ifAllowed.test("with `inheritContext`, calls to a port do not get the stores of whoever opened it", async () => {
  const open = async (server) => {
    await server.listen({ port: 0 });
    return await RpcClient.connect(server.url);
  };
  assertEquals(await askNames(open, { inheritContext: true }), ["nobody", "nobody"]);
});
