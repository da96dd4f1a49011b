/** How a store comes by its place in a cluster: it founds one, joins one, or finds it in its folder. */
import type { FileSystem } from "../../../_internal/disk/file_system.ts";
import { LOST_FOLDER } from "../../../_internal/disk/lost_folder.ts";
import { sleep } from "../../../_internal/time.ts";
import {
  FIRST_POSITION,
  firstMembers,
  type Greeting,
  type Network,
  type Runtime,
} from "../../multi_raft/internal.ts";
import { ClientLinks } from "./_client_links.ts";
import { type ClusterRecord, firstClusterState } from "./_cluster_machine.ts";
import { type AddressBook, SCHEDULER_GROUP, type StoreAddress } from "./_protocol.ts";
import {
  ADDRESS_BOOK,
  FORMAT,
  getJson,
  IDENTITY,
  type Identity,
  putJson,
  putRegion,
  SCHEDULER,
} from "./_records.ts";
import type { RowChange, RowStore } from "./_row_store.ts";
import { Router } from "./router.ts";
import { damagedStore, ShardedError } from "./sharded_error.ts";

const FIRST_REGION = 2;
/** The stores of a cluster are often started together, in any order. */
const JOIN_MS = 60_000;
const SEED_CHECK_MS = 3_000;

function randomId(runtime: Runtime): string {
  return Array.from({ length: 4 }, () => Math.floor(runtime.random() * 2 ** 32).toString(36)).join(
    "",
  );
}

async function save(rows: RowStore, changes: readonly RowChange[]): Promise<void> {
  await rows.write(changes);
  await rows.sync();
}

/** Refuses a folder that has something else in it, or only half of a store. */
export function checkFolder(fs: FileSystem, path: string): void {
  const names = fs.list(path).filter((name) =>
    !name.startsWith(".") && name !== "lost+found" && name !== LOST_FOLDER
  );
  if (names.includes("rows")) return;
  if (names.includes("log") && fs.list(`${path}/log`).some((name) => /^\d+\.log$/.test(name))) {
    throw damagedStore(path, "rows/ is missing");
  }
  if (names.length === 0) return;
  throw new ShardedError(
    "invalid_argument",
    `Cannot create a store in ${path}: the folder has other files, such as "${names[0]}"`,
  );
}

/** Reads the identity, or writes one that has no cluster yet. */
export async function loadIdentity(
  rows: RowStore,
  fs: FileSystem,
  path: string,
  runtime: Runtime,
): Promise<Identity> {
  const damaged = (reason: string) => damagedStore(path, reason);
  const stored = getJson<Identity>(rows, IDENTITY);
  if (stored !== undefined) {
    if (stored.format !== FORMAT) {
      const reason = `a newer release wrote it (format ${stored.format})`;
      throw new ShardedError("corrupted", `Cannot open the store in ${path}: ${reason}`);
    }
    // A store that has forgotten its votes could elect a second leader.
    if (!fs.list(path).includes("log")) throw damaged("log/ is missing");
    return stored;
  }
  if (fs.list(`${path}/log`).length > 0) throw damaged("rows/ is empty");
  fs.makeDirectory(`${path}/log`);
  const identity = { format: FORMAT, ticket: randomId(runtime), cluster: "", store: 0 };
  await save(rows, [putJson(IDENTITY, identity)]);
  return identity;
}

/** Makes this store the first of a new cluster, with the scheduler and one region for all keys. */
export async function found(
  rows: RowStore,
  { format, ticket }: Identity,
  place: Omit<StoreAddress, "id">,
  runtime: Runtime,
): Promise<Identity> {
  const identity = { format, ticket, cluster: randomId(runtime), store: 1 };
  const members = firstMembers([1]);
  const store = { ...place, id: 1 };
  const scheduler: ClusterRecord = {
    state: { id: SCHEDULER_GROUP, members, applied: FIRST_POSITION },
    cluster: firstClusterState({ ...store, ticket, isLeaving: false }, FIRST_REGION),
  };
  await save(rows, [
    ...putRegion(
      { id: FIRST_REGION, start: "", end: "", version: 1, members, lastMerge: 0 },
      { ...FIRST_POSITION, safePoint: 0, sizeBytes: 0, rows: 0, deletions: 0 },
    ),
    putJson(SCHEDULER, scheduler),
    putJson(ADDRESS_BOOK, { version: 1, stores: [store] }),
    putJson(IDENTITY, identity),
  ]);
  return identity;
}

/** Asks who is at each address. It greets as a store without an id, which nobody takes for a member. */
export async function greetSeeds(
  self: Greeting,
  seeds: readonly string[],
  { network, runtime, signal }: { network: Network; runtime: Runtime; signal: AbortSignal },
): Promise<(Greeting | undefined)[]> {
  if (seeds.length === 0) return [];
  const timeout = new AbortController();
  void sleep(SEED_CHECK_MS, { clock: runtime.clock, signal }).then(() => timeout.abort());
  return await Promise.all(seeds.map(async (seed) => {
    const channel = await network.dial(seed, { ...self, store: 0 }, timeout.signal).catch(() => {});
    channel?.close();
    return channel?.remote;
  }));
}

/** Asks the cluster at one of these addresses for an id. */
export async function join(
  rows: RowStore,
  { format, ticket }: Identity,
  place: Omit<StoreAddress, "id">,
  seeds: readonly string[],
  { network, runtime, signal }: { network: Network; runtime: Runtime; signal: AbortSignal },
): Promise<Identity> {
  const self = { cluster: "", store: 0, address: place.address, isPeer: true };
  const dialler = new ClientLinks(network, runtime, self);
  await using router = new Router({ runtime, dialler, seeds, timeoutMs: JOIN_MS });
  const request = { kind: "join", ticket, store: place } as const;
  const { store, book } = await router.ask<{ store: number; book: AddressBook }>(request, {
    signal,
  });
  const identity = { format, ticket, cluster: dialler.cluster, store };
  await save(rows, [putJson(ADDRESS_BOOK, book), putJson(IDENTITY, identity)]);
  return identity;
}
