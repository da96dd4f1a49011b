/** How many records of 100 bytes kcat produces and fetches for a second of the broker's processor time. */
import process from "node:process";
import { listen } from "../../../_internal/net/listen.ts";
import { temporaryFolder } from "../../../_internal/testing/folders.ts";
import { KafkaService } from "../../../servers/broker/kafka/mod.ts";
import { LogStore, standalone } from "../../../servers/broker/log/mod.ts";

/** Records a second, of the broker's processor time and of real time. */
export interface KcatRate {
  perCpuSecond: number;
  perSecond: number;
}

/**
 * Runs a broker with a folder in this process, which must otherwise be idle. kcat has its defaults:
 * `acks=all`, no compression, one partition. The broker's warm-up counts too.
 */
export async function measureKcat(
  records = 2_000_000,
): Promise<Record<"produce" | "fetch", KcatRate>> {
  using folder = temporaryFolder();
  const input = `${folder.path}/input`;
  Deno.writeTextFileSync(input, `${"x".repeat(100)}\n`.repeat(records));
  await using store = LogStore.open(`${folder.path}/data`);
  await using service = new KafkaService({ replication: standalone(store) });
  const listener = await listen({}, (stream) => void service.serve(stream));
  const measure = async (args: string[], isDone: (output: string) => boolean) => {
    const [cpu, start] = [process.cpuUsage(), performance.now()];
    const command = { args: ["-b", `127.0.0.1:${listener.port}`, "-t", "t", ...args] };
    const { success, stderr } = await new Deno.Command("kcat", { ...command, stdout: "null" })
      .output();
    const { user, system } = process.cpuUsage(cpu);
    const output = new TextDecoder().decode(stderr);
    if (!success || !isDone(output)) throw new Error(`kcat has failed: ${output}`);
    return {
      perCpuSecond: Math.round(records / (user + system) * 1e6),
      perSecond: Math.round(records / (performance.now() - start) * 1e3),
    };
  };
  try {
    return {
      produce: await measure(["-P", "-l", input], () => service.stats().recordsIn === records),
      fetch: await measure(["-C", "-e"], (output) => output.includes(`at offset ${records}`)),
    };
  } finally {
    await listener.close();
  }
}

if (import.meta.main) console.log(await measureKcat());
