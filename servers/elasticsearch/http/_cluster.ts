/** The servers that share the indexes. Each holds one shard of every index; a lone server is a cluster of one. */
import { Buffer } from "node:buffer";
import { crc32c } from "../../../_internal/bytes/crc32c.ts";
import { messageOf } from "../../../_internal/message_of.ts";
import { type Clock, timeoutSignal } from "../../../_internal/time.ts";
import { UNKNOWN_OUTCOME } from "../../../_internal/coded_error.ts";
import { parseHttpUrl } from "../../../web/api/internal.ts";
import { HttpClient, HttpClientError } from "../../../web/http_client/mod.ts";
import { parseExact, requireRoomForJson, stringifyExact } from "../_exact_json.ts";
import { CHARACTER_BYTES, NoRoom, requireRoom } from "../_room.ts";
import type { Change } from "./_catalog.ts";
import { Failure, type FailureJson, illegal, toFailure } from "./_failure.ts";
import { Shards } from "./_shards.ts";
import type { SearchHttpLimits } from "./limits.ts";
import type { SearchHandlerOptions } from "./options.ts";

type Method = keyof Shards;
type Argument<Name extends Method> = Parameters<Shards[Name]>[0];
type Result<Name extends Method> = Awaited<ReturnType<Shards[Name]>>;

/** The `_shards` of a response. */
export interface ShardCounts {
  total: number;
  successful: number;
  failed: number;
  failures?: object[];
}

export interface ShardFailure {
  index: string;
  node: number;
  failure: Failure;
}

const WRITE_METHODS: readonly Method[] = ["write", "change", "maintain"];
const CHECKED_CHANGES: readonly Change["type"][] = ["mappings", "settings", "delete"];
const encoder = new TextEncoder(), decoder = new TextDecoder();

export function shardCounts(total: number, failed: ShardFailure[]): ShardCounts {
  const failures = failed.map(({ index, node, failure }) => (
    { shard: node, index, node: `node-${node}`, reason: failure.error }
  ));
  const counts = { total, successful: total - failed.length, failed: failed.length };
  return failed.length === 0 ? counts : { ...counts, failures };
}

/** @throws {TypeError} If `nodes` and `node` do not fit each other. */
export function placeOf({ nodes, node, indexes }: SearchHandlerOptions): [number, number] {
  if (nodes === undefined && node === undefined) return [0, 1];
  if (nodes === undefined || node === undefined || node >= nodes.length) {
    throw new TypeError(`Cannot use "nodes": "node" must be this server's place in that list`);
  }
  if (indexes) throw new TypeError(`Cannot use "nodes" together with "indexes"`);
  if (new Set(nodes.map((url) => parseHttpUrl("nodes", url).href)).size < nodes.length) {
    throw new TypeError(`Cannot use "nodes": a server is listed twice`);
  }
  return [node, nodes.length];
}

export class Cluster {
  /** The places of all servers. */
  readonly nodes: readonly number[];
  readonly place: number;
  readonly urls: readonly string[];
  /** The calls to other servers that got no response. */
  failures = 0;
  readonly #shards: Shards;
  readonly #options: SearchHandlerOptions;
  readonly #timeoutMs: number;
  readonly #clock: Clock;
  #client: HttpClient | undefined;

  constructor(
    shards: Shards,
    options: SearchHandlerOptions,
    limits: SearchHttpLimits,
    clock: Clock,
  ) {
    const [place, length] = placeOf(options);
    this.place = place;
    this.nodes = Array.from({ length }, (_, node) => node);
    this.urls = (options.nodes ?? []).map((text) => {
      const { origin, pathname } = new URL(text);
      return origin + pathname.replace(/\/$/, "");
    });
    this.#shards = shards;
    this.#options = options;
    this.#timeoutMs = limits.nodeTimeoutMs;
    this.#clock = clock;
  }

  /** The place of the server that holds a document. Stored data depends on this function. */
  ownerOf(id: string): number {
    const { length } = this.nodes;
    // CRC is linear, so ids that count up would follow a pattern without the multiplication.
    const hash = length === 1 ? 0 : Math.imul(crc32c(encoder.encode(id)), 0x9e3779b1) >>> 0;
    return Math.floor(hash / 2 ** 32 * length);
  }

  async call<Name extends Method>(
    node: number,
    name: Name,
    argument: Argument<Name>,
    signal?: AbortSignal,
  ): Promise<Result<Name>> {
    const result = node === this.place
      ? this.#shards[name](argument as never, signal)
      : this.#send(node, name, argument, signal);
    return await result as Result<Name>;
  }

  async #send(node: number, name: Method, argument: unknown, signal?: AbortSignal) {
    const { password, token, nodeTls: tls } = this.#options;
    this.#client ??= new HttpClient({ ...tls && { tls }, limits: { bodyBytes: 2 ** 29 } });
    const secret = token === undefined
      ? password && `Basic ${Buffer.from(`node:${password}`).toString("base64")}`
      : `ApiKey ${token}`;
    const isWrite = WRITE_METHODS.includes(name);
    const timeoutMs = this.#timeoutMs * (isWrite ? 10 : 1);
    using timeout = timeoutSignal(timeoutMs, this.#clock);
    let reply: { result: unknown } | FailureJson;
    try {
      const url = `${this.urls[node]}/_node/${node}-of-${this.nodes.length}/${name}`;
      using response = await this.#client.request(url, {
        method: "POST",
        headers: { "content-type": "application/json", ...secret && { authorization: secret } },
        body: stringifyExact({ argument }),
        signal: signal ? AbortSignal.any([signal, timeout.signal]) : timeout.signal,
      });
      const bytes = await response.bytes();
      if (!isWrite) requireRoom(CHARACTER_BYTES * bytes.length);
      const text = decoder.decode(bytes);
      if (response.status !== 200) {
        throw new Error(`status ${response.status}: ${text.slice(0, 300)}`);
      }
      reply = parseExact(text);
    } catch (error) {
      if (error instanceof NoRoom && !isWrite) throw error;
      this.failures++;
      const reason = timeout.signal.aborted ? "no response in time" : messageOf(error);
      const isUnsent = error instanceof HttpClientError && error.unprocessed;
      const outcome = isWrite && !isUnsent ? `. ${UNKNOWN_OUTCOME}` : "";
      const message = `[${this.urls[node]}] ${reason}${outcome}`;
      throw new Failure(503, "node_not_connected_exception", message);
    }
    if ("error" in reply) throw Failure.from(reply);
    return reply.result;
  }

  /** Runs a call from another server. `addressee` shows whether that has the same list of servers. */
  async receive(addressee: string, name: string, argument: unknown, signal: AbortSignal) {
    const own = `${this.place}-of-${this.nodes.length}`;
    if (this.urls.length === 0 || addressee !== own) {
      throw illegal(`this is node ${own}, not ${addressee}: give all servers the same nodes`);
    }
    if (name === "constructor" || !Object.hasOwn(Shards.prototype, name)) {
      throw illegal(`there is no call [${name}]`);
    }
    try {
      const result = await this.call(this.place, name as Method, argument as never, signal);
      if (!WRITE_METHODS.includes(name as Method)) requireRoomForJson(result);
      return { result };
    } catch (error) {
      return toFailure(error).json;
    }
  }

  /** Calls each shard of some indexes. The results are grouped by index. */
  async each<Name extends Method>(
    indexes: string[],
    name: Name,
    argument: (index: string) => Argument<Name>,
  ): Promise<{ results: Result<Name>[][]; failed: ShardFailure[]; counts: ShardCounts }> {
    const failed: ShardFailure[] = [];
    const ask = (index: string, node: number) =>
      this.call(node, name, argument(index)).then((result) => [result], (error) => {
        failed.push({ index, node, failure: toFailure(error) });
        return [];
      });
    const results = await Promise.all(
      indexes.map(async (index) =>
        (await Promise.all(this.nodes.map((node) => ask(index, node)))).flat() as Result<Name>[]
      ),
    );
    return { results, failed, counts: shardCounts(indexes.length * this.nodes.length, failed) };
  }

  /**
   * Makes changes on every server, or on none if one is missing at the start or refuses one. The first server goes
   * first, and so decides between requests that contradict each other.
   */
  async change(...changes: Change[]): Promise<void> {
    await Promise.all(this.nodes.map((node) => this.call(node, "ping", null)));
    for (const change of changes.filter(({ type }) => CHECKED_CHANGES.includes(type))) {
      await Promise.all(this.nodes.map((node) => this.call(node, "check", change)));
    }
    for (const change of changes) {
      for (const node of this.nodes) await this.call(node, "change", change);
    }
  }

  async close(): Promise<void> {
    this.#shards.release({});
    await this.#client?.close();
  }
}
