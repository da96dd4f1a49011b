// @ts-nocheck: tests need no type annotations
import { once } from "node:events";
import { connect, createServer } from "node:net";

/** Starts a relay to a test's server. It keeps the server's process ID and its order of settings. */
export async function startRelay(serverUrl, rewrite = (startup) => startup) {
  const url = new URL(serverUrl);
  const port = Number(url.port);
  const sockets = [];
  let logins = 0;
  let isDown = false;
  const listener = createServer((client) => {
    const server = connect(port, "127.0.0.1");
    sockets.push(client.on("error", () => {}), server.on("error", () => {}));
    if (isDown) return;

    client.once("data", (startup) => {
      logins++;
      server.write(rewrite(startup));
      client.pipe(server).pipe(client);
    });
  }).listen(0, "127.0.0.1");
  await once(listener, "listening");

  url.port = listener.address().port;
  url.searchParams.set("sslmode", "disable");
  return {
    url: url.href,
    countLogins: () => logins,
    /** Drops all bytes of the open connections, and perhaps of later ones. */
    silence({ forGood = false } = {}) {
      isDown = forGood;
      for (const socket of sockets) socket.unpipe().resume();
    },
    async [Symbol.asyncDispose]() {
      for (const socket of sockets) socket.destroy();
      await once(listener.close(), "close");
    },
  };
}
