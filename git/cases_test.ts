// Slow: it replays thousands of recorded steps.
/**
 * Replays `testdata/cases`, which are recorded from the `git` in `PATH`. `_test_player.ts` explains
 * their steps, and `_test_answer.ts` their answers.
 */
import { recordedCases } from "../_internal/testing/recorded_cases.ts";
import { decodeText, fromByteString, toByteString } from "./_bytes.ts";
import { CASES, Player } from "./_test_player.ts";
import { executeInShell, type GitCall } from "./_test_shell.ts";
import { runCommand } from "./commands/main.ts";
import type { Outcome } from "./verbs/nested.ts";

/** Undoing the steps is quicker there. It may forbid programs, so the real Git cannot run hooks in it. */
const IN_MEMORY = "/dev/shm";

function ourGit({ args, cwd, env, input }: GitCall): Promise<Outcome> {
  return runCommand(args, { cwd, env, input: fromByteString(input), execute: executeInShell });
}

async function realGit({ args, cwd, env, input }: GitCall): Promise<Outcome> {
  const child = new Deno.Command("git", {
    args: args.map(decodeText),
    cwd,
    clearEnv: true,
    env: { PATH: Deno.env.get("PATH")!, ...env },
    stdin: "piped",
    stdout: "piped",
    stderr: "piped",
  }).spawn();
  // Git may end without reading its input.
  const fed = new Blob([new Uint8Array(fromByteString(input))]).stream().pipeTo(child.stdin)
    .catch(() => {});
  const { code, stdout, stderr } = await child.output();
  await fed;
  return { code, out: toByteString(stdout), err: toByteString(stderr) };
}

let ours: Player | undefined;
let incumbent: Player | undefined;

recordedCases("The commands print, exit and change files as Git does", {
  folder: CASES,
  quickShare: 2 / 3,
  startOurs: () => Promise.resolve((ours ??= new Player(ourGit, IN_MEMORY)).start()),
  startIncumbent: () => Promise.resolve((incumbent ??= new Player(realGit)).start()),
});
