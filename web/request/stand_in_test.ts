import { assertEquals } from "@std/assert";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { App } from "../app.ts";
import { streamPair } from "../../_internal/net/byte_stream.ts";
import { serveConnection } from "../server/mod.ts";
import { standInFailures } from "../testdata/stand_in_cases.ts";

ifAllowed.test("the platform accepts a request however it reaches a program", async () => {
  assertEquals(await standInFailures(), []);
});

Deno.test("the body of a GET can be read after the request was copied", async () => {
  const app = new App().get(
    "/",
    async (c) =>
      c.body(null, 200, { "x-seen": `${new Request(c.req).method} ${await c.req.text()}` }),
  );
  const [client, server] = streamPair();
  const served = serveConnection(server, {}, app);
  await client.write(
    new TextEncoder().encode("GET / HTTP/1.1\r\nHost: a\r\nContent-Length: 2\r\n\r\n{}"),
  );

  const buffer = new Uint8Array(1_024);
  await client.read(buffer);
  client.close();
  await served;
  assertEquals(/x-seen: (.*)/i.exec(new TextDecoder().decode(buffer))?.[1], "GET {}");
});
