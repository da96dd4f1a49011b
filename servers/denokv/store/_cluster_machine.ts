/** The part of the scheduler that is replicated. Where the regions are, it learns from heartbeats. */
import {
  type GroupMachine,
  type GroupState,
  type MachineSnapshot,
  MAX_STORE,
  parseJson,
} from "../../multi_raft/internal.ts";
import type { Rule, StoreAddress } from "./_protocol.ts";
import { putJson, SCHEDULER } from "./_records.ts";
import type { RowStore } from "./_row_store.ts";

export interface StoreRecord extends StoreAddress {
  readonly ticket: string;
  readonly isLeaving: boolean;
}

/** The scheduler coordinates a merge as a two-phase commit, and this is where it decides. */
export interface MergeRecord {
  readonly id: number;
  readonly source: number;
  readonly target: number;
  outcome: "undecided" | "commit" | "abort";
}

export interface ClusterState {
  /** Grows with each change of stores, rules or split keys. */
  version: number;
  stores: StoreRecord[];
  rules: Rule[];
  /** Keys at which an operator has asked for a region to start. */
  splitKeys: string[];
  /** The last id of a region or a merge. */
  lastId: number;
  /** No timestamp above this has been handed out. */
  reservedUntil: number;
  safePoint: number;
  holds: { name: string; timestamp: number; until: number }[];
  merges: MergeRecord[];
}

export interface ClusterRecord {
  readonly state: GroupState;
  readonly cluster: ClusterState;
}

export type ClusterChange =
  | { kind: "join"; ticket: string; store: Omit<StoreAddress, "id"> }
  | { kind: "move"; store: StoreAddress }
  | { kind: "drain"; store: number }
  | { kind: "setRule"; rule: Rule }
  | { kind: "deleteRule"; prefix: string }
  | { kind: "split"; key: string }
  | { kind: "newRegionId" }
  | { kind: "reserve"; until: number }
  | { kind: "hold"; name: string; timestamp: number; until: number }
  | { kind: "advance"; timestamp: number; now: number }
  | { kind: "beginMerge"; source: number; target: number }
  | { kind: "decideMerge"; id: number; outcome: "commit" | "abort" }
  | { kind: "endMerge"; id: number };

export const DEFAULT_RULE: Rule = { prefix: "", replicas: 3 };

export function firstClusterState(store: StoreRecord, lastId: number): ClusterState {
  return {
    version: 1,
    stores: [store],
    rules: [DEFAULT_RULE],
    splitKeys: [],
    lastId,
    reservedUntil: 0,
    safePoint: 0,
    holds: [],
    merges: [],
  };
}

function changeLayout(state: ClusterState, change: ClusterChange): unknown {
  const { stores } = state;
  state.version++;
  switch (change.kind) {
    case "join": {
      const known = stores.find(({ ticket }) => ticket === change.ticket);
      if (known !== undefined || stores.length === MAX_STORE) return known?.id;
      const { store, ticket } = change;
      return stores.push({ ...store, id: stores.length + 1, ticket, isLeaving: false });
    }
    case "move":
      return stores[change.store.id - 1] = { ...stores[change.store.id - 1]!, ...change.store };
    case "drain":
      return stores[change.store - 1] = { ...stores[change.store - 1]!, isLeaving: true };
    case "setRule":
      state.rules = state.rules.filter(({ prefix }) => prefix !== change.rule.prefix);
      return state.rules.push(change.rule);
    case "deleteRule":
      state.rules = state.rules.filter(({ prefix }) => prefix !== change.prefix);
      return change.prefix === "" && state.rules.push(DEFAULT_RULE);
    case "split":
      return state.splitKeys.includes(change.key) || state.splitKeys.push(change.key);
  }
}

function applyChange(state: ClusterState, change: ClusterChange): unknown {
  switch (change.kind) {
    case "newRegionId":
      return ++state.lastId;
    case "reserve":
      return state.reservedUntil = Math.max(state.reservedUntil, change.until);
    case "hold": {
      const { name, timestamp, until } = change;
      state.holds = state.holds.filter((hold) => hold.name !== name);
      if (timestamp < state.safePoint) return false;
      if (until > 0) state.holds.push({ name, timestamp, until });
      return true;
    }
    case "advance": {
      state.holds = state.holds.filter(({ until }) => until > change.now);
      const allowed = Math.min(change.timestamp, ...state.holds.map((hold) => hold.timestamp));
      return state.safePoint = Math.max(state.safePoint, allowed);
    }
    case "beginMerge": {
      const { source, target } = change;
      const isTaken = (id: number) => id === source || id === target;
      if (state.merges.some((merge) => isTaken(merge.source) || isTaken(merge.target))) return;
      state.merges.push({ id: ++state.lastId, source, target, outcome: "undecided" });
      return state.lastId;
    }
    case "decideMerge": {
      const merge = state.merges.find(({ id }) => id === change.id);
      if (merge?.outcome === "undecided") merge.outcome = change.outcome;
      return;
    }
    case "endMerge":
      state.merges = state.merges.filter(({ id }) => id !== change.id);
      return;
    default:
      return changeLayout(state, change);
  }
}

export class ClusterMachine implements GroupMachine {
  /** Reads need timestamps, and moves off a full disk need the scheduler. */
  readonly isEssential = true;
  readonly state: ClusterState;
  readonly #home: { readonly rows: RowStore; changed(): void };

  constructor(home: { readonly rows: RowStore; changed(): void }, state: ClusterState) {
    this.#home = home;
    this.state = state;
  }

  apply(command: Uint8Array): unknown {
    return applyChange(this.state, parseJson(command));
  }

  applied(state: GroupState): Promise<void> {
    const record: ClusterRecord = { state, cluster: this.state };
    return this.#home.rows.write([putJson(SCHEDULER, record)]);
  }

  leaderChanged(): void {
    this.#home.changed();
  }

  snapshot(): MachineSnapshot {
    return { header: this.state, next: () => undefined, close: () => {} };
  }
}
