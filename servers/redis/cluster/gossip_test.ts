/** The rules of the cluster bus, as Redis' cluster specification gives them, on a node without sockets. */
import { assertEquals } from "@std/assert";
import { Config } from "../_config.ts";
import { applyClaim, applyRole } from "./claims.ts";
import type { ClusterContext } from "./context.ts";
import { FailureDetector } from "./failure_detector.ts";
import { Gossiper } from "./gossip.ts";
import type { Link } from "./link.ts";
import type { ClusterNode } from "./node.ts";
import { parseNodes } from "./nodes_file.ts";
import { type Body, type Gossip, type Header, type Heartbeat, NODE_FLAG } from "./packet.ts";

const TIMEOUT_MS = 10_000;
const NOW = 1e12;
const id = (name: string): string => name.repeat(40);
const ADDRESS = { ip: "10.0.0.1", port: 1, otherPort: 0, busPort: 2 };
const ELSEWHERE = { ip: "10.0.0.9", port: 5, otherPort: 0, busPort: 6 };
/** The primaries a, b and c, and the replicas d of a and e of b. */
const NODES = {
  a: "master - 0 0 1 connected 0-99",
  b: "master - 0 0 2 connected 100-199",
  c: "master - 0 0 3 connected 200-16383",
  d: `slave ${id("a")} 0 0 1 connected`,
  e: `slave ${id("b")} 0 0 2 connected`,
};

function nodeCalled(me: string) {
  const lines = Object.entries(NODES).map(([name, rest]) =>
    `${id(name)} 10.0.0.1:1@2 ${name === me ? "myself," : ""}${rest}\n`
  );
  const topology = parseNodes(lines.join(""), false);
  const node = (name: string) => topology.nodes.get(id(name))!;
  const nameOf = (each?: ClusterNode) => each?.handshake ? "new" : each?.id[0];
  const links = new Map<ClusterNode, Link>();
  const events: string[] = [];
  const bodies: Body[] = [];
  const linkOf = (to: ClusterNode | undefined, direction = "to") =>
    ({
      node: to,
      direction,
      isOpen: true,
      remoteIp: ADDRESS.ip,
      localIp: "10.0.0.7",
      createdMs: NOW,
      heardMs: NOW,
      close: () => void events.push(`close ${nameOf(to)}`),
    }) as unknown as Link;
  const sendTo = (nodes: readonly (ClusterNode | undefined)[], body: Body): void => {
    events.push(`${body.type} ${nodes.map(nameOf).join("")}`.trim());
    bodies.push(body);
  };
  const context: ClusterContext = {
    config: new Config(),
    topology,
    bus: {
      connect: (to) => links.set(to, linkOf(to)).get(to)!,
      disconnect: (from) => void events.push(`disconnect ${nameOf(from)}`),
      identify: () => {},
      linkTo: (to) => links.get(to),
      send: (targets, body) => sendTo(targets.map((link) => link.node), body),
      sendTo,
    },
    timeoutMs: TIMEOUT_MS,
    offset: 0,
    isFollowing: false,
    log: (_, message) => void (/took the last slot/.test(message) && events.push("empty")),
    save: () => true,
    replicate: (primary) => void events.push(`replicate ${nameOf(primary)}`),
    announce: (nodes) => void events.push(`announce ${nodes!.map(nameOf).join("")}`),
  };
  const detector = new FailureDetector(context);
  const gossiper = new Gossiper(context, detector);
  const headerOf = (name: string, fields: Partial<Header> = {}) =>
    ({
      ...ADDRESS,
      ip: "",
      sender: id(name),
      flags: 0,
      primaryId: node(name)?.primary?.id ?? "",
      configEpoch: node(name)?.configEpoch ?? 0,
      slots: node(name)?.slots.slice() ?? new Uint8Array(2048),
      ...fields,
    }) as Header;
  /** Receives a heartbeat, by default a pong on the sender's own connection. */
  const hear = (
    name: string,
    body: Partial<Heartbeat> = {},
    fields: Partial<Header> = {},
    link = linkOf(undefined, "from"),
  ) => {
    const empty = { gossip: [], hostname: "", nodeName: "", shardId: "", forgotten: [] };
    const heartbeat: Heartbeat = { type: "pong", ...empty, ...body };
    gossiper.receive(link, node(name), headerOf(name, fields), heartbeat, NOW);
  };
  const take = () => events.splice(0);
  const names = () => [...topology.nodes.values()].map(nameOf).sort().join(" ");
  const parts = { context, topology, detector, gossiper, bodies };
  return { ...parts, node, linkOf, headerOf, hear, take, names };
}

function about(name: string, fields: Partial<Gossip> = {}): Partial<Heartbeat> {
  const entry = { id: id(name), flags: 0, pingSentMs: 0, pongReceivedMs: 0, ...ADDRESS, ...fields };
  return { gossip: [entry] };
}

Deno.test("a handshake starts once for an address, and ends with the node's ID or with its time", () => {
  const { topology, gossiper, node, linkOf, hear, take, names } = nodeCalled("a");
  const stranger = () => [...topology.nodes.values()].find(({ handshake }) => handshake)!;
  gossiper.greet(ELSEWHERE, true, NOW);
  gossiper.greet(ELSEWHERE, true, NOW);
  assertEquals(take(), ["meet new"]);
  topology.forgotten.set(id("f"), Infinity);
  hear("f", {}, { port: 8 }, linkOf(stranger()));
  const { ip, port, busPort } = node("f");
  assertEquals([ip, port, busPort, topology.forgotten.size], [ELSEWHERE.ip, 8, 6, 0]);

  gossiper.greet(ELSEWHERE, false, NOW);
  hear("b", {}, ELSEWHERE, linkOf(stranger()));
  assertEquals(take(), ["ping new", "disconnect b", "disconnect new"]);
  assertEquals([names(), node("b").ip], ["a b c d e f", ELSEWHERE.ip]);

  for (const other of [{}, { busPort: 7 }, { ip: "10.0.0.8" }]) {
    gossiper.greet({ ...ELSEWHERE, ...other }, true, NOW);
  }
  gossiper.tick(NOW + TIMEOUT_MS);
  assertEquals(names(), "a b c d e f new new new");
  gossiper.tick(NOW + TIMEOUT_MS + 1);
  assertEquals(names(), "a b c d e f");
});

Deno.test("only a meet admits a stranger, and tells a node its own address", () => {
  const { context, topology: { myself }, node, hear, take } = nodeCalled("a");
  hear("f", { type: "ping" });
  assertEquals([take(), myself.ip], [["pong"], ADDRESS.ip]);
  hear("f", { type: "meet" });
  assertEquals([take(), myself.ip], [["ping new", "pong"], "10.0.0.7"]);
  myself.ip = "";
  hear("b", { type: "ping" }, ELSEWHERE);
  assertEquals([take(), myself.ip, node("b").port], [["disconnect b", "pong"], "10.0.0.7", 5]);
  context.config.set("cluster-announce-ip", myself.ip = "10.0.0.3");
  hear("c", { type: "meet" });
  assertEquals([take(), myself.ip], [["pong"], "10.0.0.3"]);
});

Deno.test("a heartbeat brings its sender's details, and only a change has to be saved", () => {
  const { topology, node, hear } = nodeCalled("a");
  const changes = (...heard: [Partial<Heartbeat>?, Partial<Header>?]) => {
    const { version } = topology;
    hear("b", ...heard);
    return topology.version - version;
  };
  const names = { hostname: "h", nodeName: "n" };
  assertEquals([changes(), changes({ hostname: "h" }), changes(names), changes(names)], [
    0,
    1,
    1,
    0,
  ]);
  assertEquals(changes(names, { flags: NODE_FLAG.noFailover }), 1);
  const { hostname, nodeName, noFailover, knowsExtensions } = node("b");
  assertEquals([hostname, nodeName, noFailover, knowsExtensions], ["h", "n", true, false]);
  hear("b", { shardId: id("9") });
  hear("c", {}, { flags: NODE_FLAG.knowsExtensions });
  assertEquals([node("b").knowsExtensions, node("c").knowsExtensions], [true, true]);
  assertEquals([node("b").shardId, node("e").shardId], [id("9"), id("9")]);
});

Deno.test("gossip adds nodes that have an address and are not forgotten, and moves those that are down", () => {
  const { topology, gossiper, node, hear, take, names } = nodeCalled("d");
  const forgotten = [..."abde"].map((name) => ({ id: id(name), ttlSeconds: 5 }));
  hear("b", { forgotten });
  assertEquals([take(), names()], [["disconnect e"], "a b c d"]);
  hear("b", about("e"));
  hear("b", about("f", { ip: "" }));
  hear("b", about("f", { flags: NODE_FLAG.noAddress }));
  hear("b", about("d", { flags: NODE_FLAG.failed }));
  assertEquals([take(), topology.myself.reports.size], [[], 0]);
  hear("b", about("f", { flags: NODE_FLAG.replica }));
  hear("b", about("g"));
  assertEquals(take(), ["ping f", "ping g"]);
  assertEquals([node("f").isReplica, node("g").isReplica], [true, false]);

  hear("b", about("c", ELSEWHERE));
  node("c").health = "failed";
  hear("b", about("c", { ...ELSEWHERE, flags: NODE_FLAG.suspected }));
  hear("b", about("c", { ...ELSEWHERE, flags: NODE_FLAG.noAddress }));
  assertEquals(take(), []);
  hear("b", about("c", ELSEWHERE));
  assertEquals([take(), node("c").ip], [["disconnect c"], ELSEWHERE.ip]);
  const banned = (afterMs: number) => {
    gossiper.tick(NOW + afterMs);
    return topology.forgotten.size;
  };
  assertEquals([5000, 5001].map(banned), [1, 0]);
});

Deno.test("a heartbeat tells of nodes that serve, are connected or are down, and of bans that last", () => {
  const { context, topology, gossiper, bodies, node, linkOf } = nodeCalled("a");
  const sent = () => {
    gossiper.send(linkOf(node("b")), "ping", NOW);
    const { gossip, forgotten, shardId } = bodies.pop() as Heartbeat;
    return [gossip.map(({ id }) => id[0]).sort().join(""), forgotten, shardId];
  };
  topology.forgotten.set(id("x"), NOW + 2500).set(id("y"), NOW + 500);
  assertEquals(sent(), ["c", [], ""]);
  node("b").knowsExtensions = true;
  node("d").health = "failed";
  context.bus.connect(node("e"));
  assertEquals(sent(), ["cde", [{ id: id("x"), ttlSeconds: 2 }], id("a")]);
  for (const name of "fghijklm") topology.add(id(name)).health = "failed";
  assertEquals(sent()[0]!.length, 5);
  for (const name of "cdefghijklm") node(name).health = "suspected";
  assertEquals(sent()[0], "cdefghijklm");
});

Deno.test("nodes are pinged at half the timeout, the quietest each second, and a silent link is replaced", () => {
  const { detector, gossiper, node, take } = nodeCalled("a");
  const tick = (afterMs: number) => {
    gossiper.tick(NOW + afterMs);
    return take();
  };
  node("e").ip = "";
  assertEquals([tick(0), node("e").pingSentMs], [["ping b", "ping c", "ping d"], NOW]);
  detector.answered(node("b"), NOW + 30);
  detector.answered(node("c"), NOW + 10);
  detector.answered(node("d"), NOW + 20);
  assertEquals([100, 200, 1100].map(tick), [["ping c"], [], ["ping d"]]);
  detector.answered(node("d"), NOW + 1100);
  assertEquals(tick(5031), ["ping b", "ping d"]);
  assertEquals([TIMEOUT_MS, TIMEOUT_MS + 1].map(tick), [[], ["close c", "announce abc"]]);
  assertEquals([..."bcde"].map((name) => node(name).health), ["up", "up", "up", "suspected"]);
});

Deno.test("a node fails with the recent reports of most primaries, and a primary is slow to return", () => {
  const { detector, node, linkOf, hear, take } = nodeCalled("a");
  const b = node("b");
  detector.report(node("e"), b, true, NOW);
  assertEquals(detector.countReports(b, NOW), 0);
  detector.report(node("c"), b, true, NOW);
  assertEquals([b.health, detector.countReports(b, NOW + 2 * TIMEOUT_MS)], ["up", 1]);
  b.pingSentMs = NOW;
  detector.check(b, NOW + 2 * TIMEOUT_MS + 1);
  assertEquals([b.health, take()], ["suspected", ["announce abc"]]);
  hear("c", about("b", { flags: NODE_FLAG.suspected }));
  assertEquals(b.health, "failed");
  assertEquals(take().map((event) => event.split(" ")[0]), ["fail"]);
  hear("c", about("b"));
  assertEquals(b.reports.size, 0);

  for (const name of "abe") detector.fail(node(name), NOW + 5, "a test");
  assertEquals([node("a").health, b.failedMs], ["up", NOW]);
  hear("e");
  assertEquals(node("e").health, "failed", "only an answer on our own connection counts");
  hear("e", {}, {}, linkOf(node("e")));
  detector.answered(b, NOW + 2 * TIMEOUT_MS);
  assertEquals([node("e").health, b.health], ["up", "failed"]);
  detector.answered(b, NOW + 2 * TIMEOUT_MS + 1);
  assertEquals(b.health, "up");
});

Deno.test("a stale claim gets an update, and of two equal epochs the lower ID takes a new one", () => {
  const { topology, bodies, node, hear, take } = nodeCalled("b");
  hear("a", {}, { slots: node("c").slots.slice() });
  assertEquals([take(), (bodies[0] as { id: string }).id], [["update a"], id("c")]);
  hear("a", {}, { configEpoch: 2 });
  assertEquals([node("a").configEpoch, topology.myself.configEpoch], [2, 2]);
  node("c").configEpoch = 2;
  hear("c");
  assertEquals([topology.myself.configEpoch, topology.currentEpoch], [4, 4]);
});

Deno.test("a primary that loses its last slot follows the new owner, unless migration is off", () => {
  for (const [allowed, event] of [["yes", "replicate c"], ["no", "empty"]] as const) {
    const { context, topology, node, take } = nodeCalled("a");
    context.config.set("cluster-allow-replica-migration", allowed);
    applyClaim(context, node("c"), { configEpoch: 1, slots: node("a").slots.slice() });
    assertEquals([take(), topology.lost.size], [[], 0]);
    topology.importing.set(0, node("b"));
    applyClaim(context, node("c"), { configEpoch: 7, slots: node("a").slots.slice() });
    assertEquals([take(), topology.lost.size, node("c").configEpoch], [[event], 100, 7]);
    assertEquals(topology.importing.get(0)!.id, id("b"));
  }
});

Deno.test("a shard without slots follows its replica's later epoch, and a replica its primary's primary", () => {
  const { context, topology, node, headerOf, take } = nodeCalled("a");
  topology.release(topology.myself);
  const claim = (name: string, configEpoch: number) => {
    applyClaim(context, node(name), { configEpoch, slots: new Uint8Array(2048) });
    return take();
  };
  assertEquals([claim("e", 8), claim("d", 1), claim("d", 8)], [[], [], []]);
  topology.demote(node("d"), topology.myself);
  assertEquals(claim("d", 9), ["replicate d"]);

  const replica = nodeCalled("e");
  applyRole(replica.context, replica.node("a"), headerOf("a", { primaryId: id("c") }), "");
  assertEquals([replica.take(), replica.node("a").slotCount], [[], 0]);
  applyRole(replica.context, replica.node("b"), headerOf("b", { primaryId: id("d") }), "");
  assertEquals(replica.take(), []);
  applyRole(replica.context, replica.node("b"), headerOf("b", { primaryId: id("c") }), "");
  assertEquals(replica.take(), ["replicate c"]);
});
