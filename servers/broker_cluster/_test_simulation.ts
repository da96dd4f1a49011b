// @ts-nocheck: tests need no type annotations
/** Three real brokers' replication on simulated time, disks and a network, while things break. */
import { sleep } from "../../_internal/time.ts";
import { LogStore } from "../broker/log/mod.ts";
import { Disk, Stage } from "../denokv/store/simulation/_test_parts.ts";
import { RaftReplication } from "./raft_replication.ts";

const PEERS = { 0: "broker-0", 1: "broker-1", 2: "broker-2" };
/** The first two are one group. */
const LOGS = ["a", "a#acks", "b"];
const PATH = "/broker";
const FAULTS_MS = 2_000;
const TICK_MS = 40;

const encoder = new TextEncoder();
const decoder = new TextDecoder();

/** What clients have been told of one log. */
class History {
  /** The values that were acknowledged or read, by their offsets. */
  readonly values = new Map();
  /** The end of all that was acknowledged. */
  endOffset = 0;
  /** The records before this offset may have been dropped. */
  startOffset = 0;

  note(name, offset, value) {
    const earlier = this.values.get(offset) ?? value;
    if (earlier !== value) {
      throw new Error(`${name} had ${earlier} at ${offset}, and now has ${value}`);
    }
    this.values.set(offset, value);
  }

  /** Reads a copy from an offset on. It must have all that was acknowledged before `endOffset`. */
  check(log, fromOffset, endOffset) {
    if (log.durableOffset < endOffset || log.startOffset > this.startOffset) {
      throw new Error(
        `${log.name} has ${log.startOffset} to ${log.durableOffset}, and lacks some of ${this.startOffset} to ${endOffset}`,
      );
    }
    for (const { offset, value } of log.records(Math.max(fromOffset, log.startOffset))) {
      this.note(log.name, offset, decoder.decode(value).trim());
    }
  }
}

class Cluster extends Stage {
  brokers = Object.entries(PEERS).map(([id, address]) => ({
    id: Number(id),
    address,
    disk: new Disk(),
  }));
  histories = new Map(LOGS.map((name) => [name, new History()]));
  counts = { acknowledged: 0, reads: 0, faults: 0 };
  isEnding = false;
  #logBytes;
  #acknowledge;
  #valueCount = 0;

  constructor(seed, acknowledge) {
    super(seed);
    // With the smallest, a broker that was down must copy the logs.
    this.#logBytes = 2_048 << seed % 3 * 2;
    this.#acknowledge = acknowledge;
  }

  start(broker) {
    const { id, address } = broker;
    const process = broker.process = this.newProcess(address);
    const disk = broker.disk.fileSystem(process);
    const store = LogStore.open(PATH, {
      sync: "never",
      clock: process,
      fileSystem: disk,
      isReplica: true,
      segmentBytes: 4_096,
    });

    const { replication, greeting, adopt } = RaftReplication.startOn(
      {
        id,
        peers: PEERS,
        secret: "",
        path: PATH,
        clock: process,
        tickMs: TICK_MS,
        logBytes: this.#logBytes,
      },
      store,
      {
        disk,
        runtime: process,
        network: this.cables.networkOf(process),
        freeBytes: () => Infinity,
      },
    );
    broker.replication = replication;
    this.cables.listeners.set(address, { process, greeting: () => greeting, adopt });
    for (const name of LOGS) replication.join(name);

    for (const work of [replication.finished, this.#produce(broker), this.#consume(broker)]) {
      work.catch((error) => process.hasEnded || this.fail(error));
    }
  }

  kill(broker, isPowerCut) {
    if (broker.process.hasEnded) return;
    if (!isPowerCut) this.cables.reset(broker.process);
    broker.process.hasEnded = true;
    broker.disk = broker.disk.after(this.random, isPowerCut);
    this.later(1_000, () => this.start(broker));
  }

  /** Runs something after a while, unless the faults have been healed by then. */
  later(maxMs, run) {
    this.observer.after(this.random.below(maxMs), () => this.isEnding || run());
  }

  /** Appends to the logs that a broker leads, without waiting for one record before the next. */
  async #produce({ process, replication }) {
    while (!this.isEnding) {
      await sleep(this.random.below(80), { clock: process });
      const name = this.random.pick(LOGS);
      const log = replication.writable(name);
      if (log === undefined) continue;

      const history = this.histories.get(name);
      if (this.random.chance(0.05)) {
        const offset = this.random.below(log.durableOffset + 1);
        history.startOffset = Math.max(history.startOffset, offset);
        log.dropBefore(offset).catch(() => {});
      }

      const value = `value-${++this.#valueCount}`;
      const offset = log.append([{ value: encoder.encode(value.padEnd(200)) }]);
      this.#acknowledge(log).then(() => {
        if (process.hasEnded) return;
        history.note(name, offset, value);
        history.endOffset = Math.max(history.endOffset, offset + 1);
        this.counts.acknowledged++;
      }, () => {}).catch((error) => this.fail(error));
    }
  }

  async #consume({ process, replication }) {
    const positions = new Map();
    while (!this.isEnding) {
      await sleep(this.random.below(400), { clock: process });
      const name = this.random.pick(LOGS);
      const history = this.histories.get(name);
      const { endOffset } = history;
      if (!await replication.catchUp(name).then(() => true, () => false) || process.hasEnded) {
        continue;
      }

      const log = replication.store.log(name);
      history.check(log, positions.get(name) ?? 0, endOffset);
      positions.set(name, log.durableOffset);
      this.counts.reads++;
    }
  }
}

const FAULTS = [
  (cluster, broker) => cluster.kill(broker, false),
  (cluster, broker) => cluster.kill(broker, true),
  (cluster) => cluster.brokers.forEach((broker) => cluster.kill(broker, true)),
  (cluster, { process }) => cluster.cables.reset(process),
  (cluster, { process }) => process.pausedUntilMs = cluster.nowMs + cluster.random.below(1_000),
  (cluster, { address }) => {
    cluster.partition([address]);
    if (cluster.random.chance(0.3)) cluster.cables.cut = (from) => from === address;
    cluster.later(1_200, () => cluster.partition([]));
  },
  (cluster) => {
    cluster.cables.loss = cluster.random.between(0, 0.1);
    cluster.later(800, () => cluster.cables.loss = 0);
  },
];

async function experiment(cluster) {
  const { random, brokers } = cluster;
  for (const broker of brokers) cluster.start(broker);
  await cluster.sleep(400);

  for (const endMs = cluster.nowMs + FAULTS_MS; cluster.nowMs < endMs; cluster.counts.faults++) {
    random.pick(FAULTS)(cluster, random.pick(brokers));
    await cluster.sleep(random.below(1_000));
  }

  cluster.isEnding = true;
  cluster.partition([]);
  cluster.cables.loss = 0;
  for (const broker of brokers) if (broker.process.hasEnded) cluster.start(broker);

  await Promise.all(
    brokers.flatMap(({ id, replication }) =>
      [...cluster.histories].map(async ([name, history]) => {
        let endOffset;
        await cluster.until(() => {
          endOffset = history.endOffset;
          return replication.catchUp(name).then(() => undefined, () =>
            `broker ${id} cannot read ${name}`);
        });
        history.check(replication.store.log(name), 0, endOffset);
      })
    ),
  );
}

/**
 * Runs one seed, and returns what went wrong, if anything did, with counts of what happened.
 *
 * @param acknowledge Resolves when a producer may take what it has appended to a log for safe.
 */
export async function simulateBrokers(seed, acknowledge = (log) => log.flush()) {
  const cluster = new Cluster(seed, acknowledge);
  const violation = await cluster.run(() => experiment(cluster)).then(
    () => undefined,
    (error) => `seed ${seed}, at ${Math.round(cluster.nowMs)} ms: ${error.stack}`,
  );
  return { violation, counts: cluster.counts };
}
