// @ts-nocheck: tests need no type annotations
// The status, the waits, snapshots on demand and TLS.
import { assert, assertEquals, assertRejects, assertStringIncludes } from "@std/assert";
import { spy, stub } from "@std/testing/mock";
import { TestAuthority } from "../../_internal/testing/certificates.ts";
import { temporaryFolder } from "../../_internal/testing/folders.ts";
import { freePort } from "../../_internal/testing/free_port.ts";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { eventually, until } from "../../_internal/testing/until.ts";
import { systemClock } from "../../_internal/time.ts";
import { MemoryNetwork, RaftError, RaftNode } from "../mod.ts";
import { encode, Group, Journal } from "../testdata/group.ts";

const PATIENT = { timeoutMs: 120_000 };
const learner = (nodeId, address) => [{ type: "ConfChangeAddLearnerNode", nodeId, address }];
const removal = (nodeId) => [{ type: "ConfChangeRemoveNode", nodeId }];
const codeOf = async (run) => (await assertRejects(run, RaftError)).code;
const addressesOf = (...ids) => new Map(ids.map((id) => [id, `127.0.0.1:${freePort()}`]));

/** Tells the lines that were applied from those that came with a snapshot. */
class CountingJournal extends Journal {
  appliedCount = 0;
  apply(entries) {
    this.appliedCount += entries.length;
    return super.apply(entries);
  }
}

async function write(node, count) {
  for (let i = 0; i < count; i++) await node.propose(encode(`line ${i}`), PATIENT);
}

Deno.test("`RaftNode.status()` tells that a member has stopped, why, and at which entry", async () => {
  using printed = stub(console, "error", () => {});
  const error = new Error("a bad command");
  const stateMachine = Object.assign(new Journal(), {
    apply() {
      throw error;
    },
  });
  const states = [];
  await using group = new Group(1);
  const node = await group.start(1n, { stateMachine, onStatus: ({ state }) => states.push(state) });
  const finished = assertRejects(() => node.finished);
  await assertRejects(() => write(node, 1), RaftError, "a bad command (at entry 3)");

  assertEquals(await finished, error);
  const { state, applied, progress } = node.status();
  assertEquals([state, node.status().error, applied, progress.size], ["stopped", error, 2, 0]);
  assertEquals(states.filter((state) => state !== "running"), ["stopped"]);
  assertEquals(printed.calls, [], "the program awaits `finished`");
});

Deno.test("A removed member is told so and keeps running, even a learner that was cut off", async () => {
  await using group = await Group.start(1);
  const leader = await group.leader();
  const states = [];
  const added = await group.start(2n, { join: true, onStatus: ({ state }) => states.push(state) });
  const finished = spy(() => {});
  added.finished.then(finished);
  await leader.changeMembership(learner(2n), PATIENT);
  await leader.waitForCatchUp(2n, PATIENT);

  group.network.isolate(2n);
  await leader.changeMembership(removal(2n), PATIENT);
  group.network.isolate(2n, false);
  await until(() => states.includes("removed"));
  assertEquals([added.status().state, finished.calls], ["removed", []]);
  assertEquals(await codeOf(() => added.waitForLeader()), "removed");

  await added.close();
  assertEquals(added.status().state, "closed");
});

Deno.test("`RaftNode.waitForLeader()` resolves once there is a quorum", async () => {
  await using group = new Group(2);
  const first = await group.start(1n);
  assertEquals(await codeOf(() => first.waitForLeader({ timeoutMs: 20 })), "no_leader");

  const waiting = first.waitForLeader(PATIENT);
  await group.start(2n);
  assert([1n, 2n].includes(await waiting));
});

Deno.test("`RaftNode.waitForCatchUp()` waits on any member until a learner has applied all", async () => {
  await using group = await Group.start(2, { snapshotEntries: 10, electionMs: 1000 });
  group.nodes.get(1n).campaign();
  const leader = await group.leader();
  const follower = group.nodes.get(3n - leader.id);
  await write(leader, 30);
  assertEquals(await codeOf(() => follower.waitForCatchUp(3n, PATIENT)), "invalid_argument");

  await leader.changeMembership(learner(3n), PATIENT);
  assertEquals(await codeOf(() => follower.waitForCatchUp(3n, { timeoutMs: 100 })), "timeout");

  const waiting = follower.waitForCatchUp(3n, PATIENT);
  await group.start(3n, { join: true });
  await waiting;
  assertEquals(group.journals.get(3n).lines.length, 30);
});

ifAllowed.test("`RaftNode.status()` has the addresses; a member that lacks the leader's says so", async () => {
  using printed = stub(console, "error", () => {});
  const addresses = addressesOf(1n, 2n);
  const start = (id, join) => {
    const members = new Map([[id, addresses.get(id)]]);
    return RaftNode.start({ id, members, join, stateMachine: new Journal() });
  };
  await using first = await start(1n, false);
  await using second = await start(2n, true);
  await first.changeMembership(learner(2n, addresses.get(2n)), PATIENT);
  assertEquals(first.status().addresses, addresses);

  await until(() => printed.calls.length > 0);
  assertStringIncludes(printed.calls[0].args[0], 'List all present members in "members"');
  second.setAddress(1n, addresses.get(1n));
  await first.waitForCatchUp(2n, PATIENT);
  assertEquals(second.status().addresses, addresses);

  await first.changeMembership(removal(2n), PATIENT);
  assertEquals([...first.status().addresses.keys()], [1n]);
});

ifAllowed.test("After `RaftNode.snapshot()`, a new version of the state machine replays nothing", async () => {
  using folder = temporaryFolder();
  await using group = new Group(1);
  const node = await group.start(1n, { dataDir: folder.path });
  await write(node, 5);
  const { applied } = node.status();
  const positions = await Promise.all([node.snapshot(), node.snapshot()]);
  positions.push(await node.snapshot());
  assertEquals(positions.map(({ index }) => index), [applied, applied, applied]);
  assertEquals(node.status().snapshotIndex, applied);
  await node.close();
  assertEquals(await codeOf(() => node.snapshot()), "closed");

  const stateMachine = new CountingJournal();
  await (await group.start(1n, { dataDir: folder.path, stateMachine })).readIndex(PATIENT);
  assertEquals([stateMachine.lines.length, stateMachine.appliedCount], [5, 0]);
});

ifAllowed.test("`RaftNode.status()` has the port that the system has chosen", async () => {
  const members = new Map([[1n, "127.0.0.1:0"]]);
  await using node = await RaftNode.start({ id: 1n, members, stateMachine: new Journal() });
  const port = Number(node.status().addresses.get(1n).split(":")[1]);
  assert(port > 0);
  (await Deno.connect({ hostname: "127.0.0.1", port })).close();
});

Deno.test("`RaftNode.changeMembership()` warns of an address that names no machine", async () => {
  const warnings = [];
  const log = ({ level, message }) => level === "warn" && warnings.push(message);
  await using group = await Group.start(1, { log });
  const addresses = ["0.0.0.0:8001", "[::]:8001", ":8001", "raft2:8001", "unix:/run/raft:1"];
  for (const address of addresses) {
    await group.nodes.get(1n).changeMembership(learner(2n, address), PATIENT);
  }
  assertEquals(warnings.map((text) => /at (\S+);/.exec(text)[1]), addresses.slice(0, 3));
});

Deno.test("`RaftNode.snapshot()` rejects with the machine's error, and the member goes on", async () => {
  const stateMachine = new Journal();
  const messages = [];
  await using group = new Group(1);
  const node = await group.start(1n, {
    stateMachine,
    log: ({ message }) => messages.push(message),
  });
  await write(node, 1);
  {
    using _failing = stub(stateMachine, "snapshot", () => Promise.reject(new Error("no room")));
    await assertRejects(() => node.snapshot(), Error, "no room");
  }

  assert(messages.includes("snapshot() has failed, trying again: no room"));
  assertEquals((await node.snapshot()).index, node.status().applied);
});

ifAllowed.test("A leader whose saved snapshot is damaged sends its current state", async () => {
  using folder = temporaryFolder();
  await using group = new Group(1);
  const leader = await group.start(1n, { dataDir: folder.path, snapshotBytes: 2000 });
  await leader.propose(new Uint8Array(3000).fill(65), PATIENT);
  await leader.snapshot();
  for (const { name } of Deno.readDirSync(`${folder.path}/member/snap`)) {
    const path = `${folder.path}/member/snap/${name}`;
    Deno.writeFileSync(path, Deno.readFileSync(path).fill(66, 100, 101));
  }

  await group.start(2n, { join: true });
  await leader.changeMembership(learner(2n), PATIENT);
  await leader.waitForCatchUp(2n, PATIENT);
  assertEquals(group.journals.get(2n).lines, ["A".repeat(3000)]);
});

Deno.test("A leader hands over before a snapshot, if its last one blocked it", async () => {
  await using group = new Group(3);
  const rolesInSnapshot = [];
  let blockedMs = 0;
  // The pause is only on the first member's clock, so that a busy machine changes nothing.
  const clock = {
    now: () => systemClock.now(),
    monotonic: () => systemClock.monotonic() + blockedMs,
    after: (delayMs, run) => systemClock.after(delayMs, run),
    every: (periodMs, run) => systemClock.every(periodMs, run),
  };
  const stateMachine = Object.assign(new Journal(), {
    snapshot() {
      rolesInSnapshot.push(group.nodes.get(1n).status().role);
      blockedMs += 20_000;
      return encode("[]");
    },
  });
  const steady = { electionMs: 20_000 };
  const node = await group.start(1n, { ...steady, stateMachine, clock });
  for (const id of [2n, 3n]) await group.start(id, steady);
  node.campaign();

  for (let round = 0; round < 2; round++) {
    await write(node, 1);
    for (const id of [2n, 3n]) await node.waitForCatchUp(id, PATIENT);
    await node.snapshot(PATIENT);
  }
  assertEquals(rolesInSnapshot, ["leader", "follower"]);
});

Deno.test("A member with a reused id does not campaign as the voter that it replaces", async () => {
  const campaigns = [];
  const network = new MemoryNetwork((from, _to, kind) => {
    if (kind === "MsgPreVote") campaigns.push(from);
  });
  const members = new Map([[1n, ""], [2n, ""]]);
  const start = (id, options) =>
    RaftNode.start({
      id,
      members,
      stateMachine: new Journal(),
      transport: network.transport(id),
      log() {},
      ...options,
    });

  // After the snapshot, nothing more reaches the new member.
  const transport = network.transport(1n);
  let isMuted = false;
  await using first = await start(1n, {
    snapshotBytes: 100,
    transport: {
      ...transport,
      send: (...args) => isMuted || transport.send(...args),
      sendSnapshot(...args) {
        isMuted = true;
        return transport.sendSnapshot(...args);
      },
    },
  });
  {
    await using _second = await start(2n);
    await eventually(() => first.propose(new Uint8Array(5000).fill(65)));
    await first.snapshot(PATIENT);
    await eventually(() => first.changeMembership(removal(2n)));
  }

  let ticks = 0;
  const clock = Object.create(systemClock, {
    every: { value: (periodMs, run) => systemClock.every(periodMs, () => run(ticks++)) },
  });
  await using again = await start(2n, { join: true, clock });
  await first.changeMembership(learner(2n), PATIENT);
  await until(() => again.status().members.voters.includes(2n));

  campaigns.length = ticks = 0;
  await until(() => ticks > 100);
  assertEquals(campaigns, []);
});

ifAllowed.test("With `tls`, members admit only peers with a certificate of their authority", async () => {
  const [authority, other] = [new TestAuthority(), new TestAuthority()];
  const tlsOf = (issuer) => ({
    ...issuer.issue("member", ["127.0.0.1"]),
    caCerts: [authority.cert],
  });
  const members = addressesOf(1n, 2n);
  const start = (id, options) =>
    RaftNode.start({ id, members, stateMachine: new Journal(), ...options });
  await using first = await start(1n, { tls: tlsOf(authority), log() {} });

  for (const options of [{}, { tls: tlsOf(other) }]) {
    let isRefused = false;
    const log = ({ message }) => isRefused ||= message.startsWith("cannot connect");
    await using stranger = await start(2n, { ...options, log });
    await until(() => isRefused);
    assertEquals([first.isActive(2n), stranger.isActive(1n)], [false, false]);
  }

  await using second = await start(2n, { tls: tlsOf(authority) });
  await eventually(() => second.propose(encode("encrypted")));
  await second.waitForCatchUp(1n, PATIENT);

  const transport = new MemoryNetwork().transport(1n);
  const mistakes = [
    { tls: null },
    { tls: authority.issue("member") },
    { tls: { ...tlsOf(authority), caCerts: [] } },
    { tls: tlsOf(authority), transport },
  ];
  for (const options of mistakes) {
    assertEquals(await codeOf(() => start(1n, options)), "invalid_argument");
  }
});

ifAllowed.test("Without `log`, each TLS mistake goes to standard error once, with its reason", async () => {
  const [authority, other] = [new TestAuthority(), new TestAuthority()];
  const caCerts = [authority.cert];
  const issue = (...args) => ({ ...authority.issue("member", ...args), caCerts });
  const hosts = ["127.0.0.1"];
  // The second member's settings, and what each of the two says.
  const mistakes = [
    [
      issue(hosts, -0.5),
      /^Raft member 1: the TLS handshake/,
      /^Raft member 2: .*certificate expired on/,
    ],
    [issue(["elsewhere.test"]), /^Raft member 1: .*does not match/],
    [
      { ...other.issue("member", hosts), caCerts },
      /^Raft member 1: .*handshake.*(verify|issuer)/i,
      /^Raft member 2: .*its caCerts/,
    ],
    [undefined, /^Raft member 1: .*may be running without TLS/],
    [issue(hosts, 30, { isServerOnly: true }), /^Raft member 2: .*not valid for clients/],
  ];

  for (const [tls, ...expected] of mistakes) {
    using printed = stub(console, "error", () => {});
    const members = addressesOf(1n, 2n);
    const start = (id, tls) =>
      RaftNode.start({ id, members, stateMachine: new Journal(), ...tls && { tls } });
    await using first = await start(1n, issue(hosts));
    await using _second = await start(2n, tls);
    const countOf = (pattern) => printed.calls.filter(({ args }) => pattern.test(args[0])).length;
    await until(() => expected.every(countOf));

    await assertRejects(() => first.readIndex({ timeoutMs: 400 }), RaftError);
    assertEquals(expected.map(countOf), expected.map(() => 1));
  }
});

ifAllowed.test("A member with `tls` prints nothing about a peer that is only down", async () => {
  using printed = stub(console, "error", () => {});
  const authority = new TestAuthority();
  await using node = await RaftNode.start({
    id: 1n,
    members: addressesOf(1n, 2n),
    stateMachine: new Journal(),
    tls: { ...authority.issue("member", ["127.0.0.1"]), caCerts: [authority.cert] },
  });
  await assertRejects(() => node.readIndex({ timeoutMs: 1_200 }), RaftError);
  assertEquals(printed.calls, []);
});

Deno.test("After `RaftNode.snapshot()`, a member that is behind it replays no entry", async () => {
  // The second time, the snapshot that is asked for exists already.
  for (const isSaved of [false, true]) {
    await using group = await Group.start(1);
    const leader = await group.leader();
    await write(leader, 5);
    if (isSaved) await (await leader.backup(PATIENT)).cancel();
    await leader.snapshot(PATIENT);

    const stateMachine = new CountingJournal();
    await group.start(2n, { join: true, stateMachine });
    await leader.changeMembership(learner(2n), PATIENT);
    await leader.waitForCatchUp(2n, PATIENT);
    assertEquals([stateMachine.lines.length, stateMachine.appliedCount], [5, 0]);
  }
});

Deno.test("A timeout names the operation, the member and how far it got", async () => {
  // On a busy machine, an earlier step may be the one that takes too long.
  const assertTimeout = (run, message) => eventually(() => assertRejects(run, RaftError, message));
  const brief = { timeoutMs: 100 };
  const stateMachine = Object.assign(new Journal(), { snapshot: () => new Promise(() => {}) });
  await using group = new Group(1);
  const node = await group.start(1n, { stateMachine });
  await node.changeMembership(learner(2n), PATIENT);

  await assertTimeout(
    () => node.waitForCatchUp(2n, brief),
    "RaftNode.waitForCatchUp() on member 1 took more than 100 ms: member 2 has not said whether " +
      "it has applied entry 3. It is down, or cannot be reached",
  );
  for (const name of ["snapshot", "backup"]) {
    await assertTimeout(
      () => node[name](brief),
      `RaftNode.${name}() on member 1 took more than 100 ms: it has applied entry 3, and its ` +
        "newest saved snapshot is of entry 0",
    );
  }

  await using pair = new Group(2);
  const lonely = await pair.start(1n);
  await assertTimeout(
    () => lonely.backup(brief),
    "RaftNode.backup() on member 1 took more than 100 ms: it knows no leader, and has applied " +
      "entry 2",
  );
});
