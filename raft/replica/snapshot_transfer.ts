/** Snapshots on their way from a leader to a member that is too far behind for the log. */
import { messageOf } from "../../_internal/message_of.ts";
import { sleep } from "../../_internal/time.ts";
import { RaftError } from "../errors.ts";
import { decodeFrame, encodeMessage, rosterOf } from "../network/frames.ts";
import { NEWER_FORMAT } from "../storage/damage.ts";
import type { DurableStateMachine, StateExport, StateMachine } from "../state_machine.ts";
import type { Transport } from "../transport.ts";
import type { MemberId, Message } from "../types.ts";
import type { Identity } from "./identity.ts";
import type { Replica } from "./replica.ts";
import { chunksOf, exportState, importState, paced } from "./snapshot_stream.ts";

/** The pause before a snapshot that failed is sent again. */
const SNAPSHOT_RETRY_MS = 500;

/** The parts of a member that its transfers need. */
export interface SnapshotHost<Result> {
  readonly stateMachine: StateMachine<Result> | DurableStateMachine<Result>;
  readonly transport: Transport;
  /** Aborts when the member stops. */
  readonly signal: AbortSignal;
  replica(): Replica<Result>;
  identity(): Identity;
  assertOpen(): void;
  warn(message: string): void;
  /** Stops the member. */
  fail(error: Error): void;
}

/** Sends any number of snapshots, and receives one at a time. */
export class SnapshotTransfer<Result> {
  readonly #host: SnapshotHost<Result>;
  /** The snapshot that is being received. */
  #importing: Promise<Uint8Array> | undefined;

  constructor(host: SnapshotHost<Result>) {
    this.#host = host;
  }

  /** Returns a `MsgSnap` with its data. The current state stands in for a saved snapshot that cannot be read. */
  async #load(message: Message, isSaved: boolean): Promise<[Message, StateExport]> {
    const snapshot = message.snapshot!;
    if (isSaved) {
      try {
        return [message, chunksOf(await this.#host.replica().readSnapshot(snapshot))];
      } catch (error) {
        this.#host.assertOpen();
        this.#host.warn(`sending the current state instead of a snapshot: ${messageOf(error)}`);
        message = { ...message, snapshot: { ...snapshot, ...this.#host.replica().position } };
      }
    }
    return [message, await exportState(this.#host.stateMachine, this.#host.replica())];
  }

  /** Sends a `MsgSnap`, and tells the replica how that went. It never rejects. */
  async send(request: Message, isSaved: boolean): Promise<void> {
    const { to } = request;
    const { signal } = this.#host;
    try {
      const [message, loaded] = await this.#load(request, isSaved);
      using state = loaded;
      const frame = encodeMessage(message, this.#host.identity().stamp);
      await this.#host.transport.sendSnapshot(to, frame, paced(state, signal));
      this.#host.replica().reportSnapshot(to, true);
    } catch (error) {
      if (signal.aborted) return;
      this.#host.warn(
        `cannot send a snapshot to ${to.toString(16)}: ${(error as Error).message}`,
      );
      await sleep(SNAPSHOT_RETRY_MS, { signal });
      this.#host.replica().reportSnapshot(to, false);
    }
  }

  /** Imports the leader's snapshot, and hands it to the replica. */
  async receive(
    from: MemberId,
    bytes: Uint8Array,
    chunks: AsyncIterable<Uint8Array>,
  ): Promise<void> {
    this.#host.assertOpen();
    const frame = decodeFrame(bytes);
    const message = frame.kind === "message" ? frame.message : undefined;
    if (
      message?.snapshot === undefined || message.from !== from ||
      message.term < this.#host.replica().core.term
    ) {
      throw new RaftError("protocol", "it is not a snapshot of the current leader");
    }
    if (!this.#host.identity().admits(from, rosterOf(frame))) {
      throw new RaftError("wrong_cluster", "it is a snapshot of another cluster");
    }
    if (this.#importing !== undefined) {
      throw new RaftError("protocol", "another one is being received");
    }
    this.#importing = importState(this.#host.stateMachine, paced(chunks, this.#host.signal));
    this.#importing.catch((error) => {
      // No later snapshot would fit either.
      if (error instanceof RaftError && error.cause === NEWER_FORMAT) this.#host.fail(error);
    });
    const data = await this.#importing.finally(() => this.#importing = undefined);
    this.#host.replica().step({ ...message, snapshot: { ...message.snapshot, data } });
  }

  /** Resolves when the state machine is importing nothing. */
  async idle(): Promise<void> {
    await this.#importing?.catch(() => {});
  }
}
