// Socket.IO as a replica of `web_broadcast.ts`, from the packages in a folder; prints its port.
import { createServer } from "node:http";
import { createRequire } from "node:module";
import process from "node:process";
import { text } from "node:stream/consumers";

const [folder, redisUrl] = process.argv.slice(2);
const require = createRequire(`${folder}/`);
const { Server } = require("socket.io");
const { createAdapter } = require("@socket.io/redis-adapter");
const { Redis } = require("ioredis");

const server = createServer(async (request, response) => {
  io.to("all").emit("message", await text(request));
  response.writeHead(204).end();
});
const adapter = createAdapter(new Redis(redisUrl), new Redis(redisUrl));
const io = new Server(server, { adapter, transports: ["websocket"], serveClient: false });
// Socket.IO's manual recommends this to save memory.
io.engine.on("connection", (connection) => connection.request = null);
io.on("connection", (socket) => socket.join("all"));
server.listen(0, "127.0.0.1", () => console.log(server.address().port));
