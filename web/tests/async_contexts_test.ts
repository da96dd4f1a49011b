// @ts-nocheck: tests need no type annotations
import { AsyncLocalStorage } from "node:async_hooks";
import { fileURLToPath } from "node:url";
import { assertEquals } from "@std/assert";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { App, connectWebSocket, HttpClient, serve } from "../mod.ts";

const user = new AsyncLocalStorage();
const who = () => user.getStore() ?? "nobody";

function createApp() {
  return new App()
    .use((c, next) => c.query("name") ? user.run(c.query("name"), next) : next())
    .post("/notes", async (c) => c.json(await c.req.json()))
    .get("/me", (c) => c.text(who()))
    .get("/stream", (c) => c.stream((writer) => writer.write(who())))
    .get("/file", (c) => c.file(fileURLToPath(import.meta.url)))
    .get("/enter", (c) => {
      user.enterWith("ada");
      return c.text(who());
    })
    .ws("/socket", (socket) => {
      socket.send(who());
      socket.onMessage(() => socket.send(who()));
    });
}

async function assertApart(url) {
  await using client = new HttpClient();
  const read = async (path, init) => await (await client.request(url + path, init)).text();

  assertEquals(await read("/notes?name=ada", { method: "POST", body: "1" }), "1");
  assertEquals(await read("/me"), "nobody");
  assertEquals([await read("/enter"), await read("/me")], ["ada", "nobody"]);
  // The first file loads a module.
  await read("/file?name=ada");
  assertEquals(await read("/me"), "nobody");
  assertEquals(await read("/stream?name=bob"), "bob");

  await using socket = await connectWebSocket(`${url}/socket?name=bob`);
  socket.send("Who am I?");
  assertEquals([await socket.receive(), await socket.receive()], ["bob", "bob"]);
}

ifAllowed.test("each request on a connection of `serve()` has its own async context", async () => {
  await using server = serve({ port: 0 }, createApp());
  await assertApart(server.url);
});

ifAllowed.test("each request on a connection of `Deno.serve()` has its own async context", async () => {
  await using server = Deno.serve(
    { hostname: "127.0.0.1", port: 0, onListen() {} },
    createApp().fetch,
  );
  await assertApart(`http://127.0.0.1:${server.addr.port}`);
});

ifAllowed.test("a request sees the stores that its server was started with", async () => {
  await using server = user.run("the server", () => serve({ port: 0 }, createApp()));
  assertEquals(await (await fetch(`${server.url}/me`)).text(), "the server");
});

Deno.test("`app.request()` sees its caller's stores, and does not change them", async () => {
  const app = createApp();
  await user.run("the test", async () => {
    await app.request("/enter");
    assertEquals(await (await app.request("/me")).text(), "the test");
  });
});
