// @ts-nocheck: tests need no type annotations
import { assertEquals } from "@std/assert";
import { STD_FLAGS } from "../../_internal/testing/deno.ts";
import { ifAllowed } from "../../_internal/testing/permissions.ts";

const LEAVES_BEFORE_SHUTDOWN = `
  import { App, serve } from "${import.meta.resolve("../mod.ts")}";

  const left = Promise.withResolvers();
  const mayReturn = Promise.withResolvers();
  const app = new App().get("/", (c) => c.sse(async (stream) => {
    stream.signal.onabort = left.resolve;
    await stream.send({ data: "tick" });
    await mayReturn.promise;
  }));
  const server = serve({ port: 0 }, app);

  const reader = (await fetch(server.url)).body.getReader();
  await reader.read();
  await reader.cancel();
  await left.promise;
  await new Promise((resolve) => setTimeout(resolve));
  const closed = server.close();
  mayReturn.resolve();
  await closed;
`;

ifAllowed.test("A process survives a shutdown just after an event stream's client has left", async () => {
  const args = ["eval", ...STD_FLAGS, LEAVES_BEFORE_SHUTDOWN];
  const { code, stderr } = await new Deno.Command(Deno.execPath(), { args }).output();
  assertEquals(code, 0, new TextDecoder().decode(stderr));
});
