/** Kafka's side of a broker on a free port, and requests that are sent as they are given. */
import type { FileSystem } from "../../../_internal/disk/file_system.ts";
import type { LogEntry } from "../../../_internal/log.ts";
import { type ByteStream, streamPair, writeAll } from "../../../_internal/net/byte_stream.ts";
import { listen, type ListenOptions } from "../../../_internal/net/listen.ts";
import type { KafkaClient, KafkaRecord } from "../client/mod.ts";
import { LogStore, standalone } from "../log/mod.ts";
import { int32At } from "../log/record_batch.ts";
import { type KafkaListener, KafkaService, type KafkaServiceOptions } from "./mod.ts";
import { type ApiName, APIS, type NewRequest } from "./protocol/apis.ts";
import { decodeResponse, encodeRequest, PieceReader } from "./protocol/frames.ts";

export const bytes = (text: string) => new TextEncoder().encode(text);
export const text = (data: Uint8Array | null) => data && new TextDecoder().decode(data);

/** Returns the committed records of a topic, partition after partition. */
export async function readAll(client: KafkaClient, topic: string): Promise<KafkaRecord[]> {
  const all: KafkaRecord[][] = [];
  for (const { partition, startOffset } of (await client.topics([topic]))[0]!.partitions) {
    for (let offset = startOffset;;) {
      const { records, nextOffset } = await client.read({ topic, partition, offset });
      if (nextOffset === offset) break;
      all.push(records);
      offset = nextOffset;
    }
  }
  return all.flat();
}

/** Returns the function that sends a request on a stream, and reads its response. */
export function requester(stream: ByteStream) {
  const reader = new PieceReader(stream);
  return async <Name extends ApiName>(
    api: Name,
    request: NewRequest<Name>,
    version: number = APIS[api].versions[1],
  ) => {
    const header = { api, version, correlationId: 1, clientId: "test" };
    await writeAll(stream, encodeRequest(header, request));
    const start = await reader.read(4);
    if (start === undefined) throw new Error("The broker has closed the connection");
    return decodeResponse(header, (await reader.read(int32At(start, 0)))!);
  };
}

export function testBroker(
  options: Partial<KafkaServiceOptions> & { fileSystem?: FileSystem; path?: string } = {},
) {
  const { fileSystem, clock, path = fileSystem && "data" } = options;

  const warnings: LogEntry[] = [];
  const log = (entry: LogEntry) => warnings.push(entry);
  const store = LogStore.open(path, { fileSystem, clock, log });
  const service = new KafkaService({ replication: standalone(store), log, ...options });
  const listeners: { close(): Promise<void> }[] = [];
  return {
    store,
    service,
    warnings,
    client: service.connect(),
    async listen(options: KafkaListener & ListenOptions = {}): Promise<number> {
      const listener = await listen(options, (stream) => void service.serve(stream, options));
      listeners.push(listener);
      return listener.port;
    },
    /** Opens a connection without a socket. */
    raw(listener?: KafkaListener) {
      const [stream, served] = streamPair();
      const ended = service.serve(served, listener);
      return { stream, ended, send: requester(stream) };
    },
    async [Symbol.asyncDispose]() {
      await Promise.all(listeners.map((listener) => listener.close()));
      await service.close();
      await store.close();
    },
  };
}
