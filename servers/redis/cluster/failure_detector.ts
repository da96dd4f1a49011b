/**
 * Decides which nodes are down. A node suspects a peer that has not answered for the node timeout; it has failed once
 * most primaries say so. Source: the Redis cluster specification, "Failure detection".
 */
import type { ClusterContext } from "./context.ts";
import type { ClusterNode } from "./node.ts";

/** The health of a node's peers. */
export class FailureDetector {
  /** @param context The node. */
  constructor(readonly context: ClusterContext) {}

  /** Counts the primaries that have reported a node within the last two timeouts. */
  countReports(node: ClusterNode, nowMs: number): number {
    for (const [reporter, atMs] of node.reports) {
      if (nowMs - atMs > 2 * this.context.timeoutMs) node.reports.delete(reporter);
    }
    return node.reports.size;
  }

  /** Takes what one node says of another. */
  report(sender: ClusterNode, node: ClusterNode, isDown: boolean, nowMs: number): void {
    if (!isDown || !sender.isVoter) return void node.reports.delete(sender);
    if (!node.reports.has(sender)) {
      this.context.log(
        "notice",
        `${sender.label} cannot reach ${node.label}`,
      );
    }
    node.reports.set(sender, nowMs);
    this.#confirm(node, nowMs);
  }

  /** Suspects a node that has neither answered its ping nor sent anything else in time. */
  check(node: ClusterNode, nowMs: number): void {
    const { topology, timeoutMs } = this.context;
    if (node.health !== "up" || node.pingSentMs === 0) return;
    if (nowMs - Math.max(node.pingSentMs, node.heardMs) <= timeoutMs) return;
    this.context.log("verbose", `${node.label} does not answer`);
    node.health = "suspected";
    this.#confirm(node, nowMs);
    // The others need not wait for the next ping to count this opinion.
    if (topology.myself.isVoter) this.context.announce(topology.voters);
  }

  #confirm(node: ClusterNode, nowMs: number): void {
    if (node.health !== "suspected") return;
    const { topology, bus } = this.context;
    if (this.countReports(node, nowMs) + Number(topology.myself.isVoter) < topology.quorum) return;
    this.fail(node, nowMs, "quorum reached");
    bus.sendTo(topology.peers, { type: "fail", id: node.id });
  }

  /** Marks a node as failed. */
  fail(node: ClusterNode, nowMs: number, reason: string): void {
    const { topology } = this.context;
    if (node === topology.myself || node.health === "failed") return;
    this.context.log("notice", `${node.label} counts as failed (${reason})`);
    node.health = "failed";
    node.failedMs = nowMs;
    topology.version++;
  }

  /** Takes a node's answer to a ping. A failed primary stays so for a while, to let a replica replace it. */
  answered(node: ClusterNode, nowMs: number): void {
    node.pingSentMs = 0;
    node.pongReceivedMs = nowMs;
    if (node.health === "failed") {
      if (node.isVoter && nowMs - node.failedMs <= 2 * this.context.timeoutMs) return;
      this.context.log("notice", `${node.label} answers again, and no longer counts as failed`);
      this.context.topology.version++;
    }
    node.health = "up";
  }
}
