import { callSafely } from "../_internal/call_safely.ts";
import { immediate } from "../_internal/time.ts";
import { kindOf } from "./network/frames.ts";
import { RaftError } from "./errors.ts";
import type { MemberId } from "./types.ts";

/**
 * Takes what arrives.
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
  /** Says where a member is; `undefined` for one that has left. */
  setAddress(id: MemberId, address: string | undefined): void;
  /** Whether it is known where a member is. A transport that needs no addresses leaves this out. */
  hasAddress?(id: MemberId): boolean;
  /** Ends all connections. */
  close(): Promise<void>;
}

/**
 * Connects members of one process, for tests. It drops messages only for members that you isolate.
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
    const reach = (to: MemberId, frame: Uint8Array): TransportHandler | undefined => {
      const isCut = this.#isolated.has(id) || this.#isolated.has(to);
      const handler = isCut ? undefined : this.#handlers.get(to);
      if (handler !== undefined) callSafely(() => this.#observe?.(id, to, kindOf(frame)));
      return handler;
    };
    return {
      start: (handler) => {
        this.#handlers.set(id, own = handler);
        return Promise.resolve();
      },
      send: (to, frame) => {
        const handler = reach(to, frame);
        immediate(() => {
          if (handler !== undefined) handler.receive(id, frame);
          else this.#handlers.get(id)?.unreachable(to, [frame]);
        });
      },
      sendSnapshot: (to, frame, chunks) =>
        reach(to, frame)?.receiveSnapshot(id, frame, chunks) ??
          Promise.reject(new RaftError("closed", "it cannot be reached")),
      setAddress() {},
      close: () => {
        if (this.#handlers.get(id) === own) this.#handlers.delete(id);
        return Promise.resolve();
      },
    };
  }
}
