/** The echo service of `rpc_grpc.ts`. Prints its port. */
import { GrpcServer } from "../../rpc/grpc/mod.ts";
import { loadProto } from "../../rpc/protobuf/mod.ts";

const { Notes } = await loadProto(`${Deno.args[0]}/notes.proto`);
const server = await new GrpcServer().add(Notes, {
  get: ({ request }) => request,
  async *list({ request }) {
    for (let count = 1; count <= request.count; count++) yield { text: "item", count };
  },
}).start({ port: 0 });
console.log(String(server.port));
