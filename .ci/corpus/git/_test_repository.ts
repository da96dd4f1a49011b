/** The repository with which each case begins. The real Git builds it, and reads the outcome. */
import { fixEnvironment } from "../../../_internal/testing/environment.ts";
import { Git } from "../../../git/mod.ts";
import {
  type FolderCopy,
  readFolder,
  scratchFolder,
  writeFolder,
} from "../../../git/tests/_test_scratch.ts";
import { ENV, HAVE_GIT, outputOf, shell } from "../../../git/tests/_test_support.ts";
import type { Case } from "../case.ts";

export const skipReason = HAVE_GIT ? undefined : "git is not installed";

/**
 * `main` has the commits One and Two, and is pushed to `origin`. `side` adds a file to One, and
 * `rival` changes the line that Two changes.
 */
const HISTORY = `
  git init -q --template= --bare -b main origin.git
  git init -q --template= -b main work && cd work
  printf 'a\\nb\\n' > a.txt && echo '*.log' > .gitignore && git add . && git commit -qm One
  git switch -qc side && echo side > side.txt && git add . && git commit -qm Side
  git switch -qc rival main && printf 'a\\nrival\\n' > a.txt && git commit -qam Rival
  git switch -q main && printf 'a\\nb;\\n' > a.txt && git commit -qam Two
  git remote add origin ../origin.git && git push -qu origin main
`;

let template: FolderCopy | undefined;

/** Runs lines of the shell, in which `git` is the real one, and returns what they print. */
async function runScript(folder: string, script: string): Promise<string> {
  return (await outputOf(shell(folder, `set -e\n${script}`))).trimEnd();
}

export async function setUp(): Promise<AsyncDisposable> {
  fixEnvironment();
  if (template === undefined) {
    using root = scratchFolder();
    await runScript(root.path, HISTORY);
    template = readFolder(root.path);
  }
  return new AsyncDisposableStack();
}

/** The options for a `Git` with the same user and dates as the real one. */
export function gitOptions(): { env: Record<string, string> } {
  return { env: { ...ENV, PATH: Deno.env.get("PATH") ?? "" } };
}

/** A task as lines of the shell and as a program of ours. */
interface Task extends Pick<Case, "task" | "difference"> {
  /** Lines that run first on both sides. */
  given?: string;
  theirs: string;
  ours?: (git: Git) => Promise<unknown>;
  /** Lines that print the outcome on both sides. Without them, it is the programs' own output. */
  inspect?: string;
  result: string;
}

/** Makes the case of a task. Each side gets its own copy of the repository. */
export function toCase({ given, theirs, ours, inspect, ...rest }: Task): Case {
  const inCopy = (program: (folder: string) => Promise<unknown>) => async () => {
    using root = scratchFolder();
    writeFolder(root.path, template!);
    const folder = `${root.path}/work`;
    await runScript(folder, `git update-index -q --refresh\n${given ?? ""}`);

    const output = await program(folder);
    return inspect === undefined ? String(output).trimEnd() : await runScript(folder, inspect);
  };

  return {
    ...rest,
    peer: "Git",
    theirs: inCopy((folder) => runScript(folder, theirs)),
    ...ours && { ours: inCopy(async (folder) => ours(await Git.open(folder, gitOptions()))) },
  };
}
