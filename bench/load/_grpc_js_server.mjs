// The echo service of grpc.ts on grpc-js and its own loader, for Node.js. Prints its port.
import { createRequire } from "node:module";
import process from "node:process";

const [folder] = process.argv.slice(2);
const require = createRequire(`${folder}/`);
const grpc = require("@grpc/grpc-js");
const loader = require("@grpc/proto-loader");

const server = new grpc.Server();
server.addService(loader.loadSync(`${folder}/notes.proto`).Notes, {
  get: (call, callback) => callback(null, call.request),
  list(call) {
    for (let count = 1; count <= call.request.count; count++) call.write({ text: "item", count });
    call.end();
  },
});
server.bindAsync("127.0.0.1:0", grpc.ServerCredentials.createInsecure(), (error, port) => {
  if (error !== null) throw error;
  console.log(String(port));
});
