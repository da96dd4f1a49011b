import { assert, assertEquals, assertThrows } from "@std/assert";
import {
  type Body,
  decodePacket,
  encodePacket,
  type Header,
  NODE_FLAG,
  PacketError,
} from "./packet.ts";
import { BITMAP_BYTES } from "./slots.ts";

const ADDRESS = { ip: "10.0.0.1", port: 6379, otherPort: 6380, busPort: 16_379 };
const ID = "a".repeat(40);
const SLOTS = Uint8Array.from({ length: BITMAP_BYTES }, (_, at) => at);
const HEADER: Header = {
  ...ADDRESS,
  sender: ID,
  flags: NODE_FLAG.replica,
  primaryId: "b".repeat(40),
  currentEpoch: 2 ** 40,
  configEpoch: 7,
  offset: 2 ** 33,
  slots: SLOTS,
  isDown: true,
  isPaused: false,
  isForced: true,
};
const BODIES: Body[] = [
  {
    type: "ping",
    gossip: [{
      ...ADDRESS,
      id: ID,
      flags: NODE_FLAG.suspected,
      pingSentMs: 1000,
      pongReceivedMs: 2000,
    }],
    hostname: "eight.io",
    nodeName: "first",
    shardId: ID,
    forgotten: [{ id: ID, ttlSeconds: 60 }],
  },
  { type: "fail", id: ID },
  { type: "update", id: ID, configEpoch: 3, slots: SLOTS },
  { type: "publish", channel: "\0\xff", message: "" },
  { type: "auth-req" },
];

Deno.test("`decodePacket()` returns what was encoded", () => {
  for (const body of BODIES) {
    assertEquals(decodePacket(encodePacket({ header: HEADER, body })), { header: HEADER, body });
  }
});

Deno.test("`decodePacket()` throws only `PacketError` for damaged bytes", () => {
  for (const body of BODIES) {
    const whole = encodePacket({ header: HEADER, body });
    assertThrows(() => decodePacket(whole.subarray(0, -1)), PacketError);
    for (let at = 0; at < Math.min(whole.length, 2600); at = at === 80 ? 2128 : at + 1) {
      const damaged = new Uint8Array(whole);
      damaged[at]! ^= 0xff;
      try {
        decodePacket(damaged);
      } catch (error) {
        assert(error instanceof PacketError, `byte ${at} of ${body.type}: ${error}`);
      }
    }
  }
});

Deno.test("`decodePacket()` refuses a name that would add a line to nodes.conf", () => {
  const bytes = encodePacket({ header: { ...HEADER, ip: "a\nb" }, body: { type: "mfstart" } });
  assertThrows(() => decodePacket(bytes), PacketError, "invalid address");
});
