/**
 * `GIT_TRACE_PACKET`: packets as they go and come, for scripts and people who look for faults.
 *
 * @module
 */
import { systemClock } from "../../_internal/time.ts";
import { type ByteString, decodeText, fromByteString, toByteString } from "../_bytes.ts";
import { isAbsolute, writeAll } from "../_files.ts";
import type { PacketStream } from "../transport/packet_stream.ts";
import { type Packet, PacketReader } from "../transport/pkt_line.ts";
import type { GitService, RequestBody, Transport } from "../transport/transport.ts";
import type { Context } from "./context.ts";

/** Shows a transport's packets where `GIT_TRACE_PACKET` says; gives it back unchanged without. */
export function traced(context: Context, transport: Transport, name: string): Transport {
  const target = context.env.get("GIT_TRACE_PACKET");
  if (target === undefined || target === "" || /^(?:0|false|no|off)$/i.test(target)) {
    return transport;
  }
  const append = isAbsolute(target) ? decodeText(target) : undefined;
  return new TracedTransport(transport, name, (line) => {
    if (append === undefined) {
      context.err(line);
      return;
    }
    using file = Deno.openSync(append, { append: true, create: true });
    writeAll(file, fromByteString(line));
  });
}

const MARKERS = { flush: "0000", delimiter: "0001", end: "0002" };
const DATA_BAND = 1;

/** A packet on one line. Bulk data is shown by its size. */
function describePacket(packet: Packet): ByteString {
  if (typeof packet === "string") return MARKERS[packet];
  if (packet[0] === DATA_BAND) return `(${packet.length - 1} bytes of data)`;
  return toByteString(packet).replace(/\n$/, "").replace(
    /[^ -~]/g,
    (byte) => `\\${byte.charCodeAt(0).toString(8)}`,
  );
}

class TracedTransport implements Transport {
  readonly stateless: boolean;
  readonly #inner: Transport;
  readonly #name: string;
  readonly #print: (line: ByteString) => void;

  constructor(inner: Transport, name: string, print: (line: ByteString) => void) {
    this.stateless = inner.stateless;
    this.#inner = inner;
    this.#name = name.padStart(12);
    this.#print = print;
  }

  #show(direction: "<" | ">", packet: Packet): void {
    const text = describePacket(packet);
    const time = new Date(systemClock.now()).toISOString().slice(11, 23);
    this.#print(`${time}000 pkt-line                packet: ${this.#name}${direction} ${text}\n`);
  }

  #watch(stream: PacketStream): PacketStream {
    stream.onPacket = (packet) => this.#show("<", packet);
    return stream;
  }

  async open(service: GitService, version: number): Promise<PacketStream> {
    return this.#watch(await this.#inner.open(service, version));
  }

  async request(service: GitService, body: RequestBody): Promise<PacketStream> {
    if (body instanceof Uint8Array) {
      const reader = new PacketReader(body);
      for (let next = reader.next(); next !== undefined; next = reader.next()) {
        this.#show(">", next);
      }
    }
    return this.#watch(await this.#inner.request(service, body));
  }

  close(): Promise<void> {
    return this.#inner.close();
  }
}
