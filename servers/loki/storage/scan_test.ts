import { assertEquals } from "@std/assert";
import { storeOf } from "../_internals.ts";
import { NOW, numbered, openStore } from "../_test_helpers.ts";
import { FIRST, LAST, positionAt } from "./entry.ts";
import { Needle } from "./needle.ts";
import { partsOf, type Scan, scanEntries } from "./scan.ts";
import { ScanMemory } from "./_scan_memory.ts";

const ALL: Scan = { low: FIRST, high: LAST, includes: () => true, warn() {} };
const MIB = 2 ** 20;

Deno.test("partsOf() leaves out the chunks and heads outside a scan's times and arrivals", async () => {
  await using logs = await openStore();
  const write = (source: string, ...times: number[]) =>
    logs.write({ source }, times.map((time) => ({ line: "", time: NOW + time })));
  await write("a", 1, 2).then(() => write("b", 3, 4)).then(() => logs.flush());
  await write("c", 5, 6);
  const sources = (scan: Partial<Scan>) =>
    partsOf(storeOf(logs).contents, { ...ALL, ...scan }).map(({ of }) => of.stream.source).join("");
  const times = [0, 1, 2, 3, 4, 5, 6, 7], at = (time: number) => positionAt(NOW + time);
  assertEquals(times.map((it) => sources({ low: at(it) })).join(), "abc,abc,abc,bc,bc,c,c,");
  assertEquals(times.map((it) => sources({ high: at(it) })).join(), ",a,a,ab,ab,abc,abc,abc");
  assertEquals(times.map((it) => sources({ afterSequence: it })).join(), "abc,abc,bc,bc,c,c,,");
  assertEquals([0, 1, 2, 3].map((it) => sources({ untilSequence: it })).join(), "c,ac,ac,abc");
});

Deno.test("scanEntries() gives every line once in any window, also when its windows are taken away", async () => {
  await using logs = await openStore();
  const { contents } = storeOf(logs), { scanMemory } = contents, all = numbered(90);
  for (const source of [0, 1, 2]) {
    const lines = all.map((line, i) => ({ line, time: NOW + (i >> 1) })).filter((_, i) =>
      (i >> 1) % 3 === source
    );
    await logs.write({ source: `${source}` }, lines);
    if (source === 1) await logs.flush();
  }
  const read = async (budgetBytes: number, scan: Partial<Scan>, unloads = false) => {
    const before = contents.counts.chunksRead, lines: string[] = [];
    let holder: { unload(): void } | undefined;
    scanMemory.budgetBytes = () => budgetBytes;
    scanMemory.reserve = (given) => void (holder = given);
    for await (const entries of scanEntries(contents, { ...ALL, ...scan })) {
      lines.push(...entries.map(({ line }) => line));
      if (unloads && entries.length > 0) holder!.unload();
    }
    return { lines, reads: contents.counts.chunksRead - before };
  };
  const period = { low: positionAt(NOW + 7), high: positionAt(NOW + 40) },
    needles = [new Needle(["1"])];
  for (
    const [budgetBytes, unloads] of [[1, false], [2000, false], [2000, true], [MIB, true]] as const
  ) {
    for (const isBackward of [false, true]) {
      const check = async (scan: Partial<Scan>, expected: string[]) => {
        const { lines } = await read(budgetBytes, { ...scan, isBackward }, unloads);
        assertEquals(isBackward ? lines.reverse() : lines, expected, `${budgetBytes} bytes`);
      };
      await check(period, all.slice(14, 80));
      await check({ needles }, all.filter((line) => line.includes("1")));
    }
  }
  // Two chunks of 30 lines: whole, a line at a time, and in four windows each.
  assertEquals([(await read(MIB, {})).reads, (await read(1, {})).reads], [2, 60]);
  assertEquals((await read(4200, {})).reads, 8);
  assertEquals((await read(MIB, { skipsText: true })).lines.filter(Boolean).length, 30);
});

Deno.test("A scan reserves memory for each chunk, and for each group while it holds lines", async () => {
  await using logs = await openStore();
  const { contents } = storeOf(logs), reserved: number[] = [];
  await logs.write({ source: "a" }, Array(3).fill("x".repeat(140_000))).then(() => logs.flush());
  contents.scanMemory.reserve = (_, sizeBytes) => void reserved.push(sizeBytes);
  contents.scanMemory.budgetBytes = () => 8 * MIB;
  const groups = await Array.fromAsync(scanEntries(contents, ALL));
  assertEquals([groups.map(({ length }) => length), reserved], [[2, 1], [
    3 * 96 + 420_002,
    MIB / 4,
  ]]);
});

Deno.test("ScanMemory grows a scan's budget, and unloads the scans that have waited longest", () => {
  const memory = new ScanMemory(),
    unloaded: string[] = [],
    shareBytes = memory.budgetBytes(Infinity);
  assertEquals([memory.budgetBytes(0), memory.budgetBytes(MIB)], [2 * MIB, 6 * MIB]);
  const [a, b, c] = [..."abc"].map((name) => ({
    sizeBytes: shareBytes / 2,
    unload: () => unloaded.push(name),
  }));
  for (const holder of [a!, b!, a!]) memory.reserve(holder, 0, 0);
  assertEquals([unloaded.length, memory.budgetBytes(Infinity)], [0, shareBytes / 2]);
  memory.reserve(c!, 0, 0);
  assertEquals([unloaded, memory.budgetBytes(Infinity)], [["b"], shareBytes / 2]);
  memory.leave(a!);
  assertEquals(memory.budgetBytes(Infinity), shareBytes);
});
