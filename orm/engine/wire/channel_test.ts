import { assertEquals } from "@std/assert";
import { Duplex } from "node:stream";
import { turn } from "../../../_internal/event_loop.ts";
import { Channel } from "./channel.ts";

/** A channel that adds its name to `writes` for each write. */
function channelOf(name: string, writes: string[]): Channel {
  const stream = new Duplex({
    allowHalfOpen: false,
    read() {},
    write(_bytes, _encoding, done) {
      writes.push(name);
      done();
    },
  });
  return new Channel(stream);
}

function respond(channel: Channel): void {
  channel.send("Z");
  channel.hasMessage(Infinity, true, true);
}

Deno.test("clients that take turns get their responses together, and a lone client at once", async () => {
  const writes: string[] = [];
  const first = channelOf("first", writes);
  const second = channelOf("second", writes);

  respond(first);
  respond(second);
  assertEquals(writes, []);
  await turn();
  assertEquals(writes, ["first", "second"]);

  respond(second);
  assertEquals(writes, ["first", "second", "second"]);
});

Deno.test("a client that has ended its input still gets a waiting response", async () => {
  const writes: string[] = [];
  const channel = channelOf("leaving", writes);

  respond(channel);
  channel.stream.push(null);
  await turn();

  assertEquals(writes, ["leaving"]);
});
