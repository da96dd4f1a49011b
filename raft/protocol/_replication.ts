/**
 * The stream of entries from a leader to one follower (§3.5), pipelined as in §10.2.2.
 *
 * The leader assumes that what it sends arrives, and moves `nextIndex` on at once. When that turns
 * out to be wrong it rewinds. A window limits the requests that are unanswered: it has room for one
 * after a rewind, and opens fully with the first acknowledgement.
 */
import { assertRule } from "./assert_rule.ts";
import { Backlog } from "./backlog.ts";
import { nameOf, type RoleHost } from "./role.ts";
import { entriesBytes } from "../storage.ts";
import type { Entry, MemberId, Message } from "../types.ts";

/** Nothing is sent until the follower is heard from. */
const CLOSED = 0;
const ONE_REQUEST = 1;
/** Only the settings limit the requests. */
const OPEN = Infinity;

export class Replication {
  readonly #host: RoleHost;
  readonly #follower: MemberId;

  #matchIndex = 0;
  #nextIndex: number;
  /** The entry after which the stream began, when it was last rewound. */
  #startIndex: number;

  #window = ONE_REQUEST;
  readonly #unanswered = new Backlog();
  #sentCommitIndex = 0;
  /** Whether to send a request even without entries, for the sake of its consistency check. */
  #isCheckDue = true;
  #isSnapshotUnderWay = false;

  /** Begins with the guess that the follower has the whole log. */
  constructor(host: RoleHost, follower: MemberId) {
    this.#host = host;
    this.#follower = follower;
    this.#startIndex = host.log.lastIndex;
    this.#nextIndex = this.#startIndex + 1;
  }

  /** The last entry that the follower is known to have on disk. */
  get matchIndex(): number {
    return this.#matchIndex;
  }

  get nextIndex(): number {
    return this.#nextIndex;
  }

  /** How the stream is doing, in the words of `CoreStatus`. */
  get state(): string {
    if (this.#isSnapshotUnderWay) return "StateSnapshot";
    return this.#window === OPEN ? "StateReplicate" : "StateProbe";
  }

  /** Sends what the follower lacks, as far as the window allows. */
  send(): void {
    const { log, settings } = this.#host;
    if (this.#window === CLOSED) return;

    const lacksEntries = this.#nextIndex <= log.lastIndex;
    const lacksCommit = this.#sentCommitIndex < log.commitIndex;
    const isDue = this.#isCheckDue || this.#hasRoom && (lacksEntries || lacksCommit);
    if (!isDue) return;
    if (this.#nextIndex < log.firstIndex) return this.#sendSnapshot();

    if (!lacksEntries || !this.#hasRoom) return this.#sendEntries([]);
    while (this.#nextIndex <= log.lastIndex && this.#hasRoom) {
      this.#sendEntries(log.read(this.#nextIndex, log.lastIndex, settings.maxMessageBytes));
    }
  }

  get #hasRoom(): boolean {
    const { maxInflightMessages, maxInflightBytes } = this.#host.settings;
    return this.#unanswered.length < Math.min(this.#window, maxInflightMessages) &&
      this.#unanswered.isBelow(maxInflightBytes);
  }

  #sendEntries(entries: readonly Entry[]): void {
    const { log, mailbox } = this.#host;
    const previousTerm = log.termAt(this.#nextIndex - 1);
    assertRule(previousTerm !== undefined, "a request continues the leader's log");

    const request = this.#host.message("MsgApp", this.#follower);
    request.index = this.#nextIndex - 1;
    request.logTerm = previousTerm;
    request.entries = entries;
    request.commit = log.commitIndex;
    mailbox.send(request);

    this.#isCheckDue = false;
    this.#sentCommitIndex = log.commitIndex;
    this.#nextIndex += entries.length;
    if (entries.length > 0) this.#unanswered.add(this.#nextIndex - 1, entriesBytes(entries));
  }

  /** The entries that the follower needs are compacted (§5.1). */
  #sendSnapshot(): void {
    const snapshot = this.#host.log.snapshot();
    if (snapshot === undefined || snapshot.index === 0) return this.#retry(CLOSED);

    const request = this.#host.message("MsgSnap", this.#follower);
    request.snapshot = snapshot;
    this.#host.mailbox.send(request);
    this.#host.report(
      "info",
      `sends ${nameOf(this.#follower)} a snapshot, since entry ${this.#nextIndex} is compacted`,
    );

    this.#rewind(snapshot.index, CLOSED);
    this.#isSnapshotUnderWay = true;
  }

  /** The follower's log agrees with the leader's up to an index. */
  acknowledged(index: number): void {
    if (index < this.#matchIndex) return;
    this.#matchIndex = index;
    this.#nextIndex = Math.max(this.#nextIndex, index + 1);
    this.#unanswered.finishUpTo(index);

    // From an index in the compacted part, there is no way on but a snapshot.
    if (index + 1 < this.#host.log.firstIndex) return;
    this.#window = OPEN;
    this.#isSnapshotUnderWay = false;
  }

  /** The consistency check failed at `index`. The follower has `logTerm` at `rejectHint`. */
  refused({ index, rejectHint, logTerm }: Message): void {
    // One lost request makes the follower refuse all that were behind it. Only the first counts.
    const isOutdated = this.#window !== OPEN && index !== this.#startIndex;
    if (isOutdated || index <= this.#matchIndex || this.#isSnapshotUnderWay) return;

    const hint = Math.min(rejectHint, index - 1);
    const guess = logTerm === 0 ? hint : this.#host.log.lastPossibleMatch(hint, logTerm);
    this.#rewind(guess, ONE_REQUEST);
  }

  /** The follower is there. If it is behind, a request or its answer may have been lost. */
  answeredHeartbeat(): void {
    if (this.#isSnapshotUnderWay) return;

    if (this.#window !== OPEN) this.#retry(ONE_REQUEST);
    else if (this.#matchIndex < this.#host.log.lastIndex) this.#isCheckDue = true;
  }

  /** The transport has lost a message. */
  unreachable(): void {
    if (!this.#isSnapshotUnderWay) this.#retry(CLOSED);
  }

  /** The transport is done with the snapshot. The next check will show whether it was installed. */
  snapshotEnded(): void {
    this.#isSnapshotUnderWay = false;
  }

  #retry(window: number): void {
    this.#rewind(this.#startIndex, window);
  }

  /** Starts again after an entry, but never before what the follower has acknowledged. */
  #rewind(index: number, window: number): void {
    this.#startIndex = Math.max(index, this.#matchIndex);
    this.#nextIndex = this.#startIndex + 1;
    this.#window = window;
    this.#unanswered.finishUpTo(Infinity);
    this.#isCheckDue = true;
  }
}
