import { once } from "node:events";
import { type AddressInfo, connect, createServer, type Socket } from "node:net";

/** A TCP relay in front of a test's server, which can stop reading like a client that hangs. */
export interface Relay extends AsyncDisposable {
  readonly port: number;
  /** Stops reading from the server, on all connections from now on. */
  stall(): void;
  /** Lets later connections pass only so many bytes in all, and resolves when it holds back more. */
  holdAfter(bytes: number): Promise<void>;
  /** Cuts all connections, and those that follow. */
  cut(): void;
}

/** Starts a relay to a port of 127.0.0.1. A function gives the port of a server that restarts, if it is up. */
export async function startRelay(target: number | (() => number | undefined)): Promise<Relay> {
  const pairs: [client: Socket, server: Socket][] = [];
  let state: "open" | "stalled" | "cut" = "open";
  let forward = (from: Socket, to: Socket): unknown => from.pipe(to);
  const listener = createServer((client) => {
    const port = typeof target === "number" ? target : target();
    if (state === "cut" || port === undefined) return void client.destroy();
    const server = connect(port, "127.0.0.1");
    pairs.push([client, server]);
    for (const socket of [client, server]) socket.on("error", () => {});
    if (typeof target !== "number") server.on("close", () => client.end());
    forward(client, server);
    if (state === "open") forward(server, client);
  }).listen(0, "127.0.0.1");
  await once(listener, "listening");
  const cut = () => {
    state = "cut";
    for (const socket of pairs.flat()) socket.destroy();
  };
  return {
    port: (listener.address() as AddressInfo).port,
    stall() {
      state = "stalled";
      for (const [client, server] of pairs) server.unpipe(client).pause();
    },
    holdAfter(bytes) {
      const { promise, resolve } = Promise.withResolvers<void>();
      let left = bytes;
      forward = (from, to) =>
        from.on("data", (chunk: Uint8Array) => {
          if (left > 0) to.write(chunk.subarray(0, left));
          left -= chunk.length;
          if (left < 0) resolve();
        });
      return promise;
    },
    cut,
    async [Symbol.asyncDispose]() {
      cut();
      await once(listener.close(), "close");
    },
  };
}
