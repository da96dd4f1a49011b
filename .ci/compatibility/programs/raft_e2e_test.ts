// @ts-nocheck: tests need no type annotations
// Needs Deno: it imports the source of earlier releases.
import { assertEquals } from "@std/assert";
import { stub } from "@std/testing/mock";
import { temporaryFolder } from "../../../_internal/testing/folders.ts";
import { freePort } from "../../../_internal/testing/free_port.ts";
import { eventually, until } from "../../../_internal/testing/until.ts";
import { acrossReleases, corrected, releaseOf } from "./releases.ts";

const PATIENT = { timeoutMs: 120_000 };
const COMMAND = Uint8Array.of(1);
const IDLE = {
  apply: (entries) => entries.map(() => 0),
  snapshot: () => new Uint8Array(1),
  restore() {},
};
const BROKEN = {
  ...IDLE,
  apply() {
    throw new Error("a bad command");
  },
};

class Seats {
  sold = new Set();
  snapshots = 0;
  apply(entries) {
    return entries.map(({ data: [seat] }) => {
      if (this.sold.has(seat)) return "taken";
      this.sold.add(seat);
      return "yours";
    });
  }
  snapshot() {
    this.snapshots++;
    return Uint8Array.from(this.sold);
  }
  restore(data) {
    this.sold = new Set(data);
  }
}

/** Returns a function that starts the members of a group in memory, by default the only one. */
async function starterOf(release, ids = [1n]) {
  const { MemoryNetwork, RaftNode } = await release.load("raft");
  const network = new MemoryNetwork();
  const members = new Map(ids.map((id) => [id, ""]));
  return (stateMachine, { id = 1n, ...options } = {}) =>
    RaftNode.start({ id, members, stateMachine, transport: network.transport(id), ...options });
}

const codeOf = (promise) => promise.then(() => "accepted", (error) => error.code ?? error.name);
const learner = (nodeId, address) => ({ type: "ConfChangeAddLearnerNode", nodeId, address });
const removal = (nodeId) => ({ type: "ConfChangeRemoveNode", nodeId });

/** Sells seats until some snapshots are on disk. The next one begins only after that. */
async function sellPastSnapshot(node, seats, count = 1) {
  for (let seat = 1; seats.snapshots <= count; seat++) {
    await node.propose(Uint8Array.of(seat), PATIENT);
  }
}

corrected(
  "A state machine with its own `open` was never restored",
  { "0.5.0": ["yours", "TypeError", "TypeError"], now: ["taken", "taken", "taken"] },
  async (release) => {
    const start = await starterOf(release);
    const sellAgain = async (open) => {
      using folder = temporaryFolder();
      const options = { dataDir: folder.path, snapshotEntries: 10 };
      {
        const seats = Object.assign(new Seats(), { open });
        await using node = await start(seats, options);
        await sellPastSnapshot(node, seats);
      }
      await using node = await start(Object.assign(new Seats(), { open }), options);
      return (await node.propose(Uint8Array.of(1), PATIENT)).result;
    };

    const results = [];
    for (const open of [async () => {}, true, (_show) => {}]) {
      results.push(await sellAgain(open).catch((error) => error.name));
    }
    return results;
  },
);

const INCOMPLETE = [
  { apply: IDLE.apply },
  { ...IDLE, restore: undefined },
  {
    isOpen: false,
    open() {
      this.isOpen = true;
      return Promise.resolve();
    },
    apply(entries) {
      return entries.map(() => this.isOpen);
    },
    snapshot: () => Promise.resolve(COMMAND),
    close: () => Promise.resolve(),
  },
];

/** Proposes a command to a machine, twice, and returns the last result and the lines of standard error. */
async function runOn(release, machine) {
  using printed = stub(console, "error", () => {});
  const start = await starterOf(release);
  await using node = await start({ ...machine });
  await node.propose(COMMAND, PATIENT);
  const { result } = await node.propose(COMMAND, PATIENT);
  return { result, lines: printed.calls.map(({ args }) => args[0]) };
}

/** Returns results in an array that it uses for every batch. */
const REUSING = { ...IDLE, apply: () => Array(64).fill(7) };

acrossReleases(
  "a state machine may lack methods that are never needed, and return more results than entries",
  { "0.5.0": [0, 0, true, 7], now: [0, 0, true, 7] },
  async (release) => {
    const results = [];
    for (const machine of [...INCOMPLETE, REUSING]) {
      results.push((await runOn(release, machine)).result);
    }
    return results;
  },
);

corrected(
  "A state machine that lacked a method, or returned too few or too many results, got no warning",
  {
    "0.5.0": [],
    now: [
      "Raft member 1: stateMachine lacks snapshot(), restore() to be a StateMachine",
      "Raft member 1: stateMachine lacks restore() to be a StateMachine",
      "Raft member 1: stateMachine lacks exportState(), importState() to be a DurableStateMachine",
      "Raft member 1: apply() returned 64 results for a batch of 1",
      "apply() returned 2 results for a batch of 3",
    ],
  },
  async (release) => {
    const lines = [];
    for (const machine of [...INCOMPLETE, REUSING]) {
      lines.push(...(await runOn(release, machine)).lines);
    }
    const log = ({ level, message }) => level === "warn" && lines.push(message);
    await resultsOf(release, (entries) => textsOf(entries).slice(1), { log });
    return lines.map((line) => line.split(". ")[0]);
  },
);

acrossReleases(
  "a durable state machine may have its own `restore()`",
  { "0.5.0": ["open", "close"], now: ["open", "close"] },
  async (release) => {
    const calls = [];
    const names = ["open", "close", "restore", "exportState", "importState"];
    const methods = names.map((name) => [name, () => Promise.resolve(calls.push(name))]);
    const start = await starterOf(release);
    await (await start({ ...IDLE, ...Object.fromEntries(methods) })).close();
    return calls;
  },
);

acrossReleases(
  "a state machine with `restore()` is opened and closed, if it has such methods",
  { "0.5.0": Array(2).fill(["open", "close"]), now: Array(2).fill(["open", "close"]) },
  async (release) => {
    const start = await starterOf(release);
    const results = [];
    for (const declare of [(run) => async () => await run(), (run) => () => run()]) {
      const calls = [];
      const [open, close] = ["open", "close"]
        .map((name) => declare(() => Promise.resolve(calls.push(name))));
      await (await start({ ...IDLE, open, close })).close();
      results.push(calls);
    }
    return results;
  },
);

acrossReleases(
  "a state machine with `restore()` and without `close()` is opened, if `open()` returns a promise",
  { "0.5.0": Array(4).fill(true), now: Array(4).fill(true) },
  async (release) => {
    const start = await starterOf(release);
    const forms = [
      (load) => () => load(),
      (load) => load.bind(null),
      (load) => new Proxy(() => {}, { apply: load }),
      (load) =>
        function () {
          return load();
        },
    ];

    const results = [];
    for (const declare of forms) {
      let isOpen = false;
      const open = declare(() => Promise.resolve().then(() => isOpen = true));
      const node = await start({ ...IDLE, open });
      results.push(isOpen);
      // 0.5.0 misses the machine's `close()`, but a server that runs until it is killed never asks.
      await node.close().catch(() => {});
    }
    return results;
  },
);

acrossReleases(
  "a state machine whose `open()` returns something other than a promise is refused",
  { "0.5.0": "TypeError", now: "invalid_argument" },
  async (release) => await codeOf((await starterOf(release))({ ...IDLE, open: () => "sale" })),
);

const PROXY_HANDLERS = {
  forwarding: {},
  lenient: { get: (target, name) => target[name] ?? (() => {}) },
  strict: {
    get(target, name) {
      if (name in target || name === "changeMembership") return target[name];
      throw new Error(`There is no ${String(name)}`);
    },
  },
};
const ALL_RESTORED = { forwarding: "taken", lenient: "taken", strict: "taken" };

acrossReleases(
  "a state machine may be a `Proxy`, whatever it answers for a name that it lacks",
  { "0.5.0": ALL_RESTORED, now: ALL_RESTORED },
  async (release) => {
    const start = await starterOf(release);
    const results = {};
    for (const [name, handler] of Object.entries(PROXY_HANDLERS)) {
      using folder = temporaryFolder();
      const options = { dataDir: folder.path, snapshotEntries: 10 };
      {
        const seats = new Seats();
        await using node = await start(new Proxy(seats, handler), options);
        await sellPastSnapshot(node, seats);
      }
      await using node = await start(new Proxy(new Seats(), handler), options);
      results[name] = (await node.propose(COMMAND, PATIENT)).result;
    }
    return results;
  },
);

const textsOf = (entries) => entries.map(({ data }) => new TextDecoder().decode(data));

async function resultsOf(release, apply, options) {
  const start = await starterOf(release);
  await using node = await start({ ...IDLE, apply }, { log() {}, ...options });
  await node.readIndex(PATIENT);

  const propose = (text) => node.propose(new TextEncoder().encode(text), PATIENT);
  const outcomes = await Promise.allSettled(["tick", "ada", "bob"].map(propose));
  return outcomes.map(({ value, reason }) => value ? value.result : reason.code);
}

const UNKNOWN = Array(3).fill("outcome_unknown");
corrected(
  "Callers got single characters if `apply()` returned a string",
  { "0.5.0": ["s", "o", "l"], now: UNKNOWN },
  (release) => resultsOf(release, () => "sold"),
);

const PARTIAL = [[undefined, "ada", undefined], ["tick", undefined, undefined]];
acrossReleases(
  "`apply()` may set the results of only some entries",
  { "0.5.0": PARTIAL, now: PARTIAL },
  async (release) => {
    const only = (at) => (entries) => Object.assign([], { [at]: textsOf(entries)[at] });
    return [await resultsOf(release, only(1)), await resultsOf(release, only(0))];
  },
);

acrossReleases(
  "with `strict`, too few results stop the member",
  { now: UNKNOWN },
  (release) => resultsOf(release, (entries) => textsOf(entries).slice(1), { strict: true }),
);

const NONE = Array(3).fill(undefined);
acrossReleases(
  "`apply()` may return no results at all, or a typed array",
  { "0.5.0": [NONE, [0, 0, 0]], now: [NONE, [0, 0, 0]] },
  async (release) => [
    await resultsOf(release, () => []),
    await resultsOf(release, (entries) => new Uint32Array(entries.length)),
  ],
);

corrected(
  "A member that had stopped or closed still called itself the leader",
  {
    "0.5.0": { stopped: ["leader", 1n], closed: ["leader", 1n], told: "leader" },
    now: { stopped: ["follower", undefined], closed: ["follower", undefined], told: "follower" },
  },
  async (release) => {
    const start = await starterOf(release);
    let told;
    await using stopped = await start(BROKEN, { onStatus: ({ role }) => told = role });
    await Promise.allSettled([stopped.finished, stopped.propose(COMMAND, PATIENT)]);

    const closed = await start(IDLE);
    await closed.readIndex(PATIENT);
    await closed.close();
    const viewOf = (node) => [node.status().role, node.leader];
    return { stopped: viewOf(stopped), closed: viewOf(closed), told };
  },
);

corrected(
  "A member that stopped or was removed said nothing, if the program did not listen",
  {
    "0.5.0": [],
    now: [
      "Raft member 1: the member has stopped: a bad command (at entry 3)",
      "Raft member 2: the member has been removed from its cluster",
    ],
  },
  async (release) => {
    using printed = stub(console, "error", () => {});
    const start = await starterOf(release);
    {
      await using node = await start(BROKEN);
      await codeOf(node.propose(COMMAND, PATIENT));
    }

    await using first = await start(IDLE);
    await using second = await start(IDLE, { id: 2n, join: true });
    await first.changeMembership([{ type: "ConfChangeAddNode", nodeId: 2n }], PATIENT);
    await first.changeMembership([removal(2n)], PATIENT);
    await until(async () => await codeOf(second.readIndex({ timeoutMs: 50 })) === "removed");
    return printed.calls.map(({ args }) => args[0]);
  },
);

corrected(
  "One failure of `snapshot()` stopped the member",
  { "0.5.0": ["stopped", "stopped"], now: ["tried again", "tried again"] },
  async (release) => {
    const start = await starterOf(release);
    const error = new Error("out of memory");
    const throwing = () => {
      throw error;
    };

    const results = [];
    for (const fail of [throwing, () => Promise.reject(error)]) {
      let calls = 0;
      let isStopped = false;
      const snapshot = () => calls++ === 0 ? fail() : IDLE.snapshot();
      await using node = await start({ ...IDLE, snapshot }, { snapshotEntries: 5, log() {} });
      node.finished.catch(() => isStopped = true);
      while (calls === 0) await codeOf(node.propose(COMMAND, PATIENT));

      await until(() => isStopped || calls > 1);
      results.push(isStopped ? "stopped" : "tried again");
    }
    return results;
  },
);

corrected(
  "The leader called `snapshot()` for each member that was behind, and a large state stopped all writes",
  { "0.5.0": [true, true], now: [false, false] },
  async (release) => {
    using folder = temporaryFolder();
    const calls = [];
    for (const options of [{}, { dataDir: folder.path }]) {
      const start = await starterOf(release);
      const [seats, copy] = [new Seats(), new Seats()];
      await using leader = await start(seats, { snapshotEntries: 20, ...options });
      // The log keeps 20 entries behind a snapshot, so it loses its start only with the second.
      await sellPastSnapshot(leader, seats, 2);

      await using _added = await start(copy, { id: 2n, join: true });
      const before = seats.snapshots;
      await leader.changeMembership([learner(2n)], PATIENT);
      await until(() => copy.sold.size === seats.sold.size);
      calls.push(seats.snapshots > before);
    }
    return calls;
  },
);

/** Runs a change on member 1 of two, which speak TCP. Member 3 is a learner that is dead. */
async function outcomeOf(release, changesOf, options) {
  const { RaftNode } = await release.load("raft");
  const [first, second, third] = [1, 2, 3].map(() => `127.0.0.1:${freePort()}`);
  const members = new Map([[1n, first], [2n, second]]);
  const start = (id) => RaftNode.start({ id, members, stateMachine: IDLE, log() {}, ...options });
  await using node = await start(1n);
  await using _other = await start(2n);
  await eventually(() => node.changeMembership([learner(3n, third)], PATIENT));

  const outcomes = [];
  for (const change of changesOf({ first, second, third })) {
    outcomes.push(await codeOf(node.changeMembership([change], PATIENT)));
  }
  return outcomes;
}

corrected(
  "`changeMembership()` accepted a malformed address, or a running member's",
  {
    "0.5.0": Array(3).fill("accepted"),
    now: ["invalid_argument", "invalid_change", "invalid_change"],
  },
  (release) =>
    outcomeOf(release, ({ first, second, third }) => [
      learner(4n, `tcp://${third}`),
      { type: "ConfChangeAddNode", nodeId: 5n, address: second },
      { type: "ConfChangeAddNode", nodeId: 6n, address: first },
    ]),
);

acrossReleases(
  "a voter may take a dead member's address, and a removal may be repeated",
  { "0.5.0": Array(3).fill("accepted"), now: Array(3).fill("accepted") },
  (release) =>
    outcomeOf(release, ({ third }) => [
      { type: "ConfChangeAddNode", nodeId: 4n, address: third },
      removal(3n),
      removal(3n),
    ]),
);

const changeStrangers = ({ third }) => [
  removal(9n),
  { type: "ConfChangeUpdateNode", nodeId: 8n, address: third },
  learner(9n, third),
  removal(9n),
  removal(9n),
];

acrossReleases(
  "an id that is not a member may be removed or updated, and then added",
  { "0.5.0": Array(5).fill("accepted"), now: Array(5).fill("accepted") },
  (release) => outcomeOf(release, changeStrangers),
);

acrossReleases(
  "with `strict`, an id that never was a member cannot be removed or updated",
  { now: ["invalid_change", "invalid_change", "accepted", "accepted", "accepted"] },
  (release) => outcomeOf(release, changeStrangers, { strict: true }),
);

acrossReleases(
  "a program may write a `NodeStatus` as a literal",
  { "0.5.0": "", now: "" },
  async ({ flags }) => {
    using folder = temporaryFolder();
    const file = `${folder.path}/status.ts`;
    await Deno.writeTextFile(
      file,
      `import type { ConfState, NodeStatus } from "@groundwork/std/raft";
      export const statusOf = (members: ConfState): NodeStatus => ({
        id: 1n, role: "leader", leader: 1n, term: 1, commit: 1, applied: 1, lastIndex: 1,
        members, progress: new Map(), diskError: undefined,
      });`,
    );
    const args = ["check", "--quiet", ...flags, file];
    const { stderr } = await new Deno.Command(Deno.execPath(), { args }).output();
    return new TextDecoder().decode(stderr);
  },
);

const previous = releaseOf("0.5.0");

Deno.test({
  name: "a cluster to which 0.5.0 gave a malformed address comes back with the one in `members`",
  ignore: previous === undefined,
  async fn() {
    using folder = temporaryFolder();
    const members = new Map([1n, 2n].map((id) => [id, `127.0.0.1:${freePort()}`]));
    const start = async (release, id, options) =>
      (await release.load("raft")).RaftNode.start({
        id,
        members,
        dataDir: `${folder.path}/${id}`,
        stateMachine: IDLE,
        ...options,
      });
    {
      const alone = new Map([[1n, members.get(1n)]]);
      await using node = await start(previous, 1n, { members: alone });
      const address = `tcp://${members.get(2n)}`;
      await node.changeMembership([{ type: "ConfChangeAddNode", nodeId: 2n, address }], PATIENT);
    }

    await using first = await start(releaseOf("now"), 1n);
    await using _second = await start(releaseOf("now"), 2n, { join: true });
    await eventually(() => first.propose(COMMAND));
  },
});

Deno.test({
  name: "a member of 0.5.0 takes a saved snapshot from before it was added, which 0.5.0 wrote",
  ignore: previous === undefined,
  async fn() {
    using folder = temporaryFolder();
    const members = new Map([1n, 2n].map((id) => [id, `127.0.0.1:${freePort()}`]));
    const [older, newer] = [await previous.load("raft"), await releaseOf("now").load("raft")];
    const first = { id: 1n, members: new Map([[1n, members.get(1n)]]), dataDir: folder.path };
    const [seats, copy] = [new Seats(), new Seats()];
    {
      const options = { ...first, stateMachine: seats, snapshotEntries: 10 };
      await using node = await older.RaftNode.start(options);
      await sellPastSnapshot(node, seats);
    }

    await using leader = await newer.RaftNode.start({ ...first, stateMachine: new Seats() });
    await using added = await older.RaftNode.start({
      id: 2n,
      members,
      join: true,
      stateMachine: copy,
    });
    await leader.changeMembership([learner(2n, members.get(2n))], PATIENT);
    await added.readIndex(PATIENT);
    assertEquals(copy.sold, seats.sold);
    assertEquals(added.status().members, leader.status().members);
  },
});
