import { assertEquals } from "@std/assert";
import { decodeHex } from "@std/encoding";
import { streamPair, writeAll } from "../../../_internal/net/byte_stream.ts";
import { PROXY_BINARY, PROXY_TEXT, readProxyHeader } from "./_proxy_header.ts";
import { bytes } from "./_test_broker.ts";
import { PieceReader } from "./protocol/frames.ts";

Deno.test("`readProxyHeader()` gives the destination in each form of HAProxy's specification", async () => {
  const binary = (hex: string) => decodeHex(`000d0a515549540a21${hex.replaceAll(" ", "")}`);
  const v6 = `${"00".repeat(16)} 20010db8${"00".repeat(11)}09`;
  const cases: [number, Uint8Array, unknown][] = [
    [PROXY_TEXT, bytes("Y TCP6 ::1 ::2 5 6\r\n"), { hostname: "::2", port: 6 }],
    [PROXY_TEXT, bytes("Y UNKNOWN\r\n"), undefined],
    [PROXY_TEXT, bytes("Y TCP4"), "the PROXY header is cut off"],
    [PROXY_TEXT, bytes("Y".repeat(200)), "the PROXY line is too long"],
    [PROXY_BINARY, binary("11 000c c0000201 c0000202 0005 0006"), {
      hostname: "192.0.2.2",
      port: 6,
    }],
    [PROXY_BINARY, binary("11 0004 c0000201"), undefined],
    [PROXY_BINARY, binary(`21 0024 ${v6} 0005 0006`), {
      hostname: "2001:db8:0:0:0:0:0:9",
      port: 6,
    }],
    [PROXY_BINARY, binary(`21 0020 ${v6}`), undefined],
    [PROXY_BINARY, binary(`22 0024 ${v6} 0005 0006`), undefined],
  ];
  for (const [start, rest, expected] of cases) {
    const [near, far] = streamPair();
    await writeAll(near, rest);
    await near.closeWrite();
    assertEquals(
      await readProxyHeader(new PieceReader(far), start).catch((error) => error.message),
      expected,
    );
  }
});
