import { assertEquals, assertRejects } from "@std/assert";
import { VirtualTime } from "../_test_stubs.ts";
import { SideBand } from "./_side_band.ts";

const open = () => new SideBand(new Request("http://node/"), new AbortController().signal);
const respond = (text: string, status = 200) => () =>
  Promise.resolve(new Response(text, { status }));

Deno.test("`SideBand` sends lines and signs of life ahead of the host's response, even a refusal", async () => {
  using time = new VirtualTime();
  const band = open();
  band.say("a\nb");
  await time.pass(5_000);
  await band.finish(respond("refused", 500));
  assertEquals(await (await band.response).text(), "0007\x02a\n0007\x02b\n0005\x01refused");
});

Deno.test("`SideBand` drops lines for a client that is slow or gone, and passes on a failure", async () => {
  const [slow, gone, early, late] = [open(), open(), open(), open()];
  for (let count = 0; count < 200; count++) slow.say("x".repeat(9_000));
  await slow.finish(respond(""));
  assertEquals((await (await slow.response).bytes()).length, 128 * 8_198);
  gone.say("a");
  await (await gone.response).body!.cancel();
  await gone.finish(respond("ok"));
  late.say("a");
  for (const band of [early, late]) await band.finish(() => Promise.reject(new Error("broken")));
  await assertRejects(() => early.response, Error, "broken");
  const response = await late.response;
  await assertRejects(() => response.text(), Error, "broken");
});
