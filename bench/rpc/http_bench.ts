/**
 * Calls over HTTP, alone and in batches, beside capnweb and tRPC. All servers are `Deno.serve()` in this
 * process and all clients use `fetch()`, so a row is the cost of both ends.
 */
import "../_optional_variables.ts";
import { acceptBatches, HttpRpcClient, RpcHandler } from "../../rpc/http/mod.ts";
import { addRow, orders, peer } from "../_rows.ts";

const capnweb = await peer("capnweb@0.12.0");
const { createTRPCClient, httpBatchLink, httpLink } = await peer("@trpc/client@11.25.2");
const { initTRPC } = await peer("@trpc/server@11.25.2");
const { fetchRequestHandler } = await peer("@trpc/server@11.25.2/adapters/fetch");

const ORDERS = orders(1_000);
const Shop = {
  list: (count: number) => ORDERS.slice(0, count),
  save: (list: unknown[]) => list.length,
};

class CapnwebShop extends capnweb.RpcTarget {
  list(count: number): unknown[] {
    return Shop.list(count);
  }

  save(list: unknown[]): number {
    return Shop.save(list);
  }
}

const t = initTRPC.create();
const procedure = t.procedure.input((value: unknown) => value);
const router = t.router({
  list: procedure.mutation(({ input }: { input: number }) => Shop.list(input)),
  save: procedure.mutation(({ input }: { input: unknown[] }) => Shop.save(input)),
});

function urlOf(handler: (request: Request) => Promise<Response>): string {
  const server = Deno.serve({ port: 0, hostname: "127.0.0.1", onListen() {} }, handler);
  server.unref();
  return `http://127.0.0.1:${server.addr.port}/rpc`;
}

const ours = new HttpRpcClient(urlOf(new RpcHandler({ services: { Shop } }).fetch));
const capnwebUrl = urlOf((request) => capnweb.newHttpBatchRpcResponse(request, new CapnwebShop()));
const trpcUrl = urlOf((req) => fetchRequestHandler({ endpoint: "/rpc", req, router }));
const trpc = createTRPCClient({ links: [httpLink({ url: trpcUrl })] });

const CALLS = [
  ["a small call", "list", 1],
  ["a result of 50 orders", "list", 50],
  ["a result of 1,000 orders", "list", 1_000],
  ["an argument of 200 orders", "save", orders(200)],
] as const;
for (const [title, method, input] of CALLS) {
  await addRow(`RPC over HTTP: ${title}`, {
    groundwork: async () => await ours.call(`Shop.${method}`, [input]),
    capnweb: async () => await capnweb.newHttpBatchRpcSession(capnwebUrl)[method](input),
    trpc: async () => await trpc[method].mutate(input),
  });
}

const batchUrl = urlOf(acceptBatches(new RpcHandler({ services: { Shop } })));
const batching = new HttpRpcClient(batchUrl, { batch: true });
const trpcBatching = createTRPCClient({ links: [httpBatchLink({ url: trpcUrl })] });
const twenty = (call: () => unknown) => Promise.all(Array.from({ length: 20 }, call));
const groundwork = () => twenty(() => batching.call("Shop.list", [1]));

await addRow("RPC over HTTP: 20 concurrent calls, which the peers send singly", {
  groundwork,
  capnweb: () => twenty(() => capnweb.newHttpBatchRpcSession(capnwebUrl).list(1)),
  trpc: () => twenty(() => trpc.list.mutate(1)),
});
await addRow("RPC over HTTP: 20 concurrent calls, which all send in a batch", {
  groundwork,
  capnweb(): Promise<unknown> {
    const session = capnweb.newHttpBatchRpcSession(capnwebUrl);
    return twenty(() => session.list(1));
  },
  trpc: () => twenty(() => trpcBatching.list.mutate(1)),
});

const { z } = await peer("zod@4.6.7");
const Line = z.object({ sku: z.string(), qty: z.int().min(1), price: z.number() });
const Orders = z.array(z.object({ id: z.int(), placed: z.iso.datetime(), lines: z.array(Line) }));

const checking = new RpcHandler();
checking.register("Shop", Shop, { schemas: { save: Orders } });
const oursChecked = new HttpRpcClient(urlOf(checking.fetch));
const checkedRouter = t.router({
  save: t.procedure.input(Orders).mutation(({ input }: { input: unknown[] }) => Shop.save(input)),
});
const checkedUrl = urlOf((req) =>
  fetchRequestHandler({ endpoint: "/rpc", req, router: checkedRouter })
);
const trpcChecked = createTRPCClient({ links: [httpLink({ url: checkedUrl })] });

for (const count of [1, 200]) {
  const list = orders(count);
  await addRow(`RPC over HTTP: an argument of ${count} orders, checked by Zod`, {
    groundwork: async () => await oursChecked.call("Shop.save", [list]),
    trpc: async () => await trpcChecked.save.mutate(list),
  });
}
