/** Puts one member together: its state, its Raft node and its RPC server. */
import { EventFeed, RpcServer } from "../../../rpc/mod.ts";
import { RaftNode, type RaftNodeOptions } from "../../mod.ts";
import { BookingService, type SeatsChange } from "./booking_service.ts";
import { ClusterService } from "./cluster_service.ts";
import { type BookingResult, Seats } from "./seats.ts";

/** The options of the node, and where clients reach the member. */
export interface MemberOptions
  extends Omit<RaftNodeOptions<BookingResult>, "stateMachine" | "onStatus"> {
  /** The port for clients; 0 for a free one. */
  port: number;
  /** The address for clients. @default {"127.0.0.1"} */
  hostname?: string;
}

/** A running member. */
export interface BookingMember extends AsyncDisposable {
  /** The URL for clients. */
  readonly url: string;
  /** Resolves when it is closed or removed, and rejects if it had to stop. */
  readonly finished: Promise<void>;
  /** Sends its clients elsewhere, hands over its leadership, and stops. */
  close(): Promise<void>;
}

/** Starts a member. */
export async function startMember(options: MemberOptions): Promise<BookingMember> {
  const { port, hostname = "127.0.0.1", ...nodeOptions } = options;
  const feed: EventFeed<SeatsChange> = new EventFeed({
    lastId: 0, // The log is applied from its start, or from a snapshot that resets the feed.
    snapshot: (): SeatsChange => ({ kind: "all", seats: [...seats.tickets.keys()] }),
  });
  const seats = new Seats({
    sold: (index, sold) => feed.publish(index, { kind: "sold", seats: sold }),
    restored: (index) => feed.reset(index),
  });

  const leaving = Promise.withResolvers<void>();
  const node = await RaftNode.start({
    ...nodeOptions,
    stateMachine: seats,
    onStatus: ({ state }) => state === "running" || leaving.resolve(),
  });
  const services = {
    Booking: new BookingService(node, seats, feed),
    Cluster: new ClusterService(node),
  };
  const server = await RpcServer.start({ port, hostname, services }).catch(async (error) => {
    await node.close();
    throw error;
  });

  // The server goes first, since its running calls still need the node.
  const finished = leaving.promise.then(async () => {
    await server.close();
    await node.close();
    await node.finished;
  });
  const close = () => {
    leaving.resolve();
    return finished;
  };
  return { url: server.url, finished, close, [Symbol.asyncDispose]: close };
}
