import { assertEquals, assertRejects, assertStringIncludes } from "@std/assert";
import { ifAllowed } from "../_internal/testing/permissions.ts";
import { eventually } from "../_internal/testing/until.ts";
import { RpcClient } from "../rpc/mod.ts";
import { RpcTransport, type RpcTransportOptions } from "./rpc_transport.ts";
import { temporaryFolder } from "./testdata/cluster.ts";

/** A transport that records the first byte of whatever it is told of. */
class Peer implements AsyncDisposable {
  readonly received: number[] = [];
  readonly unsent: number[] = [];
  readonly chunks: (number | "end" | "broken")[] = [];
  readonly lines: string[] = [];
  transport!: RpcTransport;

  static async start(id: bigint, options: Partial<RpcTransportOptions> = {}): Promise<Peer> {
    const peer = new Peer();
    const log = (line: string) => peer.lines.push(line);
    peer.transport = new RpcTransport({
      id,
      clusterId: 1n,
      listen: "127.0.0.1:0",
      log,
      ...options,
    });
    await peer.transport.start({
      receive: (_, frame) => peer.received.push(frame[0]!),
      unreachable: (_, unsent) => peer.unsent.push(...unsent.map((frame) => frame[0]!)),
      async receiveSnapshot(_, __, chunks) {
        try {
          for await (const chunk of chunks) peer.chunks.push(chunk[0]!);
          peer.chunks.push("end");
        } catch {
          peer.chunks.push("broken");
        }
      },
    });
    return peer;
  }

  /** Sends a frame until it has arrived at member 2. */
  async reach(other: Peer, byte = 0, address = `127.0.0.1:${other.transport.port}`): Promise<void> {
    this.transport.setAddress(2n, address);
    await eventually(() =>
      other.received.includes(byte) || void this.transport.send(2n, Uint8Array.of(byte))
    );
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.transport.close();
  }
}

ifAllowed.test("RpcTransport delivers frames in order, and drops those over the limit of its queue", async () => {
  await using one = await Peer.start(1n, { limits: { maxQueuedBytes: 3_500_000 } });
  await using two = await Peer.start(2n);
  await one.reach(two);
  for (const byte of [1, 2, 3, 4]) one.transport.send(2n, new Uint8Array(1_000_000).fill(byte));
  one.transport.send(2n, Uint8Array.of(5));
  await eventually(() => two.received.includes(5));
  assertEquals([two.received.filter(Boolean), one.unsent.filter(Boolean)], [[1, 2, 3, 5], [4]]);
});

ifAllowed.test(
  "RpcTransport reconnects, over a Unix socket",
  { ignore: Deno.build.os === "windows" },
  async () => {
    using folder = temporaryFolder();
    const listen = `unix:${folder.path}/socket`;
    await using one = await Peer.start(1n);
    for (const life of [1, 2]) {
      await using two = await Peer.start(2n, { listen });
      await one.reach(two, life, listen);
    }
  },
);

ifAllowed.test("RpcTransport refuses frames for another cluster or member, and says why", async () => {
  await using two = await Peer.start(2n);
  for (
    const [clusterId, to, reason] of [[9n, 2n, "belongs to cluster 1, not 9"], [
      1n,
      3n,
      "is member 2, not 3",
    ]] as const
  ) {
    await using stranger = await Peer.start(1n, { clusterId });
    stranger.transport.setAddress(to, `127.0.0.1:${two.transport.port}`);
    await eventually(() =>
      stranger.lines.join().includes("member") || void stranger.transport.send(to, Uint8Array.of(7))
    );
    assertStringIncludes(stranger.lines.join(), reason);
    assertEquals([stranger.unsent[0], two.received], [7, []]);
  }
});

ifAllowed.test("RpcTransport passes frames during a snapshot, and never takes a part of one for the whole", async () => {
  await using one = await Peer.start(1n);
  await using two = await Peer.start(2n);
  await one.reach(two);
  async function* chunks(byte: number, meanwhile: () => Promise<void>) {
    yield Uint8Array.of(byte);
    await eventually(() => two.chunks.includes(byte));
    await meanwhile();
    yield Uint8Array.of(byte + 1);
  }
  await one.transport.sendSnapshot(2n, new Uint8Array(), chunks(1, () => one.reach(two, 9)));
  await assertRejects(() =>
    one.transport.sendSnapshot(2n, new Uint8Array(), chunks(3, () => one.transport.close()))
  );
  await eventually(() => two.chunks.length > 4);
  assertEquals(two.chunks, [1, 2, "end", 3, "broken"]);
});

ifAllowed.test("RpcTransport says once that an address is missing", async () => {
  await using one = await Peer.start(1n);
  for (const byte of [1, 2]) one.transport.send(4n, Uint8Array.of(byte));
  assertEquals(one.lines, ["cannot connect to member 4: its address is not known"]);
});

ifAllowed.test("RpcTransport admits only members that speak its version of the protocol", async () => {
  await using two = await Peer.start(2n);
  await using client = await RpcClient.connect(`tcp://127.0.0.1:${two.transport.port}`);
  const hello = (versions: object) =>
    client.call("Raft.hello", [{ clusterId: 1n, from: 1n, to: 2n, ...versions }]);
  assertEquals(await hello({ version: 2, oldestVersion: 1 }), undefined);
  assertEquals(await hello({ version: 3, oldestVersion: 2 }), undefined);
  await assertRejects(() => hello({}), Error, "2 to 2 of the protocol, not 1 to 1");
  await assertRejects(
    () => hello({ version: 4, oldestVersion: 3 }),
    Error,
    "2 to 2 of the protocol, not 3 to 4",
  );
});
