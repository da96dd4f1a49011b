import { BrowserRpcClient } from "@groundwork/std/rpc/browser";
import {
  CallVariable,
  cborCodec,
  HttpRpcClient,
  jsonCodec,
  messagePackCodec,
  RpcHandler,
} from "@groundwork/std/rpc/http";

const TEXT = "Grüße 😀 ".repeat(20);
const user = new CallVariable();
const Shop = {
  who: () => user.get(),
  read: async (file) => [file.name, await file.text()],
  fail() {
    throw Object.assign(new RangeError("no tea"), { code: "stock", expose: true });
  },
};

function shop(handlerOptions = {}, options = {}) {
  const { fetch } = new RpcHandler({ services: { Shop }, ...handlerOptions });
  return new HttpRpcClient("http://localhost/", { fetch, ...options }).service("Shop");
}

async function readStream(peer, transport) {
  const client = await BrowserRpcClient.connect(`${peer}rpc`, { transport });
  const items = [];
  for await (const item of await client.service("Peer").count()) items.push(item);
  await client.close();
  return items;
}

export const RPC_CASES = [
  ...[messagePackCodec, cborCodec, jsonCodec].map((codec) => ({
    name: `a call crosses the network in ${codec.name}`,
    run: (peer) =>
      new HttpRpcClient(`${peer}rpc`, { codecs: [codec] }).service("Peer").echo({
        TEXT,
        half: 0.5,
      }),
    is: { TEXT, half: 0.5 },
  })),
  {
    name: "bytes, dates and bigints keep their classes",
    async run(peer) {
      const { echo } = new HttpRpcClient(`${peer}rpc`).service("Peer");
      const [bytes, date, big] = await echo([Uint8Array.of(255), new Date(7), 2n ** 60n]);
      return [bytes instanceof Uint8Array, date.getTime(), big === 2n ** 60n];
    },
    is: [true, 7, true],
  },
  {
    name: "a file as an argument",
    run: () => shop().read(new File(["é"], "a.txt")),
    is: ["a.txt", "é"],
  },
  {
    name: "a method's error",
    run: () => shop().fail().catch(({ message, code }) => [message, code]),
    is: ["no tea", "stock"],
  },
  {
    name: "a password, an interceptor and a variable",
    run() {
      const logIn = (context, next) => {
        user.set(context, "ada");
        return next();
      };
      const call = (authorization) =>
        shop({ password: "tea", interceptors: [logIn] }, { metadata: { authorization } }).who();
      return Promise.all([call("Bearer tea"), call("Bearer teb").catch(({ code }) => code)]);
    },
    is: ["ada", "unauthenticated"],
  },
  { name: "a stream over requests", run: (peer) => readStream(peer, "fetch"), is: [1, 2, 3] },
  {
    name: "a stream over a WebSocket",
    needs: "WebSocket",
    run: (peer) => readStream(peer, "websocket"),
    is: [1, 2, 3],
  },
];
