import { assert, assertEquals } from "@std/assert";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { randomFractions } from "../../_internal/testing/random.ts";
import { startRelay } from "../../_internal/testing/relay.ts";
import { drawSeeds, IS_SHORT_FORM } from "../../_internal/testing/seeds.ts";
import { IS_SOAK } from "../../_internal/testing/settings.ts";
import { listen, makeHistory, makeRepository } from "../tests/_test_history.ts";
import { HAVE_GIT, ourGitHere, realGit } from "../tests/_test_support.ts";
import { Repository } from "../repository.ts";
import { findUnconnected } from "./connectivity.ts";
import { createGitHost } from "./host.ts";

const COMMITS = IS_SOAK ? 600 : 60;
/** More than both sides say before the pack. */
const NEGOTIATION_BYTES = 3_000;
/** Less than a commit takes in a pack, with its tree and files. */
const COMMIT_BYTES = 150;

function start(cwd: string, ...args: string[]): Deno.ChildProcess {
  return new Deno.Command(Deno.execPath(), {
    args: [
      "run",
      "-A",
      "--no-check",
      "--quiet",
      ...configuration(),
      new URL("../cli.ts", import.meta.url).href,
      ...args,
    ],
    cwd,
    env: { GIT_CONFIG_NOSYSTEM: "1", GIT_CONFIG_GLOBAL: "/dev/null", GIT_TEST_FSYNC: "0" },
    stdin: "null",
    stdout: "piped",
    stderr: "null",
  }).spawn();
}

function configuration(): string[] {
  const map = new URL("../../import_map.json", import.meta.url);
  try {
    Deno.statSync(map);
    return [`--import-map=${map.href}`];
  } catch {
    return [];
  }
}

/** Ends a program without a chance to clean up, after some time. */
async function killAfter(child: Deno.ChildProcess, delayMs: number): Promise<void> {
  const timer = setTimeout(() => {
    try {
      child.kill("SIGKILL");
    } catch { /* It was faster. */ }
  }, delayMs);
  await Promise.all([child.status, child.stdout.cancel()]);
  clearTimeout(timer);
}

/**
 * Starts a transfer with a host, and kills one side. An odd seed does so inside the pack, however
 * busy the machine is. An even one does so after a share of the usual time, to reach the later steps.
 */
async function killDuringTransfer(
  { url, seed, usualMs }: { url: string; seed: number; usualMs: number },
  begin: (url: string) => { victim: Deno.ChildProcess; ended: Promise<unknown> },
): Promise<void> {
  const share = randomFractions(seed)();
  if (seed % 2 === 0) {
    const { victim, ended } = begin(url);
    await Promise.all([killAfter(victim, usualMs * (0.3 + 0.7 * share)), ended]);
    return;
  }

  await using relay = await startRelay(Number(new URL(url).port));
  const held = relay.holdAfter(NEGOTIATION_BYTES + Math.floor(share * COMMITS * COMMIT_BYTES));
  const { victim, ended } = begin(`http://127.0.0.1:${relay.port}`);
  const isInPack = await Promise.race([held.then(() => true), ended.then(() => false)]);

  // The receiver gets a moment to store its part.
  await killAfter(victim, 200);
  relay.cut();
  await ended;
  assert(isInPack, `seed ${seed}: the transfer ended before the kill`);
}

/** Every ref leads to objects that are all there; nothing that counts is damaged. */
async function assertSound(path: string, context: string): Promise<void> {
  using repository = Repository.open(path);
  const broken = repository.refs.list().filter((ref) => ref.broken);
  assertEquals(broken, [], context);
  const tips = repository.refs.list().map((ref) => ref.id);
  const walk = findUnconnected(repository.objects, tips, []);
  let step = walk.next();
  while (!step.done) step = walk.next();
  assertEquals(step.value, undefined, context);
  if (HAVE_GIT) {
    const { code, err } = await realGit(path, "fsck", "--strict", "--no-dangling");
    assertEquals(code, 0, `${context}: ${err}`);
  }
}

/** Locks that the killed left; like Git, others wait for a person to remove them. */
function removeLocks(directory: string): void {
  for (const entry of Deno.readDirSync(directory)) {
    const path = `${directory}/${entry.name}`;
    if (entry.isDirectory) removeLocks(path);
    else if (entry.name.endsWith(".lock")) Deno.removeSync(path);
  }
}

async function timed(child: Deno.ChildProcess): Promise<number> {
  const started = performance.now();
  const [status] = await Promise.all([child.status, child.stdout.cancel()]);
  assertEquals(status.success, true);
  return performance.now() - started;
}

ifAllowed.test("a client that is killed while it fetches or pushes leaves both sides sound (seeded)", async () => {
  const root = await Deno.makeTempDir();
  await using server = listen(createGitHost({ root, authorize: () => true }));
  try {
    makeRepository(`${root}/source.git`, { commits: COMMITS, files: 12 });
    // A clone that already has something of its own.
    const own = makeRepository(`${root}/first`, { commits: 3, seed: 99, branch: "refs/heads/own" });
    const fetchArgs = (
      url = server.url,
    ) => ["fetch", "-q", `${url}/source.git`, "+refs/heads/*:refs/remotes/origin/*"];
    makeRepository(`${root}/first-target.git`, { commits: 2, seed: 50 });
    const pushTo = (name: string, url = server.url): string[] => [
      "push",
      "-q",
      `${url}/${name}`,
      "master:refs/heads/new",
    ];
    let fetchMs = 700, pushMs = 700;
    if (IS_SOAK) {
      await copy(`${root}/first`, `${root}/trial`);
      fetchMs = await timed(start(`${root}/trial`, ...fetchArgs()));
      await copy(`${root}/first-target.git`, `${root}/trial-target.git`);
      pushMs = await timed(start(`${root}/source.git`, ...pushTo("trial-target.git")));
    }
    for (const seed of drawSeeds([7])) {
      const context = `seed ${seed}`;
      await copy(`${root}/first`, `${root}/copy`);
      await killDuringTransfer({ url: server.url, seed, usualMs: fetchMs }, (url) => {
        const victim = start(`${root}/copy`, ...fetchArgs(url));
        return { victim, ended: victim.status };
      });
      await assertSound(`${root}/copy`, context);
      await copy(`${root}/first-target.git`, `${root}/target.git`);
      await killDuringTransfer({ url: server.url, seed, usualMs: pushMs }, (url) => {
        const victim = start(`${root}/source.git`, ...pushTo("target.git", url));
        return { victim, ended: victim.status };
      });
      await assertSound(`${root}/target.git`, context);
      if (IS_SHORT_FORM || seed % 3 === 0) {
        // What was left does not stand in the way.
        removeLocks(`${root}/copy`);
        assertEquals((await ourGitHere(`${root}/copy`, ...fetchArgs())).code, 0, context);
        assertEquals((await ourGitHere(`${root}/source.git`, ...pushTo("target.git"))).code, 0);
        await assertSound(`${root}/copy`, context);
        await assertSound(`${root}/target.git`, context);
      }
      using repository = Repository.open(`${root}/copy`);
      assertEquals(repository.refs.id("refs/heads/own"), own.at(-1));
      await Deno.remove(`${root}/copy`, { recursive: true });
      await Deno.remove(`${root}/target.git`, { recursive: true });
    }
  } finally {
    await Deno.remove(root, { recursive: true });
  }
});

ifAllowed.test("a host that is killed during a push is sound, and gc removes what was left (seeded)", async () => {
  const root = await Deno.makeTempDir();
  const serving = async (): Promise<{ child: Deno.ChildProcess; url: string }> => {
    const child = start(root, "serve", "--data", root, "--port", "0");
    const reader = child.stdout.getReader();
    let said = "";
    while (!/http:\/\/[^/]+\//.test(said)) {
      const { value, done } = await reader.read();
      if (done) throw new Error("the host did not start");
      said += new TextDecoder().decode(value);
    }
    reader.releaseLock();
    return { child, url: /http:\/\/[^/]+/.exec(said)![0] };
  };
  try {
    const kept = makeRepository(`${root}/target.git`, { commits: 2, seed: 50 });
    const { openTransport, PushSession } = await import("../plumbing.ts");
    const push = async (url: string, name: string): Promise<number> => {
      using source = Repository.open(`${root}/source.git`);
      const started = performance.now();
      const session = await PushSession.open(openTransport(`${url}/target.git`));
      await session.push(source, [{
        name: `refs/heads/${name}`,
        oldId: source.algorithm.zero,
        newId: source.refs.id("refs/heads/master")!,
      }]);
      await session.close();
      return performance.now() - started;
    };
    let usualMs = 2_000;
    for (const seed of drawSeeds([11])) {
      const context = `seed ${seed}`;
      // A history that an earlier push has delivered would need no pack.
      makeRepository(`${root}/source.git`, { commits: COMMITS, files: 12, seed });
      const { child, url } = await serving();
      await killDuringTransfer({ url, seed, usualMs }, (url) => ({
        victim: child,
        ended: push(url, `n${seed}`).then((took) => void (usualMs = took), () => {}),
      }));
      await Deno.remove(`${root}/source.git`, { recursive: true });

      await assertSound(`${root}/target.git`, context);
      removeLocks(`${root}/target.git`);
    }
    using repository = Repository.open(`${root}/target.git`);
    assertEquals(repository.refs.id("refs/heads/master"), kept.at(-1));
    // Left over by a push of long ago.
    const objects = `${root}/target.git/objects`;
    await Deno.mkdir(`${objects}/tmp_objdir-incoming-old/pack`, { recursive: true });
    await Deno.writeTextFile(`${objects}/tmp_objdir-incoming-old/pack/tmp_pack_a`, "PACK");
    await Deno.writeTextFile(`${objects}/pack/tmp_pack_old`, "PACK");
    const long = Date.now() / 1000 - 30 * 86400;
    for (
      const path of [
        `${objects}/tmp_objdir-incoming-old/pack/tmp_pack_a`,
        `${objects}/tmp_objdir-incoming-old/pack`,
        `${objects}/tmp_objdir-incoming-old`,
        `${objects}/pack/tmp_pack_old`,
      ]
    ) await Deno.utime(path, long, long);
    makeHistory(repository, { commits: 1, seed: 60, branch: "refs/heads/more" });
    assertEquals((await ourGitHere(`${root}/target.git`, "gc", "-q")).code, 0);
    const left = [...Deno.readDirSync(objects), ...Deno.readDirSync(`${objects}/pack`)]
      .map(({ name }) => name).filter((name) => name.startsWith("tmp_") && name.endsWith("old"));
    assertEquals(left, []);
    assert(repository.refs.id("refs/heads/more") !== undefined);
    await assertSound(`${root}/target.git`, "after gc");
  } finally {
    await Deno.remove(root, { recursive: true });
  }
});

async function copy(from: string, to: string): Promise<void> {
  await Deno.mkdir(to);
  for await (const entry of Deno.readDir(from)) {
    if (entry.isDirectory) await copy(`${from}/${entry.name}`, `${to}/${entry.name}`);
    else await Deno.copyFile(`${from}/${entry.name}`, `${to}/${entry.name}`);
  }
}
