import { assertEquals } from "@std/assert";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import type { LogEntry } from "../../_internal/log.ts";
import { startGroup } from "./serve_command.ts";

ifAllowed.test("`cache serve`: two peers give one answer, load it once, and require the password", async () => {
  const entries: LogEntry[] = [];
  const options = { password: "s", port: 0, log: (entry: LogEntry) => void entries.push(entry) };
  const one = await startGroup({ ...options, peers: [] });
  await using _one = one.server;
  const two = await startGroup({ ...options, peers: [one.self] });
  await using _two = two.server;
  const ask = async (path: string, password = "s") =>
    await (await fetch(two.self + path, { headers: { authorization: `Bearer ${password}` } }))
      .text();
  const first = await ask("/api?key=Tom");
  assertEquals(await ask("/api?key=Tom"), first);
  assertEquals(await ask("/api?key=Tom", "wrong"), "The password is missing or wrong\n");
  assertEquals(entries.filter(({ key }) => key === "Tom").length, 1);
  const stats = JSON.parse(await ask("/stats"));
  assertEquals([stats.gets, stats.peers.length], [2, 1]);
});
