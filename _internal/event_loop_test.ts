import { assert } from "@std/assert";
import { ifAllowed } from "./testing/permissions.ts";
import { turn, turnIfDue } from "./event_loop.ts";

ifAllowed.test("`turn()` lets timers run and sockets in", async () => {
  using listener = Deno.listen({ hostname: "127.0.0.1", port: 0 });
  using client = await Deno.connect({ hostname: "127.0.0.1", port: listener.addr.port });
  using server = await listener.accept();
  for (let round = 0; round < 5; round++) {
    let arrived = false;
    const reading = server.read(new Uint8Array(1)).then(() => arrived = true);
    await turn();
    assert(!arrived);
    await client.write(Uint8Array.of(round));
    for (let turns = 0; !arrived && turns < 5; turns++) await turn();
    assert(arrived, "five turns let nothing in");
    await reading;
  }
});

Deno.test("`turnIfDue()` gives a promise every few milliseconds of work", async () => {
  await turn();
  const started = performance.now();
  let turns = 0;
  let calls = 0;
  while (turns < 3) {
    const due = turnIfDue();
    if (due) {
      await due;
      turns++;
    }
    calls++;
  }
  assert(performance.now() - started > 3 * 7);
  assert(calls > 3 * 64);
});
