/**
 * Lets a prepared insert or update take any value, although a column's type may have changed.
 *
 * The server refuses a prepared statement once the types of its result have changed. So the write
 * gets a twin, which is the same text with `RETURNING *`, and each run first asks for the twin's
 * description. The twin never runs, so it needs no privileges. Describing it takes the write's own
 * locks, so the table cannot change in between. If the server refuses it, the write is skipped and
 * is sent again unprepared. In a transaction, a savepoint around the twin makes that possible. The
 * write stays outside the savepoint, and so uses no subtransaction ID.
 */
import * as ANSWER from "./_answer_types.ts";
import { writeCommand } from "./_commands.ts";
import { type Effects, effectsOf, tokenize } from "./effects.ts";
import type { Use } from "./_parameter_uses.ts";
import type { ServerFields } from "./errors.ts";
import type { MessageWriter } from "./writer.ts";

const SAVE = "SAVEPOINT groundwork_check";
const RELEASE = "RELEASE groundwork_check";
/** Repairs a transaction in which a twin was refused. */
export const UNDO_CHECK = `ROLLBACK TO groundwork_check; ${RELEASE}`;

/** Cancellations, lock timeouts, deadlocks and the transaction's state: the write would get them too. */
const COMMON_FAILURE = /^(?:57|55P03|40|25)/;

/** The text that checks a write's columns. */
export interface Twin {
  readonly text: string;
  /** The uses of the parameters, given that every column of the table is in the result. */
  readonly inferred: ReadonlyMap<number, Use>;
}

const twins = new WeakMap<Readonly<Effects>, Twin | null>();

function hasReturning(words: readonly string[]): boolean {
  let depth = 0;
  for (const word of words) {
    if (word === "(") depth++;
    else if (word === ")") depth--;
    else if (word === "returning" && depth === 0) return true;
  }
  return false;
}

function makeTwin(write: string): Twin | null {
  const ends: number[] = [];
  const [words = [], other] = tokenize(write, ends);
  if (other !== undefined || (words[0] !== "insert" && words[0] !== "update")) return null;

  // The line break ends a comment.
  const body = ends.length === 0 ? write : write.slice(0, ends[0]! - 1);
  const text = `${body}\n${hasReturning(words) ? "," : "RETURNING"} *`;
  return { text, inferred: effectsOf(text).inferred };
}

/** Returns the twin of an insert or an update, and `null` for other statements. */
export function twinOf(text: string, effects: Readonly<Effects>): Twin | null {
  let twin = twins.get(effects);
  if (twin === undefined) twins.set(effects, twin = makeTwin(text));
  return twin;
}

/** The messages about a twin that go ahead of one write, and the responses to them. */
export class ColumnCheck {
  readonly twin: Twin;
  readonly #isInTransaction: boolean;
  /** Whether the server has yet to pass it. After an error, it is the part that failed. */
  isPending = true;
  /** Whether its savepoint is in place. */
  isInSavepoint = false;

  constructor(twin: Twin, isInTransaction: boolean) {
    this.twin = twin;
    this.#isInTransaction = isInTransaction;
  }

  /** Writes what must come before the twin's Parse or Describe. */
  writeStart(writer: MessageWriter): void {
    if (this.#isInTransaction) writeCommand(writer, SAVE);
  }

  /** Writes what must come after it. */
  writeEnd(writer: MessageWriter): void {
    if (this.#isInTransaction) writeCommand(writer, RELEASE);
  }

  /** Takes a response while it is pending. */
  handle(type: number): void {
    if (!this.#isInTransaction) {
      this.isPending = type !== ANSWER.parseComplete && type !== ANSWER.rowDescription;
    } else if (type === ANSWER.commandComplete) {
      this.isInSavepoint = !this.isInSavepoint;
      this.isPending = this.isInSavepoint;
    }
  }

  /** Whether the write can be sent again after the check has failed with this error. */
  allowsRetry({ sqlState }: ServerFields): boolean {
    return this.isInSavepoint === this.#isInTransaction && !COMMON_FAILURE.test(sqlState);
  }
}
