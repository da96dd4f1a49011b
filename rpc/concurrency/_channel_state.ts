import { Deque } from "@std/data-structures";
import { WaitList } from "../../_internal/sync/wait_list.ts";
import { ConcurrencyError } from "./concurrency_error.ts";

/** In place of a value: none is there yet. */
export const EMPTY: unique symbol = Symbol("empty");
/** In place of a value: none will come. */
export const ENDED: unique symbol = Symbol("ended");

export function closedError(verb: string): ConcurrencyError {
  return new ConcurrencyError("closed", `Cannot ${verb}: the channel is closed`);
}

/** The state of each channel, for `select()`. */
export const states: WeakMap<object, ChannelState<unknown>> = new WeakMap();

/** The buffer and the waiters of a channel. Receivers wait only while it is empty, senders while it is full. */
export class ChannelState<Value> {
  readonly capacity: number;
  readonly buffer: Deque<Value> = new Deque();
  readonly senders: WaitList<void, Value> = new WaitList();
  /** Each with whether the end of the channel is a result for it, or an error. */
  readonly receivers: WaitList<Value | typeof ENDED, boolean> = new WaitList();
  isClosed = false;
  /** The error with which it was closed, if any. */
  failure: unknown;

  constructor(capacity: number) {
    this.capacity = capacity;
  }

  get canOffer(): boolean {
    return this.isClosed || this.receivers.first !== undefined ||
      this.buffer.length < this.capacity;
  }

  get canTake(): boolean {
    return this.isClosed || this.senders.first !== undefined || this.buffer.length > 0;
  }

  offer(value: Value): boolean {
    if (this.isClosed) throw closedError("send");
    const receiver = this.receivers.shift();
    if (receiver !== undefined) receiver.resolve(value);
    else if (this.buffer.length < this.capacity) this.buffer.pushBack(value);
    else return false;
    return true;
  }

  take(): Value | typeof EMPTY | typeof ENDED {
    const sender = this.senders.shift();
    if (sender !== undefined) {
      sender.resolve();
      if (this.capacity === 0) return sender.data;
      this.buffer.pushBack(sender.data);
    }
    if (this.buffer.length > 0) return this.buffer.popFront()!;
    if (this.failure !== undefined) throw this.failure;
    return this.isClosed ? ENDED : EMPTY;
  }

  close(failure: unknown): void {
    if (this.isClosed) return;
    this.isClosed = true;
    this.failure = failure;
    for (let receiver; (receiver = this.receivers.shift());) {
      if (failure !== undefined) receiver.reject(failure);
      else if (receiver.data) receiver.resolve(ENDED);
      else receiver.reject(closedError("receive"));
    }
    for (let sender; (sender = this.senders.shift());) sender.reject(closedError("send"));
  }
}

export function resultOf<Value>(taken: Value | typeof ENDED): IteratorResult<Value, undefined> {
  return taken === ENDED ? { done: true, value: undefined } : { done: false, value: taken };
}
