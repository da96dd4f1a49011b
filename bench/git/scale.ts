/**
 * The command and the host beside git, on generated repositories: start-up, the status of 100,000
 * files, and the objects and clones of 50,000 commits. Needs git and bash.
 *
 *     deno run -A $(deno run -A .ci/std.ts) bench/git/scale.ts [folder that keeps the repositories]
 *
 * @module
 */
import { existsSync } from "node:fs";
import process from "node:process";
import { STD_FLAGS } from "../../_internal/testing/deno.ts";
import { createGitHost } from "../../git/transport/host.ts";
import { IS_WHOLE } from "../_only.ts";
import { forgetGitRepository } from "../../_internal/testing/environment.ts";

forgetGitRepository();

const root = Deno.args[0] ?? Deno.makeTempDirSync();
const DENO = `'${Deno.execPath()}' run -A -q ${STD_FLAGS.map((flag) => `'${flag}'`).join(" ")}`;
const CLI = import.meta.resolve("../../git/cli.ts");
const OURS = `${DENO} --unstable-lazy-dynamic-imports ${CLI}`;

/** Runs a line of the shell, and returns how many milliseconds it took. */
async function timeMs(line: string): Promise<number> {
  const { success, stderr } = await new Deno.Command("bash", {
    args: ["-ec", `TIMEFORMAT=%3R; time (${line}) >/dev/null`],
    cwd: root,
    env: { GIT_CONFIG_NOSYSTEM: "1", GIT_CONFIG_GLOBAL: "/dev/null", LC_ALL: "C" },
  }).output();
  const text = new TextDecoder().decode(stderr).trim();
  if (!success) throw new Error(`${line}: ${text}`);
  return Number(text.split(/\s/).at(-1)) * 1000;
}

/** Makes a repository whose commits each write some of `files` paths, in folders of `fanOut`. */
async function generate(
  name: string,
  commits: number,
  writes: number,
  files: number,
  fanOut: number,
): Promise<void> {
  const lines: string[] = [];
  for (let i = 0; i < commits * writes; i++) {
    if (i % writes === 0) {
      lines.push(
        `commit refs/heads/main\ncommitter A <a@example.com> ${
          1e9 + i
        } +0000\ndata <<.\nChange ${i}\n.`,
      );
    }
    const file = i * 7919 % files, folder = Math.floor(file / fanOut);
    lines.push(`M 644 inline d${folder % 16}/e${folder}/file${file}.txt\ndata <<.\n${i}\n.`);
  }
  Deno.writeTextFileSync(`${root}/stream`, `${lines.join("\n")}\n`);
  await timeMs(
    `git init -qb main ${name}; cd ${name}; git fast-import --quiet <../stream; git reset -q --hard`,
  );
}

async function compare(name: string, args: string, runs: number, ours = OURS): Promise<void> {
  const times: [number[], number[]] = [[], []];
  for (let i = 0; i < runs; i++) {
    times[0].push(await timeMs(`git ${args}`));
    times[1].push(await timeMs(`${ours} ${args}`));
  }
  const [git = 0, own = 0] = times.map((list) =>
    Math.round(list.sort((a, b) => a - b)[runs >> 1]!)
  );
  const row = { group: `git: ${name}`, unit: "ms", ours: own, peer: "git", peerValue: git };
  console.log(JSON.stringify({ ...row, ratio: git / own }));
}

/** Reads the pack of a clone as fast as the host makes it. */
async function serveClone(label: string): Promise<void> {
  const tip = Deno.readTextFileSync(`${root}/history/.git/refs/heads/main`).trim();
  let last = performance.now(), stallMs = 0;
  const tick = () => {
    stallMs = Math.max(stallMs, performance.now() - last);
    last = performance.now();
  };
  const timer = setInterval(tick), before = process.cpuUsage();
  const response = await createGitHost({ root })(
    new Request("http://localhost/history/git-upload-pack", {
      method: "POST",
      headers: { "content-type": "application/x-git-upload-pack-request" },
      body: `004awant ${tip} ofs-delta side-band-64k\n00000009done\n`,
    }),
  );
  let bytes = 0;
  for await (const chunk of response.body!) bytes += chunk.length;
  tick();
  clearInterval(timer);
  const { user, system } = process.cpuUsage(before);
  console.log(
    `${label}: ${Math.round((user + system) / 1000)} ms, ${bytes} bytes, longest stall ${
      Math.round(stallMs)
    } ms`,
  );
}

try {
  if (!existsSync(`${root}/files`)) await generate("files", 1, 100_000, 100_000, 100);
  // Until the index is younger than the files, both would read them all.
  await timeMs("sleep 1; git -C files status");
  await compare("status", "-C files status -s", 5);
  if (IS_WHOLE) {
    if (!existsSync(`${root}/history`)) await generate("history", 50_000, 1, 4000, 16);
    await compare("status, one thread", "-C files -c core.preloadIndex=false status -s", 5);
    await compare("rev-parse", "-C history rev-parse HEAD", 9);
    await compare("rev-parse, eager imports", "-C history rev-parse HEAD", 9, `${DENO} ${CLI}`);
    await compare("rev-list", "-C history rev-list --objects --all", 3);
    await serveClone("first clone served");
    await serveClone("second clone served");
  }
} finally {
  if (Deno.args.length === 0) Deno.removeSync(root, { recursive: true });
}
