// @ts-nocheck: tests need no type annotations
/** Small state machines, and members that run them. */
import { RaftNode } from "../node.ts";
import { MemoryNetwork } from "../transport.ts";

export const PATIENT = { timeoutMs: 120_000 };
export const COMMAND = Uint8Array.of(1);

/** A machine without a state. */
export const IDLE = {
  apply: (entries) => entries.map(() => 0),
  snapshot: () => new Uint8Array(1),
  restore() {},
};

/** Sells each seat once, and counts its snapshots. */
export class Seats {
  sold = new Set();
  snapshots = 0;

  apply(entries) {
    return entries.map(({ data: [seat] }) => {
      if (this.sold.has(seat)) return "taken";
      this.sold.add(seat);
      return "yours";
    });
  }

  snapshot() {
    this.snapshots++;
    return Uint8Array.from(this.sold);
  }

  restore(data) {
    this.sold = new Set(data);
  }
}

/** Returns a function that starts members on one network in memory. Member 1 is the only founder. */
export function starter() {
  const network = new MemoryNetwork();
  const members = new Map([[1n, ""]]);
  return (stateMachine, { id = 1n, ...options } = {}) =>
    RaftNode.start({ id, members, stateMachine, transport: network.transport(id), ...options });
}

/** Sells seats until some snapshots are on disk. The next one begins only after that. */
export async function sellPastSnapshot(node, seats, count = 1) {
  for (let seat = 1; seats.snapshots <= count; seat++) {
    await node.propose(Uint8Array.of(seat), PATIENT);
  }
}

export const outcomeOf = (promise) =>
  promise.then(() => "accepted", (error) => error.code ?? error.name);
export const learner = (nodeId, address) => ({ type: "ConfChangeAddLearnerNode", nodeId, address });
export const removal = (nodeId) => ({ type: "ConfChangeRemoveNode", nodeId });
