/** The etcd member inside a node: its start, its way into the cluster and out, and its users. */
import { randomBytes } from "node:crypto";
import * as fs from "node:fs";
import { join } from "node:path";
import { isDiskFull } from "../../../_internal/disk/disk_full.ts";
import type { Log } from "../../../_internal/log.ts";
import { authorityOf } from "../../../_internal/net/address.ts";
import { deadline, sleep, systemClock } from "../../../_internal/time.ts";
import type { EtcdClient } from "../../../servers/etcd/client.ts";
import { EtcdServer, type EtcdServerOptions } from "../../../servers/etcd/server.ts";
import { GrpcError, status } from "../../../rpc/grpc/mod.ts";
import { PlatformError } from "../platform_error.ts";
import { ANY_NODE } from "./dial.ts";
import type { MemberRecord, NodeFile } from "./folder.ts";
import { present, recordOf, type Roster } from "./_roster.ts";

/** The user of replicas. With its dot, no node can have the name. */
export const DISCOVERY_USER = "replica.discovery";

export interface EtcdHome {
  folder: string;
  file: NodeFile;
  tls: { cert: string; key: string; ca: string };
  log: Log;
}

/** Either a client, or a member in this process, whose calls are those of `root`. */
type Caller = Pick<EtcdClient, "call">;

interface Listed {
  ID: bigint;
  /** Empty until it has started. */
  name: string;
  peerURLs: string[];
  isLearner: boolean;
}

const WAY_BACK = "Remove the node and join with an empty folder, or restore a backup; " +
  "either way, copy volumes/ to the new folder";
const CATCH_UP_MS = 60_000;
const RETRY_FOR_MS = 10_000;
const RETRY_MS = 100;

export const clientUrlOf = ({ host, etcdPort }: Pick<MemberRecord, "host" | "etcdPort">): string =>
  `https://${authorityOf(host, etcdPort)}`;
const peerUrlOf = ({ host, peerPort }: Pick<MemberRecord, "host" | "peerPort">): string =>
  `https://${authorityOf(host, peerPort)}`;

function start({ folder, file, tls, log }: EtcdHome, who: EtcdServerOptions): Promise<EtcdServer> {
  const secured = { cert: tls.cert, key: tls.key, authorities: [tls.ca] };
  return EtcdServer.start({
    ...who,
    name: file.name,
    dataDir: `${folder}/etcd`,
    listenClientUrls: [clientUrlOf({ ...file, host: file.hostname })],
    listenPeerUrls: [peerUrlOf({ ...file, host: file.hostname })],
    advertiseClientUrls: [clientUrlOf(file)],
    tls: secured,
    // A machine with several addresses connects from any of them. The name keeps replicas out.
    peerTls: { ...secured, allowedHostname: ANY_NODE, skipClientSanVerification: true },
    auth: { commonNames: true, readOnlyUsers: [DISCOVERY_USER] },
    // Elections then begin after 0.6 to 1.2 s, and a lease may be as short as a second.
    heartbeatMs: 100,
    electionMs: 600,
    autoCompaction: { revisions: 2_000 },
    limits: { maxTxnOperations: 2_048, maxRequestBytes: 8 * 2 ** 20 },
    log(entry) {
      const isRoutine = entry.level === "debug" ||
        entry.level === "info" && !/leader|leads,|follows /.test(entry.message);
      if (!isRoutine) log(entry);
    },
  });
}

/** Repeats a change that fails during an election, or while another change is under way. */
async function retry<Result>(change: () => Promise<Result>): Promise<Result> {
  for (const end = systemClock.monotonic() + RETRY_FOR_MS;; await sleep(RETRY_MS)) {
    try {
      return await change();
    } catch (error) {
      if (systemClock.monotonic() > end || (error as { code?: string }).code === "closed") {
        throw error;
      }
    }
  }
}

async function listMembers(etcd: Caller): Promise<Listed[]> {
  return (await etcd.call("Cluster", "memberList", {})).members;
}

/** Starts the first member of a new cluster, with its users. */
export async function foundEtcd(home: EtcdHome): Promise<EtcdServer> {
  const randomId = () => (randomBytes(8).readBigUInt64BE() >> 1n) + 1n;
  const id = randomId();
  const members = new Map([[id, peerUrlOf(home.file)]]);
  const server = await start(home, { id, clusterId: randomId(), members });
  try {
    const { member } = server;
    // Registrations are `<application>/<url>`. The cluster's own keys begin with a slash, below this range.
    const perm = { permType: "READ", key: Uint8Array.of(0x30), rangeEnd: Uint8Array.of(0x7b) };
    await member.call("Auth", "roleAdd", { name: DISCOVERY_USER });
    await member.call("Auth", "roleGrantPermission", { name: DISCOVERY_USER, perm });
    await addUser(member, DISCOVERY_USER, DISCOVERY_USER);
    await addUser(member, "root");
    await addUser(member, home.file.name);
    await member.call("Auth", "authEnable", {});
    return server;
  } catch (error) {
    await server.close();
    throw error;
  }
}

/** Starts a member that has a log. It does not wait for a quorum. */
export async function resumeEtcd(home: EtcdHome): Promise<EtcdServer> {
  const { folder, file } = home;
  // Without its log it has forgotten its votes, and writes that it acknowledged.
  if (!fs.existsSync(`${folder}/etcd/member/wal`)) {
    throw new PlatformError(
      "failed",
      `Cannot start ${file.name}: ${folder}/etcd is gone. ${WAY_BACK}`,
    );
  }
  const [id, clusterId] = [BigInt(file.raft!.id), BigInt(file.raft!.clusterId)];
  return await start(home, {
    id,
    clusterId,
    members: new Map([[id, peerUrlOf(file)]]),
    join: true,
  }).catch((cause) => {
    // Which of etcd's files is damaged decides the class of the error, but not what a node's owner can do.
    if (isDiskFull(cause) || !String(cause?.message).includes(join(folder, "etcd"))) throw cause;
    const message = `Cannot start ${file.name}. ${WAY_BACK}. Its etcd says: ${cause.message}`;
    throw new PlatformError("failed", message, { cause });
  });
}

/** Records the address of a member that is alone, which is the only kind that can move. */
export async function moveEtcd({ member }: EtcdServer, file: NodeFile): Promise<void> {
  const { id: ID } = member.node;
  const own = (await listMembers(member)).find((listed) => listed.ID === ID);
  const peerURLs = [peerUrlOf(file)];
  if (present(file.members).length > 1 || own?.peerURLs[0] === peerURLs[0]) return;
  await retry(() => member.call("Cluster", "memberUpdate", { ID, peerURLs }));
}

/** Adds this node to etcd as a learner, which has no vote to lose, and waits until it has caught up. */
export async function enlist(
  home: EtcdHome,
  etcd: EtcdClient,
  roster: Roster,
  signal: AbortSignal,
): Promise<EtcdServer> {
  const url = peerUrlOf(home.file);
  fs.rmSync(`${home.folder}/etcd`, { recursive: true, force: true });
  const { header, member, members } = await retry(async () => {
    // A node's record is older than its member, so a learner without one is of a join that died.
    const listed = await listMembers(etcd);
    const wanted = present((await roster.read()).members).map(([, it]) => peerUrlOf(it));
    for (const { ID, isLearner, peerURLs: [other] } of listed) {
      const isLeftOver = isLearner && (other === url || !wanted.includes(other!));
      if (isLeftOver) await etcd.call("Cluster", "memberRemove", { ID });
    }
    return await etcd.call("Cluster", "memberAdd", { peerURLs: [url], isLearner: true });
  });
  const server = await start(home, {
    id: member.ID,
    clusterId: header.clusterId,
    members: new Map(members.map(({ ID, peerURLs }: Listed) => [ID, peerURLs.join()])),
    join: true,
    signal,
  });
  if (await deadline(server.member.published, CATCH_UP_MS, () => false)) return server;
  await server.close();
  throw new PlatformError(
    "unavailable",
    `Cannot join: etcd's leader does not reach ${url}. Check the firewall and --advertise`,
  );
}

/**
 * Gives a learner its vote once there are three members. Of two voters, losing either would cost the quorum, so the
 * second member waits for the third, which promotes both.
 */
export async function promote({ member }: EtcdServer, file: NodeFile): Promise<void> {
  const { id } = member.node;
  const started = (await listMembers(member))
    .filter(({ name }) => recordOf(file.members, name)?.state === "joined");
  const learners = started.filter(({ isLearner }) => isLearner).map(({ ID }) => ID);
  if (started.length < 3 || !learners.includes(id)) return;
  await member.call("Cluster", "memberPromote", { ID: id });
  // One more vote leaves a majority even if that node has died meanwhile.
  const ID = learners.find((other) => other !== id);
  if (ID !== undefined) await member.call("Cluster", "memberPromote", { ID }).catch(() => {});
}

/** Like {@linkcode promote}, but waits for a learner that is still behind. */
export function promoteSoon(server: EtcdServer, file: NodeFile): Promise<void> {
  return retry(() => promote(server, file));
}

/** Accepts etcd's answer to adding a user who exists, or to deleting one who does not. */
function allowRepeat(error: unknown): void {
  if (!(error instanceof GrpcError) || error.code !== status.FAILED_PRECONDITION) throw error;
}

/** Adds a user who signs in by the common name of a certificate. */
export function addUser(etcd: Caller, name: string, role = "root"): Promise<void> {
  return retry(async () => {
    await etcd.call("Auth", "userAdd", { name, options: { noPassword: true } }).catch(allowRepeat);
    await etcd.call("Auth", "userGrantRole", { user: name, role });
  });
}

/** Removes a node's member and its user, if it has them. */
export function expel(etcd: Caller, name: string, record: MemberRecord): Promise<void> {
  return retry(async () => {
    const listed = await listMembers(etcd);
    const leaving = listed.find((member) =>
      member.name === name || member.name === "" && member.peerURLs[0] === peerUrlOf(record)
    );
    const staying = listed.filter((member) => member !== leaving && member.name !== "");
    if (staying.every(({ isLearner }) => isLearner)) {
      await etcd.call("Cluster", "memberPromote", { ID: staying[0]?.ID });
    }
    if (leaving) await etcd.call("Cluster", "memberRemove", { ID: leaving.ID });
    await etcd.call("Auth", "userDelete", { name }).catch(allowRepeat);
  });
}
