/**
 * The state as etcd 3.4 stores it in its database file: a bucket for each part. Versions of keys have
 * their revision as key: two big-endian numbers of 8 bytes with `_` between, and `t` behind a deletion.
 */
import { Buffer } from "node:buffer";
import { decodeMember, encodeMember } from "./_cluster_member.ts";
import type { EtcdApi } from "../_etcd_api.ts";
import { type Buckets, decodeBolt, encodeBolt, type Pair } from "./_bolt.ts";
import { AuthStore } from "./_auth_store.ts";
import { MvccStore, toText, type Version } from "./_mvcc_store.ts";
import type { EtcdState } from "./_state.ts";

const encoder = new TextEncoder();
const decoder = new TextDecoder();

function number(value: number | bigint): Uint8Array {
  const bytes = new Uint8Array(8);
  new DataView(bytes.buffer).setBigUint64(0, BigInt.asUintN(64, BigInt(value)));
  return bytes;
}

function toNumber(bytes: Uint8Array, at = 0): bigint {
  return new DataView(bytes.buffer, bytes.byteOffset).getBigUint64(at);
}

function revision(main: number, sub: number, isDeleted = false): Uint8Array {
  const bytes = Buffer.allocUnsafe(isDeleted ? 18 : 17).fill(0);
  bytes.writeUInt32BE(Math.floor(main / 2 ** 32), 0);
  bytes.writeUInt32BE(main >>> 0, 4);
  bytes[8] = 95;
  bytes.writeUInt32BE(sub, 13);
  if (isDeleted) bytes[17] = 116;
  return bytes;
}

function sorted(pairs: readonly (readonly [string | Uint8Array, Uint8Array])[]): Pair[] {
  return pairs.map((
    [key, value],
  ): Pair => [typeof key === "string" ? encoder.encode(key) : key, value])
    .sort(([a], [b]) => Buffer.compare(a, b));
}

/** The SHA-256 that follows the database in a backup. */
export async function hashBackup(database: Uint8Array): Promise<Uint8Array> {
  return new Uint8Array(await crypto.subtle.digest("SHA-256", database as Uint8Array<ArrayBuffer>));
}

function* pairsOf(versions: readonly Version[], api: EtcdApi): Generator<Pair> {
  for (const { key, main, sub, kv } of versions) {
    yield [
      revision(main, sub, kv === undefined),
      api.KeyValue.encode(kv ?? { key }, { shared: true }),
    ];
  }
}

/**
 * Encodes everything, as of the call, as a database file that etcd opens. It does not hold up the process:
 * heartbeats go on meanwhile.
 */
export function encodeState(state: EtcdState, api: EtcdApi): Promise<Uint8Array> {
  const { store } = state;
  const buckets = new Map([...encodeOthers(state, api), ["key", pairsOf(store.versions(), api)]]);
  return encodeBolt(buckets, store.sizeBytes);
}

function encodeOthers(state: EtcdState, api: EtcdApi): Buckets {
  const { store, auth, leases, members, alarms } = state;
  const compacted = revision(store.compactRevision, 0);
  return new Map([
    [
      "meta",
      sorted([
        ["consistent_index", number(state.index)],
        ["revision", number(store.revision)],
        ...store.compactRevision === 0
          ? []
          : [["scheduledCompactRev", compacted], ["finishedCompactRev", compacted]] as const,
      ]),
    ],
    [
      "lease",
      sorted(
        [...leases.values()].map((
          { id, ttl, remainingTtl },
        ) => [
          number(id),
          api.StoredLease.encode({ ID: id, TTL: BigInt(ttl), RemainingTTL: BigInt(remainingTtl) }),
        ]),
      ),
    ],
    [
      "auth",
      sorted([
        ["authEnabled", Uint8Array.of(auth.enabled ? 1 : 0)],
        ["authRevision", number(auth.revision)],
      ]),
    ],
    [
      "authUsers",
      sorted([...auth.users.values()].map(({ name, password, noPassword, roles }) => [
        name,
        api.User.encode({
          name: encoder.encode(name),
          password: encoder.encode(password),
          roles,
          options: { noPassword },
        }),
      ])),
    ],
    [
      "authRoles",
      sorted([...auth.roles].map(([name, keyPermission]) => [
        name,
        api.Role.encode({ name: encoder.encode(name), keyPermission }),
      ])),
    ],
    ["alarm", sorted(alarms.map((alarm) => [api.AlarmMember.encode(alarm), new Uint8Array()]))],
    ["cluster", sorted([["clusterVersion", encoder.encode("3.4.0")]])],
    [
      "members",
      sorted([...members.values()].map((one) => [one.ID.toString(16), encodeMember(one)])),
    ],
    [
      "members_removed",
      sorted([...state.removed].map((id) => [id.toString(16), encoder.encode("removed")])),
    ],
  ]);
}

/** Replaces everything by what a database file holds. Throws a `RaftError` (`corrupted`). */
export function decodeState(state: EtcdState, data: Uint8Array, api: EtcdApi): void {
  const buckets = decodeBolt(data);
  const pairs = (name: string) => buckets.get(name) ?? [];
  const named = (name: string) => new Map(pairs(name).map(([key, value]) => [toText(key), value]));
  const meta = named("meta");
  const compacted = meta.get("scheduledCompactRev") ?? meta.get("finishedCompactRev");
  const last = meta.get("revision");
  state.store = MvccStore.load(
    pairs("key").map(([key, value]) => {
      const kv = api.KeyValue.decode(value);
      const [main, sub] = [Number(toNumber(key)), Number(toNumber(key, 9))];
      return { key: kv.key, main, sub, kv: key.length > 17 ? undefined : kv };
    }),
    compacted === undefined ? 0 : Number(toNumber(compacted)),
    last === undefined ? 1 : Number(toNumber(last)),
  );
  state.leases = new Map(
    pairs("lease").map(([, value]) => {
      const { ID, TTL, RemainingTTL } = api.StoredLease.decode(value);
      return [ID, {
        id: ID,
        ttl: Number(TTL),
        remainingTtl: Number(RemainingTTL),
        keys: new Set(),
      }];
    }),
  );
  for (const { kv } of state.store.versions()) {
    if (kv === undefined || kv.lease === 0n || state.store.get(kv.key) !== kv) continue;
    state.leases.get(kv.lease)?.keys.add(toText(kv.key));
  }
  const auth = state.auth = new AuthStore();
  const settings = named("auth");
  auth.enabled = settings.get("authEnabled")?.[0] === 1;
  const authRevision = settings.get("authRevision");
  if (authRevision !== undefined) auth.revision = Number(toNumber(authRevision));
  for (const [, value] of pairs("authUsers")) {
    const { name, password, roles, options } = api.User.decode(value);
    const user = decoder.decode(name);
    const noPassword = options?.noPassword ?? false;
    auth.users.set(user, { name: user, password: decoder.decode(password), noPassword, roles });
  }
  for (const [, value] of pairs("authRoles")) {
    const { name, keyPermission } = api.Role.decode(value);
    auth.roles.set(decoder.decode(name), keyPermission);
  }
  state.alarms = pairs("alarm").map(([key]) => api.AlarmMember.decode(key));
  const idOf = (key: Uint8Array) => BigInt(`0x${toText(key)}`);
  state.members = new Map(
    pairs("members").map(([key, value]) => [idOf(key), decodeMember(idOf(key), value)]),
  );
  state.removed = new Set(pairs("members_removed").map(([key]) => idOf(key)));
}
