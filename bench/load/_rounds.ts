/** Subjects take turns under one load, and the median round counts. */
import { printRow, type Subject } from "./_load.ts";

export const OURS = "groundwork";
const ROUNDS = 5;

/** The user and system time of a process with all its threads; `NaN` without Linux's `/proc`. */
async function cpuSeconds(pid: number): Promise<number> {
  const stat = await Deno.readTextFile(`/proc/${pid}/stat`).catch(() => "");
  const [user, system] = stat.slice(stat.lastIndexOf(")")).split(" ").slice(12);
  return (Number(user) + Number(system)) / 100;
}

/** Operations in a second, and in a second of the subject's CPU time. */
type Rates = Record<"s" | "CPU-s", number>;

async function measureRates(
  { port, pid }: Subject,
  load: (port: number) => Promise<number>,
): Promise<Rates> {
  const [cpuBefore, startMs] = [await cpuSeconds(pid), performance.now()];
  const count = await load(port);
  const seconds = (performance.now() - startMs) / 1_000;
  return { "s": count / seconds, "CPU-s": count / (await cpuSeconds(pid) - cpuBefore) };
}

/**
 * Prints rows by the clock, and by each subject's own CPU time, which holds on a machine that is shared.
 * An extra first round gives the cold ratio.
 *
 * @param load Loads a port, and returns how many operations succeeded.
 */
export async function compare(
  group: string,
  unit: string,
  subjects: ReadonlyMap<string, Subject>,
  load: (port: number) => Promise<number>,
): Promise<void> {
  const cold = new Map<string, Rates>();
  for (const [name, subject] of subjects) cold.set(name, await measureRates(subject, load));

  const rounds: (Rates & { name: string })[] = [];
  for (let round = 0; round < ROUNDS; round++) {
    for (const [name, subject] of subjects) {
      rounds.push({ name, ...await measureRates(subject, load) });
    }
  }

  for (const per of ["s", "CPU-s"] as const) {
    const median = (name: string) =>
      rounds.filter((each) => each.name === name).map((each) => each[per]).sort((a, b) =>
        a - b
      )[ROUNDS >> 1]!;
    for (const peer of subjects.keys()) {
      if (peer !== OURS && median(peer) > 0) {
        const coldRatio = cold.get(OURS)![per] / cold.get(peer)![per];
        printRow(group, median(OURS), peer, median(peer), `${unit}/${per}`, coldRatio);
      }
    }
  }
}

/** Sends so many requests with h2load, and fails unless all of them succeed. */
export async function h2load(url: string, requests: number, ...options: string[]): Promise<number> {
  const { stdout } = await new Deno.Command("h2load", { args: [...options, `-n${requests}`, url] })
    .output();
  const output = new TextDecoder().decode(stdout);
  if (!output.includes(` ${requests} succeeded`)) throw new Error(`h2load met errors:\n${output}`);
  return requests;
}
