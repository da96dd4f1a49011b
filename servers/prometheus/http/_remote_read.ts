/** Serves remote read. It never asks peers, so servers that name each other do not loop. */
import { ProtobufWriter } from "../../../_internal/bytes/protobuf_writer.ts";
import { turnIfDue } from "../../../_internal/event_loop.ts";
import { badData, type Call, compress, PROTOBUF_TYPE } from "../../series/http/internal.ts";
import {
  checkHeap,
  type LabelList,
  matchesAll,
  Samples,
  type SeriesReader,
} from "../../series/internal.ts";
import type { Context } from "./_context.ts";
import {
  byLabels,
  externalLabelsOf,
  storedMatchers,
  withExternalLabels,
} from "./_external_labels.ts";
import { writeLabels, writeSamples } from "./protobuf.ts";
import {
  CHUNKED_TYPE,
  decodeReadRequest,
  encodeFrames,
  type ReadQuery,
  SAMPLES,
  STREAMED_CHUNKS,
} from "./_read_messages.ts";

/** Yields each series that has samples. The buffer is valid until the next. */
async function* read(
  reader: SeriesReader,
  query: ReadQuery,
  { request: { signal } }: Call,
  { monitor }: Context,
): AsyncGenerator<[LabelList, Samples]> {
  const external = externalLabelsOf(monitor), samples = new Samples();
  const matchers = storedMatchers(query.matchers, external);
  const found = (await reader.select({ ...query, matchers, signal, warn() {} }))
    .map((series) => {
      checkHeap(8 * (series.labels.length + external.length));
      return { series, labels: withExternalLabels(series.labels, external) };
    })
    .filter(({ labels }) => external.length === 0 || matchesAll(query.matchers, labels))
    .sort(byLabels);
  for (const { series, labels } of found) {
    signal.throwIfAborted();
    samples.clear();
    series.read(samples);
    await turnIfDue(1 + samples.length / 64);
    if (samples.length === 0) continue;
    if (query.isLabelsOnly) samples.clear();
    yield [labels, samples];
  }
}

async function* frames(queries: readonly ReadQuery[], call: Call, context: Context) {
  using reader = context.store.reader();
  for (const [index, query] of queries.entries()) {
    for await (const [labels, samples] of read(reader, query, call, context)) {
      yield encodeFrames(labels, samples, index);
    }
  }
}

async function wholeResponse(queries: readonly ReadQuery[], call: Call, context: Context) {
  using reader = context.store.reader();
  const out = new ProtobufWriter(), { maxReadBytes } = context.limits;
  for (const query of queries) {
    out.tag(10);
    const start = out.begin();
    for await (const [labels, samples] of read(reader, query, call, context)) {
      const before = out.length;
      out.messageField(1, () => {
        writeLabels(out, labels);
        writeSamples(out, samples);
      });
      if (out.length > maxReadBytes) {
        throw badData(`the response is larger than maxReadBytes, ${maxReadBytes} bytes`);
      }
      call.hold(out.length - before);
    }
    out.finish(start);
  }
  const headers = { "content-type": PROTOBUF_TYPE, "content-encoding": "snappy" };
  return new Response(compress(out.view()), { headers });
}

export async function remoteRead(call: Call, context: Context): Promise<Response> {
  const { queries, types } = decodeReadRequest(await call.snappyBody());
  const type = types.length === 0 ? SAMPLES : types.find((type) => type <= STREAMED_CHUNKS);
  if (type === undefined) throw badData("none of the requested response types is supported");
  if (type === SAMPLES) return await wholeResponse(queries, call, context);
  return await call.stream(CHUNKED_TYPE, frames(queries, call, context), false);
}
