import { assertEquals, assertStringIncludes } from "@std/assert";
import { Engine } from "../mod.ts";
import { Peer } from "./_test_peer.ts";

const PID_BYTES = 4;

Deno.test("only version 18 speaks protocol 3.2, whose cancel key has 32 bytes", async () => {
  const outcomes = [];
  for (const version of [17, 18] as const) {
    await using engine = await Engine.open(undefined, { version });
    for (const minor of [0, 1, 2, 3]) {
      using peer = await Peer.start(engine.socket(), minor);
      const offered = peer.login.get("v")?.charCodeAt(3) ?? "accepted";
      outcomes.push(`${version} 3.${minor} ${offered} ${peer.login.get("K")!.length - PID_BYTES}`);
    }
  }
  assertEquals(outcomes, [
    "17 3.0 accepted 4",
    "17 3.1 0 4",
    "17 3.2 0 4",
    "17 3.3 0 4",
    "18 3.0 accepted 4",
    "18 3.1 accepted 4",
    "18 3.2 accepted 32",
    "18 3.3 2 32",
  ]);
});

Deno.test("a cancel request needs the whole key", async () => {
  await using engine = await Engine.open(undefined, { version: 18 });
  using peer = await Peer.start(engine.socket(), 2);
  const key = peer.login.get("K")!;
  const changed = key.slice(0, -1) + String.fromCharCode(key.charCodeAt(key.length - 1) ^ 1);
  const startWaiting = async () => {
    peer.send(
      "Q",
      "do $$ begin raise notice 'waiting'; perform pg_advisory_xact_lock(1); end $$\0",
    );
    await peer.until("N");
  };

  await engine.query("select pg_advisory_lock(1)");
  await startWaiting();
  for (const wrong of [key.slice(0, PID_BYTES), key.slice(0, PID_BYTES + 4), changed, `${key}\0`]) {
    await Peer.cancel(engine.socket(), wrong);
  }
  await engine.query("select pg_advisory_unlock(1)");
  assertEquals((await peer.until("Z")).get("C"), "DO\0");

  await engine.query("select pg_advisory_lock(1)");
  await startWaiting();
  await Peer.cancel(engine.socket(), key);
  assertStringIncludes((await peer.until("Z")).get("E")!, "due to user request");
});
