import { assertEquals, assertRejects } from "@std/assert";
import { Failure } from "./failure.ts";
import { Quota } from "./quota.ts";
import { type Parts, respondInParts } from "./respond_in_parts.ts";

const request = new Request("http://localhost/");

async function* twoParts(): Parts {
  yield "one ";
  yield new TextEncoder().encode("two");
}

Deno.test("`respondInParts()` holds its quota until the response ends, however it ends", async () => {
  const options = { headers: {}, quota: new Quota("maxLongResponses", 1) };
  const read = await respondInParts(request, options, twoParts);
  await assertRejects(() => respondInParts(request, options, twoParts), Failure, "maxLong");
  assertEquals(await read.text(), "one two");
  await (await respondInParts(request, options, twoParts)).body!.cancel();
  const refuse = () => Promise.reject(new Error("malformed"));
  await assertRejects(() => respondInParts(request, options, refuse), Error, "malformed");
  assertEquals(options.quota.used, 0);
});

Deno.test("`respondInParts()` breaks a response that is stopped, unless it may stop", async () => {
  const closing = new AbortController();
  const options = { headers: {}, closing: closing.signal };
  const broken = await respondInParts(request, options, twoParts);
  const stopped = await respondInParts(request, { ...options, mayStop: true }, twoParts);
  closing.abort();
  await assertRejects(() => broken.text());
  assertEquals(await stopped.text(), "");
});
