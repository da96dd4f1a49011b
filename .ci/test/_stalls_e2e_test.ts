import { assertEquals } from "@std/assert";
import { Random } from "../../_internal/random.ts";
import { STD_FLAGS } from "../../_internal/testing/deno.ts";
import { isInstalled } from "../../_internal/testing/programs.ts";
import { until } from "../../_internal/testing/until.ts";
import { listProcesses } from "./_processes.ts";
import { drawVictims, pause } from "./_stalls.ts";

const ignore = Deno.build.os === "windows" || !isInstalled("ps");
const REASON = ignore ? " (needs ps)" : "";

function startSleeper(): Deno.ChildProcess {
  return new Deno.Command("sleep", { args: ["600"] }).spawn();
}

async function isPaused({ pid }: Deno.ChildProcess): Promise<boolean> {
  return (await listProcesses()).find((entry) => entry.pid === pid)!.isPaused;
}

Deno.test("`drawVictims()` draws only descendants that it can resume", () => {
  const parents = { 10: 1, 11: 10, 12: 11, 13: 11, 14: 13, 15: 14, 20: 1, 21: 20 };
  const processes = Object.entries(parents)
    .map(([pid, parent]) => ({
      pid: Number(pid),
      parent,
      start: "",
      isPaused: pid === "13",
      program: pid === "14" ? "nsenter" : "node",
    }));
  const random = new Random(1);

  const draws = Array.from({ length: 100 }, () => drawVictims(random, 10, processes).join());
  assertEquals(new Set(draws), new Set(["11", "11,12,14", "12", "14"]));
  assertEquals(drawVictims(random, 21, processes), []);
});

Deno.test(`\`pause()\` holds a process until its disposal${REASON}`, { ignore }, async () => {
  await using sleeper = startSleeper();
  {
    await using _paused = pause([sleeper.pid]);
    await until(() => isPaused(sleeper));
  }
  assertEquals(await isPaused(sleeper), false);
});

Deno.test(`\`pause()\` lets go when its caller is killed${REASON}`, { ignore }, async () => {
  await using sleeper = startSleeper();
  const program = `import { pause } from "${import.meta.resolve("./_stalls.ts")}";
    globalThis.paused = pause([${sleeper.pid}]);
    setInterval(() => {}, 1000);`;
  await using caller = new Deno.Command(Deno.execPath(), { args: ["eval", ...STD_FLAGS, program] })
    .spawn();

  await until(() => isPaused(sleeper));
  caller.kill("SIGKILL");
  await until(async () => !await isPaused(sleeper));
});
