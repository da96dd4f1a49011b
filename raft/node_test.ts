import { assert, assertEquals, assertRejects } from "@std/assert";
import { RaftError } from "./errors.ts";
import { RaftNode } from "./node.ts";
import type { RaftNodeOptions } from "./node_options.ts";
import type { StateMachine } from "./state_machine.ts";
import { eventually } from "./testdata/processes.ts";
import { MemoryNetwork } from "./transport.ts";
import type { Entry, MemberId } from "./types.ts";

const encode = (text: string) => new TextEncoder().encode(text);
const decode = (bytes: Uint8Array) => new TextDecoder().decode(bytes);

/** A list of texts; the result of each is its place. */
class Journal implements StateMachine<number> {
  lines: string[] = [];
  apply(entries: readonly Entry[]): number[] {
    return entries.map(({ data }) => this.lines.push(decode(data)));
  }
  snapshot(): Uint8Array {
    return encode(JSON.stringify(this.lines));
  }
  restore(data: Uint8Array): void {
    this.lines = JSON.parse(decode(data));
  }
}

type Extra = Partial<RaftNodeOptions<number>>;

/** A group in this process whose members can be stopped and started. */
class Group implements AsyncDisposable {
  readonly network = new MemoryNetwork();
  readonly members: Map<MemberId, string>;
  readonly nodes = new Map<MemberId, RaftNode<number>>();
  readonly journals = new Map<MemberId, Journal>();

  constructor(count: number) {
    this.members = new Map(Array.from({ length: count }, (_, i) => [BigInt(i + 1), ""]));
  }

  async start(id: MemberId, extra: Extra = {}): Promise<RaftNode<number>> {
    const journal = new Journal();
    const node = await RaftNode.start({
      id,
      members: this.members,
      stateMachine: journal,
      transport: this.network.transport(id),
      ...extra,
    });
    this.nodes.set(id, node);
    this.journals.set(id, journal);
    return node;
  }

  static async start(count: number, extra: Extra = {}): Promise<Group> {
    const group = new Group(count);
    for (const id of group.members.keys()) await group.start(id, extra);
    return group;
  }

  /** Waits until some member leads, and the others follow. */
  async leader(): Promise<RaftNode<number>> {
    for (;;) {
      const nodes = [...this.nodes.values()];
      const leader = nodes.find((node) => node.status().role === "leader");
      if (leader && nodes.every((node) => node.status().leader === leader.id)) return leader;
      await new Promise((resolve) => setTimeout(resolve, 5));
    }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const node of this.nodes.values()) await node.close();
  }
}

Deno.test("RaftNode.propose() gives the result on whichever member is asked", async () => {
  await using group = await Group.start(3);
  const results = await Promise.all(
    [1n, 2n, 3n].map((id) => group.nodes.get(id)!.propose(encode(`from ${id}`))),
  );
  assertEquals(results.map(({ result }) => result).sort(), [1, 2, 3]);
  for (const [id, node] of group.nodes) {
    await node.readIndex();
    assertEquals(group.journals.get(id)!.lines.toSorted(), ["from 1", "from 2", "from 3"]);
  }
});

Deno.test("RaftNode goes on without its leader, and the leader catches up", async () => {
  await using group = await Group.start(3);
  const first = await group.leader();
  await first.propose(encode("before"));
  group.network.isolate(first.id);
  const others = [...group.nodes.values()].filter((node) => node !== first);
  await others[0]!.propose(encode("meanwhile"));
  const lost = await assertRejects(
    () => first.propose(encode("alone"), { timeoutMs: 300 }),
    RaftError,
  );
  assert(["outcome_unknown", "no_leader"].includes(lost.code), lost.code);
  group.network.isolate(first.id, false);
  await first.readIndex();
  const lines = group.journals.get(first.id)!.lines;
  assertEquals(lines.slice(0, 2), ["before", "meanwhile"]);
});

Deno.test("RaftNode.propose() says that nothing was appended where there is no leader", async () => {
  await using group = new Group(3);
  const node = await group.start(1n);
  const error = await assertRejects(
    () => node.propose(encode("x"), { timeoutMs: 50 }),
    RaftError,
  );
  assertEquals(error.code, "no_leader");
  const reason = new Error("changed my mind");
  const waiting = node.propose(encode("x"), { signal: AbortSignal.timeout(10) });
  await assertRejects(() => waiting, DOMException);
  await assertRejects(
    () => node.readIndex({ signal: AbortSignal.abort(reason) }),
    Error,
    "my mind",
  );
});

Deno.test("RaftNode keeps what it has answered, over snapshots and restarts", async () => {
  const dataDir = await Deno.makeTempDir();
  try {
    const expected: string[] = [];
    for (let life = 0; life < 3; life++) {
      await using group = new Group(1);
      const node = await group.start(1n, { dataDir, snapshotEntries: 20 });
      await node.readIndex();
      assertEquals(group.journals.get(1n)!.lines, expected);
      for (let i = 0; i < 50; i++) {
        expected.push(`${life}.${i}`);
        await node.propose(encode(`${life}.${i}`));
      }
    }
    const snapshots = [...Deno.readDirSync(`${dataDir}/member/snap`)];
    assert(snapshots.length <= 3, `${snapshots.length} snapshots`); // one may have been on its way out
  } finally {
    await Deno.remove(dataDir, { recursive: true });
  }
});

Deno.test("RaftNode.start() refuses the data of others, and data in use", async () => {
  const dataDir = await Deno.makeTempDir();
  try {
    await using group = new Group(1);
    const node = await group.start(1n, { dataDir });
    const codeOf = async (id: MemberId, extra: Extra) => {
      const members = new Map([[id, ""]]);
      const start = () => group.start(id, { dataDir, members, ...extra });
      return (await assertRejects(start, RaftError)).code;
    };
    assertEquals(await codeOf(1n, {}), "locked");
    await node.close();
    assertEquals(await codeOf(2n, {}), "wrong_member");
    assertEquals(await codeOf(1n, { clusterId: 9n }), "wrong_cluster");
    assertEquals(await codeOf(0n, {}), "invalid_argument");
    assertEquals(await codeOf(1n, { dataDirectory: dataDir } as Extra), "invalid_argument");
  } finally {
    await Deno.remove(dataDir, { recursive: true });
  }
});

Deno.test("RaftNode.changeMembership() adds a member that gets a snapshot, and removes one", async () => {
  await using group = await Group.start(3, { snapshotEntries: 10 });
  const leader = await group.leader();
  for (let i = 0; i < 30; i++) await leader.propose(encode(`line ${i}`));
  const added = await group.start(4n, { join: true });
  await leader.changeMembership([{ type: "ConfChangeAddNode", nodeId: 4n }]);
  await added.readIndex();
  assertEquals(group.journals.get(4n)!.lines.length, 30);
  const removed = [1n, 2n, 3n].find((id) => id !== leader.id)!;
  await added.changeMembership([{ type: "ConfChangeRemoveNode", nodeId: removed }]);
  assertEquals(added.status().members.voters, [1n, 2n, 3n, 4n].filter((id) => id !== removed));
  // One that would leave nobody must not reach the log, where it would stop them all.
  const everybody = added.status().members.voters
    .map((nodeId) => ({ type: "ConfChangeRemoveNode" as const, nodeId }));
  const error = await assertRejects(() => added.changeMembership(everybody), RaftError);
  assertEquals(error.code, "invalid_change");
  await added.propose(encode("still here"));
});

Deno.test("RaftNode.transferLeadership() and ask()", async () => {
  const onRequest = (data: Uint8Array, from: MemberId) => encode(`${decode(data)} ${from}`);
  await using group = await Group.start(3, { onRequest });
  const leader = await group.leader();
  const next = [...group.nodes.values()].find((node) => node !== leader)!;
  await leader.transferLeadership(next.id);
  assertEquals(leader.status().leader, next.id);
  assertEquals(decode(await leader.ask(encode("hello from"))), `hello from ${leader.id}`);
  const refused = await assertRejects(() => leader.transferLeadership(next.id), RaftError);
  assertEquals(refused.code, "no_leader");
});

Deno.test("RaftNode speaks TCP, and is not disturbed by other protocols", async () => {
  const listeners = [0, 0, 0].map(() => Deno.listen({ port: 0, hostname: "127.0.0.1" }));
  const members = new Map(
    listeners.map(({ addr }, i) => [BigInt(i + 1), `127.0.0.1:${(addr as Deno.NetAddr).port}`]),
  );
  for (const listener of listeners) listener.close();
  const journals = [1n, 2n, 3n].map(() => new Journal());
  const nodes = await Promise.all(
    journals.map((stateMachine, i) => RaftNode.start({ id: BigInt(i + 1), members, stateMachine })),
  );
  try {
    const { result } = await nodes[2]!.propose(encode("over the wire"));
    assertEquals(result, 1);
    // Members that talk nonsense, or break off, disturb nobody.
    const connection = await Deno.connect({
      hostname: "127.0.0.1",
      port: Number(members.get(1n)!.split(":")[1]),
    });
    await connection.write(encode("GET / HTTP/1.1\r\nHost: localhost\r\nAccept: */*\r\n\r\n"));
    await new Response(connection.readable).bytes().catch(() => {});
    await nodes[0]!.propose(encode("still here"));
  } finally {
    for (const node of nodes) await node.close();
  }
});

Deno.test("RaftNode commits while a snapshot is under way, and keeps the log behind it", async () => {
  await using group = new Group(1);
  const transport = group.network.transport(1n);
  const gate = Promise.withResolvers<void>();
  let snapshots = 0;
  const sendSnapshot: typeof transport.sendSnapshot = (...args) => {
    snapshots++;
    return gate.promise.then(() => transport.sendSnapshot(...args));
  };
  const leader = await group.start(1n, {
    snapshotEntries: 2,
    transport: { ...transport, sendSnapshot },
  });
  const write = async (count: number) => {
    for (let i = 0; i < count; i++) await leader.propose(encode(`${i}`.padEnd(200_000)));
  };
  await write(7);
  await group.start(2n, { join: true });
  await leader.changeMembership([{ type: "ConfChangeAddLearnerNode", nodeId: 2n }]);
  await eventually(() => snapshots);
  await write(20);
  gate.resolve();
  await eventually(() => group.journals.get(2n)!.lines.length === 27);
  assertEquals([snapshots, group.journals.get(2n)], [1, group.journals.get(1n)]);
});
