/**
 * Calls and messages on one connection. All that comes up in a turn of the event loop leaves as one
 * packet of frames. Numbers are varints, and bytes follow their length.
 *
 * ```text
 * 0 ping   1 pong   2 call: id, method, bytes   3 result: id, bytes
 * 4 error: id, code, message   5 a message for a group (see _messages.ts)
 * ```
 */
import { ByteWriter } from "../../_internal/bytes/byte_writer.ts";
import type { Timer } from "../../_internal/time.ts";
import { RaftError } from "../../raft/internal.ts";
import { Reader, textBytes } from "./_reader.ts";
import { CallError, type Channel, type Greeting } from "./network.ts";
import type { Runtime } from "./runtime.ts";

const PING = 0;
const PONG = 1;
const CALL = 2;
const RESULT = 3;
const ERROR = 4;
const MESSAGE = 5;

/** Time is counted in checks, so that a process that was paused does not blame the other end. */
const CHECK_MS = 250;
const SUSPECT_CHECKS = 4;
const DEAD_CHECKS = 24;
const PACKET_BYTES = 2 ** 20;
/** Above this, messages are dropped and calls refused. Raft sends again what is lost. */
const CONGESTED_BYTES = 32 * 2 ** 20;
/** The other end has stopped reading its results. */
const MAX_QUEUED_BYTES = 128 * 2 ** 20;
const MAX_SERVED_CALLS = 20_000;

/** Answers a call. The `code` and `message` of what it throws reach the caller. */
export type CallHandler = (
  method: number,
  request: Uint8Array,
  from: Greeting,
) => Uint8Array | Promise<Uint8Array>;

/** Something that answers calls. */
export interface Callee {
  /** Whether it has been silent for a second while calls were waiting. */
  readonly isSuspect: boolean;
  /**
   * Makes a call. Rejects with a {@linkcode CallError}; with `isImpatient`, as soon as the other end
   * is suspect.
   */
  call(
    method: number,
    request: Uint8Array,
    timeoutMs: number,
    isImpatient?: boolean,
  ): Promise<Uint8Array>;
}

export interface LinkEvents {
  call?: CallHandler;
  /** Reads one message. */
  message?(reader: Reader): void;
  heard?(): void;
  closed(): void;
}

interface Waiting {
  resolve(result: Uint8Array): void;
  reject(error: CallError): void;
  lastCheck: number;
  isImpatient: boolean;
}

/** Turns whatever a handler threw into what its caller gets. */
export function asCallError(error: unknown): CallError {
  if (error instanceof CallError) return error;
  const { code, message } = error as { code?: unknown; message?: unknown };
  return new CallError(typeof code === "string" ? code : "internal", String(message ?? error));
}

export class Link implements Callee {
  readonly #runtime: Runtime;
  readonly #events: LinkEvents;
  readonly #dialling = new AbortController();
  readonly #waiting = new Map<number, Waiting>();
  #channel: Channel | undefined;
  #out = new ByteWriter();
  #isFlushDue = false;
  #timer: Timer | undefined;
  #checks = 0;
  #silentChecks = 0;
  #lastId = 0;
  #served = 0;
  #failure: CallError | undefined;

  constructor(
    source: Channel | ((signal: AbortSignal) => Promise<Channel>),
    runtime: Runtime,
    events: LinkEvents,
  ) {
    this.#runtime = runtime;
    this.#events = events;
    if (typeof source !== "function") this.#open(source);
    else {
      source(this.#dialling.signal)
        .then((channel) => this.#open(channel), (error) => this.close(asCallError(error)));
    }
  }

  #open(channel: Channel): void {
    if (this.#failure !== undefined) return channel.close();
    this.#channel = channel;
    channel.listen((packet) => this.#receive(packet), () => this.close());
    channel.hold(this.#timer !== undefined);
    this.#silentChecks = 0;
    this.flush();
  }

  get isOpen(): boolean {
    return this.#channel !== undefined && this.#failure === undefined;
  }

  get isSuspect(): boolean {
    return this.#silentChecks >= SUSPECT_CHECKS;
  }

  get #queuedBytes(): number {
    return this.#out.length + (this.#channel?.queuedBytes ?? 0);
  }

  #begin(kind: number): ByteWriter {
    if (this.#out.length >= PACKET_BYTES) this.flush();
    if (!this.#isFlushDue) {
      this.#isFlushDue = true;
      this.#runtime.defer(() => {
        this.#isFlushDue = false;
        this.flush();
      });
    }
    this.#out.byte(kind);
    return this.#out;
  }

  flush(): void {
    if (this.#out.length === 0 || !this.isOpen) return;
    this.#channel!.send(this.#out.view());
    if (this.#out.length > PACKET_BYTES) this.#out = new ByteWriter();
    else this.#out.clear();
    if (this.#queuedBytes > MAX_QUEUED_BYTES) this.close();
  }

  /** Returns where to write a message; `undefined` if it has to be dropped. */
  message(): ByteWriter | undefined {
    return this.#queuedBytes > CONGESTED_BYTES ? undefined : this.#begin(MESSAGE);
  }

  /** Shows that this end is alive. */
  pong(): void {
    if (this.isOpen) this.#begin(PONG);
  }

  call(
    method: number,
    request: Uint8Array,
    timeoutMs: number,
    isImpatient = false,
  ): Promise<Uint8Array> {
    if (this.#failure !== undefined) return Promise.reject(this.#failure);
    if (this.#queuedBytes > CONGESTED_BYTES) {
      return Promise.reject(new CallError("unsent", "The connection is congested"));
    }
    const id = ++this.#lastId;
    const out = this.#begin(CALL);
    out.varint(id);
    out.varint(method);
    out.prefixed(request);
    if (this.#timer === undefined) {
      this.#timer = this.#runtime.clock.every(CHECK_MS, () => this.#check());
      this.#channel?.hold(true);
    }
    const lastCheck = this.#checks + Math.ceil(timeoutMs / CHECK_MS);
    return new Promise((resolve, reject) =>
      this.#waiting.set(id, { resolve, reject, lastCheck, isImpatient })
    );
  }

  #check(): void {
    this.#checks++;
    if (this.#waiting.size === 0 && !this.isSuspect) {
      this.#timer!.cancel();
      this.#timer = undefined;
      this.#channel?.hold(false);
      return;
    }
    if (++this.#silentChecks >= DEAD_CHECKS) return this.close();
    if (this.#silentChecks > 1 && this.isOpen) this.#begin(PING);
    this.#giveUp();
  }

  #giveUp(): void {
    // Until the connection is open, calls wait in the buffer and can be taken back.
    const takesBack = !this.isOpen && this.isSuspect;
    if (takesBack) this.#out.clear();
    for (const [id, { lastCheck, isImpatient, reject }] of this.#waiting) {
      if (!takesBack && lastCheck >= this.#checks && !(isImpatient && this.isSuspect)) continue;
      this.#waiting.delete(id);
      reject(
        new CallError(takesBack ? "unsent" : "unanswered", "The store did not answer in time"),
      );
    }
  }

  /** Marks the other end as suspect until it is heard again. */
  suspect(): void {
    this.#silentChecks = Math.max(this.#silentChecks, SUSPECT_CHECKS);
    this.#giveUp();
  }

  #receive(packet: Uint8Array): void {
    if (this.#failure !== undefined) return;
    this.#silentChecks = 0;
    this.#events.heard?.();
    for (const reader = new Reader(packet); !reader.done;) {
      const kind = reader.varint();
      if (kind === MESSAGE && this.#events.message) this.#events.message(reader);
      else if (kind === CALL) this.#serve(reader.varint(), reader.varint(), reader.prefixed());
      else if (kind === RESULT) {
        const waiting = this.#take(reader.varint());
        const result = reader.prefixed();
        waiting?.resolve(result);
      } else if (kind === ERROR) {
        const waiting = this.#take(reader.varint());
        const error = new CallError(reader.text(), reader.text());
        waiting?.reject(error);
      } else if (kind === PING) this.pong();
      else if (kind !== PONG) throw new RaftError("protocol", `A frame has the kind ${kind}`);
    }
  }

  #take(id: number): Waiting | undefined {
    const waiting = this.#waiting.get(id);
    this.#waiting.delete(id);
    return waiting;
  }

  async #serve(id: number, method: number, request: Uint8Array): Promise<void> {
    // A request weighs as much as one small call for each 4 KiB.
    const weight = 1 + (request.length >> 12);
    this.#served += weight;
    try {
      if (this.#served > MAX_SERVED_CALLS || this.#events.call === undefined) {
        throw new CallError("unsent", "Too many calls are under way on this connection");
      }
      const result = await this.#events.call(method, request, this.#channel!.remote);
      if (!this.isOpen) return;
      const out = this.#begin(RESULT);
      out.varint(id);
      out.prefixed(result);
    } catch (error) {
      if (!this.isOpen) return;
      const { code, message } = asCallError(error);
      const out = this.#begin(ERROR);
      out.varint(id);
      out.prefixed(textBytes(code));
      out.prefixed(textBytes(message));
    } finally {
      this.#served -= weight;
    }
  }

  close(reason?: CallError): void {
    if (this.#failure !== undefined) return;
    this.#failure = reason ?? new CallError("unsent", "The store cannot be reached");
    this.#timer?.cancel();
    if (this.#channel === undefined) this.#dialling.abort();
    else this.#channel.close();
    if (this.#waiting.size > 0) {
      const error = this.#channel === undefined
        ? this.#failure
        : new CallError("unanswered", "The connection was lost before the answer came");
      for (const { reject } of this.#waiting.values()) reject(error);
      this.#waiting.clear();
    }
    this.#events.closed();
  }
}
