/** What the log of an etcd cluster amounts to: keys, leases, users, members and alarms. */
import { type Clock, systemClock } from "../../_internal/time.ts";
import type { EtcdApi } from "./_etcd_api.ts";
import {
  type ConfChange,
  type Entry,
  NO_BYTES,
  RaftError,
  type SnapshotPosition,
  type StateMachine,
} from "../../raft/internal.ts";
import { decodeBackup, encodeBackup } from "./_backup.ts";
import { etcdError } from "./_errors.ts";
import { type ClusterMember, decodeMember } from "./_cluster_member.ts";
import { type AnyMessage, NO_SPACE, type PutRequest, type TxnRequest } from "./_messages.ts";
import { runTxn, someStep } from "./_txn.ts";
import type { Contents, SmallBucket, StoredLease } from "./_records.ts";
import { AuthStore } from "./_auth_store.ts";
import { type Change, fromText, MvccStore } from "./_mvcc_store.ts";

/** The outcome of a request: the response without its header, or the error. */
export interface Applied {
  revision: number;
  response?: AnyMessage;
  error?: unknown;
}

/** Told of what happens, on each member. */
export interface StateListener {
  changed(change: Change): void;
  /** A lease has its whole time: it is new, or its checkpoint was cancelled. */
  leaseStarted(lease: StoredLease): void;
  leaseRevoked(id: bigint): void;
  membersChanged(): void;
  restored(previousRevision: number): void;
}

const MAX_LEASE_TTL = 9_000_000_000n;
const ACTIVATE = 1;
/** The result of an entry that came with the database or a snapshot is not known. */
const APPLIED_BEFORE: Applied = { revision: 0, error: etcdError("request timed out") };

/** Whether a request of the log counts against the quota. */
export function takesSpace(kind: string, body: AnyMessage): boolean {
  return kind === "put" || kind === "leaseGrant" ||
    kind === "txn" && someStep(body, (step) => step.requestPut !== undefined);
}

/** The name of the one request that an `InternalRaftRequest` holds. */
function kindOf(request: AnyMessage): string | undefined {
  if (request.put !== undefined) return "put";
  return Object.keys(request).find((name) =>
    name !== "header" && typeof request[name] === "object"
  );
}

export class EtcdState implements Contents, StateMachine<Applied> {
  store = new MvccStore();
  auth = new AuthStore();
  leases = new Map<bigint, StoredLease>();
  members = new Map<bigint, ClusterMember>();
  removed = new Set<bigint>();
  alarms: readonly { memberID: bigint; alarm: number }[] = [];
  index = 0;
  /** Collects what changes besides keys, where there is a database to write it to. */
  unsaved: { buckets: Set<SmallBucket>; leases: Set<bigint> } | undefined;
  readonly #api: EtcdApi;
  /** Dates tokens, which each member expires by itself. */
  readonly #clock: Clock;
  readonly #listener: StateListener | undefined;

  constructor(api: EtcdApi, listener?: StateListener, clock: Clock = systemClock) {
    this.#clock = clock;
    this.#api = api;
    this.#listener = listener;
  }

  apply(entries: readonly Entry[]): Applied[] {
    return entries.map(({ data, index }) => {
      if (index <= this.index) return APPLIED_BEFORE;
      this.index = index;
      const request = this.#api.InternalRaftRequest.decode(data);
      try {
        const response = this.#applyRequest(request);
        return { revision: this.store.revision, response };
      } catch (error) {
        // Every member refuses the same requests, but a database that fails is this one's alone.
        if (error instanceof RaftError) throw error;
        return { revision: this.store.revision, error };
      }
    });
  }

  /** Whether writes that take room are refused. */
  get isFull(): boolean {
    return this.alarms.some(({ alarm }) => alarm === NO_SPACE);
  }

  #write<T>(run: () => T): T {
    const { result, change } = this.store.write(run);
    if (change !== undefined) {
      for (const { key, lease, previous } of change.versions) {
        if (previous?.lease) this.leases.get(previous.lease)?.keys.delete(key);
        if (lease !== 0n) this.leases.get(lease)?.keys.add(key);
      }
      this.#listener?.changed(change);
    }
    return result;
  }

  /** Finds a lease. Whoever uses it must be allowed to write all its keys, which end with it. */
  #leaseFor(id: bigint, user: string | undefined): StoredLease {
    const lease = this.leases.get(id);
    if (lease === undefined) throw etcdError("requested lease not found");
    if (this.auth.enabled && !this.auth.isRoot(user ?? "")) {
      for (const key of lease.keys) this.auth.checkWrite(user, fromText(key));
    }
    return lease;
  }

  #applyRequest(request: AnyMessage): AnyMessage {
    const kind = kindOf(request);
    if (kind === undefined) return {};
    const body = request[kind];
    if (this.isFull && takesSpace(kind, body)) throw etcdError("mvcc: database space exceeded");
    const user = request.header?.username || undefined;
    switch (kind) {
      case "put":
        return this.#put(body, user);
      case "deleteRange":
        this.auth.checkStep(user, { requestDeleteRange: body });
        return this.#write(() => this.store.delete(body));
      case "txn":
        return this.#txn(body, user);
      case "compaction":
        this.store.compact(Number(body.revision));
        return {};
      case "leaseGrant":
        return this.#grant(body);
      case "leaseRevoke":
        return this.#revoke(this.#leaseFor(body.ID, user));
      case "leaseCheckpoint":
        return this.#checkpoint(body.checkpoints);
      case "alarm":
        return this.#alarm(body);
      case "v2":
        return this.#setAttributes(body);
      case "authenticate":
        this.auth.addToken(body.name, body.simpleToken, this.#clock.monotonic());
        return {};
    }
    this.unsaved?.buckets.add("auth").add("authUsers").add("authRoles");
    return this.auth.apply(kind, body, user);
  }

  #put(request: PutRequest, user: string | undefined): AnyMessage {
    this.auth.checkStep(user, { requestPut: request });
    if (request.lease !== 0n) this.#leaseFor(request.lease, user);
    return this.#write(() => this.store.put(request));
  }

  #txn(request: TxnRequest, user: string | undefined): AnyMessage {
    this.auth.checkTxn(user, request);
    // The responses of all steps share it, and the revision is known only afterwards.
    const header = { revision: 0n };
    const response = this.#write(() =>
      runTxn(this.store, request, header, (id) => this.#leaseFor(id, user))
    );
    header.revision = BigInt(this.store.revision);
    return response;
  }

  #grant({ ID, TTL }: { ID: bigint; TTL: bigint }): AnyMessage {
    if (TTL > MAX_LEASE_TTL) throw etcdError("too large lease TTL");
    if (this.leases.has(ID)) throw etcdError("lease already exists");
    const lease = {
      id: ID,
      ttl: Math.max(1, Number(TTL)),
      remainingTtl: 0,
      keys: new Set<string>(),
    };
    this.leases.set(ID, lease);
    this.unsaved?.leases.add(ID);
    this.#listener?.leaseStarted(lease);
    return { ID, TTL: BigInt(lease.ttl) };
  }

  #revoke({ id, keys }: StoredLease): AnyMessage {
    this.#write(() => {
      for (const key of [...keys].sort()) {
        this.store.delete({ key: fromText(key), rangeEnd: NO_BYTES, prevKv: false });
      }
    });
    this.leases.delete(id);
    this.unsaved?.leases.add(id);
    this.#listener?.leaseRevoked(id);
    return {};
  }

  #checkpoint(checkpoints: readonly { ID: bigint; remainingTTL: bigint }[]): AnyMessage {
    for (const { ID, remainingTTL } of checkpoints) {
      const lease = this.leases.get(ID);
      if (lease === undefined) continue;
      lease.remainingTtl = Number(remainingTTL);
      this.unsaved?.leases.add(ID);
      if (remainingTTL === 0n) this.#listener?.leaseStarted(lease);
    }
    return {};
  }

  #alarm({ action, memberID, alarm }: AnyMessage): AnyMessage {
    const others = this.alarms.filter((one) => one.memberID !== memberID || one.alarm !== alarm);
    const isRaised = action === ACTIVATE && alarm !== 0;
    const alarms = isRaised || others.length < this.alarms.length ? [{ memberID, alarm }] : [];
    this.alarms = isRaised ? [...others, ...alarms] : others;
    this.unsaved?.buckets.add("alarm");
    return { alarms };
  }

  /** Members tell their name and the addresses for clients by a request of etcd's older store. */
  #setAttributes({ Path, Val }: { Path: string; Val: string }): AnyMessage {
    const id = /^\/0\/members\/([0-9a-f]+)\/attributes$/.exec(Path)?.[1];
    const member = id === undefined ? undefined : this.members.get(BigInt(`0x${id}`));
    if (member === undefined) return {};
    const { name = "", clientURLs = [], region } = JSON.parse(Val);
    Object.assign(member, { name, clientURLs, region });
    this.unsaved?.buckets.add("members");
    return {};
  }

  changeMembership({ changes, context }: ConfChange, { index, confState }: SnapshotPosition): void {
    if (index <= this.index) return;
    this.index = index;
    this.unsaved?.buckets.add("members").add("members_removed");
    for (const { type, nodeId } of changes) {
      const known = this.members.get(nodeId);
      if (type === "ConfChangeRemoveNode") {
        this.members.delete(nodeId);
        this.removed.add(nodeId);
      } else if (type !== "ConfChangeUpdateNode") {
        this.members.set(nodeId, known ?? decodeMember(nodeId, context));
      } else if (known !== undefined) {
        known.peerURLs = decodeMember(nodeId, context).peerURLs;
        known.isMoved = true;
      }
    }
    for (const member of this.members.values()) {
      member.isLearner = confState.learners.includes(member.ID);
    }
    this.#listener?.membersChanged();
  }

  snapshot(): Promise<Uint8Array> {
    return encodeBackup(this, this.#api);
  }

  restore(data: Uint8Array, { index }: { index: number }): void {
    this.replace({ ...decodeBackup(data, this.#api), index });
  }

  replace(contents: Contents): void {
    const { revision } = this.store;
    Object.assign(this, contents);
    this.#listener?.restored(revision);
    this.#listener?.membersChanged();
  }
}
