/** Repositories for the tests of the class `Git`. */
import { setting } from "../../_internal/testing/settings.ts";
import { type FolderCopy, readFolder, scratchFolder, writeFolder } from "../tests/_test_scratch.ts";
import { ENV } from "../tests/_test_support.ts";
import { Git } from "../git.ts";

export const env = { ...ENV, PATH: setting("PATH") ?? "" };

export function write(git: Git, path: string, content: string | Uint8Array): void {
  const bytes = typeof content === "string" ? new TextEncoder().encode(content) : content;
  Deno.writeFileSync(`${git.directory}/${path}`, bytes);
}

/** Commits one file, with its text as the message. */
export async function save(git: Git, path: string, text: string): Promise<string> {
  write(git, path, text);
  await git.stage([path]);
  return await git.commit(text);
}

export interface Scene extends Disposable {
  root: string;
  git: Git;
  /** Makes the bare remote `origin`, which has `main`. */
  publish(): Promise<Git>;
}

/** The repository of {@linkcode scene}, which this process builds once. */
let template: FolderCopy | undefined;

async function buildTemplate(): Promise<FolderCopy> {
  using root = scratchFolder();
  const git = await Git.init(`${root.path}/work`, { env, initialBranch: "main" });
  const branchOff = async (name: string, path: string) => {
    await git.checkout(name, { create: true });
    await save(git, path, name);
    await git.checkout("main");
  };

  await save(git, "a", "one");
  await branchOff("side", "c");
  await branchOff("rival", "a");
  await save(git, "a", "two");
  await branchOff("ahead", "b");
  await git.tag("v1");
  return readFolder(root.path);
}

/**
 * `main` has the commits `one` and `two` of the file `a`, and the tag `v1`. `ahead` adds `b` to
 * `two`, `side` adds `c` to `one`, and `rival` changes `a` of `one`.
 */
export async function scene(): Promise<Scene> {
  const root = scratchFolder();
  writeFolder(root.path, template ??= await buildTemplate());
  const git = await Git.open(`${root.path}/work`, { env });
  await git.run(["update-index", "--refresh"]);

  async function publish(): Promise<Git> {
    const options = { env, bare: true, initialBranch: "main" };
    const origin = await Git.init(`${root.path}/origin.git`, options);
    await git.run(["remote", "add", "origin", origin.directory]);
    await git.push("origin", ["main"], { setUpstream: true });
    return origin;
  }

  return { root: root.path, git, publish, [Symbol.dispose]: () => root[Symbol.dispose]() };
}
