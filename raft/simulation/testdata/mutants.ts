/**
 * Bugs that a simulation must find. Each is a change to the text of one file; the changed copy runs until
 * a rule is broken. So the table also tells which line keeps which promise.
 */
import type { Mutant } from "../../testdata/plant_bug.ts";

export const MUTANTS: readonly Mutant[] = [
  {
    name: "the vote is not written",
    file: "storage/raftpb.ts",
    from: "out.uint64Field(2, vote);",
    to: "out.uint64Field(2, 0n);",
  },
  {
    name: "the term is not written",
    file: "storage/raftpb.ts",
    from: "out.uintField(1, term);",
    to: "out.uintField(1, 0);",
  },
  {
    name: "a member votes twice in a term",
    file: "protocol/member.ts",
    from: "return this.#vote === NO_MEMBER || this.#vote === candidate;",
    to: "return true;",
  },
  {
    name: "the vote is forgotten with the leader",
    file: "protocol/member.ts",
    from: "this.#assume(new Follower(this));",
    to: "this.#assume(new Follower(this)); this.#vote = NO_MEMBER;",
  },
  {
    name: "a vote for whoever has more entries, whatever their term",
    file: "protocol/member_log.ts",
    from: "if (this.lastTerm !== lastTerm) return this.lastTerm > lastTerm;",
    to: "",
  },
  {
    name: "half of the votes are enough",
    file: "protocol/_candidate.ts",
    from: "!this.#host.membership.isMajority(this.#supporters)",
    to: "this.#supporters.size < this.#host.membership.all.length >> 1",
  },
  {
    name: "pre-votes count as votes",
    file: "protocol/_candidate.ts",
    from: "if (type !== answerType || term",
    to: "if (term",
  },
  {
    name: "an entry of an earlier term is committed by count",
    file: "protocol/_leader.ts",
    from: "if (index < this.#termStartIndex || index <= log.commitIndex) return;",
    to: "if (index < this.#termStartIndex) return log.commit(index);",
  },
  {
    name: "less than a majority commits",
    file: "protocol/_leader.ts",
    from: "id === self ? log.storedIndex : this.#followers.get(id)!.matchIndex",
    to: "Math.max(log.storedIndex, this.#followers.get(id)?.matchIndex ?? 0)",
  },
  {
    name: "a new leader trusts what the last one knew of the followers",
    file: "protocol/_replication.ts",
    from: "this.#startIndex = host.log.lastIndex;",
    to: "this.#startIndex = host.log.lastIndex; this.#matchIndex = host.log.commitIndex;",
  },
  {
    name: "a follower appends behind an entry that differs",
    file: "protocol/_follower.ts",
    from: "log.termAt(request.index) !== request.logTerm",
    to: "request.index > log.lastIndex",
  },
  {
    name: "a follower commits what it has not compared",
    file: "protocol/_heartbeats.ts",
    from: "Math.min(this.#host.log.commitIndex, matchIndex)",
    to: "this.#host.log.commitIndex",
  },
  {
    name: "different entries are not replaced",
    file: "protocol/member_log.ts",
    from: "if (this.termAt(entry.index) === entry.term) continue;",
    to: "continue;",
  },
  {
    name: "responses leave before the disk has what they promise",
    file: "replica/replica.ts",
    from: "this.#writing.some(promised)) this.#sync();",
    to: "this.#writing.some(promised) && this.#stopped) this.#sync();",
  },
  {
    name: "a failed sync is taken for one that worked",
    file: "replica/replica.ts",
    from:
      "if (error !== undefined) return this.#fail(error);\n      this.#guard(() => this.#written());",
    to: "this.#guard(() => this.#written());",
  },
  {
    name: "what a failed sync left in memory is taken for durable",
    file: "storage/wal.ts",
    from: "file.write(reader.lastSegment.subarray(0, log.#position), 0);",
    to: "",
  },
  {
    name: "a torn record is skipped instead of ending the log",
    file: "storage/wal_reader.ts",
    from: "if (isLast && torn) return;",
    to: "if (isLast && torn) { this.position = end; continue; }",
  },
  {
    name: "a snapshot gets its name before it is durable",
    file: "storage/snapshot_files.ts",
    from: "return file.sync(done);",
    to: "return done();",
  },
  {
    name: "a leader's snapshot does not reach the state machine",
    file: "replica/replica.ts",
    from: "this.#restoreMachine(snapshot);",
    to: "",
  },
  {
    name: "a restart begins with an empty state machine",
    file: "replica/replica.ts",
    from: "if (restored !== undefined) this.#restoreMachine(restored);",
    to: "",
  },
  {
    name: "new members get a snapshot that does not know them",
    file: "replica/replica.ts",
    from: "{ ...snapshot, ...this.#position }",
    to: "{ ...snapshot, ...this.#position, confState: snapshot.confState }",
  },
  {
    name: "new members get a saved snapshot that does not list them",
    file: "replica/replica.ts",
    from: "const listing = { ...confState, learners };",
    to: "const listing = confState;",
  },
  {
    name: "a leader reads without asking whether it still leads",
    file: "protocol/_heartbeats.ts",
    from: "round > confirmedRound || index",
    to: "index",
  },
  {
    name: "a new leader reads before it knows what is committed",
    file: "protocol/_leader.ts",
    from: "Math.max(this.#host.log.commitIndex, this.#termStartIndex)",
    to: "this.#host.log.commitIndex",
  },
  {
    name: "a read does not wait until its index is applied",
    file: "replica/replica.ts",
    from: "const ready = this.#confirmedReads.filter(({ index }) => index <= applied);",
    to: "const ready = this.#confirmedReads.slice();",
  },
  {
    name: "a proposal takes the result of what replaced it",
    file: "replica/replica.ts",
    from: "if (applied.term !== term) {",
    to: "if (applied.term < term) {",
  },
  {
    name: "a proposal that will be committed is called dropped",
    file: "replica/replica.ts",
    from: "if (entry.term > this.#applied.term) this.#dropOvertaken(entry);",
    to: "this.#dropOvertaken({ ...entry, term: entry.term + 1 });",
  },
  {
    name: "a proposal takes the result of its neighbour",
    file: "replica/replica.ts",
    from: "const index = lastIndex - proposals.length + 1 + i;",
    to: "const index = lastIndex - i;",
  },
  {
    name: "a snapshot forgets the members",
    file: "replica/replica.ts",
    from: "return { index, term, confState: this.#confState };",
    to: "return { index, term, confState: EMPTY_CONF_STATE };",
  },
  {
    name: "segments are removed that a start still needs",
    file: "storage/wal.ts",
    from: "while (this.#segments.length > 1 && this.#segments[1]!.index <= index) {",
    to: "while (this.#segments.length > 1 && index > 0) {",
  },
  {
    name: "an acknowledgement leaves before the entries are on disk",
    file: "protocol/_follower.ts",
    from: "this.#host.mailbox.promise(response);",
    to: "this.#host.mailbox.send(response);",
  },
  {
    name: "a candidate trusts the commit index that a power cut has left",
    file: "protocol/member.ts",
    from: "this.#commitEarlierChanges();",
    to: "",
  },
  {
    name: "a member on a wrong folder is admitted",
    file: "replica/identity.ts",
    from: "const reason = this.#objectionTo(theirs);",
    to: "const reason = undefined;",
  },
  {
    name: "a read gets an index from before it",
    file: "protocol/_leader.ts",
    from: "addRead(origin, context, index)",
    to: "addRead(origin, context, index - 1)",
  },
];

/** The folder of the module. */
