// @ts-nocheck: tests need no type annotations
/** The changes of membership that are accepted, and what a member says once it has left. */
import { assertEquals } from "@std/assert";
import { stub } from "@std/testing/mock";
import { temporaryFolder } from "../../_internal/testing/folders.ts";
import { freePort } from "../../_internal/testing/free_port.ts";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { eventually, until } from "../../_internal/testing/until.ts";
import { RaftNode } from "../node.ts";
import { COMMAND, IDLE, learner, outcomeOf, PATIENT, removal, starter } from "./_test_machines.ts";

const BROKEN = {
  ...IDLE,
  apply() {
    throw new Error("a bad command");
  },
};

const voter = (nodeId, address) => ({ type: "ConfChangeAddNode", nodeId, address });
const freeAddress = () => `127.0.0.1:${freePort()}`;

Deno.test("a member that has stopped or closed is a follower without a leader", async () => {
  const start = starter();
  const viewOf = (node) => [node.status().role, node.leader];
  let told;
  await using stopped = await start(BROKEN, { onStatus: ({ role }) => told = role });
  await Promise.allSettled([stopped.finished, stopped.propose(COMMAND, PATIENT)]);
  assertEquals([viewOf(stopped), told], [["follower", undefined], "follower"]);

  const closed = await start(IDLE);
  await closed.readIndex(PATIENT);
  await closed.close();
  assertEquals(viewOf(closed), ["follower", undefined]);
});

Deno.test("a member that stops or is removed says so on standard error, if the program does not listen", async () => {
  using printed = stub(console, "error", () => {});
  const start = starter();
  {
    await using node = await start(BROKEN);
    await outcomeOf(node.propose(COMMAND, PATIENT));
  }

  await using first = await start(IDLE);
  await using second = await start(IDLE, { id: 2n, join: true });
  await first.changeMembership([voter(2n)], PATIENT);
  await first.changeMembership([removal(2n)], PATIENT);
  await until(async () => await outcomeOf(second.readIndex({ timeoutMs: 50 })) === "removed");
  assertEquals(printed.calls.map(({ args }) => args[0]), [
    "Raft member 1: the member has stopped: a bad command (at entry 3)",
    "Raft member 2: the member has been removed from its cluster",
  ]);
});

/** Tries each change on member 1 of two, which speak TCP. Member 3 is a learner that is dead. */
async function tryChanges(changesOf, options) {
  const [first, second, third] = [freeAddress(), freeAddress(), freeAddress()];
  const members = new Map([[1n, first], [2n, second]]);
  const start = (id) => RaftNode.start({ id, members, stateMachine: IDLE, log() {}, ...options });
  await using node = await start(1n);
  await using _other = await start(2n);
  await eventually(() => node.changeMembership([learner(3n, third)], PATIENT));

  const outcomes = [];
  for (const change of changesOf({ first, second, third })) {
    outcomes.push(await outcomeOf(node.changeMembership([change], PATIENT)));
  }
  return outcomes;
}

ifAllowed.test("`changeMembership()` refuses a malformed address, and that of a running member", async () => {
  const outcomes = await tryChanges(({ first, second, third }) => [
    learner(4n, `tcp://${third}`),
    voter(5n, second),
    voter(6n, first),
  ]);
  assertEquals(outcomes, ["invalid_argument", "invalid_change", "invalid_change"]);
});

ifAllowed.test("a voter may take a dead member's address, and a removal may be repeated", async () => {
  const outcomes = await tryChanges(({ third }) => [voter(4n, third), removal(3n), removal(3n)]);
  assertEquals(outcomes, Array(3).fill("accepted"));
});

const changeStrangers = ({ third }) => [
  removal(9n),
  { type: "ConfChangeUpdateNode", nodeId: 8n, address: third },
  learner(9n, third),
  removal(9n),
  removal(9n),
];

ifAllowed.test("an id that never was a member cannot be removed or updated", async () => {
  assertEquals(
    await tryChanges(changeStrangers),
    ["invalid_change", "invalid_change", "accepted", "accepted", "accepted"],
  );
});

ifAllowed.test("a malformed address in the log gives way to the one in `members`", async () => {
  using folder = temporaryFolder();
  const members = new Map([[1n, freeAddress()], [2n, freeAddress()]]);
  {
    // A network in memory takes any text as an address.
    await using node = await starter()(IDLE, { dataDir: `${folder.path}/1`, log() {} });
    await node.changeMembership([voter(2n, `tcp://${members.get(2n)}`)], PATIENT);
  }

  const warnings = [];
  const log = ({ message }) => warnings.push(message.split(":")[0]);
  const start = (id, options) =>
    RaftNode.start({
      id,
      members,
      dataDir: `${folder.path}/${id}`,
      stateMachine: IDLE,
      ...options,
    });
  await using first = await start(1n, { log });
  await using _second = await start(2n, { join: true, log() {} });
  await eventually(() => first.propose(COMMAND));
  assertEquals(warnings.includes("ignoring the address of member 2"), true);
});

ifAllowed.test("a member stops if its longer `members` have founded a second cluster", async () => {
  using folder = temporaryFolder();
  using printed = stub(console, "error", () => {});
  const start = starter();
  const dataDir = `${folder.path}/1`;
  {
    await using alone = await start(IDLE, { dataDir });
    await alone.propose(COMMAND, PATIENT);
  }
  const members = new Map([[1n, ""], [2n, ""], [3n, ""]]);
  {
    // The list alone does no harm: it may give the addresses of members that are about to join.
    await using early = await start(IDLE, { dataDir, members });
    await early.propose(COMMAND, PATIENT);
  }

  await using second = await start(IDLE, { id: 2n, members });
  await using _third = await start(IDLE, { id: 3n, members });
  await second.readIndex(PATIENT);
  await using first = await start(IDLE, { dataDir, members });
  await until(() => first.status().state === "stopped");

  const { code, message } = first.status().error;
  assertEquals([code, message.includes("changeMembership()")], ["wrong_cluster", true]);
  await until(() => printed.calls.some(({ args }) => args[0].includes("ignoring member 1")));
});
