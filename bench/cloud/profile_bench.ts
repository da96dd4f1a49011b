/** The cost of recording, and reading a large `.cpuprofile` beside `JSON.parse`, both in CPU time. */
import { assertEquals } from "@std/assert";
import process from "node:process";
import { temporaryFolder } from "../../_internal/testing/folders.ts";
import { median } from "../../cloud/profile/_statistics.ts";
import { readProfile, record } from "../../cloud/profile/mod.ts";

const ROUNDS = 5;
const NODE_COUNTS = [20_000, 400_000];

/** It times itself after its start, with all its threads: the sampler's is one of them. */
const PROGRAM = `import process from "node:process";
const rows = (count: number) => Array.from({ length: count }, (_, id) => ({ id, name: "row " + id * 7919 % 997 }));
const handle = async () => JSON.parse(JSON.stringify(await rows(200).sort((a, b) => a.name < b.name ? -1 : 1)));
for (let i = 0; i < 1_000; i++) await handle();
const start = process.cpuUsage();
for (let i = 0; i < 6_000; i++) await handle();
const { user, system } = process.cpuUsage(start);
Deno.writeTextFileSync(Deno.args[0]!, String((user + system) / 1_000));`;

function cpuMs(work: () => void): number {
  const start = process.cpuUsage();
  work();
  const { user, system } = process.cpuUsage(start);
  return (user + system) / 1_000;
}

async function report(group: string, peer: string, ...sides: (() => number | Promise<number>)[]) {
  const times: number[][] = [[], []];
  for (let turn = 0; turn < 2 * ROUNDS; turn++) {
    const side = (turn + 1 >> 1) % 2;
    times[side]!.push(await sides[side]!());
  }
  const [ours, peerValue] = times.map(median) as [number, number];
  console.log(
    JSON.stringify({ group, unit: "ms", ours, peer, peerValue, ratio: peerValue / ours }),
  );
}

/** A tree of 20,000 functions in 500 files, with five samples for each node. */
function profileOf(nodeCount: number): string {
  const nodes = Array.from({ length: nodeCount }, (_, index) => {
    const name = index * 7_919 % 20_000;
    const url = `file:///app/source/module_${name % 500}.ts`;
    return {
      id: index + 1,
      callFrame: {
        functionName: `function${name}`,
        scriptId: "7",
        url,
        lineNumber: name % 900,
        columnNumber: 4,
      },
      hitCount: 5,
      children: [2 * index + 2, 2 * index + 3].filter((id) => id <= nodeCount),
      ...index % 2 === 0 && { positionTicks: [{ line: name % 900 + 2, ticks: 5 }] },
    };
  });
  const samples = Array.from(
    { length: 5 * nodeCount },
    (_, index) => index * 104_729 % nodeCount + 1,
  );
  const timeDeltas = samples.map((id) => 950 + id % 100);
  return JSON.stringify({ nodes, startTime: 0, endTime: 5_000 * nodeCount, samples, timeDeltas });
}

for (const nodeCount of NODE_COUNTS) {
  const text = profileOf(nodeCount);
  await report(
    `reading ${Math.round(text.length / 1e6)} MB of .cpuprofile`,
    "JSON.parse",
    () => cpuMs(() => assertEquals(readProfile(text).stacks.length >= nodeCount, true)),
    () => cpuMs(() => assertEquals(JSON.parse(text).nodes.length, nodeCount)),
  );
}
{
  using folder = temporaryFolder();
  const [program, result] = [`${folder.path}/program.ts`, `${folder.path}/result`];
  Deno.writeTextFileSync(program, PROGRAM);
  const args = ["run", "-A", "--no-config", program, result];
  const read = () => Number(Deno.readTextFileSync(result));
  await report(
    "a program that is being recorded",
    "the same program alone",
    () => record(["deno", ...args]).then(({ exit }) => (assertEquals(exit, 0), read())),
    () => new Deno.Command(Deno.execPath(), { args }).output().then(read),
  );
}
