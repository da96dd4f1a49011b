// @ts-nocheck: tests need no type annotations
// A member that stops tells its cause, whichever method of its state machine fails, however and whenever.
import { assert, assertEquals, assertRejects } from "@std/assert";
import { spy } from "@std/testing/mock";
import { Random } from "../../_internal/random.ts";
import { temporaryFolder } from "../../_internal/testing/folders.ts";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { drawSeeds, IS_SHORT_FORM } from "../../_internal/testing/seeds.ts";
import { MemoryNetwork, RaftNode } from "../mod.ts";

const PATIENT = { timeoutMs: 120_000 };
const COMMAND = Uint8Array.of(1);

const HEALTHY = {
  apply: (entries) => entries.map(() => 0),
  changeMembership() {},
  snapshot: () => new Uint8Array(1),
  restore() {},
};

const DURABLE = { open: () => Promise.resolve(0), exportState() {}, importState() {}, close() {} };

const throwing = (thrown) => () => {
  throw thrown;
};
const FAILURES = {
  "throws an error": throwing(new Error("broken")),
  "throws a string": throwing("broken"),
  "rejects": () => Promise.reject(new Error("broken")),
};

const OPERATIONS = {
  propose: (node) => node.propose(COMMAND, PATIENT),
  "propose in a term": (node) => node.propose(COMMAND, { ...PATIENT, leaderTerm: node.term }),
  readIndex: (node) => node.readIndex(PATIENT),
  changeMembership: (node) =>
    node.changeMembership([{ type: "ConfChangeAddLearnerNode", nodeId: 2n }], PATIENT),
  transferLeadership: (node) => node.transferLeadership(1n, PATIENT),
  ask: (node) => node.ask(COMMAND, PATIENT),
  campaign: (node) => Promise.resolve().then(() => node.campaign()),
};

function assertTells(error, cause, what) {
  const isTold = error === cause || error.cause === cause && error.message.includes(cause.message);
  assert(isTold, `${what} says "${error.message}", not "${cause.message}"`);
}

Deno.test("Every operation of a member that has stopped tells the cause (seeded)", async () => {
  const stoppedIn = new Set();
  for (const seed of drawSeeds(40)) {
    const random = new Random(seed);
    const method = random.pick(["apply", "changeMembership", "snapshot"]);
    const failure = random.pick(Object.keys(FAILURES));
    const story = `Seed ${seed}: ${method}() ${failure}, and`;
    let callsLeft = random.below(3);
    const stateMachine = {
      ...HEALTHY,
      // Only a durable machine stops for a failed snapshot.
      ...method === "snapshot" && DURABLE,
      [method]: (...args) => callsLeft-- > 0 ? HEALTHY[method](...args) : FAILURES[failure](),
    };

    const [{ value: node, reason }] = await Promise.allSettled([RaftNode.start({
      id: 1n,
      members: new Map([[1n, ""]]),
      transport: new MemoryNetwork().transport(1n),
      stateMachine,
      snapshotEntries: 1 + random.below(3),
      log() {},
    })]);
    if (node === undefined) {
      assert(/broken|synchronous/.test(reason.message), `${story} start() says "${reason}"`);
      continue;
    }

    await using _ = node;
    let interrupted;
    for (let round = 0; interrupted === undefined; round++) {
      assert(round < 50, `${story} the member goes on`);
      const operation = round % 2 === 0 ? OPERATIONS.propose : OPERATIONS.changeMembership;
      await operation(node).catch((error) => interrupted = error);
    }
    const cause = await assertRejects(() => node.finished, Error);
    assertTells(interrupted, cause, `${story} the pending operation`);
    for (const [name, operation] of Object.entries(OPERATIONS)) {
      assertTells(await assertRejects(() => operation(node)), cause, `${story} ${name}`);
    }
    stoppedIn.add(method);
  }
  if (IS_SHORT_FORM) assertEquals([...stoppedIn].sort(), ["apply", "changeMembership", "snapshot"]);
});

ifAllowed.test("`RaftNode.start()` tells why a member stops again on its log", async () => {
  const faults = [
    [{ snapshot: () => "text" }, "snapshot()"],
    [{ apply: throwing(new Error("a bad command")) }, "a bad command"],
  ];
  for (const [fault, text] of faults) {
    using folder = temporaryFolder();
    const start = (stateMachine, snapshotEntries) =>
      RaftNode.start({
        id: 1n,
        members: new Map([[1n, "127.0.0.1:0"]]),
        dataDir: folder.path,
        stateMachine,
        snapshotEntries,
      });
    const proposeUntilStopped = async () => {
      await using node = await start({ ...HEALTHY, ...fault }, 5);
      for (let count = 0; count < 100; count++) await node.propose(COMMAND, PATIENT);
    };

    for (let life = 0; life < 3; life++) await assertRejects(proposeUntilStopped, Error, text);
    await using mended = await start(HEALTHY, 5);
    assertEquals((await mended.propose(COMMAND, PATIENT)).result, 0);
  }
});

ifAllowed.test("`RaftNode.start()` tells the error of `restore()`", async () => {
  using folder = temporaryFolder();
  const options = { id: 1n, members: new Map([[1n, "127.0.0.1:0"]]), dataDir: folder.path };
  {
    const snapshot = spy(HEALTHY.snapshot);
    await using node = await RaftNode.start({
      ...options,
      stateMachine: { ...HEALTHY, snapshot },
      snapshotEntries: 2,
    });
    // A snapshot is saved in the background, and a second one begins only after that.
    while (snapshot.calls.length < 2) await node.propose(COMMAND, PATIENT);
  }
  const stateMachine = { ...HEALTHY, restore: FAILURES["throws an error"] };
  await assertRejects(() => RaftNode.start({ ...options, stateMachine }), Error, "broken");
});
