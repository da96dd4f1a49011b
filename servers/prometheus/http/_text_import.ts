/**
 * Takes samples of any age in Prometheus' text format or in OpenMetrics.
 *
 * A line without a time is stored at the current time, and `?extra_label=site=berlin` sets a label
 * on every line.
 */
import { isUtf8 } from "node:buffer";
import { turnIfDue } from "../../../_internal/event_loop.ts";
import { badData, badParameter, type Call } from "../../series/http/internal.ts";
import { formatLabels, type LabelList, setLabel } from "../../series/internal.ts";
import { ExpositionParser } from "../scrape/exposition.ts";
import { Retention } from "../storage/view.ts";
import { MAX_TIME_MS } from "../storage/admission.ts";
import type { SeriesRef } from "../storage/store.ts";
import type { Context } from "./_context.ts";
import { MAX_MALFORMED, Writing } from "./_writing.ts";

type OldSample = [labels: LabelList, timeMs: number, value: number];

/** The retention moves on during an import, which one expired sample would fail as a whole. */
const MARGIN_MS = 1_000;

function extraLabelsOf(call: Call): [name: string, value: string][] {
  return call.query.all("extra_label").map((text) => {
    const at = text.indexOf("=");
    if (at < 1) throw badParameter("extra_label", "it must have the form name=value");
    return [text.slice(0, at), text.slice(at + 1)];
  });
}

/** Appends the samples of a text, and yields those that are too old for that. */
async function* appendRecent(
  text: string,
  call: Call,
  { clock, metadata, store }: Context,
  writing: Writing,
): AsyncGenerator<OldSample> {
  const isOpenMetrics = call.header("content-type").includes("openmetrics") ||
    /^# EOF\s*$/m.test(text.slice(-100));
  const parser = new ExpositionParser({ format: isOpenMetrics ? "openmetrics" : "prometheus" });
  const nowMs = clock.now(), extra = extraLabelsOf(call), { samples } = writing;
  let retention: Retention | undefined, malformed = 0;
  for (let start = 0, end; start < text.length; start = end + 1) {
    const turn = turnIfDue();
    if (turn) await turn;
    end = text.indexOf("\n", start);
    if (end < 0) end = text.length;
    let ref: SeriesRef, timeMs: number, value: number;
    try {
      const entry = parser.parseLine(text.slice(start, end));
      if (entry?.kind === "metadata") metadata.set(entry.metric, entry);
      if (entry?.kind !== "sample") continue;
      ref = { labels: extra.reduce((labels, pair) => setLabel(labels, ...pair), entry.labels) };
      [timeMs, value] = [entry.timeMs ?? nowMs, entry.value];
    } catch (error) {
      writing.refuseMalformed(error);
      if (++malformed === MAX_MALFORMED) return writing.giveUp();
      continue;
    }
    samples.push(timeMs, value);
    const refusal = store.append(ref, samples);
    samples.clear();
    if (!refusal) writing.floats++;
    else if (refusal.code !== "out_of_bounds" || timeMs > nowMs) writing.refuse(refusal);
    else {
      retention ??= new Retention(store.nowMs, store.settings.retentionMs, store.settings.rules);
      if (timeMs >= Math.max(retention.firstMs(ref.labels) + MARGIN_MS, -MAX_TIME_MS)) {
        yield [ref.labels, timeMs, value];
      } else {
        const reason = `out of bounds: timestamp ${timeMs} is older than the retention`;
        writing.refuse({ code: refusal.code, message: `${reason}: ${formatLabels(ref.labels)}` });
      }
    }
  }
  try {
    parser.end();
  } catch (error) {
    writing.refuseMalformed(error);
  }
}

export async function importText(call: Call, context: Context): Promise<Response> {
  call.query.allowOnly("extra_label", "sync");
  const writing = new Writing(call, context), body = await call.plainBody();
  if (!isUtf8(body)) throw badData("the body is not UTF-8");
  const old = appendRecent(new TextDecoder().decode(body), call, context, writing);
  // An import waits for a running compaction, so it starts only if there is something for it.
  const first = await old.next();
  if (!first.done) {
    const all = async function* () {
      yield first.value;
      yield* old;
    };
    const imported = await context.store.import(
      all(),
      (sample) => sample,
      (refused) => writing.refuse(refused),
    );
    writing.floats += imported;
  }
  const failure = await writing.finish();
  if (failure) throw failure;
  return new Response(null, { status: 204 });
}
