/** How a `TieredCache` tells the other replicas to drop their copies. A message is a notice's JSON. */
import type {
  ChannelBackend,
  ChannelEntry,
  ChannelHistory,
  ChannelSubscriber,
} from "../../_internal/channels/types.ts";
import { deadline } from "../../_internal/time.ts";

/** A replica that misses more than this drops all its copies. */
const HISTORY: ChannelHistory = { messages: 1_000, bytes: 1_048_576 };
/** How long the first reads wait for the subscription. Their copies are dropped when it begins. */
const READY_PATIENCE_MS = 500;

/** The copies to drop: those of a key, those with one of some tags, or otherwise all. */
export interface Notice<K> {
  readonly key?: K;
  readonly tags?: readonly string[];
  /** The tags with which the key has been loaded. A copy that has them all may stay. */
  readonly loadedTags?: readonly string[] | undefined;
}

/** One cache's end of the channel that its replicas share. */
export class Notices<K> implements ChannelSubscriber, Disposable {
  /** Whether the backend has closed, so that nothing would end a copy. */
  isClosed = false;
  readonly #backend: ChannelBackend;
  readonly #channel: string;
  readonly #drop: (notice: Notice<K>) => void;
  readonly #sender = crypto.randomUUID();
  readonly #began = Promise.withResolvers<void>();
  readonly #subscription: Disposable;
  #isStarting = true;
  #starting: Promise<void> | undefined;

  constructor(backend: ChannelBackend, prefix: string, drop: (notice: Notice<K>) => void) {
    this.#backend = backend;
    this.#channel = `cache:${prefix}`;
    this.#drop = drop;
    this.#subscription = backend.subscribe(this.#channel, this);
  }

  /** Resolves when notices arrive, or have been waited for long enough; `undefined` after that. */
  get starting(): Promise<void> | undefined {
    if (!this.#isStarting) return undefined;
    return this.#starting ??= deadline(this.#began.promise, READY_PATIENCE_MS, () => {
      this.#isStarting = false;
    });
  }

  async send(notice: Notice<K>): Promise<void> {
    const payload = JSON.stringify({ ...notice, sender: this.#sender });
    await this.#backend.publish(this.#channel, payload, HISTORY);
  }

  onReady(): void {
    // The reads that are still waiting for this have nothing to lose.
    if (!this.#isStarting) this.#drop({});
    this.#begin();
  }

  onEntry({ payload }: ChannelEntry): void {
    const { sender, ...notice } = JSON.parse(payload);
    if (sender !== this.#sender) this.#drop(notice);
  }

  onGap(): void {
    this.onReady();
  }

  onClose(): void {
    this.isClosed = true;
    this.onReady();
  }

  [Symbol.dispose](): void {
    this.#subscription[Symbol.dispose]();
    this.onClose();
  }

  #begin(): void {
    this.#isStarting = false;
    this.#began.resolve();
  }
}
