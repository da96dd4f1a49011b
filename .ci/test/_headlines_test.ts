// @ts-nocheck: tests need no type annotations
import { assertEquals } from "@std/assert";
import { describeHeadline, MODULES, SERVERS } from "./_headlines.ts";
import { ROOT } from "../_project.ts";

const HEADLINES = [...MODULES, ...SERVERS];

Deno.test("describeHeadline() takes the peer's row, and says when there is none", () => {
  const etcd = HEADLINES.find(({ system }) => system.startsWith("[raft]"));
  const row = { group: etcd.group, unit: "ns", ours: 2e8, peer: "etcd", ratio: 1.234 };
  const other = { ...row, peer: "other", ratio: 9 };
  assertEquals(describeHeadline(etcd, [other, row]).slice(2), ["5,000 a second", "etcd 1.23"]);
  assertEquals(describeHeadline(etcd, [other]).slice(2), ["5,000 a second", "etcd not measured"]);
  assertEquals(describeHeadline(etcd, []).slice(2), ["not measured", ""]);
});

Deno.test("The manual's table has the headlines, and their benchmarks exist", () => {
  const text = Deno.readTextFileSync(`${ROOT}/docs/reference/benchmarks.md`);
  const systems = text.split("\n## ")[0].match(/(?<=^\| )\[.*?\)/gm);
  assertEquals(systems, HEADLINES.map(({ system }) => system));
  for (const { command } of HEADLINES) Deno.statSync(`${ROOT}/${command.split(" ")[0]}`);
});
