/** Loki's push: https://grafana.com/docs/loki/latest/reference/loki-http-api/#ingest-logs */
import { tooLarge } from "../../../web/api/internal.ts";
import {
  readerOf,
  readFields,
  readInt64,
  readMessage,
  snappyLength,
  uncompress,
} from "../../series/http/internal.ts";
import { parseLabels } from "../logql/parse.ts";
import { restamp } from "../storage/admission.ts";
import { type Entry, parseNanoseconds, positionAt } from "../storage/entry.ts";
import type { Endpoint } from "./_context.ts";
import {
  arrayOf,
  checkHeap,
  Intake,
  isObject,
  malformed,
  objectOf,
  type Pairs,
  parseJson,
  textOf,
  toLabels,
  toText,
} from "./_intake.ts";

/** The tags of fields 1 to 3 with a length, and of fields 1 and 2 as varints. */
const FIRST = 10, SECOND = 18, THIRD = 26, SECONDS = 8, NANOS = 16;
/** The most that a body takes with its numbers as objects, as in `[1,1,1]`. */
const DIGITS_BYTES_PER_CHARACTER = 24;
const MAX_LABELS_LENGTH = 256 * 1024, MAX_METADATA_PAIRS = 16_384;

function pairsOf(value: unknown, name: string): Pairs {
  return Object.entries(objectOf(value, name)).map(([key, item]) => [key, toText(item)]);
}

/** Whether a stream has labels or metadata that are not text, and so may have numbers. */
function hasOtherValues(item: unknown): boolean {
  const isOther = (value: unknown) => typeof value !== "string";
  const hasOther = (pairs: unknown) => isObject(pairs) && Object.values(pairs).some(isOther);
  if (!isObject(item) || !Array.isArray(item.values)) return false;
  return hasOther(item.stream) || item.values.some((value) => hasOther(value?.[2]));
}

function readJson(text: string, intake: Intake): void {
  const read = (keepsDigits: boolean) =>
    arrayOf(objectOf(parseJson(text, keepsDigits), "the body").streams, "streams");
  let streams = read(false);
  if (streams.some(hasOtherValues)) {
    checkHeap(DIGITS_BYTES_PER_CHARACTER * text.length);
    streams = read(true);
  }
  for (const item of streams) {
    const { stream, values, guessed_times } = objectOf(item, "a stream");
    const labels = toLabels(pairsOf(stream, '"stream"')), entries = intake.entriesOf(labels);
    const oldestMs = guessed_times === true ? intake.oldestGuessMs(labels) : -Infinity;
    for (const value of arrayOf(values, "values")) {
      const [time, line, metadata] = Array.isArray(value) ? value : [];
      const position = typeof time === "string" && parseNanoseconds(time);
      if (!position || typeof line !== "string") {
        throw malformed('each value must be ["nanoseconds since 1970", "line"], both as strings');
      }
      const pairs = metadata == null ? undefined : pairsOf(metadata, "metadata");
      const entry = intake.entry(position, line, pairs);
      if (entry.timeMs < oldestMs) restamp(entry, intake.now.timeMs);
      entries.push(entry);
    }
  }
}

/**
 *     PushRequest { repeated Stream streams = 1 }
 *     Stream      { string labels = 1; repeated Entry entries = 2 }
 *     Entry       { Timestamp timestamp = 1; string line = 2; repeated Pair structuredMetadata = 3 }
 */
function readProtobuf(bytes: Uint8Array, intake: Intake): void {
  const input = readerOf(bytes);
  const readEntry = () => {
    let seconds = 0, nanos = 0, line = "";
    const metadata: Pairs = [];
    readMessage(input, (tag) => {
      if (tag === SECOND) line = input.lenientString();
      else if (tag === FIRST) {
        readMessage(input, (tag) => {
          if (tag === SECONDS) seconds = readInt64(input);
          else if (tag === NANOS) nanos = input.int32();
        });
      } else if (tag === THIRD) {
        const pair: [string, string] = ["", ""];
        readMessage(
          input,
          (tag) =>
            (tag === FIRST || tag === SECOND) &&
            (pair[tag === FIRST ? 0 : 1] = input.lenientString()),
        );
        if (metadata.push(pair) > MAX_METADATA_PAIRS) {
          throw malformed("a line has too much structured metadata");
        }
      }
    });
    const wholeMs = Math.floor(nanos / 1e6);
    return intake.entry(
      positionAt(seconds * 1000 + wholeMs, nanos - wholeMs * 1e6),
      line,
      metadata,
    );
  };
  readFields(input, (tag) => {
    if (tag !== FIRST) return;
    let labels = "{}";
    const read: Entry[] = [];
    readMessage(input, (tag) => {
      if (tag === FIRST) labels = input.lenientString();
      else if (tag === SECOND) read.push(readEntry());
    });
    if (read.length === 0) return;
    if (labels.length > MAX_LABELS_LENGTH) throw malformed("the labels of a stream are too long");
    let pairs: Pairs;
    try {
      pairs = parseLabels(labels);
    } catch (error) {
      throw malformed(
        `error parsing labels '${labels.slice(0, 200)}' with error: ${(error as Error).message}`,
      );
    }
    const entries = intake.entriesOf(toLabels(pairs));
    for (const entry of read) entries.push(entry);
  });
}

export const push: Endpoint = async (exchange) => {
  const { call, limits } = exchange,
    intake = new Intake(exchange, { isForLoki: true }),
    type = call.header("content-type");
  if (/^snappy$/i.test(call.header("content-encoding"))) {
    readProtobuf(await call.snappyBody(), intake);
  } else {
    const body = await call.plainBody();
    // Without a type, Loki assumes protobuf. `curl -d` sends that of a form.
    if (/json/i.test(type) || (type !== "" && !/protobuf|octet/i.test(type) && body[0] === 123)) {
      readJson(textOf(body), intake);
    } else {
      if (snappyLength(body) > limits.maxBodyBytes) throw tooLarge(limits.maxBodyBytes);
      call.hold(snappyLength(body));
      readProtobuf(uncompress(body), intake);
    }
  }
  return await intake.acknowledge();
};
