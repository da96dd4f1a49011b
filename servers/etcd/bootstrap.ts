import { Buffer } from "node:buffer";
import { createHash } from "node:crypto";
import { Inventory } from "../../_internal/disk/inventory.ts";
import { absolutePath } from "../../_internal/platform.ts";
import { checkOptions, type OptionRules } from "../../_internal/options.ts";
import {
  type MemberId,
  RaftError,
  readWalOwner,
  RealDisk,
  requiring,
  type WalMetadata,
  withAdvice,
} from "../../raft/internal.ts";
import { adoptRestoredDirectory } from "./_adopt.ts";
import { forceNewCluster } from "./_force_new_cluster.ts";
import { fetchCluster } from "./_peer_client.ts";
import { invalidOption } from "./member_options.ts";
import { checkPeerTls } from "./_server_options.ts";
import type { EtcdPeerTls } from "./server.ts";

/** A member and its cluster in etcd's terms: by names and URLs. */
export interface BootstrapOptions {
  /** The member's data directory. */
  dataDir: string;
  /** The member's name. */
  name: string;
  /** The URLs at which the others reach it. */
  peerUrls: readonly string[];
  /** The peer URLs of all members, by name. */
  initialCluster: ReadonlyMap<string, readonly string[]>;
  /** Tells apart clusters that have the same URLs. Default: `etcd-cluster`. */
  token?: string;
  /** Whether the cluster runs already, and has added this member. Default: false. */
  isExisting?: boolean;
  /** Removes all other members from an existing data directory. Only for when they are lost for good. Default: false. */
  forceNewCluster?: boolean;
  /** TLS for asking the running cluster. */
  peerTls?: EtcdPeerTls;
  /** The secret of the running cluster. */
  peerSecret?: string;
}

/** The options of an `EtcdServer` that say who it is. */
export interface MemberIdentity {
  /** The member's id. */
  id: MemberId;
  /** The cluster's id. */
  clusterId: bigint;
  /** The addresses of the members that are known without the log. */
  members: ReadonlyMap<MemberId, string>;
  /** Whether it must not found a cluster. */
  join: boolean;
}

const RULES: OptionRules<BootstrapOptions> = {
  dataDir: "string",
  name: "string",
  peerUrls: "strings",
  initialCluster: { expected: "a Map of names and URLs", test: (value) => value instanceof Map },
  token: "string",
  isExisting: "boolean",
  forceNewCluster: "boolean",
  peerTls: "object",
  peerSecret: "string",
};

const addressOf = (urls: readonly string[]): string => urls.toSorted().join(",");
const hashId = (data: string | Uint8Array): bigint =>
  createHash("sha1").update(data).digest().readBigUInt64BE();

/** The ids that etcd gives a new cluster. */
function founder(
  { peerUrls, initialCluster, token = "etcd-cluster" }: BootstrapOptions,
): MemberIdentity {
  const idOf = (urls: readonly string[]) => hashId(urls.toSorted().join("") + token);
  const members = new Map(
    [...initialCluster.values()].map((urls) => [idOf(urls), addressOf(urls)]),
  );
  const ids = [...members.keys()].map((id) => id.toString(16).padStart(16, "0")).sort();
  return {
    id: idOf(peerUrls),
    clusterId: hashId(Buffer.from(ids.join(""), "hex")),
    members,
    join: false,
  };
}

function checkInitialCluster({ name, peerUrls, initialCluster }: BootstrapOptions): void {
  if (addressOf(initialCluster.get(name) ?? []) !== addressOf(peerUrls)) {
    throw invalidOption(`the initial cluster must have ${name}=${addressOf(peerUrls)}`);
  }
  const urls = [...initialCluster.values()].flat();
  if (new Set(urls).size < urls.length) throw invalidOption("the initial cluster has a URL twice");
}

/** Readies a data directory for the start, and returns whose it is; undefined if it has no log. */
async function prepare(options: BootstrapOptions): Promise<WalMetadata | undefined> {
  const { dataDir } = options;
  const folder = `${dataDir}/member/wal`;
  const owner = readWalOwner(new RealDisk(), folder);
  if (owner === undefined) {
    const [loss] = Inventory.losses({ folder }).slice(-1);
    if (loss) throw new RaftError("corrupted", `Cannot read ${loss.path}: ${loss.reason}`);
    return undefined;
  }
  await adoptRestoredDirectory(dataDir);
  if (options.forceNewCluster) await forceNewCluster(dataDir, owner);
  return owner;
}

/**
 * Finds a member's ids as etcd does: in its data directory, else from the running cluster, else from the URLs of
 * a new one. A directory that `etcdctl snapshot restore` made is converted on the way.
 *
 * Rejects with a `RaftError`: `invalid_argument` where the cluster does not expect this member, `corrupted`.
 */
export async function bootstrap(options: BootstrapOptions): Promise<MemberIdentity> {
  const policy = requiring("dataDir", "name", "peerUrls", "initialCluster");
  options = { ...checkOptions("bootstrap()", options, RULES, policy) };
  if (options.peerTls) options.peerTls = checkPeerTls("bootstrap", options.peerTls);
  const { dataDir, name, initialCluster, isExisting } = options;
  const address = addressOf(options.peerUrls);
  const fresh = founder(options);
  const owner = await prepare(options).catch((error) => {
    throw withAdvice(error, absolutePath(dataDir));
  });
  if (owner !== undefined) {
    // A repair writes 0 if the cluster's id is lost.
    const [id, clusterId] = [owner.memberId, owner.clusterId || fresh.clusterId];
    // A founder's first start may have been cut short.
    if (!options.forceNewCluster && id === fresh.id && clusterId === fresh.clusterId) return fresh;
    return { id, clusterId, members: new Map([[id, address]]), join: true };
  }
  checkInitialCluster(options);
  const others = [...initialCluster].flatMap(([other, urls]) => other === name ? [] : urls);
  const running = await fetchCluster(others.join(","), options).catch((error) => {
    if (isExisting) throw invalidOption(`no member of the cluster responds (${error.message})`);
  });
  const own = running?.members.find((member) => member.address === address);
  // Without its log it has forgotten its votes, and writes that it acknowledged.
  if (own?.hasStarted && (isExisting || own.id === fresh.id)) {
    throw invalidOption(
      `member ${own.id.toString(16)} has already been bootstrapped; remove it and add it again`,
    );
  }
  if (!isExisting) return fresh;
  if (!running || !own) {
    throw invalidOption(`the cluster has no member at ${address}; add it first`);
  }
  const members = new Map(running.members.map(({ id, address }) => [id, address]));
  return { id: own.id, clusterId: running.clusterId, members, join: true };
}
