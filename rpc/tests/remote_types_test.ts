import { assertEquals } from "@std/assert";
import { type Remote, RpcClient, RpcServer, RpcTarget, subscribe } from "../mod.ts";

class Seat extends RpcTarget {
  row(): number {
    return 7;
  }
}

const Shop = {
  book: (): { ok: true; id: string } | { ok: false; reason: string } => ({ ok: true, id: "a" }),
  isOpen: (): boolean => true,
  find: (): Seat | null => new Seat(),
  *sales(lastId = 0): Generator<{ id: number; seat: string }> {
    yield { id: lastId + 1, seat: "7A" };
  },
};

function retry<Result>(call: () => Promise<Result>): Promise<Result> {
  return call().catch(call);
}

async function idOf<Row extends { id: string }>(store: Remote<{ get(): Row }>): Promise<string> {
  return (await store.get()).id;
}

Deno.test("a generic function infers the result of a method that returns a union", async () => {
  await using server = new RpcServer({ services: { Shop, Rows: { get: () => ({ id: "b" }) } } });
  await using client = await RpcClient.connect(server);
  const shop = client.service<typeof Shop>("Shop");

  const booked = await retry(() => shop.book());
  assertEquals(booked.ok ? booked.id : booked.reason, "a");
  assertEquals<boolean>(await retry(() => shop.isOpen()), true);
  using seat = await retry(() => shop.find());
  assertEquals(await seat?.row(), 7);
  assertEquals(await idOf<{ id: string }>(client.service("Rows")), "b");

  const sales = await Array.fromAsync(subscribe(shop.sales));
  assertEquals(sales.map(({ seat }) => seat), ["7A"]);
});
