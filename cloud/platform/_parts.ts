import { createHash } from "node:crypto";
import type { Store } from "./_store.ts";
import type { AppMetrics } from "./api.ts";
import type { Host, Member, Peers } from "./contract.ts";
import type { State } from "./control/state.ts";

const COPIES = 3;

/** The parts of a node that its operations use. */
export interface Parts {
  member: Member;
  store: Store;
  host: Host;
  peers: Peers;
  metrics: { report(name?: string): Promise<AppMetrics[]> };
}

/** Returns the nodes that keep an artifact whether or not they run it, by rendezvous hashing. */
export function keepersOf(state: State, digest: string): string[] {
  return [...state.nodes.values()].filter(({ isLost }) => !isLost)
    .map((
      { name, isDraining },
    ) => [`${+isDraining}${createHash("sha256").update(digest + name).digest("hex")}`, name])
    .sort().slice(0, COPIES).map(([, name]) => name!);
}
