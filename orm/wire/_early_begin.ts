/**
 * A `BEGIN` that shares the round trip of its transaction's first statement. No Sync stands between
 * the two, so the server skips the statement if it refuses the `BEGIN`. Nothing else is sent until
 * the transaction is known to be open.
 */
import { writeCommand } from "./_commands.ts";
import * as MESSAGE from "./_message_types.ts";
import { type Channel, Operation, QueryOperation, type Settle, writeEmpty } from "./operations.ts";
import type { ServerFields } from "./errors.ts";
import type { MessageWriter } from "./writer.ts";

/** Our connections' `script()` methods. Any other is a program's, and must get each `BEGIN`. */
export const OWN_SCRIPTS: WeakSet<object> = new WeakSet();

/** Begins a transaction whose function is already running. */
export class EarlyBegin extends Operation {
  readonly text: string;
  /** Whether a statement has followed it. It then ends with its command tag. */
  isJoined = false;
  #hasSync = false;
  readonly #settle: Settle<void>;

  constructor(text: string, settle: Settle<void>) {
    super();
    this.text = text;
    this.#settle = settle;
  }

  start({ writer }: Channel): boolean {
    writeCommand(writer, this.text);
    return true;
  }

  /** Whether an operation has to wait for its result. A script has no Sync to end a refusal. */
  holdsBack(operation: Operation): boolean {
    return this.sent && (this.isJoined || this.#hasSync || !(operation instanceof QueryOperation));
  }

  /** Writes a Sync if no statement has brought one. */
  endWrite(writer: MessageWriter): void {
    if (!this.sent || this.isJoined || this.#hasSync) return;
    this.#hasSync = true;
    writeEmpty(writer, MESSAGE.sync);
  }

  handle(): void {}

  /** Ends the connection, on which the function's statements would run outside a transaction. */
  refused(_channel: Channel, fields: ServerFields): void {
    const error = this.errorOf(fields);
    this.fail(error);
    throw error;
  }

  ready(): void {
    this.#settle.resolve();
  }

  fail(error: unknown): void {
    this.#settle.reject(error);
  }

  whenSettled(call: () => void): void {
    this.#settle.before(call);
  }
}
