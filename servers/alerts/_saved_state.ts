/**
 * `notifications.json`: all that a notifier needs to go on after a restart, as a {@linkcode SavedState}.
 * It is written before a message is sent and again after, so a crash can repeat only the one that was under way.
 */
import { createHash } from "node:crypto";
import type { Clock, Timer } from "../../_internal/time.ts";
import type { LabelList, StateFile } from "../series/internal.ts";
import type { Message, Notice, Repetition } from "./notice.ts";

export interface SavedGroup {
  readonly id: string;
  readonly labels: LabelList;
  readonly alerts: readonly Notice[];
  readonly told: readonly [integration: string, firing: string[], timeMs: number][];
  readonly flushAtMs: number;
}

export interface SavedQueue {
  /** The hash of the receiver's id, which may be a secret URL. */
  readonly key: string;
  readonly waiting: readonly Message[];
  readonly repetitions: readonly [alert: string, Repetition][];
}

export interface SavedState {
  readonly alerts: readonly Notice[];
  readonly groups: readonly SavedGroup[];
  readonly queues: readonly SavedQueue[];
}

/** A state with more alerts and messages is written at most once in {@linkcode DELAY_MS}. */
const MAX_EAGER_SIZE = 500;
const DELAY_MS = 1_000;

export function queueKey(id: string): string {
  return createHash("sha256").update(id).digest("hex");
}

function isNotice({ labels, annotations, startMs, endMs }: Notice): boolean {
  return [labels, annotations].every(Array.isArray) && [startMs, endMs].every(Number.isFinite);
}

/** @throws If a part is missing. */
export function isSavedState({ alerts, groups, queues }: SavedState): boolean {
  return alerts.every(isNotice) &&
    groups.every((group) => group.alerts.every(isNotice) && group.told.every(Array.isArray)) &&
    queues.every(({ waiting, repetitions }) =>
      waiting.every(({ notices }) => notices.every(isNotice)) && repetitions.every(Array.isArray)
    );
}

function sizeOf({ alerts, groups, queues }: SavedState): number {
  const queued = queues.map(({ waiting, repetitions }) =>
    waiting.reduce((sum, { notices }) => sum + notices.length, repetitions.length)
  );
  return queued.reduce((sum, size) => sum + size, alerts.length + groups.length);
}

/** Writes a state when it changes. Alerts go out all the same if that fails. */
export class StateWriter {
  #size: number;
  #timer: Timer | undefined;
  #hasFailed = false;
  #isClosed = false;

  constructor(
    readonly file: StateFile<SavedState>,
    readonly clock: Clock,
    readonly capture: () => SavedState,
    readonly warn: (error: unknown) => void,
    before: SavedState | undefined,
  ) {
    this.#size = before ? sizeOf(before) : 0;
  }

  /** Notes a change that decides whether a notification is sent. */
  save(): void {
    if (this.#size > MAX_EAGER_SIZE) this.saveSoon();
    else this.#write();
  }

  saveSoon(): void {
    this.#timer ??= this.clock.after(DELAY_MS, () => this.#write()).unref();
  }

  /** Writes no more, since the folder may soon be another server's. */
  close(writesLast: boolean): void {
    this.#isClosed ||= !writesLast;
    this.#write();
    this.#isClosed = true;
  }

  #write(): void {
    this.#timer?.cancel();
    this.#timer = undefined;
    if (this.#isClosed) return;
    const state = this.capture();
    const size = sizeOf(state);
    // A server without alerts has no such file.
    if (size === 0 && this.#size === 0) return;
    try {
      this.file.write(state);
      this.#size = size;
      this.#hasFailed = false;
    } catch (error) {
      if (!this.#hasFailed) this.warn(error);
      this.#hasFailed = true;
    }
  }
}
