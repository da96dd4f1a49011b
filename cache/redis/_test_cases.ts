/**
 * Runs the scripts of `testdata/`. Empty lines separate sections, and each section has new servers.
 *
 * | line                         | meaning                                                                          |
 * | ---------------------------- | -------------------------------------------------------------------------------- |
 * | `# name`                     | The section's heading; later ones are comments.                                  |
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
 * | `  differs: why => "v"`      | A known difference in the line above, with our reply.                            |
 */
import { assertEquals, assertNotEquals } from "@std/assert";
import { concat } from "@std/bytes";
import { temporaryFolder } from "../../_internal/testing/folders.ts";
import { until } from "../../_internal/testing/until.ts";
import { deadline } from "../../_internal/time.ts";
import { Wire } from "./_test_wire.ts";
import { encodeRequest, RespErrorReply, RespPush, splitArguments } from "./resp.ts";
import { sha1 } from "./scripting/scripting.ts";

type Parameters = Record<string, string>;

/** Starts a server with parameters: ours, or Redis. */
export type Start = (
  parameters: Parameters,
) => Promise<{ port: number } & AsyncDisposable>;

const ARROW = " => ";
const DIFFERS = "  differs: ";
const RECORD_MS = 15_000;
const REPLAY_MS = 180_000;
const MAX_SHOWN_LENGTH = 900;
const HAS_EVENTS = /\)$|… SHA-1 |^debug loadaof/;
/** A line that only sends one request on the first connection and reads its reply. */
const PLAIN = /^(?!\d?[a-z]: |.* (?:\||;|->) )[a-z].* => /;

function toJson(reply: unknown): string {
  const text = JSON.stringify(reply, (_, value) => {
    if (value instanceof RespErrorReply) return { error: value.message };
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

/** Ways to leave out what differs from run to run. */
const FILTERS: Record<string, (reply: unknown, argument: string) => unknown> = {
  sorted: (reply) => [...reply as unknown[]].flat(Infinity).sort(),
  count: (reply) => [...reply as unknown[]].length,
  distinct: (reply) => new Set([...reply as unknown[]].flat(Infinity)).size,
  keep: matches,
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

/** The servers, connections and variables of a section. */
class Session {
  readonly parameters: Record<string, Parameters> = {};
  readonly #ports = new Map<string, number>();
  readonly #wires = new Map<string, Wire>();
  readonly #variables = new Map<string, string>();
  #events: Wire | undefined;
  /** The number of lines whose requests were sent ahead. */
  aheadCount = 0;

  constructor(readonly start: Start, readonly stack: AsyncDisposableStack) {}

  async #port(server: string): Promise<number> {
    if (this.#ports.has(server)) return this.#ports.get(server)!;
    const parameters: Parameters = { "enable-debug-command": "yes", ...this.parameters[server] };
    if (parameters.dir === "$folder") parameters.dir = this.stack.use(temporaryFolder()).path;
    const { port } = this.stack.use(await this.start(parameters));
    this.#ports.set(server, port);
    this.#variables.set(`port${server}`, String(port));
    return port;
  }

  async #wire(server: string, name: string): Promise<Wire> {
    const wire = this.#wires.get(server + name) ??
      this.stack.use(await Wire.to({ port: await this.#port(server) }));
    this.#wires.set(server + name, wire);
    return wire;
  }

  async watchData(): Promise<void> {
    const files = { dir: "$folder", save: "", appendonly: "yes", appendfsync: "no" };
    this.parameters[1] = { ...files, "notify-keyspace-events": "EA", ...this.parameters[1] };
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
  async checkFiles(): Promise<void> {
    if (this.#events === undefined) return;
    assertEquals(await this.#takeEvents(), "", "Events after the last that was recorded");
    const wire = await this.#wire("1", "files");
    const digest = await wire.call("debug", "digest");
    for (const way of ["loadaof", "reload"]) {
      assertEquals(await wire.call("debug", way), "OK");
      assertEquals(await wire.call("debug", "digest"), digest, `The data after DEBUG ${way}`);
    }
  }

  /** Sends the requests of plain lines in one write, which costs less than a round trip for each. */
  async sendAhead(lines: string[]): Promise<void> {
    const wire = await this.#wire("1", "a");
    await wire.raw(concat(lines.map((line) => this.#encode(line.split(ARROW)[0]!))));
    this.aheadCount = lines.length;
  }

  readonly #fill = (word: string): string =>
    word.replace(/\$(\w+)/g, (all, name) => this.#variables.get(name) ?? all);

  #encode(request: string): Uint8Array {
    return encodeRequest(splitArguments(expand(request))!.map(this.#fill));
  }

  /** Returns the reply to a line as a script has it; `recorded` is that of Redis, if it is known. */
  async run(line: string, recorded: string | undefined): Promise<string> {
    const [, server, name = "a", rest, variable] = /^(?:(\d?)([a-z]): )?(.*?)(?: -> (\w+))?$/
      .exec(line)!;
    const [requests, ...filters] = rest!.split(" | ");
    const wire = await this.#wire(server || "1", name);
    const ask = async (): Promise<[unknown] | undefined> => {
      if (this.aheadCount > 0) this.aheadCount--;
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
    // An event that Redis does not have shows on the next line that has one.
    const hasEvents = recorded === undefined || HAS_EVENTS.test(`${line}${ARROW}${recorded}`);
    const events = hasEvents ? await this.#takeEvents() : "";
    // A file's commands are replayed with their events, and may be others to the same effect.
    if (requests !== "debug loadaof") text += events;
    return text.length <= MAX_SHOWN_LENGTH ? text : `${text.slice(0, 80)}… SHA-1 ${sha1(text)}`;
  }
}

/** The plain lines from one on, up to the first after which events are looked at. */
function plainRun(lines: string[], from: number): string[] {
  let end = from;
  while (PLAIN.test(lines[end] ?? "")) {
    if (HAS_EVENTS.test(lines[end++]!)) break;
  }
  return lines.slice(from, end);
}

/** Returns the lines of a section with the replies of a server; ours stand on the lines of differences. */
export async function replay(section: string, start: Start, isRedis: boolean): Promise<string[]> {
  await using stack = new AsyncDisposableStack();
  const session = new Session(start, stack);
  const lines = section.split("\n");
  const maySendAhead = !isRedis && !/^\d?[a-z]: |^\.\.\./m.test(section);
  for (const [at, line] of lines.entries()) {
    if (line === "@data") await session.watchData();
    if (line.startsWith("@server ")) {
      const [, server, ...words] = splitArguments(line)!;
      const pairs = words.flatMap((word, i) => i % 2 === 0 ? [[word, words[i + 1]]] : []);
      session.parameters[server!] = Object.fromEntries(pairs);
    }
    if (/^[#@ ]/.test(line)) continue;
    const [request, recorded] = line.split(ARROW);
    const isKnown = !isRedis && lines[at + 1]?.startsWith(DIFFERS);
    if (maySendAhead && session.aheadCount === 0) await session.sendAhead(plainRun(lines, at));
    const running = session.run(request!, isRedis || isKnown ? undefined : recorded);
    const reply = await deadline(running, isRedis ? RECORD_MS : REPLAY_MS, () => {
      throw new Error("No reply");
    }).catch((cause) => {
      throw new Error(`Cannot run line ${at + 1} of "${lines[0]}": ${request}`, { cause });
    });
    if (isKnown) assertNotEquals(reply, recorded, `This no longer differs: ${request}`);
    const target = isKnown ? at + 1 : at;
    lines[target] = lines[target]!.split(ARROW)[0] + ARROW + reply;
  }
  if (!isRedis) await session.checkFiles();
  return lines;
}
