import { assertEquals } from "@std/assert";
import { listeningPorts, placeVariables } from "./driver.ts";

const table = (...rows: string[]) =>
  [
    "  sl  local_address rem_address   st",
    ...rows.map((row, index) => `   ${index}: ${row} 00000000:00000000`),
  ].join("\n");
const ANY6 = "0".repeat(32);

Deno.test("`listeningPorts()` leaves out loopback addresses, connections and the ports of clients", () => {
  const tcp = table(
    "00000000:0FA0 00000000:0000 0A",
    "0100007F:0050 00000000:0000 0A",
    "020012AC:9000 00000000:0000 0A",
    "020012AC:0051 010012AC:9C40 01",
    `${ANY6}:1538 ${ANY6}:0000 0A`,
    `${"0".repeat(24)}01000000:0052 ${ANY6}:0000 0A`,
    `${"0".repeat(16)}FFFF00000100007F:0053 ${ANY6}:0000 0A`,
  );
  assertEquals(listeningPorts(tcp, "tcp"), [4_000, 36_864, 5_432]);
  const udp = table("00000000:7FFF 00000000:0000 07", "00000000:8000 00000000:0000 07");
  assertEquals(listeningPorts(udp, "udp"), ["32767/udp"]);
});

Deno.test("`placeVariables()` names a volume as its project does", () => {
  const volume = { name: "staging_my-data.2", alias: "my-data", target: "/a" };
  assertEquals(placeVariables([], [[volume, "/a"]]), { VOLUME_MY_DATA: "/a" });
});
