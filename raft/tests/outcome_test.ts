// @ts-nocheck: tests need no type annotations
import { assert, assertEquals } from "@std/assert";
import { immediate } from "../../_internal/time.ts";
import { until } from "../../_internal/testing/until.ts";
import { encode, Group } from "../testdata/group.ts";

const PATIENT = { timeoutMs: 120_000 };
const LEARNERS = [8n, 9n].map((nodeId) => ({ type: "ConfChangeAddLearnerNode", nodeId }));

const WRITES = {
  propose: {
    run: (node) => node.propose(encode("write"), PATIENT),
    isApplied: (group, node) => group.journals.get(node.id).lines.includes("write"),
  },
  changeMembership: {
    run: (node) => node.changeMembership(LEARNERS, PATIENT),
    isApplied: (_, node) => node.status().members.learners.length > 0,
  },
};

for (const [name, { run, isApplied }] of Object.entries(WRITES)) {
  Deno.test(`\`RaftNode.${name}()\` is never applied after \`closed\``, async () => {
    let appliedInDoubt = 0;
    for (const turns of [0, 1, 2, 3, 5, 8, 13]) {
      await using group = await Group.start(3);
      group.nodes.get(1n).campaign();
      const leader = await group.leader();
      await leader.readIndex(PATIENT);
      const follower = [...group.nodes.values()].find((node) => node !== leader);

      const outcome = run(follower).then(() => "done", ({ code }) => code);
      for (let turn = 0; turn < turns; turn++) await new Promise(immediate);
      await follower.close();
      assertEquals(await run(follower).catch(({ code }) => code), "closed");

      await until(() => leader.propose(encode("later")).catch(() => false));
      await until(() => leader.propose(encode("last")).catch(() => false));
      if (!isApplied(group, leader) || await outcome === "done") continue;
      assertEquals(await outcome, "outcome_unknown", `after ${turns} turns`);
      appliedInDoubt++;
    }
    assert(appliedInDoubt > 0);
  });
}
