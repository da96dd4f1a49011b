/** Requests and remote-write bodies for the tests and the benchmark. */
import { ProtobufWriter } from "../../../_internal/bytes/protobuf_writer.ts";
import type { LogEntry } from "../../../_internal/log.ts";
import { ManualClock } from "../../../_internal/manual_clock.ts";
import { compress } from "../../series/http/internal.ts";
import { type NativeHistogram, Samples } from "../../series/internal.ts";
import type { TimeSeriesOptions } from "../options.ts";
import { TimeSeries } from "../time_series.ts";
import { writeLabels, writeSamples } from "./protobuf.ts";
import { createHandler } from "./handler.ts";
import type { TimeSeriesHandlerOptions } from "./options.ts";

export const NOW_MS = 1_800_000_000_000;
export type Point = [timeMs: number, value: number | NativeHistogram | "stale"];
/** The labels are a flat list, so that they can be unsorted or repeated. */
export type TestSeries = [labels: string[], ...points: Point[]];
export type Form = Record<string, string | number | string[]>;

export function writeSeries(out: ProtobufWriter, [labels, ...points]: TestSeries): void {
  const samples = new Samples(points.length);
  for (const [timeMs, value] of points) {
    if (value === "stale") samples.pushStale(timeMs);
    else samples.push(timeMs, value);
  }
  out.messageField(1, () => {
    writeLabels(out, labels);
    writeSamples(out, samples);
  });
}

export function writeBody(series: readonly TestSeries[]): Uint8Array<ArrayBuffer> {
  const out = new ProtobufWriter();
  for (const one of series) writeSeries(out, one);
  return compress(out.view());
}

export function formOf(form: Form): URLSearchParams {
  return new URLSearchParams(
    Object.entries(form).flatMap(([name, value]) => [value].flat().map((one) => [name, `${one}`])),
  );
}

/** A handler on a database in memory whose clock stands at {@linkcode NOW_MS}. */
export async function testApi(
  options: TimeSeriesHandlerOptions = {},
  dbOptions: TimeSeriesOptions = {},
) {
  const clock = new ManualClock(NOW_MS), logged: LogEntry[] = [];
  const db = await TimeSeries.open(undefined, {
    clock,
    log: (entry) => logged.push(entry),
    ...dbOptions,
  });
  const handler = createHandler(db, options);
  const send = (path: string, init?: RequestInit) =>
    handler(new Request(`http://localhost${path}`, init));
  return {
    db,
    clock,
    logged,
    handler,
    send,
    post: (path: string, body: BodyInit, headers: HeadersInit = {}) =>
      send(path, { method: "POST", body, headers }),
    /** The body of the response to a GET below `/api/v1/`, with its status as `code`. */
    async get(path: string, form: Form = {}) {
      const response = await send(`/api/v1/${path}?${formOf(form)}`);
      return { code: response.status, ...await response.json() };
    },
    async [Symbol.asyncDispose]() {
      await handler.close();
      await db.close();
    },
  };
}
