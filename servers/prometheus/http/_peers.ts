/** Other servers whose series a query sees beside the local ones. */
import { Buffer } from "node:buffer";
import { messageOf } from "../../../_internal/message_of.ts";
import { checkOptions } from "../../../_internal/options.ts";
import { type Clock, timeoutSignal } from "../../../_internal/time.ts";
import { parseHttpUrl } from "../../../web/api/internal.ts";
import { HttpClient, type HttpClientRequestInit } from "../../../web/http_client/mod.ts";
import { PROTOBUF_TYPE, snappyLength, uncompress } from "../../series/http/internal.ts";
import {
  getLabel,
  type LabelList,
  type SelectedSeries,
  type Selection,
  type SeriesReader,
  type SeriesSource,
  setLabel,
} from "../../series/internal.ts";
import type { Monitor } from "../monitor.ts";
import { externalLabelsOf } from "./_external_labels.ts";
import { decodeReadResponse, encodeReadRequest } from "./_read_messages.ts";
import { mergeSeries } from "./_replicas.ts";
import type { TimeSeriesHttpLimits } from "./limits.ts";
import { SECRETS, type TimeSeriesHandlerOptions, type TimeSeriesPeer } from "./options.ts";

const PEER_RULES = {
  url: "string",
  username: "string",
  password: "secret",
  token: "secret",
  tls: "object",
} as const;
const READ_HEADERS = {
  "content-type": PROTOBUF_TYPE,
  "content-encoding": "snappy",
  "x-prometheus-remote-read-version": "0.1.0",
};
const decoder = new TextDecoder();

class Peer {
  /** The URL without credentials, for messages. */
  readonly name: string;
  /** Whether it has the rest of the API beside remote read. */
  readonly hasApi: boolean;
  readonly client: HttpClient;
  readonly #search: string;
  readonly #headers: Record<string, string> = {};

  constructor(given: string | TimeSeriesPeer, limits: TimeSeriesHttpLimits) {
    const peer = typeof given === "string" ? { url: given } : given;
    checkOptions("peers", peer, PEER_RULES, { required: ["url"], ...SECRETS });
    const url = parseHttpUrl("peers", peer.url);
    const { username = decodeURIComponent(url.username), tls } = peer;
    const { password = decodeURIComponent(url.password), token } = peer;
    const pair = Buffer.from(`${username}:${password}`).toString("base64");
    if (token) this.#headers.authorization = `Bearer ${token}`;
    else if (password) this.#headers.authorization = `Basic ${pair}`;
    this.name = url.origin + url.pathname.replace(/\/$/, "");
    this.hasApi = !this.name.endsWith("/read");
    this.#search = url.search.slice(1);
    this.client = new HttpClient({ ...tls && { tls }, limits: { bodyBytes: limits.maxReadBytes } });
  }

  async request(path: string, search: string, init: HttpClientRequestInit) {
    const query = [search, this.#search].filter((part) => part !== "").join("&");
    const headers = { ...this.#headers, ...init.headers as Record<string, string> };
    const url = this.name + path + (query && `?${query}`);
    using response = await this.client.request(url, { ...init, headers });
    const body = await response.bytes();
    if (response.status === 200) return { body, type: response.headers.get("content-type") ?? "" };
    throw new Error(`status ${response.status}: ${decoder.decode(body.subarray(0, 200)).trim()}`);
  }
}

export class Peers {
  readonly replicaLabels: readonly string[];
  failures = 0;
  readonly #peers: readonly Peer[];
  readonly #monitor: Monitor | undefined;
  readonly #limits: TimeSeriesHttpLimits;
  readonly #clock: Clock;

  constructor(options: TimeSeriesHandlerOptions, limits: TimeSeriesHttpLimits, clock: Clock) {
    this.replicaLabels = [...options.replicaLabels ?? []];
    this.#peers = (options.peers ?? []).map((peer) => new Peer(peer, limits));
    this.#monitor = options.monitor;
    this.#limits = limits;
    this.#clock = clock;
  }

  get isEmpty(): boolean {
    return this.#peers.length === 0 && this.replicaLabels.length === 0;
  }

  #warning(peer: Peer, reason: string): string {
    this.failures++;
    return `partial result: peer ${peer.name} failed: ${reason}`;
  }

  /** Runs a request within the time for peers. A failure goes to `warn`, and gives no items. */
  async #ask<Item>(
    peer: Peer,
    { signal, warn }: Pick<Selection, "signal" | "warn">,
    request: (signal: AbortSignal) => Promise<Item[]>,
  ): Promise<Item[]> {
    const { peerTimeoutMs } = this.#limits;
    using timeout = timeoutSignal(peerTimeoutMs, this.#clock);
    try {
      return await request(signal ? AbortSignal.any([signal, timeout.signal]) : timeout.signal);
    } catch (error) {
      const isLate = timeout.signal.aborted || signal?.aborted;
      warn(this.#warning(peer, isLate ? "no response in time" : messageOf(error)));
      return [];
    }
  }

  /** Removes the labels that this server gives all of its series, so that its peers' line up with them. */
  #withoutOwnLabels(labels: LabelList): LabelList {
    for (const [name, value] of externalLabelsOf(this.#monitor)) {
      if (getLabel(labels, name) === value) labels = setLabel(labels, name, "");
    }
    return labels;
  }

  async #read(peer: Peer, selection: Selection, signal: AbortSignal): Promise<SelectedSeries[]> {
    const { body, type } = await peer.request(peer.hasApi ? "/api/v1/read" : "", "", {
      method: "POST",
      headers: READ_HEADERS,
      body: encodeReadRequest(selection),
      signal,
    });
    const isChunked = type.startsWith("application/x-streamed-protobuf");
    if (!isChunked && snappyLength(body) > this.#limits.maxReadBytes) {
      throw new Error("the response is larger than maxReadBytes");
    }
    const found = decodeReadResponse(isChunked ? body : uncompress(body), isChunked, selection);
    return found.map(({ labels, read }) => ({
      labels: this.#withoutOwnLabels(labels),
      read: (into) => {
        try {
          read(into);
        } catch (error) {
          into.clear();
          selection.warn(this.#warning(peer, messageOf(error)));
        }
      },
    }));
  }

  /** A source of the local series and those of the peers. It has no summaries, as peers send none. */
  beside(local: SeriesSource): SeriesSource {
    if (this.isEmpty) return local;
    const reader = (): SeriesReader => {
      // One query waits for a silent peer only once.
      const own = local.reader(), healthy = new Set(this.#peers);
      return {
        select: async (selection) => {
          const here = await own.select(selection);
          const remote = await Promise.all([...healthy].map((peer) => {
            const warn = (message: string) => healthy.delete(peer) && selection.warn(message);
            const read = (signal: AbortSignal) => this.#read(peer, selection, signal);
            return this.#ask(peer, { signal: selection.signal, warn }, read);
          }));
          return mergeSeries([here, ...remote].flat(), this.replicaLabels);
        },
        [Symbol.dispose]: () => own[Symbol.dispose](),
      };
    };
    return { reader };
  }

  /**
   * Asks the peers for series, labels or values, which remote read could only answer with every series.
   * `local=true` keeps a peer from asking its own peers.
   */
  async lookUp<Item>(
    path: string,
    search: URLSearchParams,
    call: Pick<Selection, "signal" | "warn">,
    isItem: (item: unknown) => item is Item,
  ): Promise<Item[]> {
    const ask = (peer: Peer) =>
      this.#ask(peer, call, async (signal) => {
        const { body } = await peer.request(path, `${search}&local=true`, { signal });
        const { data } = JSON.parse(decoder.decode(body));
        if (Array.isArray(data) && data.every(isItem)) return data;
        throw new Error("the response is not a list");
      });
    return (await Promise.all(this.#peers.filter(({ hasApi }) => hasApi).map(ask))).flat();
  }

  async close(): Promise<void> {
    await Promise.all(this.#peers.map(({ client }) => client.close()));
  }
}
