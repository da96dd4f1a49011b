/**
 * Makes the machine unreliable for a run of tests: one core is busy, and the runner's descendants
 * stand still now and then. A test that fails only then depends on time.
 *
 * The helpers are shells that watch the runner, so even its `SIGKILL` leaves nothing paused or busy.
 */
import { delay } from "@std/async";
import { Random } from "../../_internal/random.ts";
import { descendantsOf, listProcesses, type ProcessEntry } from "./_processes.ts";

const MAX_GAP_MS = 1_000;
const MAX_SHORT_PAUSE_MS = 400;
const MAX_LONG_PAUSE_MS = 3_000;
const LONG_PAUSE_CHANCE = 0.15;
/** These pause themselves when their child is paused, and nothing would resume them. */
const FOLLOWS_CHILD = /(?:^|\/)(?:nsenter|runuser|script|su|sudo|unshare)$/;

const BUSY = 'while kill -0 "$PPID" 2>/dev/null; do :; done';
/** Pauses its arguments until its input ends. Ctrl-C must not end it before that. */
const PAUSE = `trap "" HUP INT QUIT TERM
kill -STOP "$@"
read -r line
kill -CONT "$@"`;

/**
 * Draws a descendant of `root`, alone or with all that it has started. It leaves out those that a
 * test has paused, which must stay so.
 */
export function drawVictims(
  random: Random,
  root: number,
  processes: readonly ProcessEntry[],
): number[] {
  const followers = processes.filter(({ program }) => FOLLOWS_CHILD.test(program));
  const mayPause = ({ isPaused, parent }: ProcessEntry): boolean =>
    !isPaused && !followers.some(({ pid }) => pid === parent);
  const candidates = descendantsOf(root, processes).filter(mayPause);
  if (candidates.length === 0) return [];

  const first = random.pick(candidates);
  const others = random.chance(0.5) ? descendantsOf(first.pid, processes) : [];
  return [first, ...others].filter(mayPause).map(({ pid }) => pid);
}

/** Pauses processes until the result is disposed, or this process ends. */
export function pause(pids: readonly number[]): AsyncDisposable {
  const args = ["-c", PAUSE, "sh", ...pids.map(String)];
  // Some may have ended meanwhile, which `kill` would report.
  const shell = new Deno.Command("sh", { args, stdin: "piped", stderr: "null" }).spawn();
  return {
    async [Symbol.asyncDispose]() {
      await shell.stdin.close();
      await shell.status;
    },
  };
}

/**
 * Injects stalls until the result is disposed, which prints their number. The seed decides the
 * draws; which process a draw meets still depends on the machine.
 */
export function injectStalls(seed: number): AsyncDisposable {
  console.log(`Injecting stalls; --stalls=${seed} draws the same ones.`);
  const random = new Random(seed);
  const busy = new Deno.Command("sh", { args: ["-c", BUSY], stdin: "null" }).spawn();
  let isOver = false;
  let count = 0;

  async function stallOnce(): Promise<void> {
    const longestMs = random.chance(LONG_PAUSE_CHANCE) ? MAX_LONG_PAUSE_MS : MAX_SHORT_PAUSE_MS;
    const [pauseMs, gapMs] = [random.below(longestMs), random.below(MAX_GAP_MS)];
    const choice = new Random(random.below(2 ** 31));
    await delay(gapMs);

    const processes = (await listProcesses()).filter(({ pid }) => pid !== busy.pid);
    const victims = drawVictims(choice, Deno.pid, processes);
    if (victims.length === 0) return;

    count++;
    await using _paused = pause(victims);
    await delay(pauseMs);
  }

  const stalling = (async () => {
    while (!isOver) await stallOnce();
  })();
  return {
    async [Symbol.asyncDispose]() {
      isOver = true;
      busy.kill();
      await Promise.all([stalling, busy.status]);
      console.log(`${count} stalls were injected, with the seed ${seed}.`);
    },
  };
}
