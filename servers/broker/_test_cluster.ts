/** Three brokers in one process. A command is committed at once, and the test chooses the leader of all logs. */
import { systemClock } from "../../_internal/time.ts";
import { type CallHandler, groupOf, LogReplica, LogStore, type Replication } from "./log/mod.ts";
import { Broker, type BrokerOptions } from "./mod.ts";

const IDS = [1, 2, 3];

class Member implements Replication {
  readonly store = LogStore.open(undefined, { isReplica: true });
  readonly members = IDS;
  readonly self: number;
  /** One for all logs, which therefore share an order. */
  readonly replica = new LogReplica(this.store, systemClock);
  readonly listeners = new Set<(group: string) => void>();
  readonly groups = new Set<string>();
  readonly handlers = new Map<string, CallHandler>();
  readonly #cluster: TestCluster;

  constructor(cluster: TestCluster, self: number) {
    this.#cluster = cluster;
    this.self = self;
  }

  join(name: string): void {
    this.groups.add(groupOf(name));
  }

  remove(name: string): Promise<void> {
    this.groups.delete(groupOf(name));
    return Promise.resolve(this.store.deleteGroup(groupOf(name)));
  }

  leader(): number | undefined {
    return this.#cluster.leader;
  }

  writable(name: string) {
    return this.replica.writable(name);
  }

  async catchUp(name: string): Promise<void> {
    await Promise.all(this.store.namesIn(groupOf(name)).map((one) => this.store.log(one).flush()));
  }

  onLeader(listener: (group: string) => void): () => void {
    this.listeners.add(listener);
    return () => void this.listeners.delete(listener);
  }

  handle(service: string, handler: CallHandler): void {
    this.handlers.set(service, handler);
  }

  async call(member: number, service: string, request: Uint8Array): Promise<Uint8Array> {
    await this.#cluster.beforeCall(service, member);
    const handler = this.#cluster.members[member - 1]!.handlers.get(service);
    if (handler === undefined) throw new Error(`Broker ${member} is down`);
    const response = await handler(request.slice(), this.self).catch(({ message }) => {
      throw new Error(message);
    });
    await this.#cluster.afterCall(service, member);
    return response.slice();
  }
}

export class TestCluster implements AsyncDisposable {
  readonly members: Member[] = IDS.map((id) => new Member(this, id));
  readonly brokers: Broker[] = [];
  leader: number | undefined;
  /** These may delay a call or its response, or lose it by throwing. */
  beforeCall: (service: string, to: number) => unknown = () => {};
  afterCall: (service: string, to: number) => unknown = () => {};
  #index = 0;

  static async start(options: BrokerOptions = {}): Promise<TestCluster> {
    const cluster = new TestCluster();
    await cluster.elect(1);
    for (const id of IDS) await cluster.startBroker(id, options);
    return cluster;
  }

  async startBroker(id: number, options: BrokerOptions = {}): Promise<Broker> {
    const replication = this.members[id - 1]!;
    return this.brokers[id - 1] = await Broker.start({ port: 0, replication, ...options });
  }

  /** Its logs go on following. */
  async stopBroker(id: number): Promise<void> {
    await this.brokers[id - 1]!.close();
    this.members[id - 1]!.handlers.clear();
  }

  async #commit(command: Uint8Array, proposer: number): Promise<unknown> {
    await Promise.resolve();
    const index = ++this.#index;
    return this.members.map(({ replica }) => replica.apply(command, index))[proposer - 1];
  }

  /** Makes a broker the leader, or none. */
  async elect(id: number | undefined): Promise<void> {
    this.leader = undefined;
    for (const { replica } of this.members) replica.resign();
    if (id !== undefined) {
      const { replica, store } = this.members[id - 1]!;
      await replica.lead({ propose: (command) => this.#commit(command, id), admit() {} }, "");
      await Promise.all(store.names().map((name) => store.log(name).flush()));
    }
    this.leader = id;
    for (const { groups, listeners } of this.members) {
      for (const group of [...groups]) for (const listener of [...listeners]) listener(group);
    }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all(this.brokers.map((broker) => broker.close()));
    await Promise.all(this.members.map(({ store }) => store.close()));
  }
}
