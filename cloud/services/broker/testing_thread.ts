/** The thread of `startBroker()`. */
import type { Duplex } from "node:stream";
import { MemoryFileSystem } from "../../../_internal/disk/memory_file_system.ts";
import { type ByteStream, closeStream, unread } from "../../../_internal/net/byte_stream.ts";
import { dialSocket } from "../../../_internal/net/dial.ts";
import { listen, type Listener } from "../../../_internal/net/listen.ts";
import { type Clock, sleep } from "../../../_internal/time.ts";
import { LogStore, standalone } from "../../../rpc/broker/log/mod.ts";
import { Broker } from "../../../rpc/broker/mod.ts";
import type { Backend } from "../../testing/backend.ts";
import { HOSTNAME } from "../../testing/control.ts";
import { runThread } from "../../testing/thread.ts";
import { BROKER } from "./definition.ts";

/** The files of each log. */
type Data = [folder: string, files: [name: string, bytes: Uint8Array][]][];

const ROOT = "broker";
/** The broker writes acknowledgements within this time. */
const SETTLE_MS = 25;

/** A test service has one port, so that serves both protocols. */
class BrokerBackend implements Backend<Data> {
  readonly #clock: Clock;
  readonly #port: number;
  readonly #listener: Promise<Listener>;
  #disk = new MemoryFileSystem({ record: false });
  #open: { store: LogStore; broker: Broker } | undefined;
  #isFull = false;

  constructor(clock: Clock, port: number) {
    this.#clock = clock;
    this.#port = port;
    this.#listener = listen({ hostname: HOSTNAME }, (stream) => void this.#serve(stream));
  }

  /** AMQP begins with its name, and Kafka with a length that is far below 0x41000000. */
  async #serve(stream: ByteStream): Promise<void> {
    const first = new Uint8Array(1);
    const count = await stream.read(first).catch(() => null);
    if (count === null || this.#open === undefined) return closeStream(stream);
    await this.#open.broker.serve(first[0] === 0x41 ? "amqp" : "kafka", unread(stream, first[0]!));
  }

  async connect(): Promise<Duplex> {
    return dialSocket({ hostname: HOSTNAME, port: (await this.#listener).port });
  }

  async capture(): Promise<Data> {
    await sleep(SETTLE_MS);
    const disk = this.#disk;
    return disk.list(ROOT).filter((name) => name !== "LOCK").map((log) => [
      `${ROOT}/${log}`,
      disk.list(`${ROOT}/${log}`).map((name) => [
        name,
        disk.contents(`${ROOT}/${log}/${name}`).slice(),
      ]),
    ]);
  }

  async restore(data: Data): Promise<void> {
    await this.#stop();
    await using previous = this.#openStore();
    const disk = this.#disk = new MemoryFileSystem({ record: false });
    for (const [folder, files] of data) {
      disk.makeDirectory(folder);
      for (const [name, bytes] of files) disk.create(`${folder}/${name}`).append(bytes);
    }
    const store = this.#openStore();
    await Broker.takeOver(store, previous);
    await this.#start(store);
  }

  async afterRestart(): Promise<void> {
    await this.#stop();
    await this.#start(this.#openStore());
  }

  #openStore(): LogStore {
    const [clock, fileSystem] = [this.#clock, this.#disk];
    fileSystem.fail = undefined;
    return LogStore.open(ROOT, { fileSystem, clock, sync: "never", segmentBytes: 2 ** 22 });
  }

  async #start(store: LogStore): Promise<void> {
    const [clock, fileSystem] = [this.#clock, this.#disk];
    const advertised = { hostname: HOSTNAME, port: this.#port };
    const broker = await Broker.start({
      port: 0,
      clock,
      advertised,
      replication: standalone(store),
    });
    fileSystem.fail = ({ name }) => this.#isFull && name === "append" ? "ENOSPC" : undefined;
    this.#open = { store, broker };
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

await runThread<Data>(BROKER, {
  initialData: () => Promise.resolve([]),
  async start(data, clock, port) {
    const backend = new BrokerBackend(clock, port);
    await backend.restore(data);
    return backend;
  },
});
