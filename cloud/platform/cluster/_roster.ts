/**
 * The list of nodes in etcd. `<prefix>members/<name>` holds a {@linkcode MemberRecord} as JSON. Every change also writes
 * `<prefix>members/` itself, whose revision orders concurrent changes.
 */
import { isLoopback } from "../../../_internal/net/address.ts";
import type { EtcdClient, RequestOptions } from "../../../servers/etcd/client.ts";
import { PLATFORM_LIMITS } from "../limits.ts";
import { PlatformError } from "../platform_error.ts";
import type { MemberRecord } from "./folder.ts";

export type Members = Record<string, MemberRecord>;
/** A node that asks to be admitted. */
export type Applicant = Omit<MemberRecord, "hasSeat" | "state"> & { name?: string | undefined };

/** A join that dies gives up its name and its seat after this time. */
const JOIN_SECONDS = 120n;
/** `root` is etcd's administrator. */
const NODE_NAME = /^(?!root$|localhost$)[a-z](?:[a-z\d-]{0,61}[a-z\d])?$/;

export function checkNodeName(name: string): void {
  if (NODE_NAME.test(name)) return;
  throw new PlatformError(
    "invalid_argument",
    `Cannot name a node "${name}": use a DNS label that begins with a letter, other than "root" and "localhost"`,
  );
}

/** Looks up a name, which may be `constructor`. */
export function recordOf(members: Members, name: string): MemberRecord | undefined {
  return Object.hasOwn(members, name) ? members[name] : undefined;
}

/** Returns the nodes that have not been removed. */
export function present(members: Members): [string, MemberRecord][] {
  return Object.entries(members).filter(([, { state }]) => state !== "removed");
}

function place(members: Members, { name, ...node }: Applicant): [string, MemberRecord] {
  // A join that is tried again takes the place of the attempt that died.
  const [earlier] =
    present(members).find(([other, { state, host, port }]) =>
      state === "joining" && (name ? other === name : host === node.host && port === node.port)
    ) ?? [];
  const others = present(members).filter(([other]) => other !== earlier).map(([, it]) => it);
  if (others.length >= PLATFORM_LIMITS.nodes) {
    throw new PlatformError(
      "too_large",
      `Cannot join: a cluster has at most ${PLATFORM_LIMITS.nodes} nodes`,
    );
  }
  if (others.some(({ host }) => isLoopback(host) !== isLoopback(node.host))) {
    throw new PlatformError(
      "invalid_argument",
      `Cannot join as ${node.host}: the cluster's nodes are at ${others[0]!.host}, and all or ` +
        "none must be on loopback. Set the address with --host",
    );
  }
  const [former] =
    present(members).find(([, { state, host, peerPort }]) =>
      state === "joined" && host === node.host && peerPort === node.peerPort
    ) ?? [];
  if (former !== undefined) {
    throw new PlatformError(
      "in_use",
      `Cannot join: ${former} has this address. Start it from its folder, or run "node remove ${former}" first`,
    );
  }
  name ??= earlier;
  for (let number = 1; name === undefined; number++) {
    if (!recordOf(members, `node-${number}`)) name = `node-${number}`;
  }
  const taken = name === earlier ? undefined : recordOf(members, name);
  if (taken) {
    const reason = taken.state === "removed" ? "a node of that name was removed" : "it is taken";
    throw new PlatformError("in_use", `Cannot join as ${name}: ${reason}. Choose another --name`);
  }
  const hasSeat = others.filter((other) => other.hasSeat).length < PLATFORM_LIMITS.voters;
  return [name, { ...node, hasSeat, state: "joining" }];
}

export class Roster {
  readonly #etcd: EtcdClient;
  readonly #prefix: string;
  readonly #tokens: string;

  constructor(etcd: EtcdClient, prefix: string) {
    this.#etcd = etcd;
    this.#prefix = `${prefix}members/`;
    this.#tokens = `${prefix}tokens/`;
  }

  /** Stores a token that has replaced the one that nodes have, and wakes them. */
  async setToken(name: string, sealed: string): Promise<void> {
    const puts = [[this.#tokens + name, sealed], [this.#prefix, "{}"]] as const;
    await this.#etcd.transaction({
      then: puts.map(([key, value]) => ({ type: "put", key, value })),
    });
  }

  /** Reads the list and the sealed tokens, with the store's revision and that of the list's last change. */
  async read(
    options?: RequestOptions,
  ): Promise<{ members: Members; revision: bigint; changed: bigint; tokens: string[] }> {
    const then = [this.#prefix, this.#tokens].map((
      prefix,
    ) => ({ type: "get", key: { prefix } } as const));
    const { revision, results } = await this.#etcd.transaction({ then }, options);
    const members: Members = {};
    let changed = 0n;
    for (const entry of results[0]!) {
      if (entry.name === this.#prefix) changed = entry.modRevision;
      else members[entry.name.slice(this.#prefix.length)] = entry.json() as MemberRecord;
    }
    return { members, revision, changed, tokens: results[1]!.map((entry) => entry.text()) };
  }

  /** Resolves at the first change after a revision. */
  async nextChange(revision: bigint, signal: AbortSignal): Promise<void> {
    const options = { revision: revision + 1n, signal };
    for await (const _ of this.#etcd.watch({ prefix: this.#prefix }, options)) return;
  }

  /** Writes the records that `decide` returns for the present list, and returns the new list. */
  async change(decide: (members: Members) => Members, lease = 0n): Promise<Members> {
    for (;;) {
      const { members, changed } = await this.read();
      const records = decide(members);
      const puts = Object.entries(records).map(([name, record]) => {
        const value = JSON.stringify(record);
        return { type: "put", key: this.#prefix + name, value, lease } as const;
      });
      if (puts.length === 0) return members;
      const { succeeded } = await this.#etcd.transaction({
        if: [{ key: this.#prefix, target: "mod", is: "=", to: changed }],
        then: [{ type: "put", key: this.#prefix, value: "{}" }, ...puts],
      });
      if (succeeded) return { ...members, ...records };
    }
  }

  /** Reserves a name, and a seat if one is free. `check` may refuse on the same list. */
  async admit(
    applicant: Applicant,
    check?: (members: Members) => void,
  ): Promise<{ name: string; members: Members }> {
    const { ID } = await this.#etcd.call("Lease", "leaseGrant", { TTL: JOIN_SECONDS }, {}, true);
    let name = "";
    const members = await this.change((members) => {
      check?.(members);
      const entry = place(members, applicant);
      name = entry[0];
      return Object.fromEntries([entry]);
    }, ID);
    return { name, members };
  }

  /** Marks a node as removed, and gives its seat to a node that has none. */
  remove(name: string): Promise<Members> {
    return this.change((members) => {
      const record = recordOf(members, name);
      if (record === undefined || record.state === "removed") return {};
      const heir = record.hasSeat &&
        present(members).find(([, { hasSeat, state }]) => !hasSeat && state === "joined");
      return {
        [name]: { ...record, hasSeat: false, state: "removed" },
        ...heir && { [heir[0]]: { ...heir[1], hasSeat: true } },
      };
    });
  }
}
