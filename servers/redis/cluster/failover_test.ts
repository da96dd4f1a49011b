import { assertEquals } from "@std/assert";
import { Config } from "../_config.ts";
import { applyRole } from "./claims.ts";
import type { ClusterContext } from "./context.ts";
import { Failover } from "./failover.ts";
import type { ClusterNode } from "./node.ts";
import { parseNodes } from "./nodes_file.ts";
import type { Header } from "./packet.ts";
import { migrateIfSpare } from "./replica_migration.ts";

const TIMEOUT_MS = 15_000;
const NOW = 1e12;
/** The primaries a, b and c; d and e are replicas of a, and f is one of b. */
const NODES = {
  a: "master - 0 0 1 connected 0-99",
  b: "master - 0 0 2 connected 100-199",
  c: "master - 0 0 3 connected 200-16383",
  d: `slave ${"a".repeat(40)} 0 0 1 connected`,
  e: `slave ${"a".repeat(40)} 0 0 1 connected`,
  f: `slave ${"b".repeat(40)} 0 0 2 connected`,
};
type Name = keyof typeof NODES;

/** Makes a node without sockets, which records the types of the packets that it sends. */
function nodeCalled(me: Name) {
  const lines = Object.entries(NODES).map(([name, rest]) =>
    `${name.repeat(40)} 10.0.0.1:1@2 ${name === me ? "myself," : ""}${rest}`
  );
  const topology = parseNodes(lines.join("\n") + "\n", false);
  const sent: string[] = [];
  const context = {
    config: new Config(),
    topology,
    bus: { sendTo: (_, { type }) => void sent.push(type) } as ClusterContext["bus"],
    timeoutMs: TIMEOUT_MS,
    offset: 50,
    isFollowing: true,
    log: () => {},
    save: (): boolean => true,
    replicate: (primary: ClusterNode) => topology.demote(topology.myself, primary),
    announce: () => {},
  };
  const node = (name: Name) => topology.nodes.get(name.repeat(40))!;
  const header = (fields: Partial<Header>) =>
    ({ slots: node("a").slots.slice(), configEpoch: 1, primaryId: "", ...fields }) as Header;
  return { context, topology, sent, node, header, failover: new Failover(context) };
}

Deno.test("a primary votes once in an epoch, for a current replica of a failed primary, and only durably", () => {
  const { context, topology, sent, node, header, failover } = nodeCalled("c");
  const isGranted = (
    name: Name,
    currentEpoch: number,
    nowMs: number,
    fields: Partial<Header> = {},
  ) => {
    topology.currentEpoch = Math.max(topology.currentEpoch, currentEpoch);
    failover.vote(node(name), header({ currentEpoch, ...fields }), nowMs);
    return sent.pop() === "auth-ack";
  };
  assertEquals(isGranted("d", 4, NOW), false, "the primary is up");
  node("a").health = "failed";
  assertEquals(isGranted("d", 3, NOW), false, "an old epoch");
  assertEquals(isGranted("d", 4, NOW, { slots: node("b").slots }), false, "a stale claim");
  assertEquals(isGranted("d", 4, NOW), true);
  assertEquals(isGranted("e", 4, NOW, { isForced: true }), false, "the same epoch");
  assertEquals(isGranted("e", 5, NOW + TIMEOUT_MS), false, "too soon");
  assertEquals(isGranted("e", 6, NOW + 3 * TIMEOUT_MS), true);
  context.save = () => false;
  assertEquals(isGranted("d", 7, NOW + 9 * TIMEOUT_MS), false, "a full disk");
});

Deno.test("a replica lets one that has more go first, and needs the votes of most primaries", () => {
  const { topology, sent, node, header, failover } = nodeCalled("d");
  node("a").health = "failed";
  node("e").offset = 51;
  failover.advance(NOW - 5_000);
  failover.advance(NOW);
  assertEquals(sent, [], "its data is too old");
  failover.syncedMs = NOW;
  failover.advance(NOW);
  failover.advance(NOW + 1_400);
  assertEquals(sent, []);
  failover.advance(NOW + 2_000);
  assertEquals(sent, ["auth-req"]);
  for (const [name, currentEpoch] of [["b", 4], ["b", 4], ["f", 4], ["c", 3]] as const) {
    failover.count(node(name), header({ currentEpoch }));
  }
  failover.advance(NOW + 2_001);
  assertEquals(topology.myself.isReplica, true);
  failover.count(node("c"), header({ currentEpoch: 4 }));
  failover.advance(NOW + 2_002);
  assertEquals(
    [topology.myself.isReplica, topology.myself.slotCount, topology.myself.configEpoch],
    [false, 100, 4],
  );
});

Deno.test("a manual failover waits for the paused primary's last write", () => {
  const { context, sent, node, header, failover } = nodeCalled("d");
  failover.request(false, NOW);
  failover.observe(node("a"), header({ isPaused: false, offset: 50 }));
  failover.advance(NOW);
  failover.observe(node("a"), header({ isPaused: true, offset: 60 }));
  failover.advance(NOW);
  assertEquals(sent, ["mfstart"]);
  context.offset = 60;
  failover.advance(NOW);
  assertEquals(sent, ["mfstart", "auth-req"]);
});

Deno.test("a manual failover that waits for a failed primary does not hold up the election", () => {
  const { sent, node, failover } = nodeCalled("d");
  failover.syncedMs = NOW;
  failover.request(false, NOW);
  node("a").health = "failed";
  failover.advance(NOW + 1);
  assertEquals(sent, ["mfstart", "auth-req"]);
});

Deno.test("a replica follows its sibling's promotion, whatever the order of the packets", () => {
  for (const order of [[0, 1, 2], [1, 0, 2], [1, 2, 0], [0, 2, 1]]) {
    const { context, topology, node, header } = nodeCalled("e");
    const packets = [
      [node("d"), header({ configEpoch: 4 })],
      [node("a"), header({ configEpoch: 4, primaryId: node("d").id })],
      [node("d"), header({ configEpoch: 1, primaryId: node("a").id })],
    ] as const;
    for (const [sender, packet] of order.map((at) => packets[at]!)) {
      applyRole(context, sender, packet, "");
      assertEquals([topology.owners[0]?.id, topology.myself.primary?.id], [
        node("d").id,
        node("d").id,
      ], `${order}`);
    }
  }
});

Deno.test("one spare replica moves to a primary that has lost its own, and none to one that never had any", () => {
  for (const [me, expected] of [["d", "b"], ["e", "a"]] as const) {
    const { context, topology, node } = nodeCalled(me);
    for (const nowMs of [NOW, NOW + 6_000]) migrateIfSpare(context, nowMs);
    node("f").health = "failed";
    migrateIfSpare(context, NOW + 7_000);
    assertEquals(topology.myself.primary?.id, node("a").id);
    migrateIfSpare(context, NOW + 13_000);
    assertEquals(topology.myself.primary?.id, node(expected).id);
  }
});
