import { concat } from "@std/bytes";
import { TextLineStream } from "@std/streams";
import { assert, assertEquals, assertRejects } from "@std/assert";
import { STD_FLAGS } from "../../_internal/testing/deno.ts";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { randomIntegers } from "../../_internal/testing/random.ts";
import { drawSeeds } from "../../_internal/testing/seeds.ts";
import { IS_SOAK } from "../../_internal/testing/settings.ts";
import { ourGitHere } from "./_test_support.ts";

/** Time for one file through every parser (milliseconds). */
const MAX_MS = 60_000;
/** Resident memory of the whole process, V8 and its code included (KiB). */
const MAX_KIB = 256 * 1024;

interface Totals {
  files: number;
  runs: number;
  slowestMs: number;
  peakKiB: number;
}

/** Runs the parsers over files in a process of its own. Throws for a crash, a hang and for memory. */
async function watch(inputs: string[], maxMs = MAX_MS): Promise<Totals> {
  const list = await Deno.makeTempFile();
  await Deno.writeTextFile(list, JSON.stringify(inputs));
  const child = new Deno.Command(Deno.execPath(), {
    args: [
      "run",
      "-A",
      "--no-check",
      "--quiet",
      ...STD_FLAGS,
      "--v8-flags=--expose-gc",
      new URL("./_test_fuzz.ts", import.meta.url).href,
      list,
    ],
    stdout: "piped",
    stderr: "piped",
  }).spawn();
  const errors = new Response(child.stderr).text();
  const totals: Totals = { files: 0, runs: 0, slowestMs: 0, peakKiB: 0 };
  let current = "the start";
  let hung: string | undefined;
  let timer: ReturnType<typeof setTimeout> | undefined;
  const arm = (ms: number): void => {
    clearTimeout(timer);
    timer = setTimeout(() => {
      hung = current;
      child.kill("SIGKILL");
    }, ms);
  };
  const tooBig: string[] = [];
  try {
    arm(60_000);
    const lines = child.stdout.pipeThrough(new TextDecoderStream())
      .pipeThrough(new TextLineStream());
    for await (const line of lines) {
      const [word, input, ms, peak, runs] = line.split(" ");
      arm(maxMs);
      if (word === "start") current = input!;
      else {
        totals.files++;
        totals.runs += Number(runs);
        totals.slowestMs = Math.max(totals.slowestMs, Number(ms));
        totals.peakKiB = Math.max(totals.peakKiB, Number(peak));
        if (Number(peak) > MAX_KIB) tooBig.push(`${input} (${peak} KiB)`);
      }
    }
  } finally {
    clearTimeout(timer);
    await Deno.remove(list);
  }
  const status = await child.status;
  const text = await errors;
  if (hung !== undefined) throw new Error(`hang in ${hung}`);
  if (!status.success) throw new Error(`crash in ${current}: ${text}`);
  if (tooBig.length > 0) throw new Error(`too much memory: ${tooBig.join(", ")}`);
  return totals;
}

/** Bytes changed, cut off, repeated or put in at a few places. */
function mutate(data: Uint8Array, next: (below: number) => number): Uint8Array {
  let out: Uint8Array = data.slice();
  for (let change = next(4); change >= 0 && out.length > 0; change--) {
    const at = next(out.length);
    switch (next(5)) {
      case 0:
        out[at]! ^= 1 << next(8);
        break;
      case 1:
        out.fill(next(2) * 255, at, at + 1 + next(4));
        break;
      case 2:
        out = out.slice(0, at);
        break;
      case 3:
        out = concat([out.subarray(0, at), out.subarray(Math.max(0, at - 8))]);
        break;
      default:
        out = concat([out.subarray(0, at), new Uint8Array(1 + next(8)), out.subarray(at)]);
    }
  }
  return out;
}

/** A repository with a file of every kind, and the paths of those files. */
async function makeSamples(root: string): Promise<string[]> {
  const git = async (...args: string[]) => {
    const { code, err } = await ourGitHere(root, ...args);
    assertEquals([args, code, code === 0 ? "" : err], [args, 0, ""]);
  };
  await git("init", "-q", "-b", "main", ".");
  for (let i = 0; i < 6; i++) {
    await Deno.mkdir(`${root}/folder${i % 2}`, { recursive: true });
    await Deno.writeTextFile(`${root}/folder${i % 2}/file`, `${"line\n".repeat(40)}${i}\n`);
    await git("add", "-A");
    await git("commit", "-qm", `Change ${i}`);
    if (i === 2) await git("repack", "-dq");
  }
  await git("tag", "-a", "-m", "A tag", "v1");
  await git("repack", "-dq");
  await git("multi-pack-index", "write");
  await git("commit-graph", "write", "--reachable");
  await git("pack-refs", "--all");
  await git("bundle", "create", "-q", "all.bundle", "--all");
  const found: string[] = [`${root}/all.bundle`];
  const folders = [`${root}/.git`];
  for (let folder = folders.pop(); folder !== undefined; folder = folders.pop()) {
    for await (const entry of Deno.readDir(folder)) {
      const path = `${folder}/${entry.name}`;
      if (entry.isDirectory) folders.push(path);
      else if (!/\.sample$/.test(entry.name)) found.push(path);
    }
  }
  return found.sort();
}

const MUTATIONS = IS_SOAK ? 150 : 30;

ifAllowed.test("damaged files: every parser throws `GitError` or succeeds, in time and memory (seeded)", async () => {
  const root = await Deno.realPath(await Deno.makeTempDir());
  try {
    const samples = await makeSamples(root);
    const kinds = samples.map((path) => path.slice(path.lastIndexOf("/") + 1));
    for (const kind of ["index", "multi-pack-index", "packed-refs", "config", "all.bundle"]) {
      assert(kinds.includes(kind), `no ${kind} among ${kinds.join(", ")}`);
    }

    for (const seed of drawSeeds(1)) {
      const next = randomIntegers(seed);
      const inputs: string[] = [];
      for (let i = 0; i < MUTATIONS; i++) {
        const sample = samples[i % samples.length]!;
        const path = `${root}/${i}-${sample.slice(sample.lastIndexOf("/") + 1)}`;
        await Deno.writeFile(path, mutate(await Deno.readFile(sample), next));
        inputs.push(path);
      }
      const totals = await watch(inputs).catch((error) => {
        throw new Error(`seed ${seed}: ${error.message}`, { cause: error });
      });
      assertEquals(totals.files, MUTATIONS);
      assert(totals.runs >= MUTATIONS);
    }
  } finally {
    await Deno.remove(root, { recursive: true });
  }
});

ifAllowed.test("damaged files: a crash, a hang and too much memory are noticed", async () => {
  await assertRejects(() => watch(["self:crash"]), Error, "crash in self:crash");
  await assertRejects(() => watch(["self:hang"], 200), Error, "hang in self:hang");
  await assertRejects(() => watch(["self:memory"]), Error, "too much memory: self:memory");
});
