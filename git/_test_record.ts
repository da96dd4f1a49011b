/**
 * Records what the `git` in `PATH` does in the scripts of `testdata/scripts`, and prints the cases in
 * which ours differs. Those are marked as known differences, so read them before you commit.
 *
 * `deno task script git/_test_record.ts [NAME…]` records some files, or all. They are from Git 2.39.5.
 *
 * @module
 */
import { temporaryFolder } from "../_internal/testing/folders.ts";
import { decodeText, fromByteString, toByteString } from "./_bytes.ts";
import {
  agreement,
  BASE,
  CHANNELS,
  difference,
  FOLDER,
  type Observation,
  ourGit,
  Player,
  readRecords,
  scriptFiles,
  SOAK_MARK,
  soakCases,
} from "./_test_scripts.ts";
import type { GitCall } from "./_test_shell.ts";
import type { Outcome } from "./verbs/_nested.ts";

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

function report(line: string, git: Observation, ours: Observation): void {
  console.log(line);
  for (const channel of CHANNELS) {
    const [one, other] = [git[channel], ours[channel]];
    const at = [...one, undefined].findIndex((text, index) => text !== other[index]);
    if (at < 0) continue;
    const part = (lines: string[]) => JSON.stringify(lines.slice(at, at + 3));
    console.log(`  ${channel} git  ${part(one)}\n  ${channel} ours ${part(other)}`);
  }
}

using gitFolder = temporaryFolder();
using ourFolder = temporaryFolder();
using gitPlayer = new Player(gitFolder.path, realGit);
using ourPlayer = new Player(ourFolder.path, ourGit);
for (const name of Deno.args.length > 0 ? new Set([BASE, ...Deno.args]) : scriptFiles()) {
  const ourCases = ourPlayer.play(name);
  Deno.writeTextFileSync(new URL(`${name}.out`, FOLDER), "", { append: true });
  const soak = soakCases(readRecords(name));
  const text: string[] = [];
  let script = "";
  const counts = { cases: 0, differences: 0 };
  for await (const [line, git] of gitPlayer.play(name)) {
    const ours: Observation = (await ourCases.next()).value[1];
    text.push(line);
    if (git === undefined) {
      script = line.slice(3).split(" < ")[0]!;
      continue;
    }
    if (soak.has(`${script}\n${line.slice(2)}`.trimEnd())) text.push(SOAK_MARK);
    const differing = CHANNELS.filter((channel) =>
      git[channel].join("") !== ours[channel].join("")
    );
    text.push(
      ...CHANNELS.flatMap((channel) =>
        differing.includes(channel)
          ? difference(channel, git[channel], ours[channel])
          : agreement(channel, git[channel])
      ),
    );
    counts.cases++;
    if (differing.length === 0) continue;
    counts.differences++;
    report(line, git, ours);
  }
  Deno.writeTextFileSync(new URL(`${name}.out`, FOLDER), `${text.join("\n")}\n`);
  console.log(`== ${name}: ${counts.cases} cases, ${counts.differences} known differences`);
}
