// @ts-nocheck: tests need no type annotations
import { assert, assertEquals } from "@std/assert";
import { Buffer } from "node:buffer";
import { createHash } from "node:crypto";
import { Random } from "../../_internal/random.ts";
import { drawSeeds } from "../../_internal/testing/seeds.ts";
import { blame, encodeText, Git, log, Pathspec, Repository } from "../mod.ts";
import { testWithGit } from "./_test_workshop.ts";

const GRAPH = "r/objects/info/commit-graph";
const WRITE = "commit-graph write --reachable";
/** Their lengths cover each remainder of the hash's blocks, with and without bytes outside ASCII. */
const FILES = ["a", "bc", "d/e", "d/fg", "d/h/i.md", "é", "Café.md", "田中/x", "田中/ü", "😀"];
const QUERIES = [...FILES, "d", "d/h", "田中", "many/7", "absent"].map((path) => [path])
  .concat([["a", "田中/x"], ["d/"], ["."]]);
/** Git's filters change their form above 512 paths, and `many` itself counts. */
const BULK_SIZES = [511, 512];

/** Draws the input of `fast-import`: edits, deletions, renames, modes, merges and empty commits. */
function drawHistory(seed, length) {
  const random = new Random(seed);
  const put = (path, text, mode = "100644") =>
    `M ${mode} inline ${path}\ndata <<END\n${text}\nEND\n`;

  return Array.from({ length }, (_, index) => {
    const mark = index + 1;
    const parents = index === 0 ? [] : [index];
    if (index > 3 && random.chance(0.2)) parents[0] = index - 1 - random.below(3);
    if (index > 0 && parents[0] !== index) parents.push(index);

    // Some clocks are wrong.
    const time = 1_000 + mark + (random.chance(0.1) ? random.below(21) - 10 : 0);
    const path = random.pick(FILES);
    const edit = put(path, `${path}\n${random.below(3)}\n${mark}`);
    const bulk = Array.from(
      { length: BULK_SIZES[index - 5] ?? 0 },
      (_, n) => put(`many/${n}`, mark),
    );
    const change = bulk.join("") || (index === 0 ? edit : random.pick([
      edit,
      edit,
      edit,
      "",
      `D ${path}\n`,
      put(path, path, "100755"),
      `D ${random.pick(FILES)}\n${put(path, "moved")}`,
      put("d/h", "a file in place of a folder"),
    ]));
    return `commit refs/heads/main\nmark :${mark}\ncommitter A <a@b> ${time} +0000\ndata 0\n` +
      parents.map((parent, at) => `${at === 0 ? "from" : "merge"} :${parent}\n`).join("") + change;
  }).join("");
}

async function prepare({ root, sh }, { seed = 1, format = "sha1" } = {}) {
  await Deno.writeTextFile(`${root}/stream`, drawHistory(seed, 60));
  await sh(`rm -rf r; git init -q --bare -b main --object-format=${format} r
    git -C r fast-import --quiet < stream`);
  return `${root}/r`;
}

function chunksOf(path) {
  const file = Buffer.from(Deno.readFileSync(path));
  const offset = (row) => file.readUInt32BE(16 + row * 12);
  const chunks = Array.from({ length: file[6] }, (_, row) => [
    file.toString("latin1", 8 + row * 12, 12 + row * 12),
    file.subarray(offset(row), offset(row + 1)),
  ]);
  return { file, ...Object.fromEntries(chunks) };
}

function filtersOf(path) {
  const { BIDX, BDAT } = chunksOf(path);
  const end = (at) => 12 + (at < 0 ? 0 : BIDX.readUInt32BE(at * 4));
  return Array.from(
    { length: BIDX.length / 4 },
    (_, at) => [...BDAT.subarray(end(at - 1), end(at))],
  );
}

/** Returns our results for all queries, and the number of objects that the plain walks read. */
async function ourAnswers(directory) {
  using repo = Repository.open(directory);
  const { objects } = repo;
  const read = objects.read.bind(objects);
  let reads = 0;
  objects.read = (id) => {
    reads++;
    return read(id);
  };

  const answers = [];
  const patterns = [["d", ":!d/e"], ["*.md"], [":(icase)A"]];
  for (const paths of [...QUERIES, ...patterns]) {
    for (const options of [{}, { fullHistory: true }, { firstParent: true }, { since: 1_020 }]) {
      const pathspec = new Pathspec(paths.map(encodeText));
      const commits = log(objects, { include: [repo.head()], pathspec, ...options });
      answers.push(await Array.fromAsync(commits, ({ id, parents }) => [id, ...parents]));
    }
  }

  const git = await Git.open(directory, { env: {} });
  const present = await git.readFiles("main", { paths: FILES });
  for (const path of present.keys()) {
    answers.push(blame(objects, repo.head(), encodeText(path)).entries);
  }
  for (const path of FILES) answers.push(await git.log("main", { paths: [path], follow: true }));
  return { answers, reads };
}

function gitsAnswers(sh) {
  const logs = QUERIES.map((paths) => `git -C r log --format=%H main -- ${paths.join(" ")}; echo`);
  return sh(`rm -f trace; export GIT_TRACE2_PERF="$PWD/trace"; ${logs.join("; ")}`);
}

/** The ways in which a repository gets filters, each with the share of reads that may remain. */
const WRITERS = {
  "Git's": [0.6, ({ sh }) => sh(`git -C r ${WRITE} --changed-paths`)],
  // Before 2.46, Git ignores this setting.
  "Git's of version 2": [
    0.6,
    ({ sh }) => sh(`git -C r -c commitGraph.changedPathsVersion=2 ${WRITE} --changed-paths`),
  ],
  "ours": [0.6, ({ ours }) => ours(`-C r ${WRITE} --changed-paths`)],
  "ours of version 2": [
    0.6,
    ({ ours }) => ours(`-C r -c commitGraph.changedPathsVersion=2 ${WRITE} --changed-paths`),
  ],
  "ours for some commits": [
    0.95,
    ({ ours }) => ours(`-C r ${WRITE} --changed-paths --max-new-filters=30`),
  ],
  "a chain with a bare layer, behind the branch": [
    0.95,
    ({ sh }) =>
      sh(
        `cd r; layer() { git rev-parse $1 | git commit-graph write --stdin-commits --split=no-merge $2; }
      layer main~25 --changed-paths; layer main~18 --no-changed-paths; layer main~3 --changed-paths`,
      ),
  ],
  "none": [1, ({ sh }) => sh(`git -C r ${WRITE}`)],
};

testWithGit(
  "walks give the same results with each kind of filters, from fewer objects (seeded)",
  async (shop) => {
    for (const seed of drawSeeds(2)) {
      const directory = await prepare(shop, { seed, format: seed % 2 ? "sha1" : "sha256" });
      const plain = await ourAnswers(directory);
      const gits = await gitsAnswers(shop.sh);

      for (const [name, [share, write]] of Object.entries(WRITERS)) {
        await shop.sh("rm -rf r/objects/info/commit-graph*");
        await write(shop);
        const { answers, reads } = await ourAnswers(directory);
        const where = `seed ${seed}, ${name}`;
        assertEquals(answers, plain.answers, where);
        assert(reads <= plain.reads * share, `${where}: ${reads} of ${plain.reads} reads`);

        await shop.sh("git -C r commit-graph verify");
        assertEquals(await gitsAnswers(shop.sh), gits, where);
        if (name === "ours") await shop.sh(`grep -q '"definitely_not":[1-9]' trace`);
      }
    }
  },
);

testWithGit("empty and huge commits get the filters that Git gives them", async (shop) => {
  await prepare(shop);
  const special = () =>
    filtersOf(`${shop.root}/${GRAPH}`).map((filter) => filter.length === 1 ? filter[0] : "other");
  await shop.sh(`git -C r ${WRITE} --changed-paths`);
  const gits = special();
  await shop.sh(`rm -f ${GRAPH}`);
  await shop.ours(`-C r ${WRITE} --changed-paths`);

  assertEquals(special(), gits);
  assertEquals(new Set(gits), new Set([0, 0xff, "other"]));
});

testWithGit("damaged filters are ignored, and a rewrite computes them again", async (shop) => {
  const directory = await prepare(shop);
  const path = `${shop.root}/${GRAPH}`;
  const { answers } = await ourAnswers(directory);
  await shop.ours(`-C r ${WRITE} --changed-paths`);
  const sound = Deno.readFileSync(path);

  const damages = {
    "lost bits": ({ BDAT }) => BDAT.fill(0, 12),
    "an unknown version": ({ BDAT }) => BDAT.fill(0, 12).writeUInt32BE(3, 0),
    "endless hashes": ({ BDAT }) => BDAT.writeUInt32BE(0xffffffff, 4),
    "offsets that go back": ({ BIDX }) => BIDX.writeUInt32BE(1, 80),
    "an offset past the end": ({ BIDX }) => BIDX.writeUInt32BE(1e9, BIDX.length - 4),
  };
  for (const [name, damage] of Object.entries(damages)) {
    const chunks = chunksOf(path);
    const { file } = chunks;
    damage(chunks);
    // The other kinds are a faulty writer's, so their checksum is right.
    if (name !== "lost bits") {
      file.set(createHash("sha1").update(file.subarray(0, -20)).digest(), file.length - 20);
    }
    Deno.removeSync(path);
    Deno.writeFileSync(path, file);
    assertEquals((await ourAnswers(directory)).answers, answers, name);

    await shop.ours(`-C r ${WRITE}`);
    assertEquals(Deno.readFileSync(path), sound, name);
  }
});

testWithGit("a rewrite and a prune keep the filters, until `--no-changed-paths`", async (shop) => {
  const { root, sh, ours } = shop;
  await prepare(shop);
  const path = `${root}/${GRAPH}`;
  await sh(`git -C r ${WRITE} --changed-paths`);
  const gits = filtersOf(path);
  await sh(`rm -f ${GRAPH}; git -C r ${WRITE} --changed-paths --split`);
  await ours(`-C r ${WRITE}`);
  assertEquals(filtersOf(path), gits);

  await ours(`-C r -c commitGraph.changedPathsVersion=2 ${WRITE}`);
  await sh("git -C r update-ref refs/heads/main main~5");
  await ours("-C r gc --prune=now");
  assertEquals(chunksOf(path).BDAT.readUInt32BE(0), 2);
  assertEquals(
    filtersOf(path).filter(({ length }) => length > 0).length,
    Number(await sh("git -C r fsck 2>/dev/null; git -C r rev-list --count main")),
  );

  await ours(`-C r ${WRITE} --no-changed-paths`);
  assertEquals(chunksOf(path).BDAT, undefined);
});

testWithGit("filters are not used where history is replaced or shallow", async (shop) => {
  const directory = await prepare(shop);
  const changes = ["git replace --graft main~2 main~20", "git rev-parse main~9 > shallow"];
  for (const change of changes) {
    await shop.sh(`cd r; git replace -l | xargs -r git replace -d
      git ${WRITE} --changed-paths; ${change}`);
    const { answers } = await ourAnswers(directory);
    await shop.sh(`rm -f ${GRAPH}`);
    assertEquals(answers, (await ourAnswers(directory)).answers, change);
  }
});

testWithGit("`Git.log()` follows and pages as Git does", async (shop) => {
  const git = await Git.open(await prepare(shop), { env: {} });
  for (const path of FILES) {
    const printed = await shop.sh(
      `git -C r -c core.quotePath=false log --follow --format=%H --name-only main -- ${path}`,
    );
    const commits = await git.log("main", { paths: [path], follow: true });
    assertEquals(commits.map(({ id, path }) => `${id}\n\n${path}`).join("\n"), printed, path);

    const page = await git.log("main", { paths: [path], skip: 1, limit: 2 });
    assertEquals(
      page.map(({ id }) => id).join("\n"),
      await shop.sh(`git -C r log --format=%H --skip=1 -2 main -- ${path}`),
    );
  }
});

testWithGit(
  "a large folder at the end of long delta chains is compared as in Git",
  async (shop) => {
    const random = new Random(1);
    const put = (number, text) => `M 100644 inline Page ${number}\ndata <<END\n${text}\nEND\n`;
    const commits = Array.from({ length: 120 }, (_, index) => {
      const edits = index === 0
        ? Array.from({ length: 1_500 }, (_, number) => put(number, "new"))
        : [put(random.below(2_000), index), `D Page ${random.below(2_000)}\n`];
      return `commit refs/heads/main\ncommitter A <a@b> ${index} +0000\ndata 0\n${edits.join("")}`;
    });
    await Deno.writeTextFile(`${shop.root}/stream`, commits.join(""));
    await shop.sh("git init -q --bare -b main r; git -C r fast-import --quiet < stream");

    const git = await Git.open(`${shop.root}/r`, { env: {} });
    const command = "log --raw --no-abbrev --no-renames --format=%H";
    assertEquals(
      (await git.run(command.split(" "))).trimEnd(),
      await shop.sh(`git -C r ${command}`),
    );
  },
);

testWithGit("a tree that holds another many times over gets its filter at once", async (shop) => {
  await shop.sh(`git init -q --bare -b main r; cd r; tree=$(git mktree < /dev/null)
    for level in $(seq 40); do tree=$(printf "040000 tree $tree\\t%s\\n" a b | git mktree); done
    git update-ref refs/heads/main $(git commit-tree -m deep $tree)`);
  await shop.ours(`-C r ${WRITE} --changed-paths`);
  assertEquals(filtersOf(`${shop.root}/${GRAPH}`), [[0xff]]);
});
