import { Membership } from "./membership.ts";
import { nameOf, type Role, type RoleHost } from "./role.ts";
import { type MemberId, type Message, NO_MEMBER, type Snapshot } from "../types.ts";

/** A follower copies the leader's log, and stands for election when the leader falls silent. */
export class Follower implements Role {
  readonly state = "StateFollower";
  readonly #host: RoleHost;
  #leader = NO_MEMBER;
  #silentTicks = 0;

  constructor(host: RoleHost) {
    this.#host = host;
  }

  get leader(): MemberId {
    return this.#leader;
  }

  get hasLiveLeader(): boolean {
    return this.#leader !== NO_MEMBER && this.#silentTicks < this.#host.settings.electionTicks;
  }

  forgetLeader(): void {
    this.#leader = NO_MEMBER;
  }

  tick(): void {
    if (++this.#silentTicks >= this.#host.electionTimeout) this.#host.campaign();
  }

  receive(message: Message): void {
    switch (message.type) {
      case "MsgApp":
        this.#heardFrom(message.from);
        return this.#appendEntries(message);
      case "MsgHeartbeat":
        this.#heardFrom(message.from);
        return this.#answerHeartbeat(message);
      case "MsgSnap":
        this.#heardFrom(message.from);
        return this.#installSnapshot(message.snapshot);
      case "MsgReadIndexResp":
        return this.#answerRead(message);
      case "MsgTimeoutNow":
        return this.#host.campaign("handover");
    }
  }

  #heardFrom(leader: MemberId): void {
    this.#silentTicks = 0;
    if (leader === this.#leader) return;

    this.#leader = leader;
    this.#host.report("info", `follows ${nameOf(leader)}`);
  }

  /** AppendEntries (figure 3.1). `index` and `logTerm` name the entry before the new ones. */
  #appendEntries(request: Message): void {
    const { log } = this.#host;

    // Every leader has the committed entries (§3.6), so the logs are known to agree further on.
    if (request.index < log.commitIndex) return this.#acknowledge(log.commitIndex);

    // The consistency check. By induction, logs that share an entry share all before it (§3.5).
    if (log.termAt(request.index) !== request.logTerm) return this.#refuse(request);

    // Entries beyond the request have not been compared, so they cannot be committed yet.
    const matchIndex = request.index + request.entries.length;
    log.merge(request.entries);
    log.commit(Math.min(request.commit, matchIndex));
    this.#acknowledge(matchIndex);
  }

  #acknowledge(matchIndex: number): void {
    const response = this.#host.message("MsgAppResp", this.#leader);
    response.index = matchIndex;
    this.#host.mailbox.promise(response);
  }

  /** The hint lets the leader skip whole terms, instead of going back entry by entry (§3.5). */
  #refuse(request: Message): void {
    const { log, mailbox } = this.#host;
    const hint = Math.max(0, log.lastPossibleMatch(request.index, request.logTerm));

    const response = this.#host.message("MsgAppResp", this.#leader);
    response.reject = true;
    response.index = request.index;
    response.rejectHint = hint;
    response.logTerm = log.termAt(hint) ?? 0;
    mailbox.promise(response);
  }

  /** A heartbeat needs no consistency check: it commits only what this member has acknowledged. */
  #answerHeartbeat({ commit, context }: Message): void {
    this.#host.log.commit(commit);

    const response = this.#host.message("MsgHeartbeatResp", this.#leader);
    response.context = context;
    this.#host.mailbox.send(response);
  }

  /** InstallSnapshot (§5.1). The answer is the same as to entries: up to where the logs agree. */
  #installSnapshot(snapshot: Snapshot | undefined): void {
    if (snapshot === undefined) return;
    const { id, log } = this.#host;
    const { index, term, confState } = snapshot;

    if (index <= log.commitIndex || log.termAt(index) === term) {
      // The log leads to the same state, and the entries after it may have been acknowledged.
      log.commit(index);
    } else if (Membership.from(confState).has(id)) {
      this.#host.report("info", `replaces its log by a snapshot up to entry ${index}`);
      log.install(snapshot);
    } else {
      this.#host.report("warn", `ignores a snapshot up to entry ${index}, which does not list it`);
    }

    this.#acknowledge(log.commitIndex);
  }

  /** The leader has confirmed a read that this member passed on to it (§6.4). */
  #answerRead({ index, entries: [request] }: Message): void {
    if (request !== undefined) this.#host.mailbox.answerRead({ index, context: request.data });
  }
}
