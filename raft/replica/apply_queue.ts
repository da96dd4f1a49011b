import { assertRule } from "../protocol/assert_rule.ts";
import { Backlog } from "../protocol/backlog.ts";
import type { Settings } from "../protocol/core_options.ts";
import type { MemberLog } from "../protocol/member_log.ts";
import { entriesBytes } from "../storage.ts";
import type { Entry } from "../types.ts";

/**
 * Hands committed entries to the state machine: each once, in order, and not too many at a time.
 */
export class ApplyQueue {
  readonly #log: MemberLog;
  readonly #settings: Settings;
  readonly #applying = new Backlog();
  #appliedIndex: number;
  #handedOutIndex: number;

  constructor(log: MemberLog, settings: Settings) {
    assertRule(settings.applied <= log.commitIndex, "only committed entries are applied");
    this.#log = log;
    this.#settings = settings;
    this.#appliedIndex = this.#handedOutIndex = Math.max(settings.applied, log.firstIndex - 1);
  }

  get appliedIndex(): number {
    return this.#appliedIndex;
  }

  /**
   * The state machine must not get ahead of the disk, or a restart would find it beyond the log.
   * A caller without asynchronous writes sees to that itself, by writing before it applies.
   */
  get #lastApplicableIndex(): number {
    const { commitIndex, storedIndex } = this.#log;
    return this.#settings.asyncStorageWrites ? Math.min(commitIndex, storedIndex) : commitIndex;
  }

  get hasEntries(): boolean {
    return this.#handedOutIndex < this.#lastApplicableIndex &&
      !this.#log.isInstallingSnapshot &&
      this.#applying.isBelow(this.#settings.maxApplyingBytes);
  }

  /** Returns the next entries to apply, if there are any. */
  take(): readonly Entry[] {
    if (!this.hasEntries) return [];

    const roomBytes = this.#settings.maxApplyingBytes - this.#applying.sizeBytes;
    const entries = this.#log.read(this.#handedOutIndex + 1, this.#lastApplicableIndex, roomBytes);
    this.#handedOutIndex += entries.length;
    this.#applying.add(this.#handedOutIndex, entriesBytes(entries));
    return entries;
  }

  /** Notes that the state machine has reached an index, through entries or through a snapshot. */
  finishUpTo(index: number): void {
    assertRule(index <= this.#log.commitIndex, "only committed entries are applied");
    this.#appliedIndex = Math.max(this.#appliedIndex, index);
    this.#handedOutIndex = Math.max(this.#handedOutIndex, index);
    this.#applying.finishUpTo(index);
  }

  /** Whether a change of membership is committed, but not in force here yet. */
  holdsMembershipChange(): boolean {
    const log = this.#log;
    if (log.isInstallingSnapshot) return true;

    const first = Math.max(this.#appliedIndex + 1, log.firstIndex);
    return log.changesBetween(first, log.commitIndex).length > 0;
  }
}
