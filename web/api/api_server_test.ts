import { assertEquals, assertRejects } from "@std/assert";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { ApiServer } from "./api_server.ts";

ifAllowed.test("`ApiServer.close()` lets a request finish before its store closes, and closes once", async () => {
  const events: string[] = [];
  const arrived = Promise.withResolvers<void>();
  const released = Promise.withResolvers<void>();
  const server = await ApiServer.start({ port: 0 }, async (server) => {
    server.closeLast(() => events.push("store"));
    server.closeFirst(released.resolve);
    await server.listen({ defaultPort: 1 }, async () => {
      arrived.resolve();
      await released.promise;
      events.push("request");
      return new Response("done");
    });
    return server;
  });
  const response = fetch(server.http.url);
  await arrived.promise;
  await Promise.all([server.close(), server.close()]);
  assertEquals(await (await response).text(), "done");
  assertEquals(events, ["request", "store"]);
});

Deno.test("`ApiServer.close()` closes every part, and reports one that fails", async () => {
  const closed: string[] = [];
  const server = await ApiServer.start({}, (server) => {
    server.closeFirst(() => Promise.reject(new Error("stuck")));
    server.closeFirst(() => closed.push("first"));
    server.closeLast(() => closed.push("last"));
    return Promise.resolve(server);
  });
  await assertRejects(() => server.close(), Error, "stuck");
  assertEquals(closed, ["first", "last"]);
});

Deno.test("`ApiServer.start()` closes what is open if it fails, or if its signal aborts meanwhile", async () => {
  let closings = 0;
  const failing = ApiServer.start({}, (server) => {
    server.closeLast(() => closings++);
    return Promise.reject(new Error("no port"));
  });
  await assertRejects(() => failing, Error, "no port");
  const controller = new AbortController();
  const server = await ApiServer.start({ signal: controller.signal }, (server) => {
    controller.abort();
    server.closeLast(() => closings++);
    return Promise.resolve(server);
  });
  await server.finished;
  assertEquals(closings, 2);
});
