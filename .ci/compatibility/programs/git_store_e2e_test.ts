// @ts-nocheck: tests need no type annotations
// Needs Deno: it imports the source of earlier releases.
import { temporaryFolder } from "../../../_internal/testing/folders.ts";
import { env } from "../../../git/methods/_test_repositories.ts";
import {
  faultsAfterDamage,
  faultsAtEachMoment,
  faultsBesideHousekeeping,
} from "../../../git/tests/_test_disturbances.ts";
import { HAVE_GIT } from "../../../git/tests/_test_support.ts";
import { acrossReleases, corrected } from "./releases.ts";

const withGit = (name, fn) => Deno.test({ name, ignore: !HAVE_GIT, fn });
const bytes = (text) => new TextEncoder().encode(text);
const text = (data) => new TextDecoder().decode(data);
const UNKNOWN = "1".repeat(40);

/** Makes a program that gets a bare repository with one commit. */
function inRepository(program) {
  return async (release) => {
    using folder = temporaryFolder();
    const api = await release.load("git");
    const options = { env, bare: true, initialBranch: "main" };
    const git = await api.Git.init(`${folder.path}/wiki.git`, options);
    await git.commitFiles("Start", { "Home.md": "Hello", "Café.md": "Open\n" });
    return await program(git, api, folder.path);
  };
}

/** Runs calls in turn, and lists their results, or the codes of their errors. */
async function outcomes(...calls) {
  const results = [];
  for (const call of calls) {
    try {
      results.push(await call());
    } catch (error) {
      results.push(error.code ?? error.name);
    }
  }
  return results;
}

corrected(
  "A read or a commit could fail while `git gc` ran",
  { "0.5.0": ["throws ENOENT", "throws not_found"], now: [] },
  async (release) => {
    const api = await release.load("git");
    const faults = [
      ...await faultsBesideHousekeeping(api, { seed: 1, cases: 40, names: ["readFile"] }),
      ...await faultsBesideHousekeeping(api, { seed: 1, cases: 20, names: ["commitFiles"] }),
    ];
    return [...new Set(faults.map(({ outcome }) => outcome.split(":")[0]))].sort();
  },
  withGit,
);

corrected(
  "A push or a clone of a folder could fail while `git gc` ran",
  { "0.5.0": [true, true], now: [false, false] },
  async (release) => {
    const api = await release.load("git");
    const fails = async (name, moments) =>
      (await faultsAtEachMoment(api, name, moments)).length > 0;
    return [
      await fails("push onto a known commit", Infinity),
      await fails("clone of a folder", 24),
    ];
  },
  withGit,
);

corrected(
  "`fsck` reported a commit as missing if it was made during the check",
  { "0.5.0": ["refused"], now: [""] },
  inRepository(async (git) => {
    const args = ["-c", "git update-ref HEAD $(git commit-tree -p HEAD -m Next HEAD^{tree})"];
    const { readDirSync } = Deno;
    using restore = new DisposableStack();
    restore.defer(() => Deno.readDirSync = readDirSync);

    // Another process commits while the last folder of loose objects is listed.
    Deno.readDirSync = (path) => {
      if (!String(path).endsWith("/objects/ff")) return readDirSync(path);
      new Deno.Command("sh", { args, cwd: git.directory, env }).outputSync();
      return [];
    };
    return await outcomes(() => git.run(["fsck", "--no-dangling"]));
  }),
  withGit,
);

corrected(
  "A deleted branch could come back if `git gc` ran at that moment",
  { "0.5.0": true, now: false },
  async (release) => {
    const options = { seed: 1, cases: 25, names: ["branch with delete"] };
    const faults = await faultsBesideHousekeeping(await release.load("git"), options);
    return faults.some(({ outcome }) => outcome.endsWith("wiki/pages"));
  },
  withGit,
);

corrected(
  "A lock that a crash had left held up every read behind a write",
  { "0.5.0": "the write gave up first", now: "the read ended first" },
  inRepository(async (git) => {
    const lock = `${git.directory}/refs/heads/main.lock`;
    Deno.writeTextFileSync(lock, "");
    Deno.utimeSync(lock, 1, 1);

    const write = git.commitFiles("Edit", { "Home.md": "Welcome" })
      .catch(() => "the write gave up first");
    const read = git.readTextFile("main", "Home.md").then(() => "the read ended first");
    const first = await Promise.race([write, read]);
    Deno.removeSync(lock);
    await Promise.all([write, read]);
    return first;
  }),
);

corrected(
  "A damaged branch read as an empty repository",
  { "0.5.0": [[], [], [], "refused", undefined], now: Array(5).fill("corrupt") },
  inRepository(async (git, { Repository }) => {
    Deno.writeFileSync(`${git.directory}/refs/heads/main`, new Uint8Array(41));
    using repository = Repository.open(git.directory);
    return await outcomes(
      () => git.log(),
      () => git.listTree(),
      () => git.branches(),
      () => git.run(["log"]),
      () => repository.head(),
    );
  }),
);

const SOUND_REFS = [["main"], ["v1"], "Start\n", "corrupt"];
acrossReleases(
  "A damaged ref hides no other ref, and stops `prune`",
  { "0.5.0": SOUND_REFS, now: SOUND_REFS },
  inRepository(async (git) => {
    await git.tag("v1");
    for (const ref of ["heads/old", "tags/v0"]) {
      Deno.writeTextFileSync(`${git.directory}/refs/${ref}`, "");
    }
    return await outcomes(
      () => git.branches(),
      () => git.tags(),
      () => git.run(["log", "--all", "--format=%s"]),
      () => git.run(["prune"]),
    );
  }),
);

corrected(
  "`log --all` left out a branch whose commit was lost",
  { "0.5.0": ["Start\n"], now: ["corrupt"] },
  inRepository((git) => {
    Deno.writeTextFileSync(`${git.directory}/refs/heads/lost`, `${UNKNOWN}\n`);
    return outcomes(() => git.run(["log", "--all", "--format=%s"]));
  }),
);

corrected(
  "A lost object or a damaged ref had the code `not_found`",
  { "0.5.0": ["", "throws not_found"], now: [] },
  async (release) => {
    const options = { seed: 1, oneIn: 1, names: ["readFile", "listTree"] };
    const faults = await faultsAfterDamage(await release.load("git"), options);
    const kinds = faults.map(({ outcome }) => outcome.split(":")[0]);
    return ["", "throws not_found"].filter((kind) => kinds.includes(kind));
  },
  withGit,
);

corrected(
  "A repository with a damaged `HEAD` was `not_found`",
  { "0.5.0": ["not_found"], now: ["corrupt"] },
  inRepository((git, { Git }) => {
    Deno.writeTextFileSync(`${git.directory}/HEAD`, "");
    return outcomes(() => Git.open(git.directory));
  }),
);

corrected(
  "An emptied index made the next commit delete every file",
  { "0.5.0": [[]], now: ["corrupt"] },
  inRepository(async (git, { Git }, root) => {
    const copy = await Git.clone(git.directory, `${root}/copy`, { env });
    Deno.writeTextFileSync(`${copy.directory}/.git/index`, "");
    return await outcomes(async () => await copy.listTree(await copy.commit("Next")));
  }),
);

corrected(
  "An unknown commit id had the code `invalid`",
  { "0.5.0": Array(5).fill("invalid"), now: Array(5).fill("not_found") },
  inRepository((git) =>
    outcomes(
      () => git.changedFiles(UNKNOWN),
      () => git.changedFiles("HEAD", { from: UNKNOWN }),
      () => git.listTree(UNKNOWN),
      () => git.diff({ commit: UNKNOWN }),
      () => git.commitFiles("Edit", { a: "" }, { base: UNKNOWN }),
    )
  ),
);

corrected(
  "`log()`, `restore()` and `push()` did not report an unknown commit id as `not_found`",
  { "0.5.0": [false, false, false], now: [true, true, true] },
  inRepository(async (git, { Git }, root) => {
    const copy = await Git.clone(git.directory, `${root}/copy`, { env });
    const calls = [
      copy.log(`${UNKNOWN}..HEAD`),
      copy.restore(["Home.md"], { source: UNKNOWN }),
      copy.push("origin", [`${UNKNOWN}:refs/heads/new`]),
    ];
    return await Promise.all(
      calls.map((call) => call.then(() => false, (error) => error.is("not_found"))),
    );
  }),
);

corrected(
  "One leftover pack made sound files unreadable",
  { "0.5.0": ["corrupt"], now: ["Hello"] },
  inRepository(async (git) => {
    await git.run(["repack", "-ad"]);
    const folder = `${git.directory}/objects/pack`;
    const { name } = [...Deno.readDirSync(folder)].find(({ name }) => name.endsWith(".pack"));
    const leftover = `${folder}/.tmp-1-pack-abc`;
    Deno.writeFileSync(`${leftover}.pack`, Deno.readFileSync(`${folder}/${name}`).slice(0, -30));
    Deno.copyFileSync(`${folder}/${name.replace(/pack$/, "idx")}`, `${leftover}.idx`);
    // The newest pack is searched first.
    Deno.utimeSync(`${folder}/${name}`, 1, 1);
    return await outcomes(() => git.readTextFile("main", "Home.md"));
  }),
);

corrected(
  "`commitFiles()` committed bytes that were changed after the call",
  { "0.5.0": "Xew", now: "new" },
  inRepository(async (git) => {
    const data = bytes("new");
    const commit = git.commitFiles("Edit", { "Home.md": data });
    data.set(bytes("X"));
    return await git.readTextFile(await commit, "Home.md");
  }),
);

async function mergeWithNul(release, options) {
  const { mergeFile } = await release.load("git");
  const versions = ["a\n\0\nb\n", "A\n\0\nb\n", "a\n\0\nB\n"].map(bytes);
  const { data, conflicts } = mergeFile(...versions, options);
  return [text(data), conflicts];
}

acrossReleases(
  "`mergeFile()` merges a text with a NUL by lines",
  { "0.5.0": ["A\n\0\nB\n", 0], now: ["A\n\0\nB\n", 0] },
  mergeWithNul,
);

acrossReleases(
  "`detectBinary` makes `mergeFile()` take it whole",
  { "0.5.0": ["A\n\0\nB\n", 0], now: ["A\n\0\nb\n", 1] },
  (release) => mergeWithNul(release, { detectBinary: true }),
);

const VERSIONS = ["1\n", "2\n", "3\n"].map(bytes);

async function firstMarker(release, options) {
  const { mergeFile, toByteString } = await release.load("git");
  return toByteString(mergeFile(...VERSIONS, options).data).split("\n")[0];
}

corrected(
  "`mergeFile()` garbled a label such as `田中`",
  { "0.5.0": "<<<<<<< 0-", now: "<<<<<<< \xe7\x94\xb0\xe4\xb8\xad" },
  (release) => firstMarker(release, { labels: { ours: "田中" } }),
);

acrossReleases(
  "a label of `mergeFile()` that can be a byte string stays one",
  { "0.5.0": "<<<<<<< Zo\xeb", now: "<<<<<<< Zo\xeb" },
  (release) => firstMarker(release, { labels: { ours: "Zoë" } }),
);

acrossReleases(
  "`textLabels` writes the labels of `mergeFile()` as UTF-8",
  { "0.5.0": "<<<<<<< Zo\xeb", now: "<<<<<<< Zo\xc3\xab" },
  (release) => firstMarker(release, { labels: { ours: "Zoë" }, textLabels: true }),
);

corrected(
  "`mergeFile()` threw a `TypeError` about its internals for a wrong argument",
  { "0.5.0": Array(3).fill("TypeError"), now: Array(3).fill("usage") },
  async (release) => {
    const { mergeFile } = await release.load("git");
    return await outcomes(
      () => mergeFile("1\n", "2\n", "3\n"),
      () => mergeFile(...VERSIONS, { style: "diff" }),
      () => mergeFile(...VERSIONS, { favor: "mine" }),
    );
  },
);

corrected(
  "`blame()` did not find a path outside ASCII that was given as text",
  { "0.5.0": ["not_found", 1], now: [1, 1] },
  inRepository(async (git, { blame, encodeText, Repository }) => {
    using repository = Repository.open(git.directory);
    const runs = (path) => () => blame(repository.objects, repository.head(), path).entries.length;
    return await outcomes(runs("Café.md"), runs(encodeText("Café.md")));
  }),
);
