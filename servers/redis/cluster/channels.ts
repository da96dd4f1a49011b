/** Pub/Sub across a cluster: messages travel on the bus, and a shard channel belongs to its slot. */
import { slotOfByteString } from "../../../cache/internal.ts";
import type { Output } from "../_output.ts";
import type { PubSub } from "../_pubsub.ts";
import type { ClusterContext } from "./context.ts";
import type { Body } from "./packet.ts";

/** Bytes of messages that wait for the end of a script; later ones are dropped. */
const MAX_HELD_BYTES = 32 * 2 ** 20;

/** A message to a channel or a shard channel. */
export type Publication = Extract<Body, { channel: string }>;

/** The parts of the engine that channels need. */
export interface ChannelsHost {
  readonly pubsub: Pick<PubSub, "publish" | "publishToShard" | "shardChannels">;
  readonly output: Pick<Output, "pushRaw">;
  readonly suspension: { readonly isActive: boolean };
}

/** The channels of a node. */
export class Channels {
  readonly #held: Publication[] = [];
  #heldBytes = 0;

  /**
   * @param engine The server's state.
   * @param context The node.
   */
  constructor(readonly engine: ChannelsHost, readonly context: ClusterContext) {}

  /** Sends a client's message to all nodes, or to those of the shard. Returns how many clients got it here. */
  publish(publication: Publication): number {
    const { topology: { peers, shardPrimary }, bus } = this.context;
    bus.sendTo(
      publication.type === "publish"
        ? peers
        : peers.filter((node) => (node.primary ?? node) === shardPrimary),
      publication,
    );
    return this.#deliver(publication);
  }

  /** Takes a message from another node. It waits while a command is suspended, whose reply it could split. */
  receive(publication: Publication): void {
    if (!this.engine.suspension.isActive) {
      this.deliverHeld();
      this.#deliver(publication);
    } else if (this.#heldBytes < MAX_HELD_BYTES) {
      this.#held.push(publication);
      this.#heldBytes += publication.channel.length + publication.message.length + 64;
    }
  }

  /** Delivers the messages that have waited. */
  deliverHeld(): void {
    for (const publication of this.#held.splice(0)) this.#deliver(publication);
    this.#heldBytes = 0;
  }

  #deliver({ type, channel, message }: Publication): number {
    const { pubsub } = this.engine;
    return type === "publish"
      ? pubsub.publish(channel, message)
      : pubsub.publishToShard(channel, message);
  }

  /** Ends the subscriptions to shard channels whose slot has left this shard, and tells their clients. */
  dropForeign(): void {
    const { pubsub: { shardChannels }, output } = this.engine;
    const { owners, shardPrimary } = this.context.topology;
    for (const [channel, clients] of shardChannels) {
      if (owners[slotOfByteString(channel)] === shardPrimary) continue;
      shardChannels.delete(channel);
      for (const client of clients) {
        client.shardChannels.delete(channel);
        output.pushRaw(
          client,
          `${client.resp === 2 ? "*" : ">"}3\r\n$12\r\nsunsubscribe\r\n` +
            `$${channel.length}\r\n${channel}\r\n:${client.shardChannels.size}\r\n`,
        );
      }
    }
  }
}
