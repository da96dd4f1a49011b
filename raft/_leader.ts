/** What a leader does: takes proposals, replicates its log, proves that it leads, hands over. */
import { describeConfiguration, hex, nextMembership } from "./_configuration.ts";
import { decodeConfChange } from "./conf_change.ts";
import type { Raft } from "./_raft.ts";
import type { Progress } from "./_progress.ts";
import {
  type ConfChange,
  createMessage,
  type Entry,
  type MemberId,
  type Message,
  NO_MEMBER,
} from "./types.ts";

/** Handles a message of the present term; false where a proposal in it was dropped. */
export function stepLeader(raft: Raft, m: Message): boolean {
  switch (m.type) {
    case "MsgBeat":
      broadcastHeartbeat(raft);
      return true;
    case "MsgCheckQuorum":
      checkQuorum(raft);
      return true;
    case "MsgProp":
      return propose(raft, m);
    case "MsgReadIndex":
      if (raft.log.term(raft.log.committed) === raft.term) confirmRead(raft, m);
      // Until it has committed an entry of its own, a leader does not know what is committed. That holds
      // for a single voter too: its commit index may not have reached the disk before a crash.
      else raft.earlyReads.push(m);
      return true;
    case "MsgForgetLeader":
      return true;
  }
  const progress = raft.progressOf(m.from);
  if (progress === undefined) {
    raft.line?.("debug", `${hex(raft.id)} no progress available for ${hex(m.from)}`);
    return true;
  }
  switch (m.type) {
    case "MsgAppResp":
      progress.recentActive = true;
      if (m.reject) appendRefused(raft, m, progress);
      else appendAccepted(raft, m, progress);
      break;
    case "MsgHeartbeatResp":
      heartbeatAnswered(raft, m, progress);
      break;
    case "MsgSnapStatus":
      snapshotReported(raft, m, progress);
      break;
    case "MsgUnreachable":
      // What was sent ahead is probably lost.
      if (progress.state === "StateReplicate") progress.becomeProbe();
      raft.line?.(
        "debug",
        `${hex(raft.id)} failed to send message to ${hex(m.from)} because it is unreachable ` +
          `[${progress}]`,
      );
      break;
    case "MsgTransferLeader":
      transfer(raft, m.from, progress);
      break;
  }
  return true;
}

function isOnlyVoter(raft: Raft): boolean {
  const { voters, outgoing } = raft.membership.configuration;
  return voters.size === 1 && outgoing.size === 0 && voters.has(raft.id);
}

function checkQuorum(raft: Raft): void {
  const active = new Map<MemberId, boolean>();
  for (const { id, progress } of raft.peers) {
    if (!progress.isLearner) active.set(id, progress.recentActive);
  }
  if (raft.tally(active) !== "VoteWon") {
    raft.line?.("warn", `${hex(raft.id)} stepped down to follower since quorum is not active`);
    raft.becomeFollower(raft.term, NO_MEMBER);
  }
  for (const { id, progress } of raft.peers) if (id !== raft.id) progress.recentActive = false;
}

function propose(raft: Raft, m: Message): boolean {
  if (!raft.progressOf(raft.id)) return false; // removed while it led
  if (raft.transferee !== NO_MEMBER) {
    raft.line?.(
      "debug",
      `${hex(raft.id)} [term ${raft.term}] transfer leadership to ${hex(raft.transferee)} is in ` +
        "progress; dropping proposal",
    );
    return false;
  }
  let entries = m.entries;
  for (let i = 0; i < entries.length; i++) {
    if (entries[i]!.type === "EntryNormal") continue;
    if (acceptsConfChange(raft, entries[i]!)) {
      raft.pendingConfIndex = raft.log.lastIndex() + i + 1;
    } else {
      // Something has to stand at the proposed place: an entry that does nothing.
      entries = entries.with(i, { term: 0, index: 0, type: "EntryNormal", data: new Uint8Array() });
    }
  }
  if (!raft.appendEntries(entries)) return false;
  broadcastAppend(raft);
  return true;
}

function acceptsConfChange(raft: Raft, entry: Entry): boolean {
  if (raft.settings.skipConfChangeValidation) return true;
  const change = decodeConfChange(entry);
  const reason = refusalOf(raft, change);
  if (reason === undefined) return true;
  raft.line?.(
    "info",
    `${hex(raft.id)} ignoring conf change transition:${change.transition}` +
      change.changes.map((one) => ` changes:{type:${one.type} node_id:${one.nodeId}}`).join("") +
      ` at config ${describeConfiguration(raft.membership.configuration)}: ${reason}`,
  );
  return false;
}

function refusalOf(raft: Raft, change: ConfChange): string | undefined {
  if (raft.pendingConfIndex > raft.log.applied) {
    return `possible unapplied conf change at index ${raft.pendingConfIndex} ` +
      `(applied to ${raft.log.applied})`;
  }
  const joint = raft.membership.configuration.outgoing.size > 0;
  const leaves = change.changes.length === 0;
  if (joint && !leaves) return "must transition out of joint config first";
  if (!joint && leaves) return "not in joint state; refusing empty conf change";
  try {
    // Once it is in the log it must succeed, or it stops every member that applies it.
    nextMembership(raft.membership, change, raft.memberDefaults());
    return undefined;
  } catch (error) {
    return (error as Error).message;
  }
}

/** Sends each follower what it lacks, or at least the commit index. */
export function broadcastAppend(raft: Raft): void {
  for (const { id, progress } of raft.peers) {
    if (id !== raft.id) maybeSendAppend(raft, id, progress, true);
  }
}

/** Sends one message of entries; false where there is nothing to send, or the follower must answer first. */
export function maybeSendAppend(
  raft: Raft,
  to: MemberId,
  progress: Progress,
  evenIfEmpty: boolean,
): boolean {
  if (progress.paused) return false;
  const { log } = raft;
  const previous = progress.next - 1;
  const previousTerm = log.term(previous);
  if (previousTerm === undefined) return sendSnapshot(raft, to, progress);
  // With all of the window in flight an empty message still goes out, in case everything was lost.
  const blocked = progress.state === "StateReplicate" && progress.inflights.full;
  const entries = blocked ? [] : log.entriesFrom(progress.next, raft.settings.maxMessageBytes);
  if (entries === undefined) return sendSnapshot(raft, to, progress);
  if (entries.length === 0 && !evenIfEmpty) return false;
  const message = createMessage("MsgApp", to);
  message.index = previous;
  message.logTerm = previousTerm;
  message.entries = entries;
  message.commit = log.committed;
  raft.send(message);
  let bytes = 0;
  for (let i = 0; i < entries.length; i++) bytes += entries[i]!.data.length;
  progress.sentEntries(entries.length, bytes);
  progress.sentCommit = log.committed;
  return true;
}

function sendSnapshot(raft: Raft, to: MemberId, progress: Progress): boolean {
  if (!progress.recentActive) {
    raft.line?.(
      "debug",
      `ignore sending snapshot to ${hex(to)} since it is not recently active`,
    );
    return false;
  }
  const snapshot = raft.log.snapshot();
  if (snapshot === undefined || snapshot.index === 0) {
    raft.line?.(
      "debug",
      `${hex(raft.id)} failed to send snapshot to ${hex(to)} because snapshot is temporarily ` +
        "unavailable",
    );
    return false;
  }
  raft.line?.(
    "debug",
    `${hex(raft.id)} [firstindex: ${raft.log.firstIndex()}, commit: ${raft.log.committed}] sent ` +
      `snapshot[index: ${snapshot.index}, term: ${snapshot.term}] to ${hex(to)} [${progress}]`,
  );
  progress.becomeSnapshot(snapshot.index);
  raft.line?.(
    "debug",
    `${hex(raft.id)} paused sending replication messages to ${hex(to)} [${progress}]`,
  );
  const message = createMessage("MsgSnap", to);
  message.snapshot = snapshot;
  raft.send(message);
  return true;
}

function broadcastHeartbeat(raft: Raft): void {
  const context = raft.reads.context();
  for (const { id, progress } of raft.peers) {
    if (id === raft.id) continue;
    const message = createMessage("MsgHeartbeat", id);
    // Beyond what is known to match, the follower's entries may be others than those committed.
    message.commit = Math.min(progress.match, raft.log.committed);
    message.context = context;
    raft.send(message);
    progress.sentCommit = message.commit;
  }
}

/** Commits what a majority has. An entry of an earlier term is committed only by one of this term behind it. */
export function maybeCommit(raft: Raft): boolean {
  const index = raft.majorityMatch();
  if (index <= raft.log.committed || raft.log.term(index) !== raft.term) return false;
  raft.log.commitTo(index);
  return true;
}

function appendRefused(raft: Raft, m: Message, progress: Progress): void {
  raft.line?.(
    "debug",
    `${hex(raft.id)} received MsgAppResp(rejected, hint: (index ${m.rejectHint}, term ` +
      `${m.logTerm})) from ${hex(m.from)} for index ${m.index}`,
  );
  // The follower says which term it has at the hint. Where ours is later, the logs cannot agree, so
  // those entries need not be tried one by one.
  const next = m.logTerm > 0
    ? raft.log.findConflictByTerm(m.rejectHint, m.logTerm).index
    : m.rejectHint;
  if (!progress.maybeDecrease(m.index, next)) return;
  raft.line?.("debug", `${hex(raft.id)} decreased progress of ${hex(m.from)} to [${progress}]`);
  if (progress.state === "StateReplicate") progress.becomeProbe();
  maybeSendAppend(raft, m.from, progress, true);
}

function appendAccepted(raft: Raft, m: Message, progress: Progress): void {
  const probed = progress.match === m.index && progress.state === "StateProbe";
  if (!progress.maybeUpdate(m.index) && !probed) return;
  if (progress.state === "StateProbe") progress.becomeReplicate();
  else if (progress.state === "StateReplicate") progress.inflights.freeTo(m.index);
  else if (progress.match + 1 >= raft.log.firstIndex()) {
    // Whichever snapshot it restored, the log reaches back to there.
    raft.line?.(
      "debug",
      `${hex(raft.id)} recovered from needing snapshot, resumed sending replication messages to ` +
        `${hex(m.from)} [${progress}]`,
    );
    progress.becomeProbe();
    progress.becomeReplicate();
  }
  const own = m.from === raft.id;
  if (maybeCommit(raft)) {
    releaseEarlyReads(raft);
    broadcastAppend(raft);
  } else if (!own && progress.canBumpCommit(raft.log.committed)) {
    maybeSendAppend(raft, m.from, progress, true);
  }
  if (own) return;
  while (maybeSendAppend(raft, m.from, progress, false));
  if (m.from === raft.transferee && progress.match === raft.log.lastIndex()) {
    raft.line?.(
      "info",
      `${hex(raft.id)} sent MsgTimeoutNow to ${hex(m.from)} after received MsgAppResp`,
    );
    raft.send(createMessage("MsgTimeoutNow", m.from));
  }
}

function heartbeatAnswered(raft: Raft, m: Message, progress: Progress): void {
  progress.recentActive = true;
  progress.flowPaused = false;
  if (progress.match < raft.log.lastIndex() || progress.state === "StateProbe") {
    maybeSendAppend(raft, m.from, progress, true);
  }
  if (raft.settings.leaseReads || m.context.length === 0) return;
  raft.reads.acknowledge(m.from, m.context);
  const { voters, outgoing } = raft.membership.configuration;
  for (const read of raft.reads.takeConfirmed(voters, outgoing)) {
    answerRead(raft, read.request, read.index);
  }
}

function snapshotReported(raft: Raft, m: Message, progress: Progress): void {
  if (progress.state !== "StateSnapshot") return;
  if (m.reject) progress.pendingSnapshot = 0; // else probing would start behind what never arrived
  progress.becomeProbe();
  raft.line?.(
    "debug",
    `${hex(raft.id)} snapshot ${m.reject ? "failed" : "succeeded"}, resumed sending replication ` +
      `messages to ${hex(m.from)} [${progress}]`,
  );
  // The follower's own response comes next, or else a heartbeat's.
  progress.flowPaused = true;
}

function transfer(raft: Raft, to: MemberId, progress: Progress): void {
  const own = hex(raft.id);
  if (progress.isLearner) {
    raft.line?.("debug", `${own} is learner. Ignored transferring leadership`);
    return;
  }
  const previous = raft.transferee;
  if (previous === to) {
    raft.line?.(
      "info",
      `${own} [term ${raft.term}] transfer leadership to ${hex(to)} is in progress, ignores ` +
        `request to same node ${hex(to)}`,
    );
    return;
  }
  if (previous !== NO_MEMBER) {
    raft.transferee = NO_MEMBER;
    raft.line?.(
      "info",
      `${own} [term ${raft.term}] abort previous transferring leadership to ${hex(previous)}`,
    );
  }
  if (to === raft.id) {
    raft.line?.("debug", `${own} is already leader. Ignored transferring leadership to self`);
    return;
  }
  raft.line?.("info", `${own} [term ${raft.term}] starts to transfer leadership to ${hex(to)}`);
  raft.electionElapsed = 0;
  raft.transferee = to;
  if (progress.match === raft.log.lastIndex()) {
    raft.send(createMessage("MsgTimeoutNow", to));
    raft.line?.(
      "info",
      `${own} sends MsgTimeoutNow to ${hex(to)} immediately as ${hex(to)} already has ` +
        "up-to-date log",
    );
  } else maybeSendAppend(raft, to, progress, true);
}

function releaseEarlyReads(raft: Raft): void {
  if (raft.earlyReads.length === 0) return;
  for (const request of raft.earlyReads.splice(0)) confirmRead(raft, request);
}

function confirmRead(raft: Raft, request: Message): void {
  if (isOnlyVoter(raft)) return answerRead(raft, request, raft.log.committed);
  if (raft.settings.leaseReads) return answerRead(raft, request, raft.log.committed);
  raft.reads.add(request, raft.log.committed);
  raft.reads.acknowledge(raft.id, raft.reads.context());
  broadcastHeartbeat(raft);
}

function answerRead(raft: Raft, request: Message, index: number): void {
  const context = request.entries[0]?.data ?? new Uint8Array();
  if (request.from === NO_MEMBER || request.from === raft.id) {
    raft.readStates.push({ index, context });
    return;
  }
  const response = createMessage("MsgReadIndexResp", request.from);
  response.index = index;
  response.entries = request.entries;
  raft.send(response);
}
