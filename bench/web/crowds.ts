/**
 * The CPU time and memory of a replica with channels in Redis, for each crowd at a tenth of its size
 * and at the whole. Each runs in a process with a heap of 256 MB. The job grows tenfold.
 */
import { formatTable } from "../../_internal/cli/table.ts";
import { runWithHeap } from "../../_internal/testing/deno.ts";
import { CROWDS } from "../../cache/tests/_test_crowds.ts";
import { startRedis } from "../cache/_redis_server.ts";

const HEAP_MIB = 256;

async function measure(name: string, port: number, share: number): Promise<[number, number]> {
  const program = `
    import { runCrowd } from "${import.meta.resolve("../../cache/tests/_test_crowds.ts")}";
    const [cpu, { rss }] = [process.cpuUsage(), process.memoryUsage()];
    await runCrowd(${JSON.stringify(name)}, ${port}, ${share});
    const { user, system } = process.cpuUsage(cpu);
    const peakKib = /VmHWM:\\s*(\\d+)/.exec(Deno.readTextFileSync("/proc/self/status"))[1];
    console.log(JSON.stringify([(user + system) / 1e3, (peakKib * 1024 - rss) / 2 ** 20]));`;
  return JSON.parse(await runWithHeap(HEAP_MIB, program));
}

using server = await startRedis();
const rows = [["crowd", "CPU ms", "growth", "added MiB", "growth"]];
for (const name of Object.keys(CROWDS)) {
  const [tenth, whole] = [
    await measure(name, server.port, 0.1),
    await measure(name, server.port, 1),
  ];
  const cells = whole.flatMap((value, at) => [value.toFixed(0), (value / tenth[at]!).toFixed(1)]);
  rows.push([name, ...cells]);
}
console.log(formatTable(rows));
