/** kawanet/msgpack-test-suite, in `$GROUNDWORK_SUITES/msgpack`. */
import { assert, assertEquals } from "@std/assert";
import { decodeHex, encodeHex } from "@std/encoding";
import { conformanceTest } from "../_internal/testing/suites.ts";
import { decodeMessagePack, encodeMessagePack } from "./message_pack.ts";
import { MessagePackExtension } from "./mod.ts";

interface MessagePackCase {
  msgpack: string[];
  nil?: null;
  bool?: boolean;
  binary?: string;
  number?: number;
  bignum?: string;
  string?: string;
  array?: unknown[];
  map?: Record<string, unknown>;
  timestamp?: [number, number];
  ext?: [number, string];
}

conformanceTest("MessagePack: all forms of every value are read, and one is written", {
  suite: "msgpack",
}, (folder) => {
  const groups: Record<string, MessagePackCase[]> = JSON.parse(
    Deno.readTextFileSync(`${folder}/msgpack-test-suite.json`),
  );
  for (const test of Object.values(groups).flat()) {
    const expected = messagePackValue(test);
    for (const hex of test.msgpack) {
      const value = decodeMessagePack(decodeHex(hex.replaceAll("-", "")));
      assertEquals(typeof value === "number" ? value + 0 : value, expected, hex);
    }
    const written = encodeHex(encodeMessagePack(expected));
    const forms = test.msgpack.map((hex) => hex.replaceAll("-", ""));
    assert(forms.includes(written), `${Deno.inspect(expected)}: ${written} is not in ${forms}`);
  }
});

function messagePackValue(test: MessagePackCase): unknown {
  if (test.binary !== undefined) return decodeHex(test.binary.replaceAll("-", ""));
  // A number and a bignum of one value stand side by side.
  if (test.number !== undefined) return test.number;
  if (test.bignum !== undefined) return BigInt(test.bignum);
  if (test.ext !== undefined) {
    return new MessagePackExtension(test.ext[0], decodeHex(test.ext[1].replaceAll("-", "")));
  }
  if (test.timestamp !== undefined) {
    const [seconds, nanos] = test.timestamp;
    if (nanos % 1_000_000 === 0) return new Date(seconds * 1_000 + nanos / 1_000_000);
    // Nanoseconds don't fit a Date: the shortest form is kept as it came.
    const shortest = decodeHex(test.msgpack[0]!.replaceAll("-", ""));
    return new MessagePackExtension(-1, shortest.subarray(shortest[0] === 0xc7 ? 3 : 2));
  }
  return test.nil ?? test.bool ?? test.string ?? test.array ?? test.map ?? null;
}
