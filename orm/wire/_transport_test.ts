import { assertEquals, assertRejects } from "@std/assert";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { dial } from "../../_internal/net/dial.ts";
import { fakeServer } from "./_test_server.ts";
import { openTransport } from "./_transport.ts";

const TLS_HANDSHAKE = 0x16;

ifAllowed.test("a server that had no TLS is asked for it by each connection", async () => {
  let answer = "N";
  let handshakes = 0;
  const server = fakeServer(async (client) => {
    await client.receive();
    await client.send(new TextEncoder().encode(answer));
    if ((await client.receive())?.[0] === TLS_HANDSHAKE) handshakes++;
  });
  const open = () => openTransport({ port: server.port }, new AbortController().signal, dial);
  const makeKnown = async () => {
    answer = "N";
    for (let count = 0; count < 2; count++) (await open()).close();
  };

  try {
    await makeKnown();
    answer = "NR";
    await assertRejects(open, Error, "data before the TLS handshake");

    await makeKnown();
    answer = "S";
    await assertRejects(open, Error, "with TLS");
  } finally {
    await server.close();
  }
  assertEquals(handshakes, 1);
});
