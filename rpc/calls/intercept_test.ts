// @ts-nocheck: tests need no type annotations
import { assertEquals, assertRejects } from "@std/assert";
import { RemoteError, RpcClient, RpcServer } from "../mod.ts";

const S = {
  isBlocked: () => true,
  save: () => Promise.reject(Object.assign(new Error("Not saved"), { expose: true })),
  check() {
    throw Object.assign(new Error("Not valid"), { expose: true });
  },
};
const WITHOUT_RETURN = [
  async (_, next) => void await next(),
  (_, next) => void next(),
  async (_, next) => {
    try {
      await next();
    } catch {
      // It only meant to log the error.
    }
  },
];

for (const side of ["server", "client"]) {
  const optionsOf = (own, interceptor) => own === side ? { interceptors: [interceptor] } : {};

  Deno.test(`a ${side}'s interceptor that returns nothing passes on the outcome`, async () => {
    for (const interceptor of WITHOUT_RETURN) {
      await using server = new RpcServer({ services: { S }, ...optionsOf("server", interceptor) });
      await using client = await RpcClient.connect(server, optionsOf("client", interceptor));
      assertEquals(await client.call("S.isBlocked"), true);
      await assertRejects(() => client.call("S.save"), RemoteError, "Not saved");
      await assertRejects(() => client.call("S.check"), RemoteError, "Not valid");
    }
  });

  Deno.test(`a ${side}'s interceptor replaces an error by a value`, async () => {
    const interceptor = (_, next) => next().catch(() => null);
    await using server = new RpcServer({ services: { S }, ...optionsOf("server", interceptor) });
    await using client = await RpcClient.connect(server, optionsOf("client", interceptor));
    assertEquals(await client.call("S.save"), null);
  });
}
