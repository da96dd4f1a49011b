// @ts-nocheck: tests need no type annotations
/** The kinds of objects that a member takes as its state machine, and what they may return. */
import { assertEquals } from "@std/assert";
import { stub } from "@std/testing/mock";
import { temporaryFolder } from "../../_internal/testing/folders.ts";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { until } from "../../_internal/testing/until.ts";
import { decode, encode } from "../testdata/group.ts";
import {
  COMMAND,
  IDLE,
  learner,
  outcomeOf,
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

Deno.test("a state machine that lacks a method, or returns too many results, runs with one warning", async () => {
  const halfDurable = {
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
  };
  const cases = [
    [{ apply: IDLE.apply }, 0, "stateMachine lacks snapshot(), restore() to be a StateMachine"],
    [{ ...IDLE, restore: undefined }, 0, "stateMachine lacks restore() to be a StateMachine"],
    [
      halfDurable,
      true,
      "stateMachine lacks exportState(), importState() to be a DurableStateMachine",
    ],
    [
      { ...IDLE, apply: () => Array(64).fill(7) },
      7,
      "apply() returned 64 results for a batch of 1",
    ],
  ];

  for (const [machine, result, warning] of cases) {
    using printed = stub(console, "error", () => {});
    await using node = await starter()(machine);
    await node.propose(COMMAND, PATIENT);
    assertEquals((await node.propose(COMMAND, PATIENT)).result, result);
    const lines = printed.calls.map(({ args }) => args[0].split(". ")[0]);
    assertEquals(lines, [`Raft member 1: ${warning}`]);
  }
});

Deno.test("a durable state machine may have its own `restore()`", async () => {
  const calls = [];
  const names = ["open", "close", "restore", "exportState", "importState"];
  const methods = names.map((name) => [name, () => Promise.resolve(calls.push(name))]);
  const node = await starter()({ ...IDLE, ...Object.fromEntries(methods) });
  await node.close();
  assertEquals(calls, ["open", "close"]);
});

Deno.test("a state machine with `restore()` is opened and closed, if it has such methods", async () => {
  for (const declare of [(run) => async () => await run(), (run) => () => run()]) {
    const calls = [];
    const [open, close] = ["open", "close"]
      .map((name) => declare(() => Promise.resolve(calls.push(name))));
    const node = await starter()({ ...IDLE, open, close });
    await node.close();
    assertEquals(calls, ["open", "close"]);
  }
});

Deno.test("a state machine with `restore()` and without `close()` is opened, if `open()` returns a promise", async () => {
  const forms = {
    arrow: (load) => () => load(),
    bound: (load) => load.bind(null),
    proxy: (load) => new Proxy(() => {}, { apply: load }),
    function: (load) =>
      function () {
        return load();
      },
  };
  for (const [name, declare] of Object.entries(forms)) {
    let isOpen = false;
    const open = declare(() => Promise.resolve().then(() => isOpen = true));
    await using _node = await starter()({ ...IDLE, open });
    assertEquals(isOpen, true, name);
  }
});

Deno.test("a state machine whose `open()` returns something other than a promise is refused", async () => {
  assertEquals(await outcomeOf(starter()({ ...IDLE, open: () => "sale" })), "invalid_argument");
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
  const only = (at) => (entries) => Object.assign([], { [at]: textsOf(entries)[at] });
  assertEquals(await resultsOf(only(1)), [undefined, "ada", undefined]);
  assertEquals(await resultsOf(only(0)), ["tick", undefined, undefined]);
});

Deno.test("`apply()` may return no results at all, or a typed array", async () => {
  assertEquals(await resultsOf(() => []), [undefined, undefined, undefined]);
  assertEquals(await resultsOf((entries) => new Uint32Array(entries.length)), [0, 0, 0]);
});

Deno.test("too few results cause a warning, and with `strict` stop the member", async () => {
  const warnings = [];
  const log = ({ level, message }) => level === "warn" && warnings.push(message.split(". ")[0]);
  await resultsOf(allButFirst, { log });
  assertEquals(warnings, ["apply() returned 2 results for a batch of 3"]);
  assertEquals(await resultsOf(allButFirst, { strict: true }), UNKNOWN);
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
