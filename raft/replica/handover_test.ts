import { assert, assertEquals, assertRejects } from "@std/assert";
import { ManualClock } from "../../_internal/manual_clock.ts";
import { eventually } from "../../_internal/testing/until.ts";
import { RaftError } from "../errors.ts";
import type { RaftNode } from "../node.ts";
import { encode, type Extra, Group } from "../testdata/group.ts";

/** A group that member 1 leads. Its clock stands still, so only a handover can bring another leader. */
async function startFrozen(count: number, extra: Extra = {}): Promise<Group> {
  const group = await Group.start(count, { clock: new ManualClock(), electionMs: 5000, ...extra });
  group.nodes.get(1n)!.campaign();
  const leader = await group.leader();
  await eventually(() => {
    const { progress, lastIndex } = leader.status();
    return [...progress.values()].every((match) => match === lastIndex);
  });
  return group;
}

function leadersSeenBy(group: Group, ...ids: bigint[]): (bigint | undefined)[] {
  return ids.map((id) => group.nodes.get(id)!.leader);
}

Deno.test("RaftNode.close() on the leader hands over, and fails no write of the others", async () => {
  await using group = await startFrozen(3);
  let isClosed = false;
  let acknowledged = 0;
  const write = async (node: RaftNode<number>) => {
    for (; !isClosed; acknowledged++) await node.propose(encode("a"));
  };
  const writers = [2n, 2n, 2n, 3n, 3n, 3n].map((id) => write(group.nodes.get(id)!));
  await eventually(() => acknowledged > 20);

  await group.nodes.get(1n)!.close();
  isClosed = true;
  const successor = group.nodes.get(2n)!.leader;
  assert(successor === 2n || successor === 3n, `member 2 follows ${successor}`);
  await Promise.all(writers);
  assertEquals((await group.nodes.get(2n)!.propose(encode("last"))).result, acknowledged + 1);
});

Deno.test("RaftNode.close() hands over to a preferred voter, and passes over one that is gone", async () => {
  await using group = await startFrozen(5, { isPreferredLeader: (id) => id >= 4n });
  await group.nodes.get(4n)!.close();

  await group.nodes.get(1n)!.close();
  assertEquals(leadersSeenBy(group, 2n, 3n, 5n), [5n, 5n, 5n]);
});

Deno.test("RaftNode.close() gives up on a successor that never answers", async () => {
  await using group = new Group(3);
  const clock = new ManualClock();
  const transport = group.network.transport(1n);
  let isMute = false;
  const send: typeof transport.send = (to, frame) => void (isMute || transport.send(to, frame));
  const leader = await group.start(1n, { clock, transport: { ...transport, send } });
  for (const id of [2n, 3n]) await group.start(id, { clock });
  leader.campaign();
  await eventually(() => [...leader.status().progress.values()].filter(Boolean).length === 3);

  isMute = true;
  const pending = assertRejects(() => leader.propose(encode("late")), RaftError);
  await leader.close();
  assertEquals((await pending).code, "closed");
});

Deno.test("RaftNode.transferLeadership() refuses a learner and an unknown id at once", async () => {
  await using group = await Group.start(1);
  const leader = await group.leader();
  await group.start(2n, { join: true });
  await leader.changeMembership([{ type: "ConfChangeAddLearnerNode", nodeId: 2n }]);

  for (const id of [2n, 9n]) {
    const error = await assertRejects(
      () => leader.transferLeadership(id),
      RaftError,
      "not a voter",
    );
    assertEquals(error.code, "invalid_argument");
  }
});
