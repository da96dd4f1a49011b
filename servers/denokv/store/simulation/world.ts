import { equals } from "@std/bytes";
import { compare } from "../../_keys.ts";
import { ClientLinks } from "../_client_links.ts";
import type { Duty } from "../_running_store.ts";
import type { ClusterStatus, Commands, Span } from "../contract.ts";
import { Router, type RouterOptions } from "../router.ts";
import { rowsOf } from "../row_keys.ts";
import { type StoreSettings, storeSettings } from "../settings.ts";
import { Store } from "../store.ts";
import { Disk } from "./disk.ts";
import type { Process } from "./process.ts";
import { Stage } from "./_stage.ts";

export interface WorldOptions {
  readonly seed: number;
  readonly commands: Commands;
  readonly duty?: Duty | undefined;
  readonly settings?: Partial<StoreSettings> | undefined;
}

/** A simulated machine with a store on it. */
export interface Machine {
  readonly address: string;
  readonly region: string;
  readonly zone: string;
  disk: Disk;
  process: Process;
  /** `undefined` while it is down. */
  store: Store | undefined;
  /** The id of its store; 0 until that has joined. */
  id: number;
}

/** Real stores, schedulers and routers on simulated time, disks and networks. A seed decides everything. */
export class World extends Stage {
  readonly machines: Machine[] = [];
  readonly admin: Router;
  readonly #options: WorldOptions;
  readonly #seeds: string[] = [];
  #clients = 0;

  constructor(options: WorldOptions) {
    super(options.seed);
    this.#options = options;
    this.admin = this.#router(this.observer, { timeoutMs: 60_000 });
  }

  #router(process: Process, options: Omit<RouterOptions, "token">): Router {
    const self = { cluster: "", store: 0, address: "", isPeer: false };
    const dialler = new ClientLinks(this.cables.networkOf(process), process, self);
    return new Router({ ...options, runtime: process, dialler, seeds: this.#seeds });
  }

  client(options: Omit<RouterOptions, "token"> = {}): { router: Router; process: Process } {
    const process = this.newProcess(`client-${++this.#clients}`);
    return { router: this.#router(process, options), process };
  }

  /** Adds a machine. It founds the cluster if it is the first. */
  add(region = "", zone = ""): Machine {
    const address = `store-${this.machines.length + 1}`;
    const process = this.observer;
    const machine = { address, region, zone, disk: new Disk(), process, store: undefined, id: 0 };
    this.machines.push(machine);
    this.start(machine);
    this.#seeds.push(address);
    return machine;
  }

  /** Adds machines, each in a zone of its own, and waits until they have their share. */
  async grow(count: number): Promise<void> {
    for (let i = 0; i < count; i++) {
      const machine = this.add("", `z${this.machines.length}`);
      await this.until(() => machine.id === 0 ? "a store has not joined" : undefined);
    }
    await this.settle();
  }

  async start(machine: Machine): Promise<void> {
    const { address, region, zone, disk } = machine;
    const { commands, duty } = this.#options;
    const process = machine.process = this.newProcess(address);
    const join = machine === this.machines[0] ? [] : this.#seeds.filter((seed) => seed !== address);
    const settings = storeSettings(this.#options.settings);
    try {
      const store = await Store.openOn({ address, region, zone, join, commands, duty, settings }, {
        path: "/store",
        runtime: process,
        network: this.cables.networkOf(process),
        fileSystem: disk.fileSystem(process),
        openRows: () => Promise.resolve(disk.rowStore(process)),
        freeBytes: () => disk.freeBytes,
      });
      machine.store = store;
      const greeting = () => store.id === 0 ? undefined : store.greeting;
      this.cables.listeners.set(address, { process, greeting, adopt: (end) => store.adopt(end) });
      store.ready.then(() => machine.id = store.id, () => {});
      await store.finished;
    } catch (error) {
      if (!process.hasEnded) this.fail(error);
    }
  }

  /** Kills a store. After a power cut its connections go silent, and unsynced writes may be lost. */
  kill(machine: Machine, isPowerCut = false): void {
    if (machine.process.hasEnded) return;
    if (!isPowerCut) this.cables.reset(machine.process);
    machine.process.hasEnded = true;
    machine.store = undefined;
    machine.disk = machine.disk.after(this.random, isPowerCut);
  }

  /** Mends the network and the disks, and starts the stores that are down. */
  heal(): void {
    this.cables.cut = () => false;
    this.cables.loss = 0;
    for (const machine of this.machines) {
      machine.disk.freeBytes = Infinity;
      machine.disk.files.fail = undefined;
      if (machine.process.hasEnded) this.start(machine);
    }
  }

  /** The rows that a machine has for a span. */
  rows({ disk }: Machine, span: Span): Uint8Array[] {
    const { from, to } = rowsOf(span);
    return disk.rows.filter(([row]) => compare(from, row) <= 0 && compare(row, to) < 0)
      .flat();
  }

  /** Waits until every region has its replicas, all are alike, and no running store has anything else. */
  async settle(): Promise<ClusterStatus> {
    let status!: ClusterStatus;
    await this.until(async () => this.#disorder(status = await this.admin.status()));
    return status;
  }

  #disorder({ regions, stores, rules, schedulerVoters }: ClusterStatus): string | undefined {
    const running = this.machines.filter(({ process }) => !process.hasEnded);
    if (running.some(({ store }) => store?.replicas === undefined)) return "a store is not ready";
    const usable = stores.filter(({ id, state }) =>
      running.some((machine) => machine.id === id) && !state.startsWith("drain")
    );
    if (usable.some(({ state }) => state !== "up")) return "a store is not up";
    if (stores.some(({ state }) => state === "draining")) return "a store is not drained";
    if (schedulerVoters.length < Math.min(3, usable.length)) return "the scheduler lacks replicas";
    let end: Uint8Array | undefined = new Uint8Array(0);
    for (const region of regions) {
      const { id, start, voters, learners, move } = region;
      if (end === undefined || !equals(end, start)) return `a gap before region ${id}`;
      end = region.end.length === 0 ? undefined : region.end;
      const rule = rules.filter(({ prefix }) => equals(prefix, start.subarray(0, prefix.length)))
        .reduce((a, b) => b.prefix.length > a.prefix.length ? b : a);
      const homes = usable.filter(({ region }) => rule.regions?.includes(region) ?? true);
      const placed = running.filter((machine) => voters.includes(machine.id));
      const isShort = placed.length !== Math.min(rule.replicas, homes.length);
      if (isShort || voters.length > rule.replicas || learners.length > 0 || move !== undefined) {
        return `region ${id} is on ${voters} with the learners ${learners}, at the step ${move}`;
      }
      const [first, ...others] = placed.map((machine) => this.rows(machine, region));
      const isAlike = (rows: Uint8Array[]) =>
        rows.length === first!.length && rows.every((bytes, i) => equals(bytes, first![i]!));
      if (!others.every(isAlike)) return `the replicas of region ${id} differ`;
    }
    if (end !== undefined) return "a gap after the last region";
    for (const machine of running) {
      const own = regions.filter(({ voters }) => voters.includes(machine.id));
      const { regions: held, raft } = machine.store!.replicas!;
      const ids = (list: readonly { id: number }[]) => list.map(({ id }) => id).join();
      if (ids(own) !== ids(held.items)) {
        return `store ${machine.id} has the regions ${ids(held.items)} instead of ${ids(own)}`;
      }
      if (held.items.some((region) => region.pinsMembers)) return "a merge has not ended";
      if (raft.groups.size !== own.length + Number(schedulerVoters.includes(machine.id))) {
        return `store ${machine.id} has the groups ${[...raft.groups.keys()]}`;
      }
      const all = this.rows(machine, { start: new Uint8Array(0), end: new Uint8Array(0) });
      if (all.length !== own.flatMap((region) => this.rows(machine, region)).length) {
        return `store ${machine.id} has rows outside its regions`;
      }
    }
    return undefined;
  }
}
