/**
 * Finds anomalies in a history of list-append transactions, after Elle (Kingsbury and Alvaro, VLDB
 * 2020). Each element is appended once, so the final lists give the order of all versions.
 */
import type { TransactionIsolation } from "../../kv/mod.ts";

/** One attempt of a transaction. */
export interface ListTransaction {
  /** The lists that it read, before it appended to them. */
  readonly reads: Map<number, readonly number[]>;
  /** The element that it appended to each of some lists. */
  readonly appends: Map<number, number>;
  /** Its place in the order of real time. */
  readonly began: number;
  ended: number;
  outcome: "committed" | "failed" | "unknown";
}

type Graph = Map<ListTransaction, Set<ListTransaction>>;

function link(
  graph: Graph,
  from: ListTransaction | undefined,
  to: ListTransaction | undefined,
): void {
  if (from && to && from !== to) graph.set(from, (graph.get(from) ?? new Set()).add(to));
}

/** Returns the transactions that are on a cycle or after one. */
function unordered(graph: Graph): ListTransaction[] {
  const incoming = new Map([...graph.keys()].map((one) => [one, 0]));
  for (const targets of graph.values()) {
    for (const to of targets) incoming.set(to, (incoming.get(to) ?? 0) + 1);
  }
  const free = [...incoming.keys()].filter((one) => incoming.get(one) === 0);
  for (const one of free) {
    incoming.delete(one);
    for (const to of graph.get(one) ?? []) {
      if (incoming.set(to, incoming.get(to)! - 1).get(to) === 0) free.push(to);
    }
  }
  return [...incoming.keys()];
}

function describe({ reads, appends, began, ended, outcome }: ListTransaction): string {
  return `${began}–${ended} ${outcome}: read ${JSON.stringify([...reads])}, appended ${
    JSON.stringify([...appends])
  }`;
}

/** Returns what the history shows that the isolation level, in its strict form, forbids. */
export function findAnomaly(
  history: readonly ListTransaction[],
  lists: readonly (readonly number[])[],
  isolation: TransactionIsolation,
): string | undefined {
  const writers = new Map(
    history.flatMap((one) => [...one.appends.values()].map((element) => [element, one] as const)),
  );
  const committed: ListTransaction[] = [];
  for (const one of history) {
    const counts = [...one.appends].map(([list, element]) =>
      lists[list]!.filter((it) => it === element).length
    );
    const isCommitted = one.outcome === "committed" ||
      one.outcome === "unknown" && counts.includes(1);
    if (counts.some((count) => count !== Number(isCommitted))) {
      return `Appends are lost, repeated or from a failure: ${describe(one)}`;
    }
    for (const [list, seen] of one.reads) {
      if (seen.some((element, at) => lists[list]![at] !== element)) {
        return `A read is not a prefix of its list: ${describe(one)}`;
      }
    }
    if (isCommitted) committed.push(one);
  }
  const follows: Graph = new Map();
  const overwrites: Graph = new Map();
  for (const list of lists) {
    list.forEach((element, at) => link(follows, writers.get(list[at - 1]!), writers.get(element)));
  }
  for (const one of committed) {
    for (const [list, seen] of one.reads) {
      link(follows, writers.get(seen.at(-1)!), one);
      link(overwrites, one, writers.get(lists[list]![seen.length]!));
    }
    for (const other of committed) {
      if (other.outcome === "committed" && other.ended < one.began) link(follows, other, one);
    }
  }
  // Snapshot isolation allows only cycles with two anti-dependencies in a row (Cerone and Gotsman, 2016).
  const graph: Graph = new Map([...follows].map(([from, targets]) => [from, new Set(targets)]));
  for (const from of committed) {
    for (const middle of isolation === "serializable" ? [from] : follows.get(from) ?? []) {
      for (const to of overwrites.get(middle) ?? []) {
        graph.set(from, (graph.get(from) ?? new Set()).add(to));
      }
    }
  }
  const cycle = unordered(graph).sort((a, b) => a.began - b.began);
  return cycle.length === 0
    ? undefined
    : `A cycle breaks ${isolation} isolation:\n${cycle.slice(0, 5).map(describe).join("\n")}`;
}
