// @ts-nocheck: tests need no type annotations
// Needs Deno: it imports the source of earlier releases.
import { temporaryFolder } from "../../../_internal/testing/folders.ts";
import { collectWarnings } from "../../../_internal/testing/warnings.ts";
import { env } from "../../../git/methods/_test_repositories.ts";
import { HAVE_GIT, shell } from "../../../git/tests/_test_support.ts";
import { acrossReleases, corrected } from "./releases.ts";

const withGit = (name, fn) =>
  Deno.test({ name: HAVE_GIT ? name : `${name} (git is not installed)`, ignore: !HAVE_GIT, fn });

// `side` conflicts with `main` in `f`, and changes `g` without a conflict.
const BRANCHES = `git init -q -b main .; echo base | tee f > g; git add .; git commit -qm base
  git checkout -qb side; echo side | tee f > g; git commit -qam side
  git checkout -q main; echo main > f; git commit -qam main`;

/** Makes a program that gets a repository with those branches, and a shell in it. */
function inRepository(program) {
  return async (release) => {
    using folder = temporaryFolder();
    using _warnings = collectWarnings();
    const sh = async (script) => (await shell(folder.path, script)).out.trim();
    await sh(BRANCHES);

    const { Git } = await release.load("git");
    return await program(await Git.open(folder.path, { env }), sh, release);
  };
}

const statusAfterAbort = (git, sh) =>
  git.abort().then(() => sh("git status --short"), (error) => `throws ${error.code}`);

corrected(
  "A file of an aborted merge could reach the next commit",
  { "0.4.0": "notes", "0.5.0": "g\nnotes", now: "notes" },
  inRepository(async (git, sh) => {
    await git.merge("side");
    await sh("echo formatted >> g; echo text > notes");
    await git.stage(["g"]);
    await git.abort();

    await git.stage(["notes"]);
    await git.commit("notes");
    return await sh("git show --name-only --format=");
  }),
  withGit,
);

const UNRECORDED = {
  "Git's squash with conflicts": "git merge --squash side",
  "Git's squash without conflicts": "git reset -q --hard HEAD~; git merge --squash side",
  "Git's `stash pop`": "git checkout -q side; echo mine > f; git stash; git checkout -q main; " +
    "git stash pop",
  "Git's `cherry-pick -n`": "git cherry-pick -n side",
  "`checkout -m`": "echo mine > f; git checkout -m side",
  "`apply --3way`": "git diff side~ side | git apply --3way",
};

for (const [name, script] of Object.entries(UNRECORDED)) {
  corrected(
    "`Git.abort()` threw where 0.4.0 had cleaned up",
    { "0.4.0": "", "0.5.0": "throws usage", now: "" },
    inRepository(async (git, sh) => {
      await sh(script);
      return await statusAfterAbort(git, sh);
    }),
    (title, run) => withGit(`${title}, after ${name}`, run),
  );
}

corrected(
  "`Git.abort()` threw where 0.4.0 had cleaned up",
  { "0.4.0": ["", ""], "0.5.0": ["throws conflict", ""], now: ["", "mine"] },
  inRepository(async (git, sh) => {
    await git.rebase("side");
    await sh("echo mine > g");
    const status = await statusAfterAbort(git, sh);
    return [status, await sh("git show groundwork/aborted:g 2> /dev/null || true")];
  }),
  (title, run) => withGit(`${title}, after an unstaged edit in a rebase`, run),
);

/** What events and promises pass to a callback. */
const CALLBACK_ARGUMENTS = [
  [new Event("click")],
  [new Error("Failed")],
  [Object.assign(new Error("Failed"), { code: "EPIPE" })],
  ["SIGINT", 2],
  [null],
  [["f"]],
  [1, { detail: "more" }],
];

acrossReleases(
  "`Git.abort()` ignores the arguments that it gets as a callback",
  { "0.5.0": CALLBACK_ARGUMENTS.map(() => ""), now: CALLBACK_ARGUMENTS.map(() => "") },
  inRepository(async (git, sh) => {
    const results = [];
    for (const args of CALLBACK_ARGUMENTS) {
      await git.merge("side");
      await git.abort(...args);
      results.push(await sh("git status --short"));
    }
    return results;
  }),
  withGit,
);

const CALLBACKS = `import type { Git } from "@groundwork/std/git";
declare const git: Git;
new EventTarget().addEventListener("click", git.abort.bind(git));
await Promise.resolve("value").then(git.abort.bind(git));
export const none: Parameters<Git["abort"]>["length"] extends 0 ? true : false = true;
export const fake: Pick<Git, "abort"> = { abort: () => Promise.resolve() };
`;

acrossReleases(
  "`Git.abort()` has the type of a callback",
  { "0.5.0": "", now: "" },
  async (release) => {
    using folder = temporaryFolder();
    const file = `${folder.path}/callbacks.ts`;
    Deno.writeTextFileSync(file, CALLBACKS);

    const args = ["check", "--quiet", ...release.flags, file];
    const { stderr } = await new Deno.Command(Deno.execPath(), { args }).output();
    return new TextDecoder().decode(stderr);
  },
);

async function stageDuringMerge(git, sh) {
  await git.merge("side");
  await sh("echo mine > new; git add new");
}

acrossReleases(
  "`Git.abort()` keeps a new file that was staged during a merge",
  { "0.5.0": "A  new", now: "A  new" },
  inRepository(async (git, sh) => {
    await stageDuringMerge(git, sh);
    return await statusAfterAbort(git, sh);
  }),
  withGit,
);

acrossReleases(
  "`keepWork: false` discards it, so that the merge can begin again",
  { "0.4.0": ["f"], now: ["f"] },
  inRepository(async (git, sh, { version }) => {
    await stageDuringMerge(git, sh);
    await (version === "now" ? git.abort({ keepWork: false }) : git.abort());
    return (await git.merge("side")).conflicts;
  }),
  withGit,
);

/** Pushes to a repository whose hook calls a missing program. Tells whether that was announced. */
function pushPastHook(flagsOf) {
  return inRepository(async (git, sh, release) => {
    await sh(`git init -q --bare hosted/site; cd hosted/site/hooks
      printf '#!/bin/sh\\nexec /missing/guard\\n' > pre-receive; chmod +x pre-receive`);
    const serve = ["serve", "--data", "hosted", "--port", "0", ...flagsOf(release)];
    const server = new Deno.Command(Deno.execPath(), {
      args: ["run", "-A", ...release.flags, release.fileOf("git/cli"), ...serve],
      cwd: git.directory,
      env,
      stdout: "piped",
      stderr: "piped",
    }).spawn();
    const errors = new Response(server.stderr).text();

    let printed = "";
    let pushed;
    for await (const text of server.stdout.pipeThrough(new TextDecoderStream())) {
      printed += text;
      const url = printed.match(/ on (?<url>http\S+)\n/)?.groups.url;
      if (url === undefined || pushed !== undefined) continue;

      pushed = await sh(`git push -q ${url}site main && echo accepted || echo refused`);
      server.kill();
    }
    await server.status;
    return { pushed, isNamed: /--no-hooks:\n.*site\/hooks\/pre-receive/.test(await errors) };
  });
}

acrossReleases(
  "`git serve` runs a hook that another host has left",
  {
    "0.5.0": { pushed: "refused", isNamed: false },
    now: { pushed: "refused", isNamed: true },
  },
  pushPastHook(() => []),
  withGit,
);

acrossReleases(
  "`git serve --no-hooks` skips it",
  {
    "0.4.0": { pushed: "accepted", isNamed: false },
    now: { pushed: "accepted", isNamed: false },
  },
  pushPastHook(({ version }) => version === "now" ? ["--no-hooks"] : []),
  withGit,
);
