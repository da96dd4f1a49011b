import { RpcClient } from "./client.ts";
import { RpcServer } from "./server.ts";
import { fromMessagePort } from "./transports.ts";

const CALLS = 100;
const Arith = { multiply: (a: number, b: number) => a * b };

/** Times some calls over a `MessageChannel`, without the set-up of its two ends. */
async function timeCalls(
  timer: Deno.BenchContext,
  run: (call: () => Promise<unknown>) => Promise<unknown>,
): Promise<void> {
  const { port1, port2 } = new MessageChannel();
  await using server = new RpcServer({ services: { Arith } });
  void server.serve(fromMessagePort(port2));
  await using client = await RpcClient.over(() => fromMessagePort(port1));

  timer.start();
  await run(() => client.call("Arith.multiply", [7, 8]));
  timer.end();
}

Deno.bench(`\`RpcClient\` makes ${CALLS} calls in turn`, async (timer) => {
  await timeCalls(timer, async (call) => {
    for (let index = 0; index < CALLS; index++) await call();
  });
});

Deno.bench(`\`RpcClient\` makes ${CALLS} calls at once`, async (timer) => {
  await timeCalls(timer, (call) => Promise.all(Array.from({ length: CALLS }, call)));
});
