import { assert, assertEquals, assertObjectMatch, assertThrows } from "@std/assert";
import { Random } from "../_internal/random.ts";
import { drawSeeds } from "../_internal/testing/seeds.ts";
import { decodeConfChange } from "./conf_change.ts";
import { RaftError, type RaftErrorCode } from "./errors.ts";
import { bytes, change, entry, TestGroup, TestMember } from "./testdata/core_group.ts";
import { createMessage, EMPTY_CONF_STATE, type Entry, type Message, NO_BYTES } from "./types.ts";

function assertCode(run: () => unknown, code: RaftErrorCode): void {
  assertEquals(assertThrows(run, RaftError).code, code);
}

const typesOf = (messages: readonly Message[]) => messages.map(({ type }) => type);
const indexesOf = (entries: readonly Entry[]) => entries.map(({ index }) => index);

function snapshotAt(index: number, term: number, voters = [1n, 2n, 3n]) {
  return { index, term, confState: { ...EMPTY_CONF_STATE, voters }, data: NO_BYTES };
}

// Elections

for (const preVote of [true, false]) {
  Deno.test(`the first member to time out is elected, with preVote ${preVote}`, () => {
    const group = new TestGroup({ preVote });
    group.tick(10);
    assertEquals(group.leaders, []);

    group.tick(1);
    assertEquals(group.leaders, [1n]);
    for (const { core } of group.members) {
      assertObjectMatch({ ...core.status() }, { lead: 1n, term: 2, commit: 2 });
    }
  });
}

Deno.test("a member has one vote in a term, also after a restart", () => {
  const member = new TestMember(1n);
  const ask = (from: bigint) => member.answer("MsgVote", from, { term: 2, index: 1, logTerm: 1 });
  assertEquals(ask(2n)[0]!.reject, false);

  member.restart();
  assertEquals([ask(3n)[0]!.reject, ask(2n)[0]!.reject], [true, false]);
});

Deno.test("a vote goes only to a log that is at least as up to date", () => {
  const cases = [[3, 2, true], [4, 2, true], [2, 3, true], [2, 2, false], [9, 1, false]] as const;
  for (const type of ["MsgVote", "MsgPreVote"] as const) {
    for (const [index, logTerm, isGranted] of cases) {
      const voter = new TestMember(1n, { terms: [1, 2] });
      const [answer] = voter.answer(type, 2n, { term: 5, index, logTerm });
      assertEquals(!answer!.reject, isGranted, `${type} for ${index}/${logTerm}`);
      assertEquals(voter.core.term, type === "MsgVote" ? 5 : 2);
    }
  }
});

Deno.test("support in a poll is not a vote, and neither is a vote of an earlier term", () => {
  const member = new TestMember(1n);
  member.core.campaign();
  member.answer("MsgPreVoteResp", 2n, { term: 2 });
  member.answer("MsgPreVoteResp", 3n, { term: 2 });
  member.answer("MsgVoteResp", 3n, { term: 1 });
  assertEquals(member.core.state, "StateCandidate");

  member.answer("MsgVoteResp", 3n, { term: 2 });
  assertEquals(member.core.state, "StateLeader");
});

Deno.test("a member that was cut off, or campaigns, does not depose a working leader", () => {
  const group = TestGroup.led();
  group.cutOff.add(3n);
  group.tick(50);
  group.cutOff.clear();
  group.at(3).core.campaign();
  group.tick(2);

  assertEquals(group.members.map(({ core }) => [core.lead, core.term]), Array(3).fill([1n, 2]));
});

Deno.test("a follower that forgets its leader votes at once, unless reads rely on a lease", () => {
  for (const leaseReads of [false, true]) {
    const group = TestGroup.led({ leaseReads });
    group.cutOff.add(1n);
    group.at(2).core.forgetLeader();
    group.at(3).core.campaign();
    group.settle();
    assertEquals(group.leaders.includes(3n), !leaseReads);
  }
});

Deno.test("a leader that is cut off steps down, or without checkQuorum when it is back", () => {
  for (const checkQuorum of [true, false]) {
    const group = TestGroup.led({ checkQuorum });
    group.cutOff.add(1n);
    group.tick(20);
    assertEquals(group.leaders, checkQuorum ? [2n] : [1n, 2n]);

    group.cutOff.clear();
    group.tick(1);
    assertEquals(group.leaders, [2n]);
  }
});

Deno.test("a leader hands over once its successor has caught up", () => {
  const group = TestGroup.led();
  group.cutOff.add(3n);
  group.propose(1, "a");
  group.at(1).core.transferLeadership(3n);
  group.tick(2);
  assertEquals(group.at(1).core.status().transferee, 3n);
  assertCode(() => group.propose(1, "b"), "proposal_dropped");

  group.cutOff.clear();
  group.tick(1);
  assertEquals([group.leaders, group.at(3).texts], [[3n], ["a"]]);

  group.at(2).core.transferLeadership(2n);
  group.settle();
  assertEquals(group.leaders, [2n]);
});

Deno.test("a handover ends after an election timeout, and never goes to a learner", () => {
  const group = TestGroup.led({ members: { learners: [4n] } }, 4);
  group.at(1).core.transferLeadership(4n);
  group.propose(1, "a");

  group.cutOff.add(3n);
  group.at(1).core.transferLeadership(3n);
  group.tick(10);
  group.propose(1, "b");
  assertEquals([group.leaders, group.at(4).texts], [[1n], ["a", "b"]]);
});

// Replication

Deno.test("an entry is committed when a majority has it", () => {
  const group = TestGroup.led({ members: { voters: [1n, 2n, 3n, 4n], learners: [5n] } }, 5);
  group.cutOff.add(3n).add(4n);
  group.propose(2, "forwarded");
  assertEquals(group.at(1).texts, []);

  group.cutOff.delete(3n);
  group.tick(1);
  const isApplied = group.members.map(({ texts }) => texts.includes("forwarded"));
  assertEquals(isApplied, [true, true, true, false, true]);
});

Deno.test("an entry of an earlier term is committed only by one of the leader's own", () => {
  const leader = new TestMember(1n, { terms: [2], preVote: false });
  leader.core.campaign();
  leader.work();
  leader.answer("MsgVoteResp", 2n, { term: 3 });

  leader.answer("MsgAppResp", 2n, { term: 3, index: 2 });
  assertEquals(leader.core.committed, 1);
  leader.answer("MsgAppResp", 2n, { term: 3, index: 3 });
  assertEquals(leader.core.committed, 3);
});

Deno.test("logs that are short, long or different become the leader's in a few requests", () => {
  const run = (term: number, count: number): number[] => Array(count).fill(term);
  const terms = [...run(1, 30), ...run(4, 30), ...run(6, 30)];
  const others = [
    [],
    run(1, 200),
    [...run(1, 30), ...run(2, 50), ...run(5, 50)],
    terms.slice(0, 70),
  ];

  for (const other of others) {
    const group = new TestGroup({ terms });
    group.members[2] = new TestMember(3n, { terms: other });
    group.at(1).core.campaign();
    group.settle();

    assertEquals(group.at(3).terms, [...terms, 7]);
    assert(group.sent.filter(({ type, reject }) => type === "MsgAppResp" && reject).length <= 2);
  }
});

Deno.test("a late request neither shortens a follower's log nor commits beyond itself", () => {
  const member = new TestMember(2n, { terms: [2, 2, 2] });
  const request = { term: 3, index: 1, logTerm: 1, entries: [entry(2, 2)], commit: 4 };
  const [answer] = member.answer("MsgApp", 1n, request);

  assertEquals([answer!.index, member.core.committed, member.terms], [2, 2, [2, 2, 2]]);
});

Deno.test("proposals between two calls of `ready()` share a request", () => {
  const leader = TestGroup.led().at(1);
  for (const text of ["a", "b", "c"]) leader.core.propose(bytes(text));

  assertEquals(leader.work().map(({ entries }) => indexesOf(entries)), [[3, 4, 5], [3, 4, 5]]);
});

Deno.test("a leader sends no more than its limits allow, and recovers what was lost", () => {
  for (const limit of [{ maxInflightMessages: 2 }, { maxInflightBytes: 50 }]) {
    const group = TestGroup.led({ maxMessageBytes: 1, ...limit });
    group.cutOff.add(3n);
    group.propose(1, ..."abcde");
    const lost = group.sent.filter(({ to }) => to === 3n).flatMap(({ entries }) => entries);
    assertEquals(indexesOf(lost), [3, 4]);

    group.cutOff.clear();
    group.tick(1);
    assertEquals(group.at(3).texts, [..."abcde"]);
  }
});

Deno.test("an unreachable member is sent nothing but heartbeats until it answers", () => {
  const group = TestGroup.led();
  const { core } = group.at(1);
  core.reportUnreachable(3n);
  group.propose(1, "a");
  assertEquals(group.sent.filter(({ to }) => to === 3n), []);
  assertEquals(core.status().progress.get(3n)!.state, "StateProbe");

  group.tick(1);
  assertObjectMatch(core.status().progress.get(3n)!, {
    state: "StateReplicate",
    match: 3,
    next: 4,
  });
});

Deno.test("proposals are dropped without a leader, without forwarding, and over the limit", () => {
  assertCode(() => new TestGroup().propose(1, "a"), "proposal_dropped");
  const group = TestGroup.led({ forwardProposals: false, maxUncommittedBytes: 4 });
  assertCode(() => group.propose(2, "a"), "proposal_dropped");

  group.cutOff.add(2n).add(3n);
  group.propose(1, "the first may be larger", "");
  assertCode(() => group.propose(1, "a"), "proposal_dropped");

  group.cutOff.clear();
  group.tick(1);
  group.propose(1, "b");
  assertEquals(group.at(2).texts, ["the first may be larger", "b"]);
});

Deno.test("`RaftCore.step()` refuses local messages, strangers, and a commit beyond the log", () => {
  const member = new TestMember(2n);
  assertCode(() => member.step("MsgStorageAppendResp", 1n, { index: 1 }), "local_message");
  assertCode(() => member.step("MsgAppResp", 9n, { term: 5 }), "unknown_peer");
  assertEquals(member.core.hasReady, false);
  assertCode(() => member.step("MsgHeartbeat", 1n, { term: 1, commit: 7 }), "invariant");

  const leader = TestGroup.led().at(1);
  for (const from of [2n, 3n]) leader.answer("MsgAppResp", from, { term: 2, index: 99 });
  assertEquals(leader.core.committed, 2);
});

// Snapshots

Deno.test("a follower behind the log gets one snapshot at a time, until one arrives", () => {
  const group = TestGroup.led();
  const leader = group.at(1);
  group.cutOff.add(3n);
  leader.core.reportUnreachable(3n);
  group.propose(1, "a");
  leader.compact();

  const heartbeatAnswer = () => typesOf(leader.answer("MsgHeartbeatResp", 3n, { term: 2 }));
  assertEquals([heartbeatAnswer(), heartbeatAnswer()], [["MsgSnap"], []]);
  assertEquals(leader.core.status().progress.get(3n)!.state, "StateSnapshot");

  leader.core.reportSnapshot(3n, false);
  group.cutOff.clear();
  group.tick(1);
  group.propose(1, "b");
  assertEquals([group.at(3).storage.snapshot()!.index, group.at(3).texts], [3, ["b"]]);
});

Deno.test("a snapshot replaces only a log that does not lead to it, and only if it lists the member", () => {
  const cases = [
    [snapshotAt(3, 2), { commit: 3, lastIndex: 4 }],
    [snapshotAt(3, 3), { commit: 3, lastIndex: 3 }],
    [snapshotAt(9, 3, [1n, 3n]), { commit: 1, lastIndex: 4 }],
    [snapshotAt(9, 3, [1n, 2n]), { applied: 9, confState: { voters: [1n, 2n] } }],
  ] as const;

  for (const [snapshot, expected] of cases) {
    const member = new TestMember(2n, { terms: [2, 2, 2] });
    const [answer] = member.answer("MsgSnap", 1n, { term: 3, snapshot });
    assertObjectMatch({ ...member.core.status() }, expected);
    assertEquals(answer!.index, member.core.committed);
  }
});

// Reads

Deno.test("reads on any member share a round of heartbeats, which a majority must answer", () => {
  const group = TestGroup.led();
  group.at(1).core.readIndex(bytes("a"));
  group.at(1).core.readIndex(bytes("b"));
  group.settle();
  assertEquals(group.sent.filter(({ type }) => type === "MsgHeartbeat").length, 2);

  group.at(2).core.readIndex(bytes("c"));
  group.settle();
  assertEquals(group.at(2).reads, [{ index: 2, context: bytes("c") }]);

  // An answer to an earlier round proves nothing about now.
  const late = group.sent.findLast(({ type }) => type === "MsgHeartbeatResp")!;
  group.cutOff.add(1n);
  group.at(1).core.readIndex(bytes("d"));
  group.at(1).receive(late);
  group.tick(3);
  assertEquals(group.at(1).reads.map(({ context }) => context), [bytes("a"), bytes("b")]);
});

Deno.test("a new leader answers reads only when it has committed an entry", () => {
  const leader = new TestMember(1n, { terms: [1], preVote: false });
  leader.core.campaign();
  leader.work();
  leader.answer("MsgVoteResp", 2n, { term: 2 });

  leader.core.readIndex(NO_BYTES);
  leader.answer("MsgHeartbeatResp", 2n, { term: 2, context: leader.work()[0]!.context });
  assertEquals(leader.reads, []);

  leader.answer("MsgAppResp", 2n, { term: 2, index: 3 });
  assertEquals(leader.reads, [{ index: 3, context: NO_BYTES }]);
});

Deno.test("a lease serves reads until the next heartbeat or a handover", () => {
  for (const end of ["heartbeat", "handover"]) {
    const group = TestGroup.led({ leaseReads: true, heartbeatTicks: 3 });
    const leader = group.at(1);
    group.tick(5);
    group.cutOff.add(1n);
    leader.core.readIndex(bytes("within"));

    if (end === "heartbeat") group.tick(1);
    else leader.core.transferLeadership(2n);
    leader.core.readIndex(bytes("after"));
    group.settle();
    assertEquals(leader.reads, [{ index: 2, context: bytes("within") }], end);
  }
});

// Membership

Deno.test("a learner gets the log, and stands for election once it is a voter", () => {
  const group = TestGroup.led({}, 4);
  group.propose(1, "a");
  group.change(1, [["ConfChangeAddLearnerNode", 4n]]);
  group.at(4).core.campaign();
  assertEquals([group.at(4).texts, group.at(4).core.state], [["a"], "StateFollower"]);

  group.change(1, [["ConfChangeAddNode", 4n]]);
  group.at(4).core.campaign();
  assertEquals(group.at(4).core.state, "StatePreCandidate");
});

Deno.test("a change that comes too early or does not fit becomes an empty entry", () => {
  const group = TestGroup.led();
  const { core, applied } = group.at(1);
  const damaged = { type: "EntryConfChangeV2", data: Uint8Array.of(255) } as const;
  const removal = (...ids: bigint[]) => change(ids.map((id) => ["ConfChangeRemoveNode", id]));
  core.proposeEntries([change([]), damaged, removal(1n, 2n, 3n), removal(3n), removal(2n)]);
  assertEquals(core.pendingConfIndex, 6);

  group.settle();
  assertEquals(indexesOf(applied.filter(({ data }) => data.length > 0)), [6]);
  assertEquals(core.status().confState.voters, [1n, 2n]);
  assertCode(() => core.applyConfChange(decodeConfChange(change([]))), "invalid_change");
});

Deno.test("joint consensus needs a majority of the old voters and of the new", () => {
  for (const absent of [[2n, 3n], [4n, 5n]]) {
    const group = TestGroup.led({}, 5);
    const leader = group.at(1);
    group.change(1, [
      ["ConfChangeRemoveNode", 2n],
      ["ConfChangeAddLearnerNode", 3n],
      ["ConfChangeAddNode", 4n],
      ["ConfChangeAddNode", 5n],
    ], "ConfChangeTransitionJointExplicit");
    const voters = [1n, 4n, 5n];
    const joint = { voters, votersOutgoing: [1n, 2n, 3n], learnersNext: [3n] };
    assertEquals(leader.core.status().confState, { ...EMPTY_CONF_STATE, ...joint });

    for (const id of absent) group.cutOff.add(id);
    group.propose(1, "a");
    assertEquals(leader.texts, []);

    group.cutOff.clear();
    group.tick(1);
    group.change(1, []);
    assertEquals(leader.texts, ["a"]);
    assertEquals(leader.core.status().confState, { ...EMPTY_CONF_STATE, voters, learners: [3n] });
  }
});

Deno.test("a leader ends joint consensus by itself, also one that it has inherited", () => {
  const members = { voters: [1n, 2n], votersOutgoing: [1n, 2n, 3n], autoLeave: true };
  const { confState } = TestGroup.led({ members }).at(2).core.status();
  assertEquals(confState, { ...EMPTY_CONF_STATE, voters: [1n, 2n] });
});

Deno.test("a leader that removes itself steps down, or else takes no more proposals", () => {
  for (const stepDownOnRemoval of [true, false]) {
    const group = TestGroup.led({ stepDownOnRemoval });
    group.change(1, [["ConfChangeRemoveNode", 1n]]);

    assertEquals(group.leaders, stepDownOnRemoval ? [] : [1n]);
    assertEquals(group.at(2).core.status().confState.voters, [2n, 3n]);
    assertCode(() => group.propose(1, "a"), "proposal_dropped");
  }
});

Deno.test("a member does not stand for election before it has applied a committed change", () => {
  const member = new TestMember(2n);
  const entries = [{ ...change([["ConfChangeAddNode", 4n]]), index: 2, term: 1 }];
  member.step("MsgApp", 1n, { term: 1, index: 1, logTerm: 1, entries, commit: 2 });
  member.core.campaign();
  assertEquals(member.core.state, "StateFollower");

  member.work();
  member.core.campaign();
  assertEquals(member.work().map(({ to }) => to), [1n, 3n, 4n]);
});

// Asynchronous writes

/** Does a `MsgStorageAppend`. */
function finishWrite({ core, storage }: TestMember, { entries, responses }: Message): void {
  storage.append(entries);
  for (const response of responses) if (response.to === core.id) core.step(response);
}

Deno.test("a candidate asks for votes, and counts its own, only when that is on disk", () => {
  const member = new TestMember(1n, { asyncStorageWrites: true, preVote: false });
  member.core.campaign();
  const [write, ...others] = member.core.ready().messages;
  assertEquals([write!.term, write!.vote, others], [2, 1n, []]);
  assertEquals(typesOf(write!.responses), ["MsgVote", "MsgVote", "MsgStorageAppendResp"]);

  for (let i = 0; i < 50; i++) member.core.tick();
  member.step("MsgVoteResp", 2n, { term: 2 });
  assertEquals([member.core.state, member.core.term], ["StateCandidate", 2]);

  finishWrite(member, write!);
  assertEquals(member.core.state, "StateLeader");
});

Deno.test("a leader sends entries while it writes them, and counts itself only afterwards", () => {
  const member = new TestMember(1n, { asyncStorageWrites: true, preVote: false });
  member.core.campaign();
  finishWrite(member, member.core.ready().messages[0]!);
  member.step("MsgVoteResp", 2n, { term: 2 });

  const { messages } = member.core.ready();
  assertEquals(typesOf(messages), ["MsgApp", "MsgApp", "MsgStorageAppend"]);
  member.step("MsgAppResp", 2n, { term: 2, index: 2 });
  assertEquals(member.core.committed, 1);

  finishWrite(member, messages[2]!);
  assertEquals(member.core.committed, 2);
});

Deno.test("an entry that is replaced and comes back is applied only after its last write", () => {
  const member = new TestMember(2n, { asyncStorageWrites: true });
  const writes = [[4, 2], [5, 3], [6, 2]].map(([term, entryTerm]) => {
    const commit = term === 6 ? 2 : 1;
    member.step("MsgApp", 1n, {
      term: term!,
      index: 1,
      logTerm: 1,
      entries: [entry(2, entryTerm!)],
      commit,
    });
    const { messages } = member.core.ready();
    assertEquals(typesOf(messages), ["MsgStorageAppend"]);
    return messages[0]!;
  });

  for (const write of writes) {
    assertEquals([member.core.hasReady, member.core.termOf(2)], [false, 2]);
    finishWrite(member, write);
  }
  assertEquals(member.core.ready().committedEntries, [entry(2, 2)]);
});

Deno.test("the state machine gets no more than `maxApplyingBytes` at a time", () => {
  const member = new TestMember(2n, {
    terms: [1, 1, 1],
    asyncStorageWrites: true,
    maxApplyingBytes: 54,
  });
  member.step("MsgHeartbeat", 1n, { term: 1, commit: 4 });
  const job = member.core.ready().messages.at(-1)!;
  assertEquals([indexesOf(job.entries), member.core.hasReady], [[2, 3], false]);

  member.core.step(job.responses[0]!);
  assertEquals(indexesOf(member.core.ready().committedEntries), [4]);
  assertCode(() => member.core.advance(), "invariant");
});

Deno.test("a member that has lost its commit index does not campaign two changes behind", () => {
  const group = TestGroup.led({}, 5);
  group.change(1, [["ConfChangeAddNode", 4n]]);
  group.change(1, [["ConfChangeAddNode", 5n]]);

  // One torn write is enough: it keeps the entries, and loses the state that follows them.
  for (const id of [2, 3]) {
    group.at(id).storage.setHardState({ term: 2, vote: 1n, commit: 2 });
    group.at(id).restart();
  }
  for (const id of [1n, 4n, 5n]) group.cutOff.add(id);
  for (let tick = 0; tick < 50; tick++) {
    group.at(2).core.tick();
    group.settle();
  }

  assertEquals(group.leaders, [1n]);
  assertEquals(group.at(2).core.status().confState.voters, [1n, 2n, 3n, 4n]);
});

Deno.test("`Ready` asks for a sync except for a commit index, and must be followed by `advance()`", () => {
  const member = new TestMember(2n, { terms: [1] });
  member.step("MsgHeartbeat", 1n, { term: 1, commit: 2 });
  assertObjectMatch({ ...member.core.ready() }, { mustSync: false, hardState: { commit: 2 } });
  assertCode(() => member.core.ready(), "invariant");

  member.core.advance();
  member.step("MsgHeartbeat", 3n, { term: 2 });
  assertObjectMatch({ ...member.core.ready() }, { mustSync: true, softState: { lead: 3n } });
});

// The simulator runs the core with a node's options. This covers the others, and `advance()`.
Deno.test("members agree whatever their options, the order of messages and their restarts (seeded)", () => {
  let cases = 0;
  let idleCases = 0;
  for (const seed of drawSeeds(15, { first: 0 })) {
    const random = new Random(seed);
    const group = new TestGroup({
      random: (limit) => random.below(limit),
      preVote: random.chance(0.5),
      checkQuorum: random.chance(0.5),
      maxMessageBytes: random.pick([0, 100]),
      maxApplyingBytes: random.pick([0, 100]),
      maxInflightMessages: random.pick([1, 4]),
    }, 5);
    const chosen = new Map<number, Entry>();

    disturb(group, random, ({ applied }) => {
      for (const entry of applied.splice(0)) {
        assertEquals(entry, chosen.get(entry.index) ?? entry, `seed ${seed}`);
        chosen.set(entry.index, entry);
      }
    });
    cases++;
    if (chosen.size === 0) idleCases++;
  }
  // Nothing promises progress in such a network, but a run without any is rare.
  if (cases >= 15) assert(idleCases <= cases / 20, `${idleCases} runs committed nothing`);
});

function disturb(group: TestGroup, random: Random, check: (member: TestMember) => void): void {
  const network: Message[] = [];
  const changeTypes = [
    "ConfChangeAddNode",
    "ConfChangeAddLearnerNode",
    "ConfChangeRemoveNode",
  ] as const;
  const anyId = () => random.pick(group.members).core.id;
  const anyChange = () =>
    change(Array.from({ length: random.between(1, 3) }, () => [random.pick(changeTypes), anyId()]));

  for (let step = 0; step < 3000; step++) {
    const member = random.pick(group.members);
    const { core } = member;
    if (random.chance(0.3)) core.tick();
    if (random.chance(0.01)) core.transferLeadership(anyId());
    if (random.chance(0.01)) member.compact();
    if (core.lead !== 0n && random.chance(0.1)) {
      const proposal = random.chance(0.05) ? anyChange() : entry(step, 0);
      member.receive({
        ...createMessage("MsgProp", core.id),
        entries: [{ ...proposal, index: 0, term: 0 }],
      });
    }

    // Any message can come late, twice, or never.
    for (const message of random.shuffled(network.filter(({ to }) => to === core.id))) {
      if (random.chance(0.7)) member.receive(message);
      if (random.chance(0.7)) network.splice(network.indexOf(message), 1);
      if (message.type === "MsgSnap") group.at(message.from).core.reportSnapshot(core.id, true);
    }

    if (random.chance(0.01)) member.restart();
    network.push(...member.work());
    check(member);
  }
}
