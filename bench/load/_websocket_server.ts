/** A subject of `web_websocket.ts`, in a process of its own; prints its port. */
import { App, serve } from "../../web/mod.ts";

if (Deno.args[0] === "groundwork") {
  const app = new App().ws("/", (socket) => socket.onMessage((message) => socket.send(message)));
  console.log(serve({ port: 0 }, app).addr.port);
} else {
  Deno.serve(
    { port: 0, hostname: "127.0.0.1", onListen: ({ port }) => console.log(port) },
    (request) => {
      const { socket, response } = Deno.upgradeWebSocket(request);
      socket.binaryType = "arraybuffer";
      socket.onmessage = ({ data }) => socket.send(data);
      return response;
    },
  );
}
