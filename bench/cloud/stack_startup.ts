/**
 * The time that `start` takes until it is ready, and the resident memory of the idle stack. Linux only.
 *
 *   deno task script bench/cloud/stack_startup.ts                                  # the clone, on Deno
 *   deno task script bench/cloud/stack_startup.ts node_modules/.bin/groundwork     # an installed package
 *
 * npm's command is a Node.js process that waits for Deno; its memory is shown apart.
 */
import { join } from "@std/path";
import { commandLine } from "../../cloud/stack/_test_cli.ts";

const IDLE_MS = 12_000;
const CASES = [
  { name: "start redis", args: ["redis", "--port=0"], goal: "90 MB" },
  { name: "start postgres redis", args: ["postgres", "redis", "--port=0"], goal: "" },
  { name: "start", args: ["--port=0"], goal: "250 MB, 3 s" },
];

function residentMb(pid: number): number {
  const status = Deno.readTextFileSync(`/proc/${pid}/status`);
  return Math.round(Number(/VmRSS:\s+(\d+)/.exec(status)![1]) * 1024 / 1e6);
}

/** Starts a stack on a new folder, and returns once it is ready. */
async function start(args: string[]) {
  const folder = Deno.makeTempDirSync();
  const all = ["start", ...args, "--data", folder];
  const [program = Deno.execPath()] = Deno.args;
  const startMs = performance.now();
  const child = new Deno.Command(program, {
    args: Deno.args.length > 0 ? all : commandLine(all),
    stdout: "piped",
  }).spawn();
  const output = child.stdout.pipeThrough(new TextDecoderStream());
  let text = "";
  for await (const chunk of output.values({ preventCancel: true })) {
    if ((text += chunk).includes("Ctrl-C")) break;
  }
  const readyMs = Math.round(performance.now() - startMs);
  const pid: number = JSON.parse(Deno.readTextFileSync(join(folder, "stack.json"))).pid;
  return {
    readyMs,
    pid,
    readyMb: residentMb(pid),
    launcher: pid === child.pid ? undefined : child.pid,
    async stop() {
      child.kill();
      await Promise.all([child.status, Array.fromAsync(output)]);
      Deno.removeSync(folder, { recursive: true });
    },
  };
}

// Deno compiles the sources at their first use.
await (await start(CASES.at(-1)!.args)).stop();
const stacks = [];
for (const { args } of CASES) stacks.push(await start(args));
await new Promise((resolve) => setTimeout(resolve, IDLE_MS));
console.table(Object.fromEntries(stacks.map(({ readyMs, readyMb, pid, launcher }, index) => [
  CASES[index]!.name,
  {
    "ready (ms)": readyMs,
    "then (MB)": readyMb,
    "idle (MB)": residentMb(pid),
    ...(launcher && { "launcher (MB)": residentMb(launcher) }),
    goal: CASES[index]!.goal,
  },
])));
await Promise.all(stacks.map(({ stop }) => stop()));
