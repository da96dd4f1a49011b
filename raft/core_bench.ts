/** The protocol alone: three members in one process, with their logs in memory. */
import { RaftCore } from "./core.ts";
import { MemoryStorage } from "./storage.ts";

const VOTERS = [1n, 2n, 3n];
const PROPOSALS = 100;
const data = new Uint8Array(64);

interface Member {
  core: RaftCore;
  storage: MemoryStorage;
}

function startMember(id: bigint): Member {
  const storage = new MemoryStorage();
  const confState = {
    voters: VOTERS,
    learners: [],
    votersOutgoing: [],
    learnersNext: [],
    autoLeave: false,
  };
  storage.applySnapshot({ index: 1, term: 1, confState, data: new Uint8Array() });
  return { core: new RaftCore({ id, storage, random: () => 0 }), storage };
}

/** Stores entries and delivers messages until no member has work left. */
function settle(members: readonly Member[]): void {
  while (members.some(({ core }) => core.hasReady)) {
    for (const { core, storage } of members.filter(({ core }) => core.hasReady)) {
      const { hardState, entries, messages } = core.ready();
      if (hardState !== undefined) storage.setHardState(hardState);
      storage.append(entries);
      core.advance();
      for (const message of messages) members[VOTERS.indexOf(message.to)]!.core.step(message);
    }
  }
}

for (const [way, batchSize] of [["one by one", 1], ["together", PROPOSALS]] as const) {
  Deno.bench(`\`RaftCore\` commits ${PROPOSALS} entries ${way} on three members`, (timer) => {
    const members = VOTERS.map(startMember);
    const leader = members[0]!.core;
    leader.campaign();
    settle(members);
    const target = leader.committed + PROPOSALS;

    timer.start();
    for (let proposed = 1; proposed <= PROPOSALS; proposed++) {
      leader.propose(data);
      if (proposed % batchSize === 0) settle(members);
    }
    timer.end();

    if (leader.committed !== target) throw new Error("The entries were not committed");
  });
}
