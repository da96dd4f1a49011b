/**
 * A server of the rolling restart, in a process of its own. Its argument is a {@linkcode Setup} as
 * JSON. It prints its port, and after SIGTERM and a graceful shutdown the ids of the calls that ran.
 */
import { sleep } from "../../_internal/time.ts";
import { serve } from "../../web/mod.ts";
import { type Item, Items } from "../grpc/_test_service.ts";
import { GrpcServer, type ServerCall } from "../grpc/mod.ts";
import { RpcServer } from "../mod.ts";

export interface Setup {
  kind: "socket" | "web" | "grpc";
  port: number;
  path?: string | undefined;
  tls?: { cert: string; key: string } | undefined;
}

const { kind, port, path, tls }: Setup = JSON.parse(Deno.args[0]!);
const place = {
  ...path === undefined ? { hostname: "127.0.0.1", port } : { path },
  ...tls && { tls },
};
const ran: number[] = [];

async function add(id: number): Promise<number> {
  ran.push(id);
  await sleep(id % 5);
  return id;
}

async function start(): Promise<{ port: number; close(): Promise<void> }> {
  if (kind === "grpc") {
    const get = async ({ request }: ServerCall<Item, Item>) => ({
      text: "",
      count: await add(request.count!),
    });
    return await new GrpcServer().add(Items, { get }).start(place);
  }

  const services = { Ids: { add } };
  if (kind === "socket") return await RpcServer.start({ ...place, services });

  const rpc = new RpcServer({ services });
  const web = serve(
    { ...place, connect: rpc.fetch },
    (request, info) => request.method === "POST" ? rpc.post(request) : rpc.fetch(request, info),
  );
  return { port: web.addr.port, close: () => rpc.close().then(() => web.close()) };
}

const server = await start();
Deno.addSignalListener("SIGTERM", async () => {
  await server.close();
  console.log(JSON.stringify(ran));
  Deno.exit();
});
console.log(server.port ?? 0);
