/**
 * Threads that search an index beside the server's own. Segments never change, so a thread opens their
 * files itself, and is told only which ones a search sees and which of their documents are deleted.
 */
import { decodeUtf8Loosely } from "../../../../_internal/bytes/utf8.ts";
import { getOrInsert } from "../../../../_internal/get_or_insert.ts";
import { systemClock, type Timer } from "../../../../_internal/time.ts";
import { parseExact, stringifyExact } from "../../_exact_json.ts";
import { viewOf } from "../../_internals.ts";
import { CHARACTER_BYTES, hasRoom } from "../../_room.ts";
import type { View } from "../../query/context.ts";
import type { SearchSnapshot } from "../../snapshot.ts";
import type { Bits } from "../../storage/bits.ts";
import { MemoryFile } from "../../storage/paged_file.ts";
import type { Entry } from "../_catalog.ts";
import { Failure, type FailureJson } from "../_failure.ts";
import type { ShardRequest, ShardResult } from "../_shard_search.ts";

export interface SegmentState {
  id: number;
  name: string;
  /** The folder of its file, or else its contents, unless the thread has the segment already. */
  source: string | Uint8Array | undefined;
  deleted: Bits | undefined;
  deletedRoots: number;
}

/** All that a search needs of an index. */
export interface IndexState extends Pick<Entry, "tuning" | "limits" | "source" | "isRouted"> {
  /** The JSON of the flat schema, if it has changed. */
  schema: string | undefined;
  segments: SegmentState[];
}

/** Without `search`, the thread forgets the index. */
export interface ThreadRequest {
  index: string;
  state?: IndexState | undefined;
  search?: { id: number; text: string };
}

/** The first reply says that the thread is ready. Without `json`, the thread could not open the index. */
export interface ThreadReply {
  id: number;
  /** As bytes, which stay outside the heap until it is known to have room. */
  json?: Uint8Array;
}

/** The searches that a thread may have, so that it has work while the server's own thread is busy. */
const MAX_QUEUED = 4;
/** A thread lets go of an index, and so of its deleted files, that it has not searched for this long. */
const IDLE_MS = 30_000;

const ids = new WeakMap<object, number>();
let lastId = 0;

function idOf(object: object): number {
  return getOrInsert(ids, object, () => ++lastId);
}

/** The state of an index that a thread has. It holds numbers, and so keeps no segment alive. */
interface Sent {
  key: string;
  mapping: number;
  segments: Set<number>;
  wasUsed: boolean;
}

class Thread {
  isReady = false;
  isLost = false;
  readonly waiting = new Map<number, (json: ThreadReply["json"]) => void>();
  readonly #sent = new Map<string, Sent>();
  readonly #worker = new Worker(new URL("./_search_worker.ts", import.meta.url), {
    type: "module",
  });

  constructor() {
    this.#worker.onmessage = ({ data: { id, json } }: MessageEvent<ThreadReply>) => {
      this.isReady = true;
      this.waiting.get(id)?.(json);
      this.waiting.delete(id);
    };
    this.#worker.onerror = (event) => {
      event.preventDefault();
      this.close();
    };
  }

  #changes(index: string, entry: Entry, view: View): IndexState | undefined {
    const { tuning, limits, source, isRouted } = entry;
    const key = [tuning, view.mapping, ...view.segments].map(idOf).join();
    const before = this.#sent.get(index);
    if (before) before.wasUsed = true;
    if (before?.key === key) return undefined;
    const segments = view.segments.map(({ segment, deleted, deletedRoots }): SegmentState => {
      const id = idOf(segment);
      const { name, folder, source: file } = segment.file;
      if (before?.segments.has(id)) return { id, name, source: undefined, deleted, deletedRoots };
      const source = file instanceof MemoryFile ? file.contents.view() : folder;
      return { id, name, source, deleted, deletedRoots };
    });
    const mapping = idOf(view.mapping);
    this.#sent.set(index, {
      key,
      mapping,
      segments: new Set(segments.map(({ id }) => id)),
      wasUsed: true,
    });
    const schema = before?.mapping === mapping ? undefined : stringifyExact(view.mapping.flat);
    return { tuning, limits, source, isRouted, schema, segments };
  }

  async search(entry: Entry, view: View, request: ShardRequest): Promise<ThreadReply["json"]> {
    const { index } = request;
    const search = { id: ++lastId, text: stringifyExact(request) };
    const reply = new Promise<ThreadReply["json"]>((resolve) =>
      this.waiting.set(search.id, resolve)
    );
    this.#post({ index, state: this.#changes(index, entry, view), search });
    const json = await reply;
    if (json === undefined) this.forget(index);
    return json;
  }

  #post(request: ThreadRequest): void {
    if (!this.isLost) this.#worker.postMessage(request);
  }

  forget(index: string): void {
    if (this.#sent.delete(index)) this.#post({ index });
  }

  /** Forgets the indexes that it has not searched since the last call, and tells whether it is still in use. */
  sweep(): boolean {
    for (const [index, sent] of this.#sent) {
      if (!sent.wasUsed) this.forget(index);
      sent.wasUsed = false;
    }
    return this.#sent.size > 0 || this.waiting.size > 0;
  }

  close(): void {
    this.isLost = true;
    this.#worker.terminate();
    for (const resolve of this.waiting.values()) resolve(undefined);
    this.waiting.clear();
  }
}

export class SearchThreads {
  readonly #threads: Thread[];
  readonly #onIdle: () => void;
  #timer: Timer | undefined;

  /** Starts the threads. They end by themselves once all are idle, and then `onIdle` is called. */
  constructor(count: number, onIdle: () => void) {
    this.#threads = Array.from({ length: count }, () => new Thread());
    this.#onIdle = onIdle;
    this.#sweepLater();
  }

  #sweepLater(): void {
    this.#timer = systemClock.after(IDLE_MS, () => {
      if (this.#threads.filter((thread) => thread.sweep()).length > 0) return this.#sweepLater();
      this.close();
      this.#onIdle();
    }).unref();
  }

  /** Returns nothing if no thread is free, or if one fails for a reason of its own: the caller then searches. */
  async search(
    entry: Entry,
    snapshot: SearchSnapshot,
    request: ShardRequest,
  ): Promise<ShardResult | undefined> {
    const [thread] = this.#threads
      .filter(({ isReady, isLost, waiting }) => isReady && !isLost && waiting.size < MAX_QUEUED)
      .sort((one, other) => one.waiting.size - other.waiting.size);
    const json = await thread?.search(entry, viewOf(snapshot), request);
    // The text and the strings that are parsed from it take twice the room of a search that is done here.
    if (json === undefined || !hasRoom(2 * CHARACTER_BYTES * json.length)) return undefined;
    const reply = parseExact<ShardResult | FailureJson>(decodeUtf8Loosely(json, 0, json.length));
    if (!("error" in reply)) return reply;
    // The thread's heap must also hold the result twice, to send it.
    if (reply.status === 429) return undefined;
    throw Failure.from(reply);
  }

  forget(index: string): void {
    for (const thread of this.#threads) thread.forget(index);
  }

  close(): void {
    this.#timer?.cancel();
    for (const thread of this.#threads) thread.close();
  }
}
