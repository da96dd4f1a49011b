/**
 * The state as the records of etcd 3.4's database, in a bucket for each part. Backups, the member's own database and
 * snapshots all hold these. Versions of keys have their revision as key: two big-endian numbers of 8 bytes with `_`
 * between, and `t` behind a deletion.
 */
import { Buffer } from "node:buffer";
import type { EtcdApi } from "./_etcd_api.ts";
import { NO_BYTES } from "../../raft/internal.ts";
import { AuthStore } from "./_auth_store.ts";
import type { Pair } from "./_bolt.ts";
import { type ClusterMember, decodeMember, encodeMember } from "./_cluster_member.ts";
import { MvccStore, toText, type ValueStorage, type Version } from "./_mvcc_store.ts";

/** Their positions are stored: add new ones at the end. */
export const BUCKETS = [
  "key",
  "meta",
  "lease",
  "auth",
  "authUsers",
  "authRoles",
  "alarm",
  "cluster",
  "members",
  "members_removed",
] as const;

export type Bucket = typeof BUCKETS[number];
/** The buckets that are held in memory as a whole. */
export type SmallBucket = Exclude<Bucket, "key">;

export interface StateRecord {
  bucket: Bucket;
  key: Uint8Array;
  value: Uint8Array;
}

export interface StoredLease {
  id: bigint;
  ttl: number;
  /** The seconds that were left at its last checkpoint; 0 without one. */
  remainingTtl: number;
  /** The keys that go with it. */
  keys: Set<string>;
}

export interface Contents {
  store: MvccStore;
  auth: AuthStore;
  leases: Map<bigint, StoredLease>;
  members: Map<bigint, ClusterMember>;
  /** Former members, whose ids are never used again. */
  removed: Set<bigint>;
  alarms: readonly { memberID: bigint; alarm: number }[];
  /** The last entry of the log that it has. */
  index: number;
}

const REVISION_BYTES = 17;
const SHARED = { shared: true };
const encoder = new TextEncoder();
const decoder = new TextDecoder();

export function encodeNumber(value: number | bigint): Uint8Array {
  const bytes = Buffer.allocUnsafe(8);
  bytes.writeBigUInt64BE(BigInt.asUintN(64, BigInt(value)));
  return bytes;
}

export function decodeNumber(bytes: Uint8Array | undefined, at = 0): number {
  let value = 0;
  for (let i = at; i < at + 8; i++) value = value * 256 + (bytes?.[i] ?? 0);
  return value;
}

export function revisionKey(
  { main, sub, version }: Pick<Version, "main" | "sub" | "version">,
): Uint8Array {
  const bytes = new Uint8Array(version === 0 ? REVISION_BYTES + 1 : REVISION_BYTES);
  for (let i = 7; main > 0; i--, main = Math.floor(main / 256)) bytes[i] = main;
  bytes[8] = 95;
  for (let i = 16; sub > 0; i--, sub >>>= 8) bytes[i] = sub;
  if (version === 0) bytes[REVISION_BYTES] = 116;
  return bytes;
}

export function encodeVersion(store: MvccStore, version: Version, api: EtcdApi): Uint8Array {
  const kv = store.read(version);
  return api.KeyValue.encode(version.version === 0 ? { key: kv.key } : kv, SHARED);
}

export function encodeLease({ id, ttl, remainingTtl }: StoredLease, api: EtcdApi): Uint8Array {
  return api.StoredLease.encode(
    { ID: id, TTL: BigInt(ttl), RemainingTTL: BigInt(remainingTtl) },
    SHARED,
  );
}

type Encoder = (contents: Contents, api: EtcdApi) => (readonly [string | Uint8Array, Uint8Array])[];

const ENCODERS: Record<SmallBucket, Encoder> = {
  meta({ index, store }) {
    const compacted = revisionKey({ main: store.compactRevision, sub: 0, version: 1 });
    const marks = store.compactRevision === 0 ? [] : ["scheduledCompactRev", "finishedCompactRev"];
    return [
      ["consistent_index", encodeNumber(index)],
      ["revision", encodeNumber(store.revision)],
      ...marks.map((name) => [name, compacted] as const),
    ];
  },
  lease: ({ leases }, api) =>
    [...leases.values()].map((one) => [encodeNumber(one.id), encodeLease(one, api)]),
  auth: ({ auth }) => [
    ["authEnabled", Uint8Array.of(auth.enabled ? 1 : 0)],
    ["authRevision", encodeNumber(auth.revision)],
  ],
  authUsers: ({ auth }, api) =>
    [...auth.users.values()].map(({ name, password, noPassword, roles }) => [
      name,
      api.User.encode({
        name: encoder.encode(name),
        password: encoder.encode(password),
        roles,
        options: { noPassword },
      }),
    ]),
  authRoles: ({ auth }, api) =>
    [...auth.roles].map(([name, keyPermission]) => [
      name,
      api.Role.encode({ name: encoder.encode(name), keyPermission }),
    ]),
  alarm: ({ alarms }, api) => alarms.map((alarm) => [api.AlarmMember.encode(alarm), NO_BYTES]),
  cluster: () => [["clusterVersion", encoder.encode("3.4.0")]],
  members: ({ members }) =>
    [...members.values()].map((one) => [one.ID.toString(16), encodeMember(one)]),
  members_removed: ({ removed }) =>
    [...removed].map((id) => [id.toString(16), encoder.encode("removed")]),
};

/** The records of a bucket, in the order of their keys. */
export function encodeBucket(bucket: SmallBucket, contents: Contents, api: EtcdApi): Pair[] {
  return ENCODERS[bucket](contents, api)
    .map(([key, value]): Pair => [typeof key === "string" ? encoder.encode(key) : key, value])
    .sort(([a], [b]) => Buffer.compare(a, b));
}

/** All records as of the call. Values of keys are read each time they are iterated, until the result is disposed. */
export function freezeRecords(
  contents: Contents,
  api: EtcdApi,
): { buckets: Map<Bucket, Iterable<Pair>> } & Disposable {
  const { store } = contents;
  const view = store.freeze();
  function* versions(): Generator<Pair> {
    for (const one of view.versions) yield [revisionKey(one), encodeVersion(store, one, api)];
  }
  const pairsOf = (bucket: Bucket) =>
    bucket === "key" ? { [Symbol.iterator]: versions } : encodeBucket(bucket, contents, api);
  return {
    buckets: new Map(BUCKETS.map((bucket) => [bucket, pairsOf(bucket)])),
    [Symbol.dispose]: () => view[Symbol.dispose](),
  };
}

/** Builds a state from its records. Versions of keys must come in order. */
export class ContentsLoader {
  readonly #api: EtcdApi;
  readonly #keepsValues: boolean;
  readonly #contents: Contents;
  readonly #settings = new Map<string, Uint8Array>();
  readonly #leased: Version[] = [];

  /** With a storage, which has the same records, values are left there. */
  constructor(api: EtcdApi, storage?: ValueStorage) {
    this.#api = api;
    this.#keepsValues = storage === undefined;
    this.#contents = {
      store: new MvccStore(storage),
      auth: new AuthStore(),
      leases: new Map(),
      members: new Map(),
      removed: new Set(),
      alarms: [],
      index: 0,
    };
  }

  add({ bucket, key, value }: StateRecord): void {
    const contents = this.#contents;
    switch (bucket) {
      case "key":
        return this.#addVersion(key, value);
      case "lease":
        return this.#addLease(value);
      case "authUsers":
        return this.#addUser(value);
      case "authRoles": {
        const { name, keyPermission } = this.#api.Role.decode(value);
        return void contents.auth.roles.set(decoder.decode(name), keyPermission);
      }
      case "alarm":
        contents.alarms = [...contents.alarms, this.#api.AlarmMember.decode(key)];
        return;
      case "members": {
        const id = BigInt(`0x${toText(key)}`);
        return void contents.members.set(id, decodeMember(id, value));
      }
      case "members_removed":
        return void contents.removed.add(BigInt(`0x${toText(key)}`));
      default:
        this.#settings.set(toText(key), value);
    }
  }

  #addVersion(revision: Uint8Array, record: Uint8Array): void {
    const kv = this.#api.KeyValue.decode(record);
    const version: Version = {
      key: toText(kv.key),
      main: decodeNumber(revision),
      sub: decodeNumber(revision, 9),
      createRevision: Number(kv.createRevision),
      version: revision.length > REVISION_BYTES ? 0 : Number(kv.version),
      lease: kv.lease,
      valueBytes: kv.value.length,
      value: this.#keepsValues ? kv.value : undefined,
      previous: undefined,
      isDropped: false,
    };
    this.#contents.store.load(version);
    if (version.lease !== 0n) this.#leased.push(version);
  }

  #addLease(record: Uint8Array): void {
    const { ID: id, TTL, RemainingTTL } = this.#api.StoredLease.decode(record);
    this.#contents.leases.set(id, {
      id,
      ttl: Number(TTL),
      remainingTtl: Number(RemainingTTL),
      keys: new Set(),
    });
  }

  #addUser(record: Uint8Array): void {
    const user = this.#api.User.decode(record);
    const [name, password] = [decoder.decode(user.name), decoder.decode(user.password)];
    const noPassword = user.options?.noPassword ?? false;
    this.#contents.auth.users.set(name, { name, password, noPassword, roles: user.roles });
  }

  finish(): Contents {
    const { store, auth, leases } = this.#contents;
    const number = (name: string) => decodeNumber(this.#settings.get(name));
    store.finishLoading(
      number("revision"),
      number("scheduledCompactRev") || number("finishedCompactRev"),
    );
    for (const one of this.#leased) {
      if (store.find(one.key) === one) leases.get(one.lease)?.keys.add(one.key);
    }
    auth.enabled = this.#settings.get("authEnabled")?.[0] === 1;
    auth.revision = number("authRevision") || 1;
    return { ...this.#contents, index: number("consistent_index") };
  }
}
