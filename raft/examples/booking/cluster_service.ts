/** The methods that an operator calls. */
import type { MemberId, NodeStatus, RaftNode } from "../../mod.ts";
import type { BookingResult } from "./seats.ts";

const CHUNK_BYTES = 1_048_576;
/** A new member loads a snapshot and replays the log, which for a large state can take minutes. */
const CATCH_UP_TIMEOUT_MS = 600_000;

/** The service `Cluster`. */
export class ClusterService {
  readonly #node: RaftNode<BookingResult>;

  constructor(node: RaftNode<BookingResult>) {
    this.#node = node;
  }

  /** Returns this member's view of the cluster. */
  status(): Omit<NodeStatus, "error" | "diskError"> & { problem: string | undefined } {
    const { error, diskError, ...status } = this.#node.status();
    return { ...status, problem: (error ?? diskError)?.message };
  }

  /** Adds a member that was started with `join`. It votes only once it has caught up. */
  async add(nodeId: MemberId, address: string): Promise<void> {
    await this.#node.addMember(nodeId, address, { timeoutMs: CATCH_UP_TIMEOUT_MS });
  }

  /** Removes a member, whether it runs or not. */
  async remove(nodeId: MemberId): Promise<void> {
    await this.#node.changeMembership([{ type: "ConfChangeRemoveNode", nodeId }]);
  }

  /** Streams a backup, in pieces that fit into a message. */
  async *backup(): AsyncGenerator<Uint8Array, void> {
    for await (const chunk of await this.#node.backup()) {
      for (let at = 0; at < chunk.length; at += CHUNK_BYTES) {
        yield chunk.subarray(at, at + CHUNK_BYTES);
      }
    }
  }
}
