import { assertEquals, assertRejects, assertThrows } from "@std/assert";
import { once } from "node:events";
import { createServer, type Server } from "node:http";
import { createServer as createSecureServer } from "node:https";
import { type AddressInfo, connect, type Socket } from "node:net";
import { ifAllowed } from "../testing/permissions.ts";
import { makeCertificates } from "../testing/certificates.ts";
import { createHttpClient } from "./http_client.ts";

async function listening(server: Server): Promise<AsyncDisposable & { port: number }> {
  await once(server.listen(0, "127.0.0.1"), "listening");
  return {
    port: (server.address() as AddressInfo).port,
    [Symbol.asyncDispose]: async () => void await once(server.close(), "close"),
  };
}

ifAllowed.test("createHttpClient() trusts `caCerts`, also through a proxy's tunnel", async () => {
  const { ca, cert, key } = makeCertificates();
  await using origin = await listening(
    createSecureServer({ cert, key }, (request, response) => request.pipe(response)),
  );
  const asked: unknown[] = [];
  await using proxy = await listening(
    createServer().on("connect", ({ url, headers }, socket) => {
      asked.push(url, headers["proxy-authorization"]);
      const upstream = connect(origin.port, "127.0.0.1").on("error", () => {});
      socket.on("error", () => {}).on("close", () => upstream.destroy());
      socket.write("HTTP/1.1 200 OK\r\n\r\n");
      socket.pipe(upstream).pipe(socket);
      upstream.on("close", () => (socket as Socket).destroySoon());
    }),
  );
  const post = () =>
    new Request(`https://127.0.0.1:${origin.port}/`, { method: "POST", body: "a" });
  await assertRejects(() => createHttpClient({}).send(post()), TypeError, "fetch failed");
  for (const route of [{}, { proxy: { url: `http://ada:pw@127.0.0.1:${proxy.port}` } }]) {
    const response = await createHttpClient({ caCerts: [ca], ...route }).send(post());
    assertEquals(await response.text(), "a");
  }
  assertEquals(asked, [`127.0.0.1:${origin.port}`, `Basic ${btoa("ada:pw")}`]);
});

Deno.test("createHttpClient() refuses a SOCKS proxy, and names the runtime that has one", () => {
  const { message } = assertThrows(
    () => createHttpClient({ proxy: { url: "socks5://a.test" } }),
    Error,
  );
  assertEquals(message, "Cannot use a socks5 proxy: it needs Deno");
});
