/**
 * Runs `testdata/*.cases`, except the configs. A case's title may end with the broker's options as JSON. Each
 * case has a broker with the topics `t` (two partitions) and `u` (one).
 *
 * ```text
 * API[/VERSION] FIELDS     a request on a connection of its own, by default in the latest version
 * &NAME API FIELDS         the same, for one whose response waits
 * await NAME               takes that response
 * wait MS                  lets time pass, and waits for the upkeep
 * restart                  starts the broker again on its folder
 * ```
 *
 * An answer has the fields of the response that matter.
 * Fields are JSON without the outer braces, and with quotes only around strings that are not words.
 * `$name` takes the value at its first use in a response, and stands for it from then on. An `error`
 * that is not mentioned must be 0. Bytes are text; `metadata` lists a consumer's topics; `records`
 * are the options of a batch with its `values` in a request, and `offset:value` in a response.
 */
import { assert, assertEquals, equal } from "@std/assert";
import { ByteWriter } from "../../../_internal/bytes/byte_writer.ts";
import { MemoryFileSystem } from "../../../_internal/disk/memory_file_system.ts";
import { ManualClock } from "../../../_internal/manual_clock.ts";
import { recordedCases, type Session } from "../../../_internal/testing/recorded_cases.ts";
import { immediate } from "../../../_internal/time.ts";
import { batchesOf, encodeBatch } from "../log/record_batch.ts";
import { bytes, testBroker, text } from "./_test_broker.ts";
import { type ApiName, SUBSCRIPTION } from "./protocol/apis.ts";
import { read, Reader, write } from "./protocol/codec.ts";
import { ERRORS } from "./protocol/kafka_error.ts";

// deno-lint-ignore no-explicit-any
type Json = any;

const START_MS = 1_000_000;
const ERROR_NAMES = new Map(Object.entries(ERRORS).map(([name, code]) => [code as number, name]));
const MEMBER = { groupId: "g" };
const PRODUCER = { transactionalId: "x" };
/** The fields that a script may leave out. */
const DEFAULTS: Partial<Record<ApiName, object>> = {
  JoinGroup: parse(
    "groupId: g, protocolType: consumer, protocols: [{name: range, metadata: [t]}], " +
      "sessionTimeoutMs: 10000, rebalanceTimeoutMs: 30000",
  ),
  SyncGroup: MEMBER,
  Heartbeat: MEMBER,
  LeaveGroup: MEMBER,
  OffsetCommit: MEMBER,
  OffsetFetch: MEMBER,
  OffsetDelete: MEMBER,
  ConsumerGroupHeartbeat: MEMBER,
  InitProducerId: { ...PRODUCER, timeoutMs: 20_000 },
  AddPartitionsToTxn: PRODUCER,
  AddOffsetsToTxn: { ...PRODUCER, ...MEMBER },
  TxnOffsetCommit: { ...PRODUCER, ...MEMBER },
  EndTxn: PRODUCER,
  Produce: { acks: -1 },
};

/** Reads fields. `t/0 {…}` is short for `topics: [{name: t, partitions: [{partition: 0, …}]}]`. */
function parse(fields: string): Json {
  const long = fields.replace(
    /(\w+)\/(\d+) \{(.*)\}$/,
    (_, name, partition, rest) =>
      `topics: [{name: ${name}, partitions: [{partition: ${partition}${rest && ", "}${rest}}]}]`,
  );
  const quote = (word: string) => /^(".*|true|false|null)$/.test(word) ? word : `"${word}"`;
  return JSON.parse(`{${long.replace(/"[^"]*"|[$a-z_][\w.]*/gi, quote)}}`);
}

function toWire(value: Json, key: string, known: Map<string, unknown>): unknown {
  if (typeof value === "string") {
    if (value.startsWith("$")) return known.get(value);
    const long = value.replace(/<(\d+) bytes>/, (_, count) => "x".repeat(count));
    return key === "assignment" ? bytes(long) : long;
  }
  if (typeof value !== "object" || value === null) return value;
  if (key === "metadata") return write(new ByteWriter(), SUBSCRIPTION, { topics: value }).view();
  if (Array.isArray(value)) return value.map((item) => toWire(item, "", known));
  const fields: Json = Object.fromEntries(
    Object.entries(value).map(([name, item]) => [name, toWire(item, name, known)]),
  );
  if (key !== "records") return fields;
  const records = (fields.values as string[]).map((one) => ({ value: bytes(one) }));
  return encodeBatch(records, { now: START_MS, ...fields });
}

function fromWire(value: Uint8Array, key: string): unknown {
  if (key === "metadata") return value.length ? read(new Reader(value), SUBSCRIPTION).topics : [];
  if (key !== "records") return text(value);
  return [...batchesOf(value)].flatMap((batch) =>
    batch.records().map(({ offset, value }) =>
      `${offset}:${batch.isControl ? batch.isCommit ? "commit" : "abort" : text(value)}`
    )
  ).join(" ");
}

/** Returns the part of a response that `wanted` mentions, and its errors. */
function project(value: Json, wanted: Json, key: string, known: Map<string, unknown>): unknown {
  if (typeof wanted === "string" && wanted.startsWith("$")) {
    if (!known.has(wanted) && ![...known.values()].includes(value)) known.set(wanted, value);
    return known.get(wanted) === value ? wanted : value;
  }
  if (key === "error") return ERROR_NAMES.get(value) ?? value;
  if (value instanceof Uint8Array) return fromWire(value, key);
  if (typeof value !== "object" || value === null) return value;
  if (Array.isArray(value)) return value.map((item, i) => project(item, wanted?.[i], "", known));
  const hasError = (part: Json): boolean =>
    typeof part === "object" && part !== null && (part.error || Object.values(part).some(hasError));
  return Object.fromEntries(
    Object.entries(value)
      .filter(([name, part]) => name in (wanted ?? {}) || hasError({ [name]: part }))
      .map(([name, part]) => [name, project(part, wanted?.[name], name, known)]),
  );
}

async function startSession(options: Json): Promise<Session> {
  const clock = new ManualClock(START_MS);
  const all = { ...options, clock, fileSystem: new MemoryFileSystem() };
  let broker = testBroker(all);
  await broker.client.createTopic("t", { partitions: 2 });
  await broker.client.createTopic("u");
  const known = new Map<string, unknown>();
  const waiting = new Map<string, Promise<unknown>>();

  async function run(step: string, expected = ""): Promise<string> {
    const [, name, verb, version, rest = ""] = /^(?:&(\w+) )?(\w+)(?:\/(\d+))?(?: (.*))?$/
      .exec(step)!;
    if (verb === "wait") await clock.advance(Number(rest)).then(() => broker.service.maintain());
    else if (verb === "restart") {
      await broker[Symbol.asyncDispose]();
      broker = testBroker(all);
    } else if (verb !== "await") {
      const request = toWire({ ...DEFAULTS[verb as ApiName], ...parse(rest) }, "", known) as never;
      const sent = broker.raw().send(verb as ApiName, request, version ? +version : undefined);
      sent.catch(() => {});
      waiting.set(name ?? "", sent);
    }
    if (name !== undefined) await new Promise<void>(immediate);
    if (name !== undefined || verb === "wait" || verb === "restart") return "";

    const response = await waiting.get(verb === "await" ? rest : "");
    assert(response, step);
    const wanted = parse(expected);
    const shown = project(response, wanted, "", known);
    // The same fields can be written in several ways.
    return equal(shown, wanted) ? expected : JSON.stringify(shown).slice(1, -1);
  }

  return {
    run,
    async [Symbol.asyncDispose](): Promise<void> {
      await using last = broker;
      assertEquals(last.warnings, []);
    },
  };
}

recordedCases("Kafka's requests", {
  folder: new URL("./testdata/", import.meta.url),
  files: /^(?!configs$)/,
  startOurs: ({ title }) => startSession(JSON.parse(/ (\{.*)/.exec(title)?.[1] ?? "{}")),
});
