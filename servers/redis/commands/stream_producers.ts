/** Idempotent producers of streams, which Redis has since 8.6: XADD's options for them, and their commands. */
import { createHash } from "node:crypto";
import { type Caller, type CommandRow, ONE_KEY } from "./caller.ts";
import { integer } from "./args.ts";
import { parseId } from "../data/stream_id.ts";
import { isSame, type ProducerLimits, StreamProducers } from "../data/stream_producers.ts";
import { CommandError, NO_SUCH_KEY, type StreamValue, SYNTAX_ERROR } from "../data/values.ts";

const MESSAGE_ID_BYTES = 16;
/** The options of XCFGSET. */
const SETTINGS: ReadonlyMap<string, { limit: keyof ProducerLimits; most: number; unit: string }> =
  new Map([
    ["IDMP-DURATION", { limit: "durationSeconds", most: 86_400, unit: "seconds" }],
    ["IDMP-MAXSIZE", { limit: "maxMessages", most: 10_000, unit: "entries" }],
  ]);

/** The sender of an entry. Without a `message`, its fields identify it. */
export interface Origin {
  readonly producer: string;
  readonly message: string | undefined;
}

/** Reads `IDMP producer message` or `IDMPAUTO producer` from some words. @throws the reply. */
export function readOrigin([option, producer, message]: string[]): Origin {
  const missing = producer === "" ? "producer" : message === "" ? "idempotent" : undefined;
  if (missing === undefined) return { producer: producer!, message };
  throw new CommandError(
    `ERR syntax error, ${option!.toUpperCase()} requires a non-empty ${missing} ID`,
  );
}

/** Returns the ID of a message: its own, or a hash of its fields in any order. */
export function messageOf({ message }: Origin, fields: readonly string[]): string {
  if (message !== undefined) return message;
  const pairs = fields.flatMap((name, i) =>
    i % 2 === 0 ? JSON.stringify([name, fields[i + 1]]) : []
  );
  return createHash("sha256").update(pairs.sort().join()).digest()
    .toString("latin1", 0, MESSAGE_ID_BYTES);
}

function limitsOf({ engine: { config } }: Caller, stream: StreamValue): ProducerLimits {
  return stream.producers?.limits ?? {
    durationSeconds: config.number("stream-idmp-duration"),
    maxMessages: config.number("stream-idmp-maxsize"),
  };
}

/** A replica or a file must not forget a message sooner than its primary did, so the last entry gives its time. */
function nowFor({ engine }: Caller, stream: StreamValue): number {
  return engine.isReplaying ? Number(stream.lastId >> 64n) : engine.now;
}

/** Returns the ID of the entry that a message has made before, and counts the message as a duplicate. */
export function findDuplicate(
  client: Caller,
  stream: StreamValue,
  producer: string,
  message: string,
): bigint | undefined {
  const id = stream.producers?.find(producer, message, nowFor(client, stream));
  if (id !== undefined) stream.producers!.duplicates++;
  return id;
}

/** Remembers the entry that a message has made. */
export function rememberMessage(
  client: Caller,
  stream: StreamValue,
  [producer, message]: [string, string],
  id: bigint,
): void {
  stream.producers ??= new StreamProducers(limitsOf(client, stream));
  stream.producers.expire(nowFor(client, stream));
  stream.producers.add(producer, message, id);
}

/** Returns the fields of XINFO STREAM about producers. */
export function producersInfo(client: Caller, stream: StreamValue): [string, number][] {
  const { durationSeconds, maxMessages } = limitsOf(client, stream);
  const { producers } = stream;
  const counts = [...producers?.byName ?? []].map(([name, messages]) =>
    [...messages.keys()].filter((message) =>
      producers!.find(name, message, client.engine.now) !== undefined
    ).length
  ).filter((count) => count > 0);
  return [
    ["idmp-duration", durationSeconds],
    ["idmp-maxsize", maxMessages],
    ["pids-tracked", counts.length],
    ["iids-tracked", counts.reduce((sum, count) => sum + count, 0)],
    ["iids-added", producers?.added ?? 0],
    ["iids-duplicates", producers?.duplicates ?? 0],
  ];
}

function readSettings(words: readonly string[]): Partial<ProducerLimits> {
  if (words.length === 0) throw new CommandError("ERR At least one parameter must be specified");
  const limits: { durationSeconds?: number; maxMessages?: number } = {};
  for (let at = 0; at < words.length; at += 2) {
    const name = words[at]!.toUpperCase();
    const setting = SETTINGS.get(name);
    if (setting === undefined || at + 1 === words.length) throw SYNTAX_ERROR;
    if (setting.limit in limits) throw new CommandError(`ERR ${name} specified multiple times`);
    const value = integer(words[at + 1]!);
    if (value < 1 || value > setting.most) {
      throw new CommandError(`ERR ${name} must be between 1 and ${setting.most} ${setting.unit}`);
    }
    limits[setting.limit] = value;
  }
  return limits;
}

function xcfgset(client: Caller, args: string[]): void {
  const stream = client.db.writeStream(args[1]!);
  if (stream === undefined) throw NO_SUCH_KEY;
  const before = limitsOf(client, stream);
  const limits = { ...before, ...readSettings(args.slice(2)) };

  stream.producers ??= new StreamProducers(limits);
  if (!isSame(limits, before)) stream.producers.reset(limits);
  client.db.touchMetadata(args[1]!, stream);
  client.ok();
}

function xidmprecord(client: Caller, args: string[]): void {
  const [, key, producer, message] = args as [string, string, string, string];
  const id = parseId(args[4]!, 0n);
  if (producer === "") throw new CommandError("ERR producer ID must be non-empty");
  if (message === "") throw new CommandError("ERR idempotent ID must be non-empty");
  const stream = client.db.writeStream(key);
  if (stream === undefined) throw NO_SUCH_KEY;
  if (stream.entries.get(id) === undefined) throw new CommandError("ERR No such message in stream");

  const known = stream.producers?.byName.get(producer)?.get(message);
  if (known === undefined) {
    rememberMessage(client, stream, [producer, message], id);
    stream.producers!.reprieve(id, nowFor(client, stream));
    client.db.touchMetadata(key, stream);
  } else if (known !== id) {
    throw new CommandError("ERR IID already exists for this producer with a different stream ID");
  }
  client.ok();
}

/** The table. */
export const PRODUCER_COMMANDS: readonly CommandRow[] = [
  ["xcfgset", -2, "wF", ONE_KEY, xcfgset, "Sets how long a stream recognizes repeated messages"],
  ["xidmprecord", 5, "wmF", ONE_KEY, xidmprecord, "Notes the producer of an entry of a stream"],
];
