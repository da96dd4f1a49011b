import { assertEquals, assertRejects, assertThrows } from "@std/assert";
import { createSocket } from "node:dgram";
import { once } from "node:events";
import { createConnection } from "node:net";
import { ifAllowed } from "../testing/permissions.ts";
import { NodeStream } from "../net/byte_stream.ts";
import { sleep } from "../time.ts";
import { connect, listen, resolveDns } from "./net.ts";

const LOCAL = { hostname: "127.0.0.1", port: 0 };

ifAllowed.test("listen() says why it cannot bind", () => {
  const folder = Deno.makeTempDirSync();
  Deno.removeSync(folder);
  assertEquals(assertThrows(() => listen({ path: `${folder}/x.sock` }), Error).name, "NotFound");
  using taken = listen(LOCAL);
  const { port } = taken.addr as Deno.NetAddr;
  assertEquals(assertThrows(() => listen({ ...LOCAL, port }), Error).name, "AddrInUse");
});

ifAllowed.test("close() does not wait for a peer that reads nothing", async () => {
  using listener = listen(LOCAL);
  using _silent = await connect({ ...LOCAL, port: (listener.addr as Deno.NetAddr).port });
  const conn = await listener.accept();
  const writing = conn.write(new Uint8Array(64 * 2 ** 20)).catch(() => 0);
  conn.close();
  // It settles only once the socket is gone.
  await writing;
  await assertRejects(() => conn.write(new Uint8Array(1)), Error, "Bad resource");
});

ifAllowed.test("resolveDns() asks the given name server", async () => {
  const server = createSocket("udp4", (query, { port, address }) => {
    const question = query.subarray(12, query.indexOf(0, 12) + 5);
    const head = [query[0]!, query[1]!, 0x81, 0x80, 0, 1, 0, 1, 0, 0, 0, 0];
    const record = [0xc0, 12, 0, 1, 0, 1, 0, 0, 0, 60, 0, 4, 127, 0, 0, 7];
    server.send(Uint8Array.of(...head, ...question, ...record), port, address);
  });
  await once(server.bind(0, LOCAL.hostname), "listening");
  try {
    const nameServer = { ipAddr: LOCAL.hostname, port: server.address().port };
    assertEquals(await resolveDns("service.test.", "A", { nameServer }), ["127.0.0.7"]);
  } finally {
    await once(server.close(), "close");
  }
});

ifAllowed.test("closeWrite() settles on a connection that is closed", async () => {
  using listener = listen(LOCAL);
  const { port } = listener.addr as Deno.NetAddr;
  const conn = await connect({ ...LOCAL, port });
  conn.close();
  await sleep(1);
  await assertRejects(() => conn.closeWrite(), Error, "Bad resource");

  const socket = createConnection(port, LOCAL.hostname);
  await once(socket, "connect");
  const stream = new NodeStream(socket);
  stream.close();
  await once(socket, "close");
  await stream.closeWrite();
});
