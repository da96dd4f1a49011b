/**
 * The calls between clients, stores and the scheduler. Reads, writes and timestamps are binary, with
 * varints; all else is JSON with keys written by `keyText()`.
 *
 * ```text
 * read:       region | version | asOf or 0 | after or 0 | request   ->   index | response
 * write:      0 | stamp (7 bytes) | region | version | request      ->   response
 * timestamps: count                                                 ->   the first of them
 * ```
 *
 * A write goes into the log as it is. A stamp of 1 asks the leader to fill one in.
 */
import { ByteWriter } from "../../../_internal/bytes/byte_writer.ts";
import { CallError, type MemberChange } from "../../multi_raft/internal.ts";
import type { Descriptor } from "./_records.ts";
import type { Route } from "./contract.ts";

export const READ = 1;
export const WRITE = 2;
export const TIMESTAMPS = 3;
/** A {@linkcode SchedulerRequest}. */
export const ASK = 4;
/** A {@linkcode StoreRequest}; only stores may call it. */
export const ORDER = 5;

/** An {@linkcode AddressBook}, for a store that may be looking for the scheduler in the wrong places. */
export const INTRODUCE = 6;

export const SCHEDULER_GROUP = 1;
export const MAX_REQUEST_BYTES = 8 * 2 ** 20;
/** How long a read with `after` waits. */
export const POLL_MS = 3_000;
export const WRITE_HEAD_BYTES = 8;

export interface StoreAddress {
  readonly id: number;
  readonly address: string;
  readonly region: string;
  readonly zone: string;
}

/** The stores of a cluster. */
export interface AddressBook {
  readonly version: number;
  readonly stores: readonly StoreAddress[];
}

/** A `PlacementRule` in JSON. */
export interface Rule {
  readonly prefix: string;
  readonly replicas: number;
  readonly regions?: readonly string[] | undefined;
  readonly leaderRegion?: string | undefined;
  readonly leaderZone?: string | undefined;
}

/** A region, as its leader describes it. */
export interface Report extends Descriptor {
  readonly leader: number;
  readonly term: number;
  readonly sizeBytes: number;
  /** Requests a second. */
  readonly load: number;
  /** The stores that keep up with the log. */
  readonly inSync: readonly number[];
  /** Whether removed members may be told so. */
  readonly isSettled: boolean;
}

/** A replica that has no leader or is frozen, and so may have outlived its place. */
export interface Doubt {
  readonly id: number;
  readonly member: number;
  readonly start: string;
  readonly version: number;
}

export interface Heartbeat {
  readonly kind: "heartbeat";
  readonly store: StoreAddress;
  readonly isFull: boolean;
  /** The version of its address book. */
  readonly book: number;
  /** The regions that have changed since the last heartbeat. */
  readonly reports: readonly Report[];
  readonly doubts: readonly Doubt[];
}

export interface HeartbeatReply {
  /** Another term means another scheduler, which knows of no region yet. */
  readonly term: number;
  readonly book: AddressBook | undefined;
  readonly fullStores: readonly number[];
  /** The doubts that were right: the member has been removed, or its region merged into another. */
  readonly removed: readonly Doubt[];
  readonly merged: readonly Doubt[];
}

export interface Located {
  readonly report: Report;
  readonly book: AddressBook | undefined;
}

export type SchedulerRequest =
  | Heartbeat
  | { kind: "join"; ticket: string; store: Omit<StoreAddress, "id"> }
  | { kind: "newRegionId" }
  | { kind: "locate"; key: string; before: boolean; book: number }
  | { kind: "status" }
  | { kind: "drain"; store: number }
  | { kind: "split"; key: string }
  | { kind: "setRule"; rule: Rule }
  | { kind: "deleteRule"; prefix: string }
  | { kind: "hold"; name: string; timestamp: number; ttlMs: number }
  | { kind: "advance"; timestamp: number };

/** The entries of a region's log that change the region itself: the byte 1, then JSON. */
export type RegionChange =
  | { kind: "split"; version: number; key: string; id: number; left: Size; right: Size }
  | { kind: "resize"; version: number; size: Size }
  | { kind: "prepare"; version: number; epoch: number; merge: NonNullable<Descriptor["merge"]> }
  | { kind: "absorb" | "release"; merge: number };

export type Size = readonly [sizeBytes: number, rows: number];

/** All but `confirmFrozen` go to the leader, and are answered with a {@linkcode Report}. */
export type StoreRequest =
  & { region: number }
  & (
    | { kind: "change"; change: MemberChange }
    | { kind: "transfer"; store: number }
    | { kind: "split"; key: string }
    | { kind: "merge"; change: RegionChange }
    | { kind: "confirmFrozen"; merge: number }
  );

export function readRequest(
  { id, version }: Pick<Route, "id" | "version">,
  asOf: number,
  after: number,
  request: Uint8Array,
): Uint8Array {
  const out = new ByteWriter(request.length + 32);
  out.varint(id);
  out.varint(version);
  out.varint(asOf);
  out.varint(after);
  out.append(request);
  return out.view();
}

export function writeRequest(route: Route, stamp: boolean, request: Uint8Array): Uint8Array {
  const out = new ByteWriter(request.length + 24);
  out.length = WRITE_HEAD_BYTES;
  setStamp(out.bytes, stamp ? 1 : 0);
  out.varint(route.id);
  out.varint(route.version);
  out.append(request);
  return out.view();
}

export function setStamp(write: Uint8Array, stamp: number): void {
  for (let i = 1; i < WRITE_HEAD_BYTES; i++, stamp = Math.floor(stamp / 256)) {
    write[i] = stamp % 256;
  }
}

export function stampOf(write: Uint8Array): number {
  let stamp = 0;
  for (let i = WRITE_HEAD_BYTES - 1; i > 0; i--) stamp = stamp * 256 + write[i]!;
  return stamp;
}

/** The request had no effect, and may succeed shortly. */
export function busy(reason: string): CallError {
  return new CallError("busy", reason);
}

export function staleRoute(): CallError {
  return new CallError("stale_route", "The region has been split or merged");
}

/** Its message is the id of the store to ask instead, or 0. */
export function notLeader(leader: number): CallError {
  return new CallError("not_leader", String(leader));
}
