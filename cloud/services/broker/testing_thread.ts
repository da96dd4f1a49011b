/** The thread of `startBroker()`. */
import type { Duplex } from "node:stream";
import { workerData } from "node:worker_threads";
import { MemoryFileSystem } from "../../../_internal/disk/memory_file_system.ts";
import { type ByteStream, closeStream, unread } from "../../../_internal/net/byte_stream.ts";
import { dialSocket } from "../../../_internal/net/dial.ts";
import { listen, type Listener } from "../../../_internal/net/listen.ts";
import { type Clock, sleep, systemClock } from "../../../_internal/time.ts";
import type { BrokerSnapshot } from "../../../rpc/broker/internal.ts";
import { LogStore, standalone } from "../../../rpc/broker/log/mod.ts";
import type { Broker } from "../../../rpc/broker/mod.ts";
import { type Backend, requireNothingAfter } from "../../testing/backend.ts";
import { HOSTNAME } from "../../testing/control.ts";
import { runThread, warnOnConsole } from "../../testing/thread.ts";
import { brokerStarter } from "./_settings.ts";
import { BROKER } from "./definition.ts";

const ROOT = "broker";
/** Time for what clients have sent without waiting for a response to arrive. */
const SETTLE_MS = 10;

let start: Awaited<ReturnType<typeof brokerStarter>>;

/** A test service has one port, so that serves all protocols. */
class BrokerBackend implements Backend<BrokerSnapshot> {
  readonly #clock: Clock;
  readonly #port: number;
  readonly #listener: Promise<Listener>;
  readonly #disk = new MemoryFileSystem({ record: false });
  #open: { store: LogStore; broker: Broker } | undefined;
  #isFull = false;

  constructor(clock: Clock, port: number) {
    this.#clock = clock;
    this.#port = port;
    this.#listener = listen({ hostname: HOSTNAME }, (stream) => void this.#serve(stream));
  }

  /** AMQP begins with its name, HTTP with another capital, and Kafka with a length that is far below 0x41000000. */
  async #serve(stream: ByteStream): Promise<void> {
    const first = new Uint8Array(1);
    const count = await stream.read(first).catch(() => null);
    if (count === null || this.#open === undefined) return closeStream(stream);
    const protocol = first[0]! < 0x41 ? "kafka" : first[0] === 0x41 ? "amqp" : "management";
    await this.#open.broker.serve(protocol, unread(stream, first[0]!));
  }

  async connect(): Promise<Duplex> {
    return dialSocket({ hostname: HOSTNAME, port: (await this.#listener).port });
  }

  async capture(): Promise<BrokerSnapshot> {
    await sleep(SETTLE_MS);
    return await this.#open!.broker.capture();
  }

  async restore(data: BrokerSnapshot): Promise<void> {
    await sleep(SETTLE_MS);
    await this.#open!.broker.restore(data);
  }

  /** A queued message would wait for its TTL or its delay until the clock is there again. */
  async goBack(timeMs: number, setClock: () => number): Promise<void> {
    const { amqp } = await this.capture();
    for (const messages of amqp.messages.values()) {
      for (const { time } of messages) requireNothingAfter(timeMs, "a queued message", time);
    }
    setClock();
  }

  async afterRestart(): Promise<void> {
    await this.#stop();
    await this.open();
  }

  async open(): Promise<Broker> {
    const [clock, fileSystem] = [this.#clock, this.#disk];
    fileSystem.fail = undefined;
    const store = LogStore.open(ROOT, { fileSystem, clock, sync: "never", segmentBytes: 2 ** 22 });
    const advertised = { hostname: HOSTNAME, port: this.#port };
    const broker = await start({
      port: 0,
      clock,
      clientClock: systemClock,
      advertised,
      replication: standalone(store),
    });
    fileSystem.fail = ({ name }) => this.#isFull && name === "append" ? "ENOSPC" : undefined;
    this.#open = { store, broker };
    return broker;
  }

  async #stop(): Promise<void> {
    const open = this.#open;
    this.#open = undefined;
    await open?.broker.close();
    await open?.store.close();
  }

  setReadOnly(isReadOnly: boolean): Promise<void> {
    this.#isFull = isReadOnly;
    return Promise.resolve();
  }

  async close(): Promise<void> {
    await (await this.#listener).close();
    await this.#stop();
  }
}

await runThread<BrokerSnapshot>(BROKER, {
  async readSettings() {
    start = await brokerStarter(workerData);
  },
  async initialData() {
    await using first = await start({ port: 0, log: warnOnConsole("broker") });
    return await first.capture();
  },
  async start(data, clock, port) {
    const backend = new BrokerBackend(clock, port);
    const broker = await backend.open();
    await broker.restore(data);
    return backend;
  },
});
