// @ts-nocheck: tests need no type annotations
/** The kinds of objects that a member takes as its state machine, and what they may return. */
import { assertEquals, assertRejects } from "@std/assert";
import { spy } from "@std/testing/mock";
import { temporaryFolder } from "../../_internal/testing/folders.ts";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { until } from "../../_internal/testing/until.ts";
import { RaftError } from "../errors.ts";
import { decode, encode, Journal } from "../testdata/group.ts";
import {
  COMMAND,
  IDLE,
  learner,
  PATIENT,
  Seats,
  sellPastSnapshot,
  starter,
} from "./_test_machines.ts";

/** Sells seat 1, restarts after a snapshot, and returns the result of selling it again. */
async function sellAfterRestart(machineOf) {
  using folder = temporaryFolder();
  const start = starter();
  const options = { dataDir: folder.path, snapshotEntries: 10 };
  {
    const seats = new Seats();
    await using node = await start(machineOf(seats), options);
    await sellPastSnapshot(node, seats);
  }
  await using node = await start(machineOf(new Seats()), options);
  return (await node.propose(COMMAND, PATIENT)).result;
}

ifAllowed.test("a state machine with its own `open` is restored", async () => {
  for (const open of [async () => {}, true, (_show) => {}]) {
    assertEquals(await sellAfterRestart((seats) => Object.assign(seats, { open })), "taken");
  }
});

ifAllowed.test("a state machine may be a `Proxy`, whatever it answers for a name that it lacks", async () => {
  const handlers = {
    forwarding: {},
    lenient: { get: (target, name) => target[name] ?? (() => {}) },
    strict: {
      get(target, name) {
        if (name in target || name === "changeMembership") return target[name];
        throw new Error(`There is no ${String(name)}`);
      },
    },
  };
  for (const [name, handler] of Object.entries(handlers)) {
    assertEquals(await sellAfterRestart((seats) => new Proxy(seats, handler)), "taken", name);
  }
});

Deno.test("a state machine that lacks a method is refused", async () => {
  const halfDurable = { apply: IDLE.apply, snapshot: IDLE.snapshot, open() {}, close() {} };
  const cases = [
    [{ apply: IDLE.apply }, "lacks snapshot(), restore() to be a StateMachine"],
    [{ ...IDLE, restore: undefined }, "lacks restore() to be a StateMachine"],
    [halfDurable, "lacks exportState(), importState() to be a DurableStateMachine"],
  ];
  for (const [machine, reason] of cases) {
    await assertRejects(() => starter()(machine), RaftError, reason);
  }
});

Deno.test("a durable state machine may have its own `restore()`", async () => {
  const calls = [];
  const names = ["open", "close", "restore", "exportState", "importState"];
  const methods = names.map((name) => [name, () => Promise.resolve(calls.push(name) && 0)]);
  const node = await starter()({ ...IDLE, ...Object.fromEntries(methods) });
  await node.close();
  assertEquals(calls, ["open", "close"]);
});

Deno.test("the `open()` and `close()` of an ordinary state machine are its own business", async () => {
  const [open, close] = [spy(() => Promise.resolve()), spy(() => Promise.resolve())];
  const node = await starter()({ ...IDLE, open, close });
  await node.close();
  assertEquals([open.calls.length, close.calls.length], [0, 0]);
});

const textsOf = (entries) => entries.map(({ data }) => decode(data));
const allButFirst = (entries) => textsOf(entries).slice(1);
const UNKNOWN = Array(3).fill("outcome_unknown");

/** Proposes three commands as one batch, and returns the result or the error's code of each. */
async function resultsOf(apply, options) {
  await using node = await starter()({ ...IDLE, apply }, { log() {}, ...options });
  await node.readIndex(PATIENT);

  const propose = (text) => node.propose(encode(text), PATIENT);
  const outcomes = await Promise.allSettled(["tick", "ada", "bob"].map(propose));
  return outcomes.map(({ value, reason }) => value ? value.result : reason.code);
}

Deno.test("a member stops if `apply()` returns a string", async () => {
  assertEquals(await resultsOf(() => "sold"), UNKNOWN);
});

Deno.test("`apply()` may set the results of only some entries", async () => {
  const only = (at) => (entries) =>
    Object.assign(Array(entries.length), { [at]: textsOf(entries)[at] });
  assertEquals(await resultsOf(only(1)), [undefined, "ada", undefined]);
  assertEquals(await resultsOf(only(0)), ["tick", undefined, undefined]);
});

Deno.test("`apply()` may return no results at all, or a typed array", async () => {
  assertEquals(await resultsOf(() => []), [undefined, undefined, undefined]);
  assertEquals(await resultsOf((entries) => new Uint32Array(entries.length)), [0, 0, 0]);
});

Deno.test("with too few or too many results, no proposer gets another's, and the member goes on", async () => {
  for (const miscount of [allButFirst, (entries) => ["extra", ...textsOf(entries)]]) {
    assertEquals(await resultsOf(miscount), UNKNOWN);
  }

  const apply = (entries) => textsOf(entries).flatMap((text) => text === "twice" ? [1, 2] : text);
  await using node = await starter()({ ...IDLE, apply });
  const proposeTwice = () => node.propose(encode("twice"), PATIENT);
  await assertRejects(proposeTwice, RaftError, "was applied, but has no result");
  assertEquals((await node.propose(encode("once"), PATIENT)).result, "once");
});

Deno.test("the option `strict` is unknown", async () => {
  await assertRejects(() => starter()(IDLE, { strict: true }), RaftError, "strict");
});

ifAllowed.test("an asynchronous `snapshot()` may read its state late", async () => {
  using folder = temporaryFolder();
  const gate = Promise.withResolvers();
  const journal = new Journal();
  journal.snapshot = spy(() => gate.promise.then(() => Journal.prototype.snapshot.call(journal)));
  {
    await using node = await starter()(journal, { dataDir: folder.path });
    const { index } = await node.propose(encode("1"), PATIENT);
    const saving = node.snapshot(PATIENT);
    await until(() => journal.snapshot.calls.length > 0);
    const second = node.propose(encode("2"), PATIENT);
    await until(() => node.status().commit > index);
    gate.resolve();
    await Promise.all([saving, second]);
  }

  const restored = new Journal();
  await using node = await starter()(restored, { dataDir: folder.path });
  await node.readIndex(PATIENT);
  assertEquals(restored.lines, ["1", "2"]);
});

Deno.test("entries are applied while the function from `snapshot()` encodes", async () => {
  const gate = Promise.withResolvers();
  const encodeCopy = spy(() => gate.promise);
  await using node = await starter()({ ...IDLE, snapshot: () => encodeCopy });
  const { index } = await node.propose(COMMAND, PATIENT);
  const saving = node.snapshot(PATIENT);
  await until(() => encodeCopy.calls.length > 0);

  await node.propose(COMMAND, PATIENT);
  gate.resolve(COMMAND);
  assertEquals((await saving).index, index);
});

Deno.test("a `snapshot()` that has failed is tried again", async () => {
  const error = new Error("out of memory");
  const throwing = () => {
    throw error;
  };

  for (const fail of [throwing, () => Promise.reject(error)]) {
    let calls = 0;
    const snapshot = () => calls++ === 0 ? fail() : IDLE.snapshot();
    await using node = await starter()({ ...IDLE, snapshot }, { snapshotEntries: 5, log() {} });
    while (calls === 0) await node.propose(COMMAND, PATIENT);

    await until(() => node.status().state !== "running" || calls > 1);
    assertEquals(node.status().state, "running");
  }
});

ifAllowed.test("a leader sends its saved snapshot to a new member, and takes no other", async () => {
  using folder = temporaryFolder();
  for (const options of [{}, { dataDir: folder.path }]) {
    const start = starter();
    const [seats, copy] = [new Seats(), new Seats()];
    await using leader = await start(seats, { snapshotEntries: 20, ...options });
    // The log keeps 20 entries behind a snapshot, so it loses its start only with the second.
    await sellPastSnapshot(leader, seats, 2);

    await using _added = await start(copy, { id: 2n, join: true });
    const before = seats.snapshots;
    await leader.changeMembership([learner(2n)], PATIENT);
    await until(() => copy.sold.size === seats.sold.size);
    assertEquals(seats.snapshots, before);
  }
});
