/**
 * Bugs that a simulation must find. Each is a change to the text of one file; the changed copy runs until
 * a rule is broken. So the table also tells which line keeps which promise.
 */
import type { Mutant } from "../../testdata/plant_bug.ts";

export const MUTANTS: readonly Mutant[] = [
  {
    name: "the vote is not written",
    file: "_raftpb.ts",
    from: "out.uint64Field(2, vote);",
    to: "out.uint64Field(2, 0n);",
  },
  {
    name: "the term is not written",
    file: "_raftpb.ts",
    from: "out.uintField(1, term);",
    to: "out.uintField(1, 0);",
  },
  {
    name: "a member votes twice in a term",
    file: "_raft.ts",
    from: "this.vote === m.from || this.vote === NO_MEMBER && this.lead === NO_MEMBER",
    to: "this.lead === NO_MEMBER",
  },
  {
    name: "the vote is forgotten with the leader",
    file: "_raft.ts",
    from: "if (this.term !== term) {",
    to: "if (true) {",
  },
  {
    name: "a vote for whoever has more entries, whatever their term",
    file: "_log.ts",
    from: "return term > ours || term === ours && index >= this.lastIndex();",
    to: "return ours >= 0 && index >= this.lastIndex();",
  },
  {
    name: "half of the votes are enough",
    file: "_quorum.ts",
    from: "const needed = (voters.size >>> 1) + 1;",
    to: "const needed = voters.size >>> 1;",
  },
  {
    name: "pre-votes count as votes",
    file: "_follower.ts",
    from: 'if (raft.state === "StateCandidate") countVote(raft, m);',
    to: "if (m.type !== undefined) countVote(raft, { ...m, reject: false });",
  },
  {
    name: "an entry of an earlier term is committed by count",
    file: "_leader.ts",
    from: "raft.log.term(index) !== raft.term",
    to: "raft.log.term(index) === undefined",
  },
  {
    name: "less than a majority commits",
    file: "_quorum.ts",
    from: "return acked[n - (n >>> 1) - 1]!;",
    to: "return acked[n - (n >>> 1)]!;",
  },
  {
    name: "a new leader trusts what the last one knew of the followers",
    file: "_raft.ts",
    from: "progress.reset(id === this.id ? lastIndex : 0, lastIndex + 1);",
    to: "progress.reset(id === this.id ? lastIndex : progress.match, lastIndex + 1);",
  },
  {
    name: "a follower appends behind an entry that differs",
    file: "_log.ts",
    from: "if (!this.matches(previousIndex, previousTerm)) return undefined;",
    to: "if (previousIndex > this.lastIndex()) return undefined;",
  },
  {
    name: "a follower commits what it has not compared",
    file: "_leader.ts",
    from: "message.commit = Math.min(progress.match, raft.log.committed);",
    to: "message.commit = raft.log.committed;",
  },
  {
    name: "different entries are not replaced",
    file: "_log.ts",
    from: "if (ours === term) continue;",
    to: "if (ours !== undefined) continue;",
  },
  {
    name: "responses leave before the disk has what they promise",
    file: "_replica.ts",
    from: "this.#writing.some(promised)) this.#sync();",
    to: "this.#writing.some(promised) && this.#stopped) this.#sync();",
  },
  {
    name: "a failed sync is taken for one that worked",
    file: "_replica.ts",
    from:
      "if (error !== undefined) return this.#fail(error);\n      this.#guard(() => this.#written());",
    to: "this.#guard(() => this.#written());",
  },
  {
    name: "what a failed sync left in memory is taken for durable",
    file: "_wal.ts",
    from: "file.write(reader.lastSegment.subarray(0, log.#position), 0);",
    to: "",
  },
  {
    name: "a torn record is skipped instead of ending the log",
    file: "_wal_reader.ts",
    from: "if (isLast && torn) return;",
    to: "if (isLast && torn) { this.position = end; continue; }",
  },
  {
    name: "a snapshot gets its name before it is durable",
    file: "_snapshot_files.ts",
    from: "return file.sync(done);",
    to: "return done();",
  },
  {
    name: "a leader's snapshot does not reach the state machine",
    file: "_replica.ts",
    from: "this.#restoreMachine(snapshot);",
    to: "",
  },
  {
    name: "a restart begins with an empty state machine",
    file: "_replica.ts",
    from: "if (restored !== undefined) this.#restoreMachine(restored);",
    to: "",
  },
  {
    name: "new members get a snapshot that does not know them",
    file: "_replica.ts",
    from: "{ ...snapshot, ...this.#position }",
    to: "{ ...snapshot, ...this.#position, confState: snapshot.confState }",
  },
  {
    name: "a leader reads without asking whether it still leads",
    file: "_leader.ts",
    from: "if (raft.settings.leaseReads) return answerRead(raft, request, raft.log.committed);",
    to: "return answerRead(raft, request, raft.log.committed);",
  },
  {
    name: "a new leader reads before it knows what is committed",
    file: "_leader.ts",
    from: "if (raft.log.term(raft.log.committed) === raft.term) confirmRead(raft, m);",
    to: "if (m.type !== undefined) confirmRead(raft, m);",
  },
  {
    name: "a read does not wait until its index is applied",
    file: "_replica.ts",
    from: "const ready = this.#confirmedReads.filter(({ index }) => index <= applied);",
    to: "const ready = this.#confirmedReads.slice();",
  },
  {
    name: "a proposal takes the result of what replaced it",
    file: "_replica.ts",
    from: "if (applied.term === term) settled(",
    to: "if (applied.term >= term) settled(",
  },
  {
    name: "a proposal that will be committed is called dropped",
    file: "_replica.ts",
    from: "if (entry.term > this.#applied.term) this.#dropOvertaken(entry);",
    to: "this.#dropOvertaken({ ...entry, term: entry.term + 1 });",
  },
  {
    name: "a proposal takes the result of its neighbour",
    file: "_replica.ts",
    from: "const index = lastIndex - proposals.length + 1 + i;",
    to: "const index = lastIndex - i;",
  },
  {
    name: "a snapshot forgets the members",
    file: "_replica.ts",
    from: "return { index, term, confState: this.#confState };",
    to: "return { index, term, confState: EMPTY_CONF_STATE };",
  },
  {
    name: "segments are removed that a start still needs",
    file: "_wal.ts",
    from: "while (this.#segments.length > 1 && this.#segments[1]!.index <= index) {",
    to: "while (this.#segments.length > 1 && index > 0) {",
  },
  {
    name: "an acknowledgement leaves before the entries are on disk",
    file: "_raft.ts",
    from: "message.term = this.term;\n        this.messagesAfterAppend.push(message);",
    to:
      "message.term = this.term;\n        (message.to === this.id ? this.messagesAfterAppend : this.messages).push(message);",
  },
  {
    name: "a member on a wrong folder is admitted",
    file: "_identity.ts",
    from: "const reason = this.#objectionTo(theirs);",
    to: "const reason = undefined;",
  },
  {
    name: "a read gets an index from before it",
    file: "_leader.ts",
    from: "answerRead(raft, read.request, read.index);",
    to: "answerRead(raft, read.request, read.index - 2);",
  },
];

/** The folder of the module. */
