/**
 * Requests that only the leader can serve: it keeps the time of leases and the progress of members.
 * A request is a name, a space and an id, as text; the response is a number. One request, whether its
 * disk is full, goes to any member.
 */
import { sleep } from "../../_internal/time.ts";
import { RaftError } from "../../raft/internal.ts";
import { type Backend, type Context, throwEtcdError } from "./_backend.ts";
import { fromText, toText } from "./_mvcc_store.ts";

const RETRY_MS = 50;
const TIMEOUT_MS = 5000;
/** The share of the log that a learner needs for its promotion, as in etcd. */
const IN_SYNC_SHARE = 0.9;

const IS_DISK_FULL = "isDiskFull";
const DISK_TIMEOUT_MS = 500;

const HANDLERS = {
  /** The lease's TTL in seconds, or -1 if it is gone. */
  async renewLease(backend: Backend, ID: bigint): Promise<number> {
    const { state, lessor } = backend;
    const lease = state.leases.get(ID);
    // The revocation of an expired lease may be in the log already.
    if (lease === undefined || lessor.remainingMs(ID) === 0) return -1;
    if (lessor.renew(lease)) {
      await backend.proposeAsLeader("leaseCheckpoint", { checkpoints: [{ ID, remainingTTL: 0n }] });
    }
    return lease.ttl;
  },
  /** The whole seconds that the lease has left, or -1 if it is gone. */
  leaseTimeToLive({ state, lessor }: Backend, id: bigint): number {
    return state.leases.has(id) ? Math.floor(lessor.remainingMs(id) / 1000) : -1;
  },
  isActive: ({ node }: Backend, id: bigint): boolean => node.isActive(id),
  isInSync({ node }: Backend, id: bigint): boolean {
    const { progress, commit } = node.status();
    return node.isActive(id) && (progress.get(id) ?? 0) >= commit * IN_SYNC_SHARE;
  },
};

type RequestName = keyof typeof HANDLERS;

/** Asks the leader, and again after a change of leaders. */
export async function askLeader(
  { node, clock }: Backend,
  name: RequestName,
  id: bigint,
  { signal }: Context,
): Promise<number> {
  for (const end = clock.monotonic() + TIMEOUT_MS;; await sleep(RETRY_MS, { signal })) {
    try {
      return Number(toText(await node.ask(fromText(`${name} ${id}`), { signal })));
    } catch (error) {
      if (signal.aborted || clock.monotonic() > end) throwEtcdError(error);
    }
  }
}

/** The other members whose disks are full. They cannot say so in the log; those that do not respond are left out. */
export async function membersWithFullDisks({ node, state }: Backend): Promise<bigint[]> {
  const others = [...state.members.keys()].filter((id) => id !== node.id);
  const answers = await Promise.all(
    others.map((to) =>
      node.ask(fromText(`${IS_DISK_FULL} ${to}`), { to, timeoutMs: DISK_TIMEOUT_MS })
        .then(toText, () => "0")
    ),
  );
  return others.filter((_, i) => answers[i] === "1");
}

/** Times a request to each other member, which answers it from memory. One that is down is not counted. */
export function measureRoundTrips({ node, state, latencies }: Backend): void {
  for (const to of state.members.keys()) {
    if (to === node.id) continue;
    const observe = latencies.roundTripTo(to).startTimer();
    node.ask(fromText(`${IS_DISK_FULL} ${to}`), { to }).then(observe, () => {});
  }
}

/** The leader's side of {@linkcode askLeader}. */
export async function serveLeaderRequest(
  backend: Backend,
  request: Uint8Array,
): Promise<Uint8Array> {
  const [name, id] = toText(request).split(" ") as [RequestName | typeof IS_DISK_FULL, string];
  const { node } = backend;
  if (name === IS_DISK_FULL) return fromText(node.diskError === undefined ? "0" : "1");
  // A leader that was paused may have been replaced.
  await node.readIndex();
  if (node.leader !== node.id) throw new RaftError("no_leader", "This member no longer leads");
  return fromText(String(Number(await HANDLERS[name](backend, BigInt(id)))));
}
