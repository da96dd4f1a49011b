import { sleep } from "../../../../_internal/time.ts";
import {
  CallError,
  type Channel,
  type Greeting,
  type Network,
} from "../../../multi_raft/internal.ts";
import type { Random } from "../../../../_internal/random.ts";
import type { Process } from "./process.ts";

const RESEND_MS = 200;

/** The store at an address. */
export interface Listener {
  readonly process: Process;
  /** `undefined` while it takes no connections. */
  greeting(): Greeting | undefined;
  adopt(channel: Channel): void;
}

/** One end of a connection. Packets arrive in order, or wait while the way is cut. */
class End implements Channel {
  readonly remote: Greeting;
  readonly process: Process;
  readonly queuedBytes = 0;
  other!: End;
  isClosed = false;
  readonly #cables: Cables;
  /** On their way to the other end; `undefined` is the end of the stream. */
  readonly #sent: (Uint8Array | undefined)[] = [];
  #packet: ((bytes: Uint8Array) => void) | undefined;
  #closed: (() => void) | undefined;

  constructor(cables: Cables, process: Process, remote: Greeting) {
    this.#cables = cables;
    this.process = process;
    this.remote = remote;
  }

  listen(packet: (bytes: Uint8Array) => void, closed: () => void): void {
    this.#packet = packet;
    this.#closed = closed;
    if (this.isClosed) this.process.defer(closed);
  }

  send(packet: Uint8Array): void {
    if (this.isClosed || this.process.hasEnded) return;
    this.#cables.count(this.other.process.address);
    if (!this.#cables.loses()) this.#put(packet.slice());
  }

  #put(packet: Uint8Array | undefined): void {
    this.#sent.push(packet);
    this.other.process.after(this.#cables.delayMs(), this.#arrive);
  }

  readonly #arrive = (): void => {
    const { other } = this;
    if (other.isClosed) return;
    if (this.#cables.isCut(this.process, other.process) || other.#packet === undefined) {
      return void other.process.after(RESEND_MS, this.#arrive);
    }
    const packet = this.#sent.shift();
    if (packet === undefined) other.close();
    else other.#packet(packet);
  };

  hold(): void {}

  close(): void {
    if (this.isClosed) return;
    this.isClosed = true;
    this.#cables.ends.delete(this);
    this.#put(undefined);
    this.process.defer(() => this.#closed?.());
  }
}

/** The simulated network. */
export class Cables {
  readonly listeners = new Map<string, Listener>();
  readonly ends = new Set<End>();
  /** The share of packets that vanish, which is harsher than TCP. */
  loss = 0;
  latencyMs = 2;
  packets = 0;
  /** The packets that were sent to each address. */
  readonly received = new Map<string, number>();
  /** Tells whether packets from one address to another are held up. */
  cut: (from: string, to: string) => boolean = () => false;
  readonly #random: Random;

  constructor(random: Random) {
    this.#random = random;
  }

  count(address: string): void {
    this.packets++;
    this.received.set(address, (this.received.get(address) ?? 0) + 1);
  }

  loses(): boolean {
    return this.loss > 0 && this.#random.chance(this.loss);
  }

  isCut(from: Process, to: Process): boolean {
    return this.cut(from.address, to.address);
  }

  delayMs(): number {
    return this.latencyMs * this.#random.between(0.2, this.#random.chance(0.02) ? 20 : 1.8);
  }

  /** Ends the connections of a process, as its system would. */
  reset(process: Process): void {
    for (const end of this.ends) if (end.process === process) end.close();
  }

  networkOf(process: Process): Network {
    return {
      dial: async (address, greeting, signal) => {
        let listener;
        do {
          await sleep(listener ? RESEND_MS : 4 * this.delayMs(), { clock: process, signal });
          listener = this.listeners.get(address);
          if (signal.aborted || listener === undefined || listener.process.hasEnded) {
            throw new CallError("unsent", `Cannot connect to ${address}`);
          }
        } while (
          this.isCut(process, listener.process) || this.isCut(listener.process, process) ||
          listener.greeting() === undefined
        );
        const near = new End(this, process, listener.greeting()!);
        const far = new End(this, listener.process, greeting);
        [near.other, far.other] = [far, near];
        this.ends.add(near).add(far);
        listener.process.defer(() => listener.adopt(far));
        return near;
      },
    };
  }
}
