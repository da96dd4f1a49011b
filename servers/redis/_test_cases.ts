/**
 * Runs the steps of `testdata/*.cases`. Each case has new servers.
 *
 * | step                         | meaning                                                                          |
 * | ---------------------------- | -------------------------------------------------------------------------------- |
 * | `@server 2 hz 5`             | Parameters of a server, which starts on first use. `$folder` is empty.           |
 * | `@data`                      | Replies are followed by their keyspace events, and the files must hold the data. |
 * | `get k => "v"`               | A request on connection `a` of server 1, and the reply of Redis as JSON.         |
 * | `b: get k`, `2b: get k`      | Another connection, and one of another server.                                   |
 * | `ping ; blpop k 0`           | Requests in one write; one reply is read.                                        |
 * | `b: ...`                     | Only reads a reply.                                                              |
 * | `get k | filter`             | The reply through {@linkcode FILTERS}; `until PATTERN` asks until it matches.    |
 * | `client id -> id`            | Keeps the reply for `$id`. `$port2` is a server's port.                          |
 * | `dump k | recorded -> bytes` | Keeps the reply of Redis, not ours.                                              |
 * | `m{1..3}`, `{ab*3}`          | Stand for `m1 m2 m3` and `ababab`; `{1..2:# m#}` for `1 m1 2 m2`.                |
 *
 * In a long reply, `{ab*3}` stands for repeated text too.
 */
import { assertEquals } from "@std/assert";
import { concat } from "@std/bytes";
import { temporaryFolder } from "../../_internal/testing/folders.ts";
import type { Place, Session } from "../../_internal/testing/recorded_cases.ts";
import { until } from "../../_internal/testing/until.ts";
import { deadline } from "../../_internal/time.ts";
import { Wire } from "./_test_wire.ts";
import { encodeRequest, RespErrorReply, RespPush, splitArguments } from "./resp.ts";

type Parameters = Record<string, string>;

/** Starts a server with parameters: ours, or Redis. */
export type Start = (
  parameters: Parameters,
) => Promise<{ port: number } & AsyncDisposable>;

const RECORD_MS = 15_000;
const REPLAY_MS = 180_000;
/** A longer reply has its repetitions folded. */
const MAX_UNFOLDED_LENGTH = 900;
/** Ten or more of an escaped byte, a few strings, a number, an event or a letter. */
const REPETITION = /(\\u00\w\w|(?:"[\w.]+",){1,3}?|\b\d+,| \w+\(\w+\)|[a-z])\1{9,}/g;
const ENDS_WITH_EVENT = /\)(?:\*\d+\})?$/;
/** A step that only sends one request on the first connection and reads its reply. */
const PLAIN = /^(?!\d?[a-z]: |.* (?:\||;|->) )[a-z]/;
/** A step on another connection, or one that only reads. */
const OUT_OF_TURN = /^\d?[a-z]: |^\.\.\./;

/** The advice that follows an error's message. Ours is in our own words, so it is not compared. */
export const ADVICE =
  /(?<=\w\. |prefix '\w+'\. |of XREADGROUP: |be zero: |already authenticated, )\S.*/;

/** Whether events are read after a step. One that Redis does not have shows at the next such step. */
function hasEvents(input: string, expected: string | undefined): boolean {
  return expected === undefined || ENDS_WITH_EVENT.test(expected) ||
    input.startsWith("debug loadaof");
}

function foldRepetitions(text: string): string {
  if (text.length <= MAX_UNFOLDED_LENGTH) return text;
  return text.replace(REPETITION, (all, unit) => `{${unit}*${all.length / unit.length}}`);
}

/** Joins items that count up, or down, by one: `m3`, `m2`, `m1` become `m3..m1`. */
function toRanges(items: string[]): string[] {
  const moved = (item: string, by: number) => item.replace(/\d+$/, (n) => String(Number(n) + by));
  const ranges: string[] = [];
  for (let at = 0; at < items.length; at++) {
    const first = items[at]!;
    const by = items[at + 1] === moved(first, 1) ? 1 : -1;
    while (/\d$/.test(first) && items[at + 1] === moved(items[at]!, by)) at++;
    ranges.push(items[at] === first ? first : `${first}..${items[at]}`);
  }
  return ranges;
}

function toJson(reply: unknown): string {
  const text = JSON.stringify(reply, (_, value) => {
    if (value instanceof RespErrorReply) return { error: value.message.replace(ADVICE, "…") };
    if (value instanceof RespPush) return { push: value.items };
    if (value instanceof Map) return { map: [...value].flat() };
    if (value instanceof Set) return { set: [...value] };
    if (typeof value === "number" && !Number.isFinite(value)) return { double: String(value) };
    return typeof value === "bigint" ? { integer: String(value) } : value;
  });
  return text.replace(/[\x7f-\xff]/g, (byte) => `\\u00${byte.charCodeAt(0).toString(16)}`);
}

const matches = (reply: unknown, pattern: string): string[] =>
  (typeof reply === "string" ? reply : toJson(reply)).match(new RegExp(pattern, "g")) ?? [];

/** Ways to leave out what differs from run to run, or to shorten a reply. */
const FILTERS: Record<string, (reply: unknown, argument: string) => unknown> = {
  sorted: (reply) => [...reply as unknown[]].flat(Infinity).sort(),
  count: (reply) => [...reply as unknown[]].length,
  distinct: (reply) => new Set([...reply as unknown[]].flat(Infinity)).size,
  keep: matches,
  first: (reply, count) => (reply as string | unknown[]).slice(0, Number(count)),
  ranges: (reply) => toRanges(reply as string[]),
  /** An error's whole message, with the advice that is otherwise masked. */
  message: (reply) => (reply as RespErrorReply).message,
  /** Replaces each match in the JSON by 0. */
  hide: (reply, pattern) => JSON.parse(toJson(reply).replace(new RegExp(pattern, "g"), "0")),
  /** A payload of `DUMP` without its version and checksum. */
  body: (reply) => String(reply).slice(0, -10),
  until: (reply, pattern) => matches(reply, pattern)[0],
  recorded: (reply) => reply,
};

function expand(request: string): string {
  return request
    .replace(/([\w:-]*)\{(\d+)\.\.(\d+)(?::([^}]+))?\}/g, (_, prefix, first, last, form = "#") => {
      const numbers = Array.from({ length: last - first + 1 }, (_, i) => Number(first) + i);
      return numbers.map((number) => prefix + form.replaceAll("#", number)).join(" ");
    })
    .replace(/\{(\w+)\*(\d+)\}/g, (_, text, count) => text.repeat(Number(count)));
}

/** The servers, connections and variables of a case. */
export class RedisSession implements Session {
  readonly #start: Start;
  readonly #place: Place;
  readonly #stack = new AsyncDisposableStack();
  readonly #parameters: Record<string, Parameters> = {};
  readonly #ports = new Map<string, number>();
  readonly #wires = new Map<string, Wire>();
  readonly #variables = new Map<string, string>();
  #events: Wire | undefined;
  /** The index of the next step. */
  #next = 0;
  /** The number of steps whose requests were sent ahead. */
  #aheadCount = 0;
  readonly #maySendAhead: boolean;

  constructor(start: Start, place: Place) {
    this.#start = start;
    this.#place = place;
    this.#maySendAhead = place.answers !== undefined &&
      !place.inputs.some((input) => OUT_OF_TURN.test(input));
  }

  async #port(server: string): Promise<number> {
    if (this.#ports.has(server)) return this.#ports.get(server)!;
    const parameters: Parameters = { "enable-debug-command": "yes", ...this.#parameters[server] };
    if (parameters.dir === "$folder") parameters.dir = this.#stack.use(temporaryFolder()).path;
    const { port } = this.#stack.use(await this.#start(parameters));
    this.#ports.set(server, port);
    this.#variables.set(`port${server}`, String(port));
    return port;
  }

  async #wire(server: string, name: string): Promise<Wire> {
    const wire = this.#wires.get(server + name) ??
      this.#stack.use(await Wire.to({ port: await this.#port(server) }));
    this.#wires.set(server + name, wire);
    return wire;
  }

  async #watchData(): Promise<void> {
    const files = { dir: "$folder", save: "", appendonly: "yes", appendfsync: "no" };
    this.#parameters[1] = { ...files, "notify-keyspace-events": "EA", ...this.#parameters[1] };
    this.#events = await this.#wire("1", "events");
    await this.#events.call("psubscribe", "__keyevent@*");
  }

  async #takeEvents(): Promise<string> {
    let text = "";
    for (let reply = await this.#events?.call("ping"); reply; reply = await this.#events!.read()) {
      const [kind, , channel, key] = reply as string[];
      if (kind === "pong") break;
      text += ` ${channel!.replace(/^__keyevent@(\d+)__:/, "$1:").replace(/^0:/, "")}(${key})`;
    }
    return text;
  }

  /** Checks that the append-only file and a snapshot give the same data back. */
  async #checkFiles(): Promise<void> {
    if (this.#events === undefined) return;
    assertEquals(await this.#takeEvents(), "", "Events after the last that was recorded");
    const wire = await this.#wire("1", "files");
    const digest = await wire.call("debug", "digest");
    for (const way of ["loadaof", "reload"]) {
      assertEquals(await wire.call("debug", way), "OK");
      assertEquals(await wire.call("debug", "digest"), digest, `The data after DEBUG ${way}`);
    }
  }

  /**
   * Sends the requests of plain steps in one write, which costs less than a round trip for each. It
   * stops at the first after which events are read.
   */
  async #sendAhead(from: number): Promise<void> {
    const { inputs, answers } = this.#place;
    const requests: Uint8Array[] = [];
    for (let at = from; PLAIN.test(inputs[at] ?? ""); at++) {
      requests.push(this.#encode(inputs[at]!));
      if (hasEvents(inputs[at]!, answers![at])) break;
    }

    const wire = await this.#wire("1", "a");
    await wire.raw(concat(requests));
    this.#aheadCount = requests.length;
  }

  readonly #fill = (word: string): string =>
    word.replace(/\$(\w+)/g, (all, name) => this.#variables.get(name) ?? all);

  #encode(request: string): Uint8Array {
    return encodeRequest(splitArguments(expand(request))!.map(this.#fill));
  }

  /** Returns the reply to a step as a file has it; `recorded` is the expected one, if it is known. */
  async #replyTo(line: string, recorded: string | undefined): Promise<string> {
    const [, server, name = "a", rest, variable] = /^(?:(\d?)([a-z]): )?(.*?)(?: -> (\w+))?$/
      .exec(line)!;
    const [requests, ...filters] = rest!.split(" | ");
    const wire = await this.#wire(server || "1", name);
    const ask = async (): Promise<[unknown] | undefined> => {
      if (this.#aheadCount > 0) this.#aheadCount--;
      else if (requests !== "...") {
        await wire.raw(concat(requests!.split(" ; ").map((request) => this.#encode(request))));
      }
      let reply: unknown = await wire.read();
      for (const filter of filters) {
        const [, kind, argument] = /^(\w+) ?(.*)$/.exec(filter)!;
        reply = FILTERS[kind!]!(reply, this.#fill(argument!));
      }
      return reply === undefined ? undefined : [reply];
    };
    let [reply] = await ask() ?? await until(line, ask);
    const isRecorded = filters.includes("recorded");
    if (isRecorded && recorded !== undefined) reply = JSON.parse(recorded);
    if (variable !== undefined) this.#variables.set(variable, String(reply));
    if (isRecorded) return toJson(reply);
    if (variable !== undefined) return `$${variable}`;
    let text = toJson(reply);
    for (const [name, value] of this.#variables) {
      if (/^[\da-f]{40}$/.test(value)) text = text.replaceAll(value, `$${name}`);
    }
    const events = hasEvents(line, recorded) ? await this.#takeEvents() : "";
    // A file's commands are replayed with their events, and may be others to the same effect.
    if (requests !== "debug loadaof") text += events;
    return foldRepetitions(text);
  }

  async run(input: string, expected: string | undefined): Promise<string> {
    const at = this.#next++;
    if (input === "@data") {
      await this.#watchData();
      return "";
    }
    if (input.startsWith("@server ")) {
      const [, server, ...words] = splitArguments(input)!;
      const pairs = words.flatMap((word, i) => i % 2 === 0 ? [[word, words[i + 1]]] : []);
      this.#parameters[server!] = Object.fromEntries(pairs);
      return "";
    }

    if (this.#maySendAhead && this.#aheadCount === 0) await this.#sendAhead(at);
    const patienceMs = expected === undefined ? RECORD_MS : REPLAY_MS;
    return await deadline(this.#replyTo(input, expected), patienceMs, () => {
      throw new Error("No reply");
    });
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await using _ = this.#stack;
    const { inputs, answers } = this.#place;
    if (answers !== undefined && this.#next === inputs.length) await this.#checkFiles();
  }
}
