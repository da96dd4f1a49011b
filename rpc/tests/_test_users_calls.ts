// @ts-nocheck: tests need no type annotations
/** The RPC and gRPC servers and clients of the test of several users. */
import { Items } from "../grpc/_test_service.ts";

async function collect(source) {
  const items = [];
  for await (const item of await source) items.push(item);
  return items;
}

async function* names(visit, place) {
  try {
    yield { text: visit.see(place) };
    await visit.work();
    yield { text: visit.see(place) };
  } finally {
    visit.see(`the end of ${place}`);
  }
}

async function unary(visit, place, signal) {
  signal.addEventListener("abort", () => visit.see(`the abort of ${place}`));
  await visit.work();
  return { text: visit.see(place) };
}

function rpcService(rpc, findVisit) {
  const visitNow = () => findVisit(rpc.callContext().metadata.visit);

  class Handle extends rpc.RpcTarget {
    #visit = visitNow();

    [Symbol.dispose]() {
      this.#visit.see("an RPC object");
    }
  }

  return {
    now: () => visitNow().see("a synchronous method"),
    later: () => unary(visitNow(), "an RPC method", rpc.callContext().signal),
    feed: () => names(visitNow(), "an RPC stream"),
    open: () => new Handle(),
    take: collect,
  };
}

const RPC_CALLS = {
  "a synchronous method": (remote) => remote.now(),
  "an RPC method": (remote) => remote.later(),
  "an RPC stream": (remote) => collect(remote.feed()),
  "an RPC object": async (remote) => typeof await remote.open(),
  "an RPC upload": (remote, visit, asUser) =>
    asUser(visit.user, () => remote.take(names(visit, "an RPC upload"))),
};

const RPC_CLIENTS = {
  "RPC in process": (rpc, server) => rpc.RpcClient.connect(server),
  "RPC over TCP": (rpc, server) => rpc.RpcClient.connect(server.url),
  "RPC over an upgrade": (rpc, _server, url) => rpc.RpcClient.connect(url),
  "RPC over a WebSocket": (rpc, _server, url) => rpc.RpcClient.connect(url.replace("http", "ws")),
  "RPC by requests": (rpc, _server, url) => new rpc.HttpRpcClient(url),
};

export function rpcFamily({ rpc, web }) {
  return {
    protocols: Object.keys(RPC_CLIENTS),
    layers: ["logCalls", "a queue of calls"],
    callbacks: ["the abort of an RPC method", "the end of an RPC stream", "the log of a call"],
    waysOf: (protocol) =>
      Object.keys(RPC_CALLS).slice(0, protocol === "RPC by requests" ? 2 : undefined),

    async start({ protocol, layers }, findVisit, asUser) {
      const logIn = (call, next) => findVisit(call.metadata.visit).logIn(next);
      const log = (call, next) =>
        rpc.logCalls(() => findVisit(call.metadata.visit).see("the log of a call"))(call, next);
      const server = await rpc.RpcServer.start({
        services: { S: rpcService(rpc, findVisit) },
        interceptors: layers.includes("logCalls") ? [logIn, log] : [logIn],
        limits: layers.includes("a queue of calls") ? { callsPerConnection: 2 } : {},
      });
      const site = web.serve(
        { port: 0 },
        (request, info) => (request.method === "POST" ? server.post : server.fetch)(request, info),
      );
      const client = await asUser("the opener", () => RPC_CLIENTS[protocol](rpc, server, site.url));

      return {
        async send(visit) {
          const options = { metadata: { visit: String(visit.id) }, signal: visit.signal };
          return await RPC_CALLS[visit.way](client.service("S", options), visit, asUser);
        },
        async close() {
          await client.close?.();
          await server.close();
          await site[Symbol.asyncDispose]();
        },
      };
    },
  };
}

function grpcHandlers(visitOf) {
  return {
    get: (call) => unary(visitOf(call), "a gRPC method", call.signal),
    list: (call) => names(visitOf(call), "a gRPC stream"),
    collect: async (call) => ({
      items: await collect(call),
      text: visitOf(call).see("a gRPC reader"),
    }),
    talk(call) {
      const visit = visitOf(call);
      call.on("data", () => void call.write({ text: visit.see("gRPC events") }));
      call.on("end", () => visit.work().then(() => call.end()));
      for (const name of ["cancelled", "close"]) call.on(name, () => visit.see(`gRPC's ${name}`));
    },
  };
}

const GRPC_CALLS = {
  "a gRPC method": (client, options) => client.get({}, options),
  "a gRPC stream": (client, options) => collect(client.list({}, options)),
  "a gRPC upload": (client, options, visit) =>
    client.collect(names(visit, "a gRPC upload"), options),
  "gRPC events": (client, options) => collect(client.talk([{}, {}], options)),
};
const WEB_PATHS = { "a gRPC method": Items.Get.path, "a gRPC stream": Items.List.path };
const EMPTY_MESSAGE = new TextEncoder().encode("\0\0\0\0\x02{}");

async function callByWeb(client, url, { id, way, signal }) {
  const headers = { "content-type": "application/grpc-web", visit: String(id) };
  const init = { method: "POST", headers, body: EMPTY_MESSAGE, signal };
  const response = await client.request(url + WEB_PATHS[way], init);
  return [response.headers.get("grpc-message"), await response.text()];
}

export function grpcFamily({ grpc, web }) {
  return {
    protocols: ["gRPC", "gRPC-Web"],
    layers: [],
    callbacks: ["the end of a gRPC stream", "gRPC's close", "onStatus"],
    waysOf: (protocol) => Object.keys(protocol === "gRPC" ? GRPC_CALLS : WEB_PATHS),

    async start({ protocol }, findVisit, asUser) {
      const visitOf = (call) => findVisit(call.metadata.get("visit")[0]);
      const interceptors = [(call, next) => visitOf(call).logIn(next)];
      const server = new grpc.GrpcServer({ interceptors }).add(Items, grpcHandlers(visitOf));
      await server.start({ port: 0, log() {} });
      const client = protocol === "gRPC"
        ? grpc.grpcClient(Items, `127.0.0.1:${server.port}`)
        : new web.HttpClient();

      return {
        async send(visit) {
          if (protocol !== "gRPC") return await callByWeb(client, server.url, visit);

          const onStatus = () => visit.see("onStatus");
          const options = { metadata: { visit: String(visit.id) }, signal: visit.signal, onStatus };
          return await asUser(visit.user, () => GRPC_CALLS[visit.way](client, options, visit));
        },
        async close() {
          await client[Symbol.asyncDispose]();
          await server.close();
        },
      };
    },
  };
}
