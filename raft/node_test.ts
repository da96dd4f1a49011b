import { assert, assertEquals, assertRejects } from "@std/assert";
import { temporaryFolder } from "../_internal/testing/folders.ts";
import { eventually } from "../_internal/testing/until.ts";
import { RaftError } from "./errors.ts";
import { RaftNode } from "./node.ts";
import type { StateMachine } from "./state_machine.ts";
import { decode, encode, type Extra, Group, Journal } from "./testdata/group.ts";
import { freePort } from "../_internal/testing/free_port.ts";
import { ifAllowed } from "../_internal/testing/permissions.ts";
import type { MemberId } from "./types.ts";

const PATIENT = { timeoutMs: 60_000 };
/** The leader stays, even on a busy machine. */
const STEADY = { electionMs: 60_000 };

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

ifAllowed.test("RaftNode keeps what it has answered, over snapshots and restarts", async () => {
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

ifAllowed.test("RaftNode.start() refuses the data of others, and data in use", async () => {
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

Deno.test("RaftNode.changeMembership() resolves when joint consensus has ended", async () => {
  await using group = await Group.start(3, STEADY);
  group.nodes.get(1n)!.campaign();
  for (const id of [4n, 5n]) await group.start(id, { join: true, ...STEADY });

  // The calls come from the leader and from a follower in turn.
  for (let call = 0; call < 40; call++) {
    const node = group.nodes.get(call % 3 === 0 ? 2n : 1n)!;
    const type = call % 2 === 0 ? "ConfChangeAddNode" : "ConfChangeAddLearnerNode";
    await node.changeMembership([{ type, nodeId: 4n }, { type, nodeId: 5n }], PATIENT);
    assertEquals(node.status().members.votersOutgoing, [], `call ${call}`);
  }
});

Deno.test("RaftNode.changeMembership() lets the replaced voters be switched off at once", async () => {
  // The call comes from the leader that stays, and from each kind of member that is replaced.
  for (const [caller, replaced] of [[1n, [2n, 3n]], [2n, [2n, 3n]], [1n, [1n, 2n]]] as const) {
    await using group = await Group.start(3);
    group.nodes.get(1n)!.campaign();
    for (const id of [4n, 5n]) await group.start(id, { join: true });
    await group.nodes.get(caller)!.readIndex(PATIENT);

    await group.nodes.get(caller)!.changeMembership([
      ...replaced.map((nodeId) => ({ type: "ConfChangeRemoveNode" as const, nodeId })),
      { type: "ConfChangeAddNode", nodeId: 4n },
      { type: "ConfChangeAddNode", nodeId: 5n },
    ], PATIENT);
    for (const id of replaced) group.network.isolate(id);
    await eventually(() => group.nodes.get(4n)!.propose(encode("without them")));
  }
});

Deno.test("RaftNode.changeMembership() waits on a learner that the change removes", async () => {
  await using group = await Group.start(1, STEADY);
  const leader = await group.leader();
  const learner = await group.start(2n, { join: true, ...STEADY });
  await leader.changeMembership([{ type: "ConfChangeAddLearnerNode", nodeId: 2n }], PATIENT);

  await learner.readIndex(PATIENT);

  const changed = learner.changeMembership([
    { type: "ConfChangeRemoveNode", nodeId: 1n },
    { type: "ConfChangeRemoveNode", nodeId: 2n },
    { type: "ConfChangeAddNode", nodeId: 3n },
  ], PATIENT).then(() => leader.status().members.votersOutgoing);
  // Joint consensus cannot end before the new voter runs.
  await eventually(() => learner.status().members.votersOutgoing.length > 0);
  await group.start(3n, { join: true, ...STEADY });
  assertEquals(await changed, []);
});

ifAllowed.test("RaftNode.changeMembership() refuses a voter whose address is not known", async () => {
  const members = new Map([[1n, "127.0.0.1:0"]]);
  await using node = await RaftNode.start({ id: 1n, members, stateMachine: new Journal() });
  const promote = () => node.changeMembership([{ type: "ConfChangeAddNode", nodeId: 2n }]);

  assertEquals((await assertRejects(promote, RaftError, "address")).code, "invalid_argument");
  await node.changeMembership([{ type: "ConfChangeAddLearnerNode", nodeId: 2n }]);
  await assertRejects(promote, RaftError, "address");
  assertEquals((await node.propose(encode("still writable"))).result, 1);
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

ifAllowed.test("RaftNode speaks TCP, and is not disturbed by other protocols", async () => {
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

Deno.test("RaftNode.propose() copies its data", async () => {
  await using group = await Group.start(3);
  const leader = await group.leader();
  const late = [...group.nodes.values()].find((node) => node !== leader)!;
  group.network.isolate(late.id);
  const buffer = new Uint8Array(1);
  for (const digit of encode("12345")) await leader.propose(buffer.fill(digit));
  group.network.isolate(late.id, false);
  await eventually(() => late.readIndex());
  assertEquals(group.journals.get(late.id)!.lines, [..."12345"]);
});

Deno.test("RaftNode stops if apply() is async or returns nothing", async () => {
  for (
    const [apply, reason] of [
      [() => Promise.resolve([1]), "apply() returned a promise"],
      [() => {}, "apply() must return an array"],
    ] as const
  ) {
    await using group = new Group(1);
    const stateMachine = Object.assign(new Journal(), { apply }) as StateMachine<number>;
    const node = await group.start(1n, { stateMachine });
    await assertRejects(() => node.propose(encode("a")), RaftError, reason);
    await assertRejects(() => node.finished, RaftError, reason);
  }
});

Deno.test("RaftNode stops rather than save a snapshot that is not bytes", async () => {
  for (const snapshot of [() => Promise.resolve("{}"), () => "{}", () => {}]) {
    await using group = new Group(1);
    const stateMachine = Object.assign(new Journal(), { snapshot }) as StateMachine<number>;
    const run = async () => {
      const node = await group.start(1n, { stateMachine, snapshotEntries: 5 });
      for (let i = 0; i < 50; i++) await node.propose(encode("a")).catch(() => node.finished);
    };
    await assertRejects(run, RaftError, "snapshot() must return a Uint8Array");
  }
});

Deno.test("RaftNode refuses the operations of a removed member, and tells it", async () => {
  for (const isCutOff of [false, true]) {
    await using group = await Group.start(3);
    const leader = await group.leader();
    const removed = [...group.nodes.values()].find((node) => node !== leader)!;
    group.network.isolate(removed.id, isCutOff);
    await leader.changeMembership([{ type: "ConfChangeRemoveNode", nodeId: removed.id }]);
    group.network.isolate(removed.id, false);
    const write = () => removed.propose(encode("late"), { timeoutMs: 60_000 });
    assertEquals((await assertRejects(write, RaftError)).code, "removed");
    assertEquals((await assertRejects(() => removed.readIndex(), RaftError)).code, "removed");
    assertEquals((await leader.propose(encode("first"))).result, 1);
  }
});

ifAllowed.test("RaftNode keeps the address of an added member over snapshots and restarts", async () => {
  using folder = temporaryFolder();
  const [first, second] = [freePort(), freePort()].map((port) => `127.0.0.1:${port}`) as string[];
  const start = (id: MemberId) =>
    RaftNode.start({
      id,
      members: new Map(id === 1n ? [[1n, first!]] : [[1n, first!], [2n, second!]]),
      join: id === 2n,
      dataDir: `${folder.path}/${id}`,
      snapshotEntries: 2,
      stateMachine: new Journal(),
    });
  for (const life of [0, 1]) {
    await using one = await start(1n);
    await using _two = await start(2n);
    if (life === 0) {
      await one.changeMembership([{ type: "ConfChangeAddNode", nodeId: 2n, address: second! }]);
    }
    for (let i = 1; i <= 10; i++) {
      const { result } = await one.propose(encode("a"), { timeoutMs: 60_000 });
      assertEquals(result, 10 * life + i);
    }
  }
});

Deno.test("RaftNode takes a snapshot after snapshotBytes, and drops the log behind it", async () => {
  await using group = new Group(1);
  let restored = 0;
  const machine = (): StateMachine<number> => ({
    apply: (entries) => entries.map(() => 0),
    snapshot: () => Uint8Array.of(1),
    restore: () => void restored++,
  });
  const leader = await group.start(1n, { snapshotBytes: 10_000, stateMachine: machine() });
  for (let i = 0; i < 20; i++) await leader.propose(new Uint8Array(1000));
  const added = await group.start(2n, { join: true, stateMachine: machine() });
  await leader.changeMembership([{ type: "ConfChangeAddLearnerNode", nodeId: 2n }]);
  await eventually(() => added.readIndex());
  assertEquals(restored, 1);
});
