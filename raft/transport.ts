import { callSafely } from "../_internal/call_safely.ts";
import { checkOptions, checkValue, type CustomRule } from "../_internal/options.ts";
import { Random } from "../_internal/random.ts";
import { immediate } from "../_internal/time.ts";
import { kindOf } from "./network/frames.ts";
import { SlowLink } from "./network/slow_link.ts";
import { MEMBER_ID, POLICY } from "./_options.ts";
import { RaftError } from "./errors.ts";
import type { MemberId } from "./types.ts";

/**
 * Receives the frames and snapshots that arrive at a transport.
 *
 * @category Transports
 */
export interface TransportHandler {
  /** A frame of another member. */
  receive(from: MemberId, frame: Uint8Array): void;
  /** A snapshot of another member: its message and its data. Resolves when it is stored. */
  receiveSnapshot(
    from: MemberId,
    frame: Uint8Array,
    chunks: AsyncIterable<Uint8Array>,
  ): Promise<void>;
  /** Something that was sent to a member is probably lost; the frames in `unsent` certainly are. */
  unreachable(to: MemberId, unsent: readonly Uint8Array[]): void;
}

/**
 * Carries frames between members. Frames can get lost, but those of one sender arrive in order.
 *
 * @category Transports
 */
export interface Transport {
  /** Begins to listen; resolves when others can connect. */
  start(handler: TransportHandler): Promise<void>;
  /** Sends a frame, if the member can be reached. Never waits. */
  send(to: MemberId, frame: Uint8Array): void;
  /** Streams a snapshot apart from the frames, and settles as the member's `receiveSnapshot()` does. */
  sendSnapshot(to: MemberId, frame: Uint8Array, chunks: AsyncIterable<Uint8Array>): Promise<void>;
  /** Sets a member's address; `undefined` for one that has left. */
  setAddress(id: MemberId, address: string | undefined): void;
  /** Whether a member's address is known. A transport that needs no addresses leaves this out. */
  hasAddress?(id: MemberId): boolean;
  /** Ends all connections. */
  close(): Promise<void>;
}

/**
 * The delay and the loss of a {@linkcode MemoryNetwork}.
 *
 * @category Transports
 */
export interface NetworkFaults {
  /** The time that each frame takes, in milliseconds. @default {0} */
  delayMs?: number;
  /** The share of the frames that get lost, from 0 to 1. @default {0} */
  lossRate?: number;
}

const FAULT_RULES = {
  delayMs: "nonNegative",
  lossRate: {
    expected: "a number from 0 to 1",
    test: (value: unknown) => typeof value === "number" && value >= 0 && value <= 1,
  },
} as const;
const SIDES: CustomRule = {
  expected: "an array of arrays of member ids",
  test: (value) =>
    Array.isArray(value) &&
    value.every((side) => Array.isArray(side) && side.every((id) => MEMBER_ID.test(id))),
};

/**
 * Connects members of one process, for tests. It can isolate members, split into partitions, and
 * delay or lose messages. For crashes, and runs that replay from a seed, see `simulate()` of
 * `raft/simulation`.
 *
 * @example
 * ```ts
 * import { MemoryNetwork } from "@groundwork/std/raft";
 *
 * const network = new MemoryNetwork();
 * const transports = [1n, 2n, 3n].map((id) => network.transport(id));
 * ```
 *
 * @category Start here
 */
export class MemoryNetwork {
  readonly #handlers = new Map<MemberId, TransportHandler>();
  readonly #isolated = new Set<MemberId>();
  readonly #random = new Random(0);
  #sides: readonly ReadonlySet<MemberId>[] = [];
  #faults: NetworkFaults = {};
  readonly #observe: ((from: MemberId, to: MemberId, kind: string) => void) | undefined;

  /** Makes a network. `observe` sees each frame that is delivered: its kind is `MsgApp`, for example. */
  constructor(observe?: (from: MemberId, to: MemberId, kind: string) => void) {
    this.#observe = observe;
  }

  /**
   * Cuts a member off from all others, or connects it again.
   *
   * @example
   * ```ts
   * import { MemoryNetwork, RaftNode } from "@groundwork/std/raft";
   * import { assertEquals } from "@std/assert";
   *
   * const stateMachine = {
   *   apply: (entries: readonly { data: Uint8Array }[]) => entries.map(({ data }) => data.length),
   *   snapshot: () => new Uint8Array(),
   *   restore() {},
   * };
   * const network = new MemoryNetwork();
   * const members = new Map([[1n, ""]]);
   * const transport = network.transport(1n);
   * await using node = await RaftNode.start({ id: 1n, members, stateMachine, transport });
   *
   * network.isolate(1n); // a cluster of one needs nobody else
   * assertEquals((await node.propose(Uint8Array.of(7, 7))).result, 2);
   * ```
   */
  isolate(id: MemberId, isolated = true): void {
    if (isolated) this.#isolated.add(id);
    else this.#isolated.delete(id);
  }

  /**
   * Splits the network, in place of any earlier split. A member reaches only those of its own
   * side, and the members that are not listed form one more side.
   *
   * @example
   * ```ts
   * import { MemoryNetwork } from "@groundwork/std/raft";
   *
   * const network = new MemoryNetwork();
   * network.partition([[1n, 2n], [3n, 4n, 5n]]);
   * ```
   */
  partition(sides: readonly (readonly MemberId[])[]): void {
    checkValue("MemoryNetwork.partition()", "sides", sides, SIDES, POLICY);
    this.#sides = sides.map((side) => new Set(side));
  }

  /**
   * Delays or loses frames from now on. The transfer of a snapshot is not affected.
   *
   * @example
   * ```ts
   * import { MemoryNetwork } from "@groundwork/std/raft";
   *
   * const network = new MemoryNetwork();
   * network.setFaults({ delayMs: 10, lossRate: 0.1 });
   * ```
   */
  setFaults(faults: NetworkFaults): void {
    this.#faults = { ...checkOptions("MemoryNetwork.setFaults()", faults, FAULT_RULES, POLICY) };
  }

  /**
   * Ends all isolation, partitions, delay and loss.
   *
   * @example
   * ```ts
   * import { MemoryNetwork } from "@groundwork/std/raft";
   *
   * const network = new MemoryNetwork();
   * network.isolate(1n);
   * network.heal();
   * ```
   */
  heal(): void {
    this.#isolated.clear();
    this.#sides = [];
    this.#faults = {};
  }

  #isCut(from: MemberId, to: MemberId): boolean {
    return this.#isolated.has(from) || this.#isolated.has(to) ||
      this.#sides.some((side) => side.has(from) !== side.has(to));
  }

  /**
   * Makes the transport of a member.
   *
   * @example
   * ```ts
   * import { MemoryNetwork, RaftNode } from "@groundwork/std/raft";
   * import { assertEquals } from "@std/assert";
   *
   * const stateMachine = {
   *   apply: (entries: readonly { data: Uint8Array }[]) => entries.map(({ data }) => data.length),
   *   snapshot: () => new Uint8Array(),
   *   restore() {},
   * };
   * const network = new MemoryNetwork();
   * const members = new Map([[1n, ""]]);
   * const transport = network.transport(1n);
   * await using node = await RaftNode.start({ id: 1n, members, stateMachine, transport });
   *
   * assertEquals((await node.propose(Uint8Array.of(7, 7))).result, 2);
   * ```
   */
  transport(id: MemberId): Transport {
    let own: TransportHandler | undefined;
    const link = new SlowLink();
    const reach = (to: MemberId, frame: Uint8Array): TransportHandler | undefined => {
      const handler = this.#isCut(id, to) ? undefined : this.#handlers.get(to);
      if (handler !== undefined) callSafely(() => this.#observe?.(id, to, kindOf(frame)));
      return handler;
    };
    return {
      start: (handler) => {
        this.#handlers.set(id, own = handler);
        return Promise.resolve();
      },
      send: (to, frame) => {
        const { delayMs = 0, lossRate = 0 } = this.#faults;
        // Unlike a cut, a loss goes unnoticed.
        if (lossRate > 0 && this.#random.chance(lossRate)) return;

        const handler = reach(to, frame);
        const deliver = () => {
          if (handler !== undefined) handler.receive(id, frame);
          else this.#handlers.get(id)?.unreachable(to, [frame]);
        };
        if (delayMs > 0 || link.isBusy) link.add(delayMs, deliver);
        else immediate(deliver);
      },
      sendSnapshot: (to, frame, chunks) =>
        reach(to, frame)?.receiveSnapshot(id, frame, chunks) ??
          Promise.reject(new RaftError("closed", "it cannot be reached")),
      setAddress() {},
      close: () => {
        link.close();
        if (this.#handlers.get(id) === own) this.#handlers.delete(id);
        return Promise.resolve();
      },
    };
  }
}
