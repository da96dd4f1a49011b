import { assert, assertEquals, assertStringIncludes } from "@std/assert";
import { TextLineStream } from "@std/streams";
import { STD_FLAGS } from "../../_internal/testing/deno.ts";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { randomFractions } from "../../_internal/testing/random.ts";
import { drawSeeds, IS_SHORT_FORM } from "../../_internal/testing/seeds.ts";
import { HAVE_GIT, ourGitHere, realGit } from "./_test_support.ts";

const suffix = HAVE_GIT ? "" : " (ignored: git is not installed)";

/** The lock files below a folder. */
async function locks(folder: string): Promise<string[]> {
  const out: string[] = [];
  for await (const entry of Deno.readDir(folder)) {
    const path = `${folder}/${entry.name}`;
    if (entry.isDirectory) out.push(...await locks(path));
    else if (entry.name.endsWith(".lock") || entry.name === "packed-refs.new") out.push(path);
  }
  return out;
}

/** A killed command leaves its lock files, as git's own does; whoever finds them removes them. */
async function removeLocks(folder: string): Promise<void> {
  for (const path of await locks(folder)) await Deno.remove(path);
}

/** Starts the program again and again and kills it at some moment after its first success. */
async function killAgainAndAgain(
  mode: "commit" | "maintain" | "worktree",
  shortKills: number,
): Promise<void> {
  const cwd = await Deno.makeTempDir();
  try {
    await realGit(cwd, "init", "-q", "-b", "main");
    await realGit(cwd, "config", "user.name", "A");
    await realGit(cwd, "config", "user.email", "a@example.com");
    for (let i = 0; i < 2; i++) {
      await Deno.writeTextFile(`${cwd}/start`, `${i}\n`);
      await realGit(cwd, "add", "start");
      assertEquals((await realGit(cwd, "commit", "-q", "-m", `start ${i}`)).code, 0);
    }
    // `multi-pack-index write` needs a pack, and the first `repack` may be killed.
    if (mode === "maintain") assertEquals((await realGit(cwd, "repack", "-q")).code, 0);

    const acknowledged: string[] = [];
    let next = 1;
    let kills = 0;
    for (const seed of drawSeeds(shortKills)) {
      const script = new URL("../testdata/crash_writer.ts", import.meta.url).href;
      const child = new Deno.Command(Deno.execPath(), {
        args: ["run", "-A", "--no-check", "--quiet", ...STD_FLAGS, script, cwd, String(next), mode],
        env: { DENO_UNSTABLE_LAZY_DYNAMIC_IMPORTS: "1" },
        stdout: "piped",
        stderr: "piped",
      }).spawn();
      const errors = new Response(child.stderr).text();
      let timer: ReturnType<typeof setTimeout> | undefined;
      const delayMs = randomFractions(seed)() * (mode === "commit" ? 450 : 1200);
      const lines = child.stdout.pipeThrough(new TextDecoderStream())
        .pipeThrough(new TextLineStream());
      for await (const line of lines) {
        if (!/^[0-9a-f]{40}$/.test(line)) continue;
        acknowledged.push(line);
        timer ??= setTimeout(() => child.kill("SIGKILL"), delayMs);
      }
      clearTimeout(timer);
      const status = await child.status;
      assertEquals(status.signal, "SIGKILL", await errors);
      await errors;
      next = 1 + acknowledged.length;
      kills++;
      const label = `${mode}, seed ${seed}, ${delayMs.toFixed(1)} ms after the first commit`;
      const left = await locks(`${cwd}/.git`);
      if (left.some((path) => path.endsWith("/.git/index.lock"))) {
        const refused = await ourGitHere(cwd, "add", "-A");
        assertEquals(refused.code, 128, label);
        assertStringIncludes(refused.err, "/.git/index.lock' exists", label);
        assertStringIncludes(refused.err, "you can delete it.", label);
      }
      await removeLocks(`${cwd}/.git`);
      // Objects, refs, reflogs and the index are whole.
      const fsck = await realGit(cwd, "fsck", "--strict", "--no-dangling");
      assertEquals([fsck.code, fsck.out], [0, ""], `${label}: ${fsck.err}`);
      if (!IS_SHORT_FORM || kills === shortKills) {
        const own = await ourGitHere(cwd, "fsck", "--strict", "--no-dangling");
        assertEquals([own.code, own.out], [0, ""], `${label}: ${own.err}`);
      }
      const staged = await realGit(cwd, "ls-files", "--stage");
      assertEquals(staged.code, 0, `${label}: ${staged.err}`);
      for (const id of mode === "worktree" ? acknowledged : acknowledged.slice(-1)) {
        const there = await realGit(cwd, "cat-file", "-e", id);
        assertEquals(there.code, 0, `${label}: ${id} is gone`);
        if (mode === "worktree") continue;
        const ancestor = await realGit(cwd, "merge-base", "--is-ancestor", id, "HEAD");
        assertEquals(ancestor.code, 0, `${label}: ${id} is not in the history`);
      }
      const refs = await realGit(cwd, "for-each-ref", "--format=%(objecttype)");
      for (const type of refs.out.trim().split("\n")) assertEquals(type, "commit", label);
      if (mode !== "worktree") continue;
      // What was under way can be given up, and the work goes on.
      for (const operation of ["rebase", "cherry-pick", "merge"]) {
        await realGit(cwd, operation, "--abort");
      }
      for (const args of [["reset", "-q", "--hard"], ["clean", "-q", "-f", "-d"]]) {
        const cleaned = await realGit(cwd, ...args);
        assertEquals(cleaned.code, 0, `${label}: ${cleaned.err}`);
      }
      const back = await realGit(cwd, "checkout", "-q", "main");
      assertEquals(back.code, 0, `${label}: ${back.err}`);
    }
    assert(acknowledged.length >= kills);
  } finally {
    await Deno.remove(cwd, { recursive: true });
  }
}

for (
  const [mode, what, shortKills] of [
    ["commit", "committing, moving refs and repacking", 2],
    ["maintain", "packing refs and objects, pruning, expiring and collecting garbage", 1],
    ["worktree", "switching, merging, rebasing, picking and stashing", 1],
  ] as const
) {
  ifAllowed.test({
    name: `SIGKILL while ${what} loses nothing (seeded)${suffix}`,
    ignore: !HAVE_GIT,
    fn: () => killAgainAndAgain(mode, shortKills),
  });
}
