import { invariant } from "../../_internal/invariant.ts";
import { getOrInsert } from "../../_internal/get_or_insert.ts";
import { Mutex } from "../../_internal/sync/mutex.ts";
import type { Settings } from "../stack/definition.ts";
import { type Command, type Descriptor, HOSTNAME, stoppedError } from "./control.ts";
import { type ControlPort, openControlPort } from "./control_port.ts";
import { mainDoorOf } from "./doors.ts";
import type { Driver } from "./driver.ts";
import { FurtherThread } from "./_further_thread.ts";
import { type Checkpoint, Instance, type Origin } from "./_instance.ts";
import type { ClockSetting } from "./_jumping_clock.ts";
import type { Launch } from "./server_thread.ts";

const FIRST_ID = 0;

interface Kinship {
  /** The server that it is a fork of, and stops with. */
  readonly parentId?: number;
  /** The same, if that server is on the parent thread. */
  readonly remoteParentId?: number;
  /** The runner's worker that it belongs to. */
  readonly worker?: string;
}

interface Entry<Data> extends Kinship {
  instance: Instance<Data>;
  checkpoint?: Checkpoint<Data>;
}

/** The servers of one thread: the first with its forks, or on a further thread only forks. */
export class Family<Data> {
  readonly #driver: Driver<Settings, Data>;
  readonly #launch: Launch;
  /** The names of the first door, and of the second if tests have one. */
  readonly #doorNames: readonly [string, string];
  readonly #entries = new Map<number, Entry<Data>>();
  readonly #threads = new Map<number, FurtherThread>();
  /** Commands run one at a time, so that none sees half of another. */
  readonly #mutex = new Mutex();
  #control: ControlPort | undefined;
  #nextId = FIRST_ID;
  /** On a further thread, the data of the latest fork that it was sent. */
  #received: Data | undefined;

  constructor(driver: Driver<Settings, Data>, launch: Launch) {
    const { ports, testing } = driver.definition;
    this.#driver = driver;
    this.#launch = launch;
    this.#doorNames = [
      mainDoorOf(driver.definition),
      testing!.hasSecondPort ? ports![1]!.name! : "",
    ];
  }

  async startFirst(predecessor: Descriptor | undefined): Promise<Descriptor> {
    invariant(this.#nextId === FIRST_ID, "a thread has one first server");
    const [first, second] = this.#doorNames;
    const asked = this.#launch.settings as Record<string, number | undefined>;
    const ports = {
      [first]: predecessor?.port ?? asked["port"],
      [second]: predecessor?.secondPort ?? asked[`${second}Port`],
    };
    return await this.#add({ ports }, {}, predecessor);
  }

  adopt(
    remoteParentId: number,
    time: ClockSetting,
    sent?: { packed: unknown },
  ): Promise<Descriptor> {
    return this.#mutex.run(() => {
      if (sent) this.#received = this.#driver.transfer?.unpack(sent.packed) ?? sent.packed as Data;
      invariant(this.#received !== undefined, "the first fork of a thread comes with its data");
      return this.#add({ state: { data: this.#received, time } }, { remoteParentId });
    });
  }

  stopForksOf(parentId: number): Promise<void> {
    return this.#mutex.run(() => this.#stop((_, entry) => entry.remoteParentId === parentId));
  }

  async #add(
    origin: Origin<Data>,
    kinship: Kinship,
    predecessor?: Descriptor,
  ): Promise<Descriptor> {
    const instance = await Instance.start(this.#driver, this.#launch.settings, origin);
    this.#control ??= await openControlPort((id, command) => this.#obey(id, command), predecessor);
    this.#entries.set(this.#nextId, { ...kinship, instance });
    return this.#describe(this.#nextId++);
  }

  async #fork(parentId: number, worker?: string): Promise<Descriptor> {
    const state = await this.#instance(parentId).capture();
    return await this.#add({ state }, { parentId, ...worker !== undefined && { worker } });
  }

  #instance(id: number): Instance<Data> {
    const entry = this.#entries.get(id);
    if (entry === undefined) throw stoppedError();
    return entry.instance;
  }

  #describe(id: number): Descriptor {
    const { doors, foundSettings } = this.#instance(id);
    const [port, secondPort] = this.#doorNames.map((name) => doors.portOf(name));
    invariant(port !== undefined, "a driver opens the first door of its definition");

    const settings = { ...this.#launch.settings, ...foundSettings };
    const site = { hostname: HOSTNAME, port, secondPort, address: `${HOSTNAME}:${port}`, settings };
    const { controlPort, token } = this.#control!;
    const forClients = this.#driver.definition.testing!.describe(site);
    return { controlPort, token, id, port, secondPort, ...forClients };
  }

  #obey(id: number, command: Command): Promise<Descriptor | void> {
    if (command.name === "fork" && command.thread) return this.#forkTo(command.thread, id);
    return this.#mutex.run(() => this.#run(id, command));
  }

  /** Only the capture takes a turn, since the other thread may still be loading. */
  async #forkTo(number: number, id: number): Promise<Descriptor> {
    const { started } = await this.#mutex.run(async () => {
      const instance = this.#instance(id);
      const thread = this.#thread(number);
      return { started: thread.fork(id, await instance.capture(), this.#driver.transfer) };
    });
    return await started;
  }

  #thread(number: number): FurtherThread {
    if (this.#threads.get(number)?.hasEnded) this.#threads.delete(number);
    return getOrInsert(
      this.#threads,
      number,
      () => new FurtherThread({ ...this.#launch, first: undefined }),
    );
  }

  async #run(id: number, command: Command): Promise<Descriptor | void> {
    if (command.name === "claim") return await this.#claim(command.worker);
    const instance = this.#instance(id);
    switch (command.name) {
      case "fork":
        return await this.#fork(id);
      case "prepareThreads":
        for (let number = 1; number <= command.count; number++) this.#thread(number);
        if (command.count > 0) instance.expectTransfers();
        return;
      case "reset":
      case "keepAsBaseline":
      case "goDown":
      case "comeUp":
        return await instance[command.name]();
      case "checkpoint":
        this.#entries.get(id)!.checkpoint = await instance.checkpoint();
        return;
      case "rollBack":
        return await this.#rollBack(id);
      case "advanceTime":
        return await instance.advanceTime(command.durationMs);
      case "checkTime":
        return await instance.checkTime(command.timeMs);
      case "setTime":
        return await instance.setTime(command.timeMs, command.isFrozen);
      case "cutConnections":
        return await instance.faults.cutConnections();
      case "setLatency":
        return instance.faults.setLatency(command.latencyMs);
      case "setReadOnly":
        return await instance.setReadOnly(command.isReadOnly);
      case "stop":
        return await this.#stop((other) => other === id);
    }
  }

  /** Starts a new server on the same ports, since `restore()` keeps what is not data, such as Redis' scripts. */
  async #rollBack(id: number): Promise<void> {
    const entry = this.#entries.get(id)!;
    const { instance: old, checkpoint } = entry;
    invariant(checkpoint !== undefined, "a rollback follows a checkpoint");
    const ports = Object.fromEntries(this.#doorNames.map((name) => [name, old.doors.portOf(name)]));

    await old.close();
    try {
      const origin = { state: checkpoint.state, ports };
      entry.instance = await Instance.start(this.#driver, this.#launch.settings, origin);
    } catch (error) {
      this.#entries.delete(id);
      throw error;
    }
    await entry.instance.resume(checkpoint);
  }

  /** Resets a worker's fork rather than replacing it: an earlier file may have left a pool open. */
  async #claim(worker: string): Promise<Descriptor> {
    for (const [id, entry] of this.#entries) {
      if (entry.worker !== worker) continue;
      await entry.instance.reset();
      return this.#describe(id);
    }
    return await this.#fork(FIRST_ID, worker);
  }

  /** Stops some servers, and their forks on all threads. */
  async #stop(isMeant: (id: number, entry: Entry<Data>) => boolean): Promise<void> {
    invariant(this.#mutex.isLocked, "servers stop between commands");
    const stopped = new Set<number | undefined>();
    // A fork comes after its parent in the map.
    for (const [id, entry] of this.#entries) {
      if (!isMeant(id, entry) && !stopped.has(entry.parentId)) continue;
      stopped.add(id);
      this.#entries.delete(id);
      await Promise.all([...this.#threads.values()].map((thread) => thread.stopForksOf(id)));
      await entry.instance.close();
    }

    if (this.#entries.size > 0) return;
    await Promise.all([...this.#threads.values()].map((thread) => thread.end()));
  }
}
