import { assertEquals, assertThrows } from "@std/assert";
import { withSenderHost } from "./wildcard_host.ts";

const from = (hostname: string): Deno.Addr => ({ transport: "tcp", hostname, port: 1 });

Deno.test("withSenderHost() replaces only a host that means every address", () => {
  const cases = [
    ["tcp://0.0.0.0:4000", "10.0.0.5", "tcp://10.0.0.5:4000"],
    ["0.0.0.0:4000", "::ffff:10.0.0.5", "10.0.0.5:4000"],
    ["ws://ada:pw@0.0.0.0/_rpc_", "10.0.0.5", "ws://ada:pw@10.0.0.5/_rpc_"],
    ["tls://[::]:4000", "fd00::5", "tls://[fd00::5]:4000"],
    ["tcp://[::]:4000", "10.0.0.5", "tcp://10.0.0.5:4000"],
    ["tcp://0.0.0.0:4000", "::1", "tcp://127.0.0.1:4000"],
    ["tcp://10.0.0.0:4000", "10.0.0.5", "tcp://10.0.0.0:4000"],
    ["tcp://0.0.0.0.example:4000", "10.0.0.5", "tcp://0.0.0.0.example:4000"],
    ["unix:/run/0.0.0.0", "10.0.0.5", "unix:/run/0.0.0.0"],
  ] as const;
  for (const [url, sender, expected] of cases) {
    assertEquals(withSenderHost(url, from(sender)), expected);
  }
  assertThrows(() => withSenderHost("tcp://0.0.0.0:4000", from("fd00::5")), TypeError);
});
