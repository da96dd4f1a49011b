import { assertEquals } from "@std/assert";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { parseProto } from "../protobuf/mod.ts";
import { GrpcServer, type GrpcStartOptions } from "./mod.ts";

const { Items } = await parseProto("message M {} service Items { rpc Get(M) returns (M); }");

/** Returns the status of a call from a page whose own host is `hostOf(port)`. */
async function callFromPage(
  hostOf: (port: number) => string,
  options: GrpcStartOptions = {},
): Promise<number> {
  await using server = await new GrpcServer().add(Items, { get: () => ({}) })
    .start({ port: 0, ...options });
  const host = hostOf(server.port);
  using connection = await Deno.connect({ hostname: server.hostname, port: server.port });
  await connection.write(new TextEncoder().encode(
    `POST /Items/Get HTTP/1.1\r\nHost: ${host}\r\nOrigin: http://${host}\r\n` +
      "Content-Type: application/json\r\nContent-Length: 2\r\n\r\n{}",
  ));
  const head = new Uint8Array(1_024);
  await connection.read(head);
  return Number(new TextDecoder().decode(head).split(" ")[1]);
}

ifAllowed.test("`GrpcServer` on loopback refuses a page under another name, unless `cors` allows it", async () => {
  const alias = (port: number) => `app.test:${port}`;
  assertEquals(await callFromPage(alias), 421);
  assertEquals(await callFromPage(alias, { cors: { origin: "https://other.test" } }), 421);
  assertEquals(await callFromPage(alias, { cors: { origin: "*" } }), 200);
});

ifAllowed.test("`GrpcServer` serves its own pages, and those behind a reverse proxy", async () => {
  assertEquals(await callFromPage((port) => `localhost:${port}`), 200);
  assertEquals(await callFromPage(() => "app.test"), 200);
});
