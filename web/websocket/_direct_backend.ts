import type {
  ChannelBackend,
  ChannelSubscriber,
  ChannelSubscription,
} from "../../_internal/channels/types.ts";
import { getOrInsert } from "../../_internal/get_or_insert.ts";

const DELIVERED = /* @__PURE__ */ Promise.resolve();

/**
 * The backend of rooms that need no log, since nobody resumes and no other process reads. It delivers
 * during the call, which keeps the order across rooms.
 */
export class DirectBackend implements ChannelBackend {
  readonly #subscribers = new Map<string, Set<ChannelSubscriber>>();

  publish(channel: string, payload: string): Promise<void> {
    const entry = { id: "", payload };
    for (const subscriber of this.#subscribers.get(channel) ?? []) subscriber.onEntry(entry);
    return DELIVERED;
  }

  subscribe(channel: string, subscriber: ChannelSubscriber): ChannelSubscription {
    const subscribers = getOrInsert(this.#subscribers, channel, () => new Set()).add(subscriber);
    const end = (): undefined => {
      if (subscribers.delete(subscriber) && subscribers.size === 0) {
        this.#subscribers.delete(channel);
      }
    };
    return { end, [Symbol.dispose]: end };
  }
}
