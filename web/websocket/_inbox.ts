/** Received messages, on their way to a listener or a reader. */
import { bindContext } from "../../_internal/async_context.ts";
import { outsideTrace } from "../../_internal/trace/active_trace.ts";
import type { RunningHandlers } from "../request/running_handlers.ts";
import type { WebSocketMessage } from "./types.ts";

/** Beyond either, the connection is not read until the application takes a message. */
const MAX_MESSAGES = 256;
const MAX_LENGTH = 65_536;

/** Heartbeats after which an application that has never read is taken to be one that only sends. */
const MAX_UNREAD_BEATS = 2;

type Listener = (message: WebSocketMessage) => unknown;

export class Inbox {
  readonly #onError: (error: unknown) => void;
  readonly #handlers: RunningHandlers | undefined;
  readonly #messages: WebSocketMessage[] = [];
  readonly #readers: ((message: WebSocketMessage | null) => void)[] = [];
  #length = 0;
  #listener: Listener | undefined;
  /** The listener's promise for the message before has not settled. */
  #isBusy = false;
  #room: PromiseWithResolvers<void> | undefined;
  #hasEnded = false;
  #wasEverRead = false;
  #unreadBeats = 0;
  #isDiscarding = false;

  /** `onError` gets what a listener throws, and `handlers` counts a listener while it is busy. */
  constructor(onError: (error: unknown) => void, handlers?: RunningHandlers) {
    this.#handlers = handlers;
    this.#onError = onError;
  }

  get isFull(): boolean {
    return this.#room !== undefined;
  }

  get hasEnded(): boolean {
    return this.#hasEnded;
  }

  /** Whether the application reads, but has not kept up. More may then wait in the connection. */
  get hasBacklog(): boolean {
    return this.#wasEverRead && this.#messages.length > 0;
  }

  /** Returns a promise where the next message has to wait for it. */
  put(message: WebSocketMessage): Promise<void> | undefined {
    if (this.#hasEnded || this.#isDiscarding) return undefined;
    if (this.#readers.length > 0) return void this.#readers.shift()!(message);
    if (this.#listener !== undefined && !this.#isBusy) return void this.#call(message);
    this.#messages.push(message);
    this.#length += message.length;
    this.#discardIfIgnored();
    return this.#hasRoom() ? undefined : (this.#room = Promise.withResolvers()).promise;
  }

  /** Counts a heartbeat. */
  beat(): void {
    if (!this.#wasEverRead && this.#messages.length > 0) this.#unreadBeats++;
    this.#discardIfIgnored();
  }

  /** Pausing for an application that only sends would leave pings and the close unanswered for good. */
  #discardIfIgnored(): void {
    if (this.#wasEverRead || this.#unreadBeats < MAX_UNREAD_BEATS || this.#hasRoom()) return;
    this.#isDiscarding = true;
    this.#messages.length = this.#length = 0;
    this.#resume();
  }

  #startReading(): void {
    this.#wasEverRead = true;
    if (!this.#isDiscarding) return;
    this.#isDiscarding = false;
    this.#onError(new Error("Cannot read a WebSocket whose unread messages have been discarded"));
  }

  listen(listener: Listener): void {
    this.#startReading();
    this.#listener = outsideTrace(() => bindContext(listener));
    this.#callWithQueued();
  }

  take(): Promise<WebSocketMessage | null> {
    this.#startReading();
    if (this.#messages.length > 0) return Promise.resolve(this.#shift());
    return new Promise((resolve) => this.#hasEnded ? resolve(null) : this.#readers.push(resolve));
  }

  /** No more messages come; those that are there can be taken. */
  end(): void {
    this.#hasEnded = true;
    for (const resolve of this.#readers.splice(0)) resolve(null);
    this.#resume();
  }

  #hasRoom(): boolean {
    return this.#messages.length < MAX_MESSAGES && this.#length < MAX_LENGTH;
  }

  #resume(): void {
    this.#room?.resolve();
    this.#room = undefined;
  }

  #shift(): WebSocketMessage {
    const message = this.#messages.shift()!;
    this.#length -= message.length;
    this.#handlers?.noteProgress();
    if (this.#hasRoom()) this.#resume();
    return message;
  }

  #callWithQueued(): void {
    while (!this.#isBusy && this.#messages.length > 0) this.#call(this.#shift());
  }

  #call(message: WebSocketMessage): void {
    try {
      const result = this.#listener!(message);
      if (!(result instanceof Promise)) return;
      this.#isBusy = true;
      result.then(() => {
        this.#isBusy = false;
        this.#callWithQueued();
      }, this.#onError);
      // Second, so that the next message is counted before this one is done.
      this.#handlers?.add(result);
    } catch (error) {
      // A listener that failed gets no further messages.
      this.#isBusy = true;
      this.#onError(error);
    }
  }
}
