// ws as a subject of `web_websocket.ts`, from the packages in a folder; prints its port.
import { createRequire } from "node:module";
import process from "node:process";

const { WebSocketServer } = createRequire(`${process.argv[2]}/`)("ws");
const server = new WebSocketServer(
  { host: "127.0.0.1", port: 0 },
  () => console.log(server.address().port),
);
server.on(
  "connection",
  (socket) => socket.on("message", (data, binary) => socket.send(data, { binary })),
);
