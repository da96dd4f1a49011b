// @ts-nocheck: tests need no type annotations
import { assert, assertEquals, assertRejects, assertStringIncludes } from "@std/assert";
import { temporaryFolder } from "../_internal/testing/folders.ts";
import { ifAllowed } from "../_internal/testing/permissions.ts";
import { eventually, until } from "../_internal/testing/until.ts";
import { RaftError } from "./errors.ts";
import { recoverCluster } from "./recover_cluster.ts";
import { repairLog } from "./repair_log.ts";
import { encode, Group } from "./testdata/group.ts";

const PATIENT = { timeoutMs: 120_000 };
const change = (type, nodeId) => ({ type: `ConfChange${type}Node`, nodeId });

/** Starts three members in a folder. The first leads, and no election disturbs it. */
async function startIn(folder, options = {}) {
  const group = new Group(3);
  for (const id of group.members.keys()) {
    await group.start(id, { dataDir: `${folder}/${id}`, electionMs: 60_000, ...options });
  }
  group.nodes.get(1n).campaign();
  await group.nodes.get(1n).readIndex(PATIENT);
  return group;
}

function filesOf(folder) {
  return Object.fromEntries(Array.from(Deno.readDirSync(folder), ({ name, isDirectory }) => {
    const path = `${folder}/${name}`;
    return [name, isDirectory ? filesOf(path) : Deno.statSync(path).size];
  }));
}

for (const snapshotEntries of [10_000, 10]) {
  ifAllowed.test(`\`recoverCluster()\` lets one of three go on, with a snapshot each ${snapshotEntries} entries`, async () => {
    using folder = temporaryFolder();
    const dataDir = `${folder.path}/1`;
    const lines = Array.from({ length: 25 }, (_, i) => `line ${i}`);
    await using group = await startIn(folder.path, { snapshotEntries });
    const survivor = group.nodes.get(1n);
    for (const line of lines) await survivor.propose(encode(line), PATIENT);
    for (const id of [2n, 3n]) await group.nodes.get(id).close();
    await assertRejects(() => survivor.propose(encode("in doubt"), { timeoutMs: 50 }), RaftError);
    assertEquals((await assertRejects(() => recoverCluster(dataDir), RaftError)).code, "locked");

    const { commit, lastIndex, term } = survivor.status();
    group.network.isolate(1n);
    await survivor.close();
    group.network.isolate(1n, false);
    await assertRejects(() => repairLog(dataDir), RaftError, "raft recover");

    const before = filesOf(`${dataDir}/member`);
    const { warnings, ...planned } = await recoverCluster(dataDir, { dryRun: true });
    const expected = { id: 1n, removed: [2n, 3n], lastIndex, lastTerm: term, commitIndex: commit };
    assertEquals(planned, { ...expected, keptIn: [] });
    assertStringIncludes(warnings[0], `Entries ${lastIndex} to ${lastIndex} were not known`);
    assertStringIncludes(warnings[1], `acknowledged after entry ${lastIndex}`);
    const { keptIn } = await recoverCluster(dataDir);
    assertEquals(filesOf(keptIn[0]), before);

    // An old member that comes back gets nothing, and a new one may have its id.
    const messages = [];
    const log = ({ message }) => messages.push(message);
    const node = await group.start(1n, { dataDir, log });
    await node.propose(encode("alone"), PATIENT);
    const old = await group.start(2n, { dataDir: `${folder.path}/2`, log() {} });
    await until(() => messages.some((message) => message.startsWith("ignoring member 2")));
    await old.close();

    for (const id of [2n, 3n]) {
      await group.start(id, { join: true });
      await eventually(() => node.changeMembership([change("AddLearner", id)]));
      await node.waitForCatchUp(id, PATIENT);
      await eventually(() => node.changeMembership([change("Add", id)]));
      assertEquals(group.journals.get(id).lines, [...lines, "in doubt", "alone"]);
    }
    assertEquals([node.status().state, node.status().members.voters], ["running", [1n, 2n, 3n]]);
    assert(!messages.includes("the member has been removed from its cluster"));
  });
}

const PAST_CHANGES = {
  "is a learner": [change("AddLearner", 2n)],
  "was removed": [change("Remove", 2n)],
  "is in joint consensus": [2n, 3n].map((id) => change("Remove", id))
    .concat([4n, 5n].map((id) => change("Add", id))),
};

for (const [what, changes] of Object.entries(PAST_CHANGES)) {
  ifAllowed.test(`\`recoverCluster()\` takes a survivor that ${what}`, async () => {
    using folder = temporaryFolder();
    const dataDir = `${folder.path}/2`;
    await using group = await startIn(folder.path, { log() {} });
    const [leader, survivor] = [group.nodes.get(1n), group.nodes.get(2n)];
    const { index } = await leader.propose(encode("kept"), PATIENT);
    await group.nodes.get(3n).close();
    leader.changeMembership(changes, PATIENT).catch(() => {});
    await until(() => leader.status().applied > index);
    await survivor.close();

    await recoverCluster(dataDir);
    group.network.isolate(2n);
    const node = await group.start(2n, { dataDir });
    assertEquals((await node.propose(encode("next"), PATIENT)).result, 2);
    const { voters, learners, votersOutgoing } = node.status().members;
    assertEquals([voters, learners, votersOutgoing], [[2n], [], []]);
  });
}

ifAllowed.test("`recoverCluster()` refuses a folder without a log, and etcd's", async () => {
  using folder = temporaryFolder();
  await assertRejects(() => recoverCluster(folder.path), RaftError, "not a data directory");
  Deno.mkdirSync(`${folder.path}/member`);
  await assertRejects(() => recoverCluster(folder.path), RaftError, "it has no log");
  Deno.mkdirSync(`${folder.path}/member/state`);
  await assertRejects(() => recoverCluster(folder.path), RaftError, "--force-new-cluster");
});

ifAllowed.test("`recoverCluster()` warns of a member that had been removed", async () => {
  using folder = temporaryFolder();
  await using group = await startIn(folder.path, { log() {} });
  await group.nodes.get(1n).changeMembership([change("Remove", 3n)], PATIENT);
  await until(() => group.nodes.get(3n).status().state === "removed");
  for (const id of [3n, 2n]) await group.nodes.get(id).close();

  const warningsOf = async (id) =>
    (await recoverCluster(`${folder.path}/${id}`, { dryRun: true })).warnings.join(" ");
  assertStringIncludes(await warningsOf(3), "Member 3 had been removed from its cluster");
  assert(!(await warningsOf(2)).includes("had been removed"));
});
