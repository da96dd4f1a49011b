/** A scratch folder in which the real Git prepares repositories and judges them. */
import { assertEquals } from "@std/assert";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { scratchFolder } from "./_test_scratch.ts";
import { HAVE_GIT, ourGitHere, shell } from "./_test_support.ts";

export interface Workshop {
  root: string;
  /** Runs a script that must succeed. In it, `save FILE TEXT` commits a file. */
  sh(script: string): Promise<string>;
  /** Runs a command of ours that must succeed. */
  ours(line: string): Promise<void>;
}

const PRELUDE = 'set -e; save() { echo "$2" > "$1"; git add "$1"; git commit -qm "$2"; }';

/** Defines a test whose folder has the repository `up`, with two commits of the file `a`. */
export function testWithGit(name: string, run: (workshop: Workshop) => Promise<void>): void {
  ifAllowed.test({
    name: HAVE_GIT ? name : `${name} (ignored: git is not installed)`,
    ignore: !HAVE_GIT,
    async fn() {
      using folder = scratchFolder();
      const sh = async (script: string) => {
        const { code, out, err } = await shell(folder.path, `${PRELUDE}\n${script}`);
        assertEquals(code, 0, `${script}\n${out}${err}`);
        return out.trimEnd();
      };
      const ours = async (line: string) => {
        const { code, err } = await ourGitHere(folder.path, ...line.split(" "));
        assertEquals(code, 0, `${line}\n${err}`);
      };

      await sh("git init -q -b main up; cd up; save a one; save a two");
      await run({ root: folder.path, sh, ours });
    },
  });
}
