import { assertEquals, assertRejects } from "@std/assert";
import { type ByteStream, closeStream, writeAll } from "../../../_internal/net/byte_stream.ts";
import { dial } from "../../../_internal/net/dial.ts";
import { TestAuthority } from "../../../_internal/testing/certificates.ts";
import { ifAllowed } from "../../../_internal/testing/permissions.ts";
import { eventually } from "../../../_internal/testing/until.ts";
import { HopClient, HopServer } from "./_hop.ts";
import { readSome } from "./_streams.ts";
import { portOf, Rig, routeOf } from "./_test_rig.ts";

ifAllowed.test("a node that falls silent is avoided, then its tunnels are closed, until it is back", async () => {
  await using rig = await Rig.start(1);
  const replica = await rig.tcpReplica("node-1", readSome);
  rig.update([routeOf("app", [replica])]);
  let isCut = false;
  async function copy(from: ByteStream, to: ByteStream): Promise<void> {
    for (let bytes; (bytes = await readSome(from)).length > 0;) {
      if (!isCut) await writeAll(to, bytes);
    }
  }
  const cable = await rig.tcpReplica("node-1", async (near) => {
    const far = await dial({ hostname: "127.0.0.1", port: portOf(replica.mesh) });
    await Promise.race([copy(near, far), copy(far, near)]).finally(() => closeStream(far));
  });
  const mesh = cable.listeners[0]!.local,
    tls = { ...rig.authority.issue("node-2"), ca: rig.authority.cert };
  const suspicions: boolean[] = [];
  const hop = new HopClient(
    { host: "", tls, isNode: () => true },
    () => suspicions.push(hop.isSuspect(mesh)),
  );
  try {
    const tunnel = await hop.connect({ ...replica, mesh }, 8080);
    isCut = true;
    const tick = (count: number) => Array.from({ length: count }, () => hop.tick(() => true));
    tick(2);
    assertEquals(suspicions, []);
    tick(1);
    assertEquals(suspicions, [true]);
    tick(6);
    assertEquals((await readSome(tunnel)).length, 0);
    isCut = false;
    await eventually(() => tick(1) && suspicions.length > 1);
    assertEquals(suspicions[1], false);
  } finally {
    hop.close();
  }
});

ifAllowed.test("the mesh port returns every ping, and a client refuses a server that is not a node", async () => {
  const authority = new TestAuthority();
  const tls = { ...authority.issue("node-1", ["127.0.0.1"]), ca: authority.cert };
  const server = new HopServer({ host: "127.0.0.1", tls, isNode: () => true });
  const client = new HopClient({ host: "", tls, isNode: () => false }, () => {});
  const port = await server.listen(0);
  try {
    const { cert, key } = tls;
    const tunnel = await dial({ hostname: "127.0.0.1", port }, {
      tls: { cert, key, authorities: [tls.ca] },
    });
    for (const text of ["1 ping\n", "+", "+"]) {
      await writeAll(tunnel, new TextEncoder().encode(text));
      assertEquals([...await readSome(tunnel)], [0x2b]);
    }
    tunnel.close();
    const endpoint = {
      id: "a",
      name: "a",
      node: "b",
      host: "",
      mesh: `127.0.0.1:${port}`,
      listeners: [],
    };
    await assertRejects(() => client.connect(endpoint, 1), Error, "not that of a node");
  } finally {
    client.close();
    await server.close();
  }
});
