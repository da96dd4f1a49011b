/** Counts the round trips of PostgreSQL's clients, at a relay in front of the server. */
import { Buffer } from "node:buffer";
import { once } from "node:events";
import { type AddressInfo, connect, createServer, type Socket } from "node:net";

const READY_FOR_QUERY = "Z".charCodeAt(0);
/** Sync and Query, each of which the server answers with a ReadyForQuery. */
const AWAITING_READY = ["S".charCodeAt(0), "Q".charCodeAt(0)];

/** A relay that counts. It does not understand TLS. */
export interface TripCounter extends AsyncDisposable {
  /** The server's URL, with the relay's port. */
  readonly url: string;
  /** How often a client has sent something after it had been given a response. */
  readonly trips: number;
}

/** Returns a function that takes a stream's chunks, and gives the types of the whole messages. */
function messageTypes(startsWithLogin: boolean): (chunk: Uint8Array) => number[] {
  // The first message of a login has no type.
  let held = Buffer.alloc(startsWithLogin ? 1 : 0);
  return (chunk) => {
    held = Buffer.concat([held, chunk]);
    const types: number[] = [];
    while (held.length >= 5 && held.length > held.readInt32BE(1)) {
      types.push(held[0]!);
      held = held.subarray(1 + held.readInt32BE(1));
    }
    return types;
  };
}

/**
 * Starts a relay to a server on 127.0.0.1. It holds responses back until the server has answered
 * every Sync and Query, so the count does not depend on how fast the server is.
 */
export async function countTrips(serverUrl: string): Promise<TripCounter> {
  const url = new URL(serverUrl);
  const serverPort = Number(url.port);
  const sockets: Socket[] = [];
  let trips = 0;

  function relay(client: Socket): void {
    const server = connect(serverPort, "127.0.0.1");
    const requestsIn = messageTypes(true);
    const responsesIn = messageTypes(false);
    const responses: Uint8Array[] = [];
    let unanswered = 0;
    let hasResponded = true;

    client.on("data", (chunk: Uint8Array) => {
      if (hasResponded) trips++;
      hasResponded = false;
      unanswered += requestsIn(chunk).filter((type) => AWAITING_READY.includes(type)).length;
      server.write(chunk);
    });
    server.on("data", (chunk: Uint8Array) => {
      const answered = responsesIn(chunk).filter((type) => type === READY_FOR_QUERY).length;
      unanswered = Math.max(0, unanswered - answered);
      responses.push(chunk);
      if (unanswered > 0) return;

      hasResponded = true;
      client.write(Buffer.concat(responses.splice(0)));
    });

    server.on("close", () => client.end());
    for (const socket of [client, server]) {
      sockets.push(socket.setNoDelay().on("error", () => {}));
    }
  }

  const listener = createServer(relay).listen(0, "127.0.0.1");
  await once(listener, "listening");
  url.port = String((listener.address() as AddressInfo).port);
  return {
    url: url.href,
    get trips() {
      return trips;
    },
    async [Symbol.asyncDispose]() {
      for (const socket of sockets) socket.destroy();
      await once(listener.close(), "close");
    },
  };
}
