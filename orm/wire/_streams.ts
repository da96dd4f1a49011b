import { systemClock, type Timer } from "../../_internal/time.ts";
import { DatabaseError } from "../errors.ts";
import { malformed } from "./bytes.ts";
import {
  type Channel,
  describes,
  Operation,
  type ReadSettings,
  RowCollector,
  type Settle,
  Statement,
  unknownTypes,
  writeBind,
  writeClose,
  writeCopyFail,
  writeDescribe,
  writeEmpty,
  writeExecute,
  writeParse,
  writeQuery,
} from "./operations.ts";
import type { ServerFields } from "./errors.ts";
import * as ANSWER from "./_answer_types.ts";
import * as MESSAGE from "./_message_types.ts";

/** Has a statement parsed and described, and its types looked up. */
export class DescribeOperation extends Operation {
  readonly text: string;
  readonly #types: readonly number[] | undefined;
  readonly #settle: Settle<Statement>;
  #statement: Statement | undefined;
  #error: DatabaseError | undefined;

  constructor(
    text: string,
    types: readonly number[] | undefined,
    settle: Settle<Statement>,
  ) {
    super();
    this.text = text;
    this.#types = types;
    this.#settle = settle;
  }

  start(channel: Channel): boolean {
    this.#statement = new Statement("", this.text);
    writeParse(channel.writer, "", this.text, this.#types);
    writeDescribe(channel.writer, "S", "");
    writeEmpty(channel.writer, MESSAGE.sync);
    return true;
  }

  handle(channel: Channel, type: number, start: number, end: number): void {
    if (type === ANSWER.parseComplete) this.#statement!.parsed = true;
    else if (type !== ANSWER.closeComplete) {
      const last = describes(this.#statement!, channel, type, start, end);
      if (!last && type !== ANSWER.parameterDescription) {
        malformed("unexpected message in a description");
      }
    }
  }

  refused(_channel: Channel, fields: ServerFields): void {
    this.#error ??= this.errorOf(fields);
  }

  ready(channel: Channel): void {
    const statement = this.#statement!;
    if (this.#error !== undefined) {
      return this.#settle.reject(this.#error);
    }
    const unknown = unknownTypes(channel.types, statement);
    if (unknown.length === 0) return this.#settle.resolve(statement);
    channel.learnTypes(unknown).then(
      () => this.#settle.resolve(statement),
      (error) => this.#settle.reject(error),
    );
  }

  fail(error: unknown): void {
    this.#settle.reject(error);
  }

  whenSettled(call: () => void): void {
    this.#settle.before(call);
  }
}

/** Rows that a cursor gave, and whether there are no more. */
export interface CursorBatch {
  rows: unknown[];
  done: boolean;
}

/** The state that the operations of one cursor share. */
export class CursorState {
  readonly text: string;
  readonly statement: Statement;
  readonly settings: ReadSettings;
  readonly values: readonly unknown[];
  readonly batchRows: number;
  /** The portal's name: none where nothing else may run until it is closed. */
  portal = "";
  /** Whether it was opened within a transaction, where other statements may come in between. */
  shared = false;
  done = false;
  /** Why it ended before its rows did. */
  failure: unknown;

  constructor(
    text: string,
    statement: Statement,
    values: readonly unknown[],
    settings: ReadSettings,
    batchRows: number,
  ) {
    this.text = text;
    this.statement = statement;
    this.values = values;
    this.settings = settings;
    this.batchRows = batchRows;
  }
}

/** How long a reader may take for a batch while others wait, before the rest is read into memory. */
const READ_AHEAD_AFTER_MS = 100;

/**
 * Opens a cursor. Outside a transaction a Sync would close it: there the operation lasts, and holds
 * everything else back, until the cursor is closed.
 */
export class CursorOperation extends Operation {
  readonly text: string;
  readonly #state: CursorState;
  readonly #name: string;
  #settle: Settle<CursorBatch>;
  #collector = new RowCollector();
  #error: DatabaseError | undefined;
  #channel: Channel | undefined;
  #closed: (() => void) | undefined;
  #finished = false;
  #beforeEnd: (() => void) | undefined;
  /** Whether the caller waits for rows. */
  #asked = true;
  /** Batches that were read ahead of the caller, since others wait. */
  readonly #ahead: unknown[][] = [];

  constructor(state: CursorState, name: string, settle: Settle<CursorBatch>) {
    super();
    this.text = state.text;
    this.#state = state;
    this.#name = name;
    this.#settle = settle;
  }

  start(channel: Channel): boolean {
    // Only then is it known whether a transaction is open.
    if (channel.underWay > 0) return false;
    const { statement, settings, values, batchRows } = this.#state;
    const { writer } = channel;
    channel.noteEffects(statement.effects);
    this.#state.shared = channel.status === "T";
    this.#state.portal = this.#state.shared ? this.#name : "";
    writeParse(writer, "", this.text, settings.parameterTypes);
    const prefix = new TextEncoder().encode(`${this.#state.portal}\0${statement.name}\0`);
    const formats = statement.resultFormats(channel.types, settings);
    writeBind(channel, prefix, statement.parameters, values, formats, settings.format === "text");
    writeExecute(writer, this.#state.portal, batchRows);
    writeEmpty(writer, this.#state.shared ? MESSAGE.sync : MESSAGE.flush);
    if (!this.#state.shared) channel.block(this);
    this.#channel = channel;
    this.#collector.read = statement.rowReader(channel.types, settings);
    return true;
  }

  /** Asks for more rows, of a cursor that holds everything else back. */
  fetch(settle: Settle<CursorBatch>): void {
    // The signal may have come while the server had nothing to do.
    this.#error ??= this.aborted;
    if (this.#error !== undefined) return settle.reject(this.#error);
    const rows = this.#ahead.shift();
    if (rows !== undefined) {
      return settle.resolve({ rows, done: this.#finished && this.#ahead.length === 0 });
    }
    if (this.#finished) return settle.resolve({ rows: [], done: true });
    this.#settle = settle;
    this.#asked = true;
    if (!this.#fetching) this.#execute();
  }

  #fetching = true;

  #execute(): void {
    const channel = this.#channel!;
    this.#fetching = true;
    writeExecute(channel.writer, "", this.#state.batchRows);
    writeEmpty(channel.writer, MESSAGE.flush);
    channel.flush();
  }

  #timer: Timer | undefined;

  /**
   * Reads rows before they are requested, because a caller is waiting for the connection and may be
   * the cursor's own reader.
   */
  readAhead(): void {
    if (this.#timer !== undefined) return;
    this.#timer = systemClock.after(READ_AHEAD_AFTER_MS, () => {
      this.#timer = undefined;
      if (this.#channel!.waiting === 0) return;
      if (!this.#fetching && !this.#finished && !this.#state.done) this.#execute();
    });
  }

  /** Closes it for a reader who may never come back; if he does, he is told. */
  abandon(): void {
    if (this.#finished || this.#state.done) return;
    this.#state.failure = new DatabaseError("closed", "The cursor's session was given back");
    this.close();
  }

  /** Closes a cursor that holds everything else back. */
  close(): Promise<void> {
    if (this.#finished || this.#channel === undefined) return Promise.resolve();
    return new Promise((resolve) => {
      this.#closed = resolve;
      if (!this.#state.done) {
        this.#state.done = true;
        // A Sync alone would commit what it has written; executing a missing portal undoes that.
        if (this.aborted) writeExecute(this.#channel!.writer, "aborted cursor", 0);
        writeEmpty(this.#channel!.writer, MESSAGE.sync);
        this.#channel!.flush();
      }
    });
  }

  handle(channel: Channel, type: number, start: number, end: number): void {
    switch (type) {
      case ANSWER.dataRow:
        this.#collector.row(channel, start, end, this.#state.statement.fields!.length);
        return;
      case ANSWER.parseComplete:
      case ANSWER.bindComplete:
      case ANSWER.closeComplete:
        return;
      case ANSWER.portalSuspended:
        if (!this.#state.shared) this.#deliver(false);
        return;
      case ANSWER.commandComplete:
      case ANSWER.emptyQuery:
        this.#state.done = true;
        if (!this.#state.shared) {
          writeEmpty(channel.writer, MESSAGE.sync);
          channel.flush();
        }
        return;
    }
    malformed("unexpected message in a cursor");
  }

  #deliver(done: boolean): void {
    const { rows, failure } = this.#collector;
    this.#collector.rows = [];
    this.#fetching = false;
    if (!this.#asked) {
      if (failure !== undefined) this.#error ??= failure as DatabaseError;
      this.#ahead.push(rows);
    } else {
      this.#asked = false;
      if (failure === undefined) this.#settle.resolve({ rows, done });
      else this.#settle.reject(failure);
    }
    if (done || this.#channel!.waiting === 0) return;
    if (this.#ahead.length > 0) this.#execute();
    else this.readAhead();
  }

  refused(channel: Channel, fields: ServerFields): void {
    const first = this.#error === undefined;
    this.#error ??= this.errorOf(fields);
    if (first && !this.#state.shared && !this.#state.done) {
      this.#state.done = true;
      writeEmpty(channel.writer, MESSAGE.sync);
      channel.flush();
    }
  }

  ready(channel: Channel): void {
    this.#finished = true;
    this.#timer?.cancel();
    channel.unblock(this);
    if (this.#error === undefined) this.#deliver(this.#state.done);
    else {
      this.#state.done = true;
      this.#state.failure = this.#error;
      this.#settle.reject(this.#error);
    }
    this.#beforeEnd?.();
    this.#closed?.();
  }

  fail(error: unknown): void {
    this.#finished = true;
    this.#timer?.cancel();
    this.#state.done = true;
    this.#state.failure ??= error;
    this.#error ??= error as DatabaseError;
    this.#beforeEnd?.();
    this.#settle.reject(error);
    this.#closed?.();
  }

  whenSettled(call: () => void): void {
    this.#beforeEnd = call;
  }
}

/** Asks for more rows of a cursor within a transaction, or closes it. */
export class FetchOperation extends Operation {
  readonly text: string;
  readonly #state: CursorState;
  readonly #settle: Settle<CursorBatch>;
  readonly #close: boolean;
  #collector = new RowCollector();
  #error: DatabaseError | undefined;

  constructor(state: CursorState, close: boolean, settle: Settle<CursorBatch>) {
    super();
    this.text = state.text;
    this.#state = state;
    this.#close = close;
    this.#settle = settle;
  }

  start(channel: Channel): boolean {
    const { statement, settings, portal, batchRows } = this.#state;
    if (this.#close) writeClose(channel.writer, "P", portal);
    else writeExecute(channel.writer, portal, batchRows);
    writeEmpty(channel.writer, MESSAGE.sync);
    this.#collector.read = statement.rowReader(channel.types, settings);
    return true;
  }

  handle(channel: Channel, type: number, start: number, end: number): void {
    switch (type) {
      case ANSWER.dataRow:
        this.#collector.row(channel, start, end, this.#state.statement.fields!.length);
        return;
      case ANSWER.portalSuspended:
        return;
      case ANSWER.closeComplete:
      case ANSWER.commandComplete:
        this.#state.done = true;
        return;
    }
    malformed("unexpected message in a cursor");
  }

  refused(_channel: Channel, fields: ServerFields): void {
    this.#state.done = true;
    this.#error ??= this.errorOf(fields);
  }

  ready(): void {
    const error = this.#error ?? this.#collector.failure;
    if (error !== undefined) this.#settle.reject(error);
    else this.#settle.resolve({ rows: this.#collector.rows, done: this.#state.done });
  }

  fail(error: unknown): void {
    this.#state.done = true;
    this.#settle.reject(error);
  }

  whenSettled(call: () => void): void {
    this.#settle.before(call);
  }
}

/** Statements that COPY from or to here, by the simple protocol. */
abstract class CopyOperation extends Operation {
  readonly text: string;
  protected readonly settle: Settle<number>;
  protected error: DatabaseError | undefined;
  protected channel: Channel | undefined;
  #collector = new RowCollector();

  constructor(text: string, settle: Settle<number>) {
    super();
    this.text = text;
    this.script = text;
    this.settle = settle;
  }

  start(channel: Channel): boolean {
    writeQuery(channel.writer, this.script!);
    channel.block(this);
    this.channel = channel;
    return true;
  }

  /** Takes a message that both directions share; `false` if it is unexpected. */
  protected common(channel: Channel, type: number, start: number, end: number): boolean {
    if (type === ANSWER.commandComplete) {
      this.#collector.complete(channel, start, end);
      return true;
    }
    if (type === ANSWER.rowDescription || type === ANSWER.dataRow || type === ANSWER.emptyQuery) {
      this.error ??= new DatabaseError(
        "bad_query",
        "The statement is not a COPY in this direction",
        {
          query: this.text,
        },
      );
      return true;
    }
    return false;
  }

  refused(_channel: Channel, fields: ServerFields): void {
    this.error ??= this.errorOf(fields);
  }

  ready(channel: Channel): void {
    channel.unblock(this);
    this.ended(this.error);
    if (this.error === undefined) this.settle.resolve(this.#collector.rowCount);
    else this.settle.reject(this.error);
  }

  fail(error: unknown): void {
    this.error ??= error as DatabaseError;
    this.ended(error);
    this.settle.reject(error);
  }

  whenSettled(call: () => void): void {
    this.settle.before(call);
  }

  /** Called when nothing follows. */
  protected abstract ended(error: unknown): void;
}

/** The most that one CopyData message carries. */
const MAX_COPY_BYTES = 256 * 1024;
const encoder = new TextEncoder();

/** COPY … FROM STDIN. */
export class CopyInOperation extends CopyOperation {
  /** Where the program writes. */
  readonly writable: WritableStream<Uint8Array | string>;
  #begin: () => void = () => {};
  #begun: Promise<void>;
  #controller: WritableStreamDefaultController | undefined;
  #over = false;
  readonly #drained: () => Promise<void> | undefined;

  constructor(text: string, drained: () => Promise<void> | undefined, settle: Settle<number>) {
    super(text, settle);
    this.#drained = drained;
    this.#begun = new Promise((resolve) => this.#begin = resolve);
    const done = new Promise<void>((resolve) => settle.before(resolve));
    this.writable = new WritableStream({
      start: (controller) => {
        this.#controller = controller;
      },
      write: (chunk) => this.#write(chunk),
      close: async () => {
        await this.#begun;
        if (!this.#over) {
          this.#over = true;
          writeEmpty(this.channel!.writer, MESSAGE.copyDone);
          this.channel!.flush();
        }
        await done;
        if (this.error !== undefined) throw this.error;
      },
      abort: async (reason) => {
        await this.#begun;
        if (!this.#over) {
          this.#over = true;
          writeCopyFail(this.channel!.writer, String(reason ?? "aborted"));
          this.channel!.flush();
        }
        await done;
      },
    });
  }

  async #write(chunk: Uint8Array | string): Promise<void> {
    await this.#begun;
    const bytes = typeof chunk === "string" ? encoder.encode(chunk) : chunk;
    for (let at = 0; at < bytes.length; at += MAX_COPY_BYTES) {
      if (this.error !== undefined) throw this.error;
      const { writer } = this.channel!;
      const part = bytes.subarray(at, at + MAX_COPY_BYTES);
      const start = writer.begin(MESSAGE.copyData);
      writer.append(part);
      writer.end(start);
      const wait = this.#drained();
      if (wait !== undefined) await wait;
    }
  }

  handle(channel: Channel, type: number, start: number, end: number): void {
    if (type === ANSWER.copyIn) this.#begin();
    else if (type === ANSWER.copyOut) {
      this.error ??= new DatabaseError("bad_query", "The statement copies out: use copyOut()");
    } else if (type !== ANSWER.copyData && type !== ANSWER.copyDone) {
      if (!this.common(channel, type, start, end)) malformed("unexpected message in a COPY");
    }
  }

  override refused(channel: Channel, fields: ServerFields): void {
    super.refused(channel, fields);
    // The server skips what is still in flight, up to the end of the copy.
    this.#over = true;
    this.#controller?.error(this.error);
  }

  protected ended(error: unknown): void {
    this.#over = true;
    this.#begin();
    if (error !== undefined) this.#controller?.error(error);
  }
}

/** From this many bytes on a chunk is handed over. */
const COPY_CHUNK_BYTES = 64 * 1024;

/** COPY … TO STDOUT. */
export class CopyOutOperation extends CopyOperation {
  /** Where the program reads: chunks end anywhere. */
  readonly readable: ReadableStream<Uint8Array<ArrayBuffer>>;
  #controller: ReadableStreamDefaultController<Uint8Array<ArrayBuffer>> | undefined;
  #chunk = new Uint8Array(COPY_CHUNK_BYTES);
  #length = 0;
  #resume: (() => void) | undefined;
  #cancelled = false;

  constructor(text: string, cancel: (operation: Operation) => void, settle: Settle<number>) {
    super(text, settle);
    this.readable = new ReadableStream({
      start: (controller) => {
        this.#controller = controller;
      },
      pull: () => this.#go(),
      cancel: () => {
        this.#cancelled = true;
        this.#go();
        cancel(this);
      },
    }, { highWaterMark: 4 });
  }

  #go(): void {
    const resume = this.#resume;
    this.#resume = undefined;
    resume?.();
  }

  handle(channel: Channel, type: number, start: number, end: number): void {
    if (type === ANSWER.copyData) {
      if (!this.#cancelled) this.#take(channel, start, end);
    } else if (type === ANSWER.copyIn) {
      this.error ??= new DatabaseError("bad_query", "The statement copies in: use copyIn()");
      writeCopyFail(channel.writer);
      channel.flush();
    } else if (type !== ANSWER.copyOut && type !== ANSWER.copyDone) {
      if (!this.common(channel, type, start, end)) malformed("unexpected message in a COPY");
    }
  }

  #take(channel: Channel, start: number, end: number): void {
    const count = end - start;
    if (this.#length + count > this.#chunk.length) {
      this.#hand();
      if (count > this.#chunk.length) this.#chunk = new Uint8Array(count);
    }
    this.#chunk.set(channel.bytes.subarray(start, end), this.#length);
    this.#length += count;
    if (this.#length >= COPY_CHUNK_BYTES) this.#hand();
    const desired = this.#controller?.desiredSize ?? 1;
    if (desired <= 0 && this.#resume === undefined) {
      channel.pauseUntil(new Promise((resolve) => this.#resume = resolve));
    }
  }

  #hand(): void {
    if (this.#length === 0) return;
    this.#controller!.enqueue(this.#chunk.slice(0, this.#length));
    this.#length = 0;
    if (this.#chunk.length > COPY_CHUNK_BYTES) this.#chunk = new Uint8Array(COPY_CHUNK_BYTES);
  }

  /** Called when nothing more has come yet. */
  override paused(): void {
    if (!this.#cancelled) this.#hand();
  }

  protected ended(error: unknown): void {
    this.#go();
    if (this.#cancelled) return;
    if (error !== undefined) this.#controller!.error(error);
    else {
      this.#hand();
      this.#controller!.close();
    }
  }
}

/** How many bytes of messages wait for a slow reader before the socket is no longer read. */
const MAX_UNREAD_BYTES = 1024 * 1024;

/** A COPY in both directions: `START_REPLICATION`. */
export class CopyBothOperation extends CopyOperation {
  /** The server's messages, one in each chunk. */
  readonly readable: ReadableStream<Uint8Array<ArrayBuffer>>;
  readonly #onStart: () => void;
  #controller!: ReadableStreamDefaultController<Uint8Array<ArrayBuffer>>;
  #resume: (() => void) | undefined;
  #over = false;

  constructor(text: string, onStart: () => void, settle: Settle<number>) {
    super(text, settle);
    this.#onStart = onStart;
    this.readable = new ReadableStream({
      start: (controller) => void (this.#controller = controller),
      pull: () => this.#resume?.(),
    }, { highWaterMark: MAX_UNREAD_BYTES, size: (chunk) => chunk.length });
  }

  /** Sends one message. */
  send(message: Uint8Array): void {
    if (this.#over) return;
    const { writer } = this.channel!;
    const start = writer.begin(MESSAGE.copyData);
    writer.append(message);
    writer.end(start);
    this.channel!.flush();
  }

  /** Ends the copy; what the server still sends is dropped. */
  finish(): void {
    if (this.#over) return;
    this.ended(undefined);
    writeEmpty(this.channel!.writer, MESSAGE.copyDone);
    this.channel!.flush();
  }

  handle(channel: Channel, type: number, start: number, end: number): void {
    if (type === ANSWER.copyBoth) this.#onStart();
    else if (type === ANSWER.copyDone) this.finish();
    else if (type !== ANSWER.copyData) {
      if (!this.common(channel, type, start, end)) malformed("unexpected message in a COPY");
    } else if (!this.#over) {
      this.#controller.enqueue(new Uint8Array(channel.bytes.subarray(start, end)));
      if (this.#controller.desiredSize! > 0) return;
      channel.pauseUntil(new Promise((resolve) => this.#resume = resolve));
    }
  }

  protected ended(error: unknown): void {
    this.#resume?.();
    if (this.#over) return;
    this.#over = true;
    if (error === undefined) this.#controller.close();
    else this.#controller.error(error);
  }
}
