/** Walks over seeded random histories, beside the real Git. */
import { assert, assertEquals, assertGreater } from "@std/assert";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { randomIntegers } from "../../_internal/testing/random.ts";
import { drawSeeds, IS_SHORT_FORM } from "../../_internal/testing/seeds.ts";
import { IS_SOAK } from "../../_internal/testing/settings.ts";
import { compare } from "./_test_compare.ts";
import { scratchFolder } from "./_test_scratch.ts";
import { HAVE_GIT, ourGitHere, realGit, shell } from "./_test_support.ts";

const COMMITS = 40;

/** A repository whose commit number `n` is the branch `c<n>`. */
interface History {
  readonly path: string;
  random(limit: number): number;
  /** Returns the branch of a random commit, from number `least` on. */
  pick(least?: number): string;
  /** Returns the lines that the real Git prints. */
  git(line: string): Promise<string[]>;
  ours(line: string): Promise<string[]>;
  /** Asserts that both print the same lines. */
  agree(line: string, order?: "any order"): Promise<void>;
}

/** Returns input for `fast-import`: merges, roots and tags, with changes that often repeat. */
function importStream(random: History["random"], timeOf: (commit: number) => number): string {
  const contents: number[][] = [];
  let stream = "";
  for (let n = 0; n < COMMITS; n++) {
    const count = n === 0 || random(25) === 0 ? 0 : [1, 1, 1, 1, 2, 2, 3][random(7)]!;
    const parents = new Set(Array.from({ length: count }, () => n - 1 - random(Math.min(n, 5))));
    const inherited = (file: number) => contents[[...parents][random(parents.size)]!]?.[file] ?? 0;
    contents.push([0, 1].map((file) => random(5) === 0 ? random(4) : inherited(file)));

    const who = (time: number) => `A <a@example.com> ${1_500_000_000 + time} +0000`;
    stream += `commit refs/heads/c${n}\nmark :${n + 1}\nauthor ${who(random(5000))}\n` +
      `committer ${who(timeOf(n))}\ndata <<END\n${n}\nEND\n` +
      [...parents].map((parent, at) => `${at === 0 ? "from" : "merge"} :${parent + 1}\n`).join("") +
      "deleteall\n" +
      contents[n]!.map((content, file) =>
        content === 0 ? "" : `M 644 inline f${file}\ndata <<END\n${content}\nEND\n`
      ).join("");
    if (random(6) === 0) stream += `tag v${n}\nfrom :${n + 1}\ntagger ${who(n)}\ndata 0\n`;
  }
  return stream;
}

function historyTest(
  name: string,
  clocks: "right" | "wrong",
  check: (history: History) => Promise<void>,
): void {
  ifAllowed.test({ name: `${name} (seeded)`, ignore: !HAVE_GIT }, async () => {
    let answered = 0;
    for (const seed of drawSeeds(2)) {
      using folder = scratchFolder();
      const { path } = folder;
      const random = randomIntegers(seed);
      const timeOf = (n: number) => clocks === "right" ? 100 * n : 100 * random(seed % 2 ? 50 : 2);
      await Deno.writeTextFile(`${path}/stream`, importStream(random, timeOf));
      const made = await shell(path, `git init -qb c0 && git fast-import --quiet <stream`);
      assertEquals(made.code, 0, made.err);

      const codes = new Map<typeof realGit, number>();
      const linesOf = (run: typeof realGit) => async (line: string) => {
        const { code, out } = await run(path, ...line.split(" "));
        codes.set(run, code);
        return out.split("\n").filter((text) => text !== "");
      };
      const [git, ours] = [linesOf(realGit), linesOf(ourGitHere)];
      await check({
        path,
        random,
        pick: (least = 0) => `c${least + random(COMMITS - least)}`,
        git,
        ours,
        async agree(line, order) {
          const answers = [await ours(line), await git(line)];
          if (order !== undefined) answers.forEach((lines) => lines.sort());
          assertEquals(answers[0], answers[1], line);
          assertEquals(codes.get(ourGitHere), codes.get(realGit), `the exit code of ${line}`);
          if (answers[0]!.length > 0) answered++;
        },
      }).catch((cause) => {
        throw new Error(`Seed ${seed} fails`, { cause });
      });
    }
    if (IS_SHORT_FORM) assertGreater(answered, 0);
  });
}

historyTest("`rev-list` orders and limits as Git does", "right", async ({ agree, pick }) => {
  const orders = ["--topo-order", "--date-order", "--author-date-order", "--reverse"];
  const limits = ["--first-parent", "--merges", "--max-age=1500001500", "--min-age=1500002500"];
  for (const option of [...orders, ...limits]) {
    await agree(`rev-list --parents ${option} ${pick(25)} ${pick(25)}`);
    await agree(`rev-list --parents ${option} ${pick(25)} ^${pick()}`);
  }
  await agree(`rev-list --left-right ${pick()}...${pick()}`);
});

historyTest("`rev-list` simplifies history as Git does", "right", async (history) => {
  const { agree, git, ours, pick } = history;
  const modes = [
    "--reverse",
    "--parents",
    "--first-parent",
    "--parents --topo-order",
    "--no-merges",
    "--full-history",
    "--full-history --parents",
  ];
  for (const mode of modes) {
    await agree(`rev-list ${mode} ${pick(30)} -- f0`);
  }

  // Git loses the oldest merge's change unless its first parent is excluded by name. That is the
  // same range, so we give that answer for both.
  const walk = `rev-list --first-parent ${pick(30)} ^${pick()}`;
  const edge = (await git(`${walk} --parents`)).at(-1)?.split(" ")[1];
  const named = edge === undefined ? walk : `${walk} ^${edge}`;
  assertEquals(await ours(`${walk} -- f1`), await git(`${named} -- f1`), walk);

  await agree(`rev-list --simplify-merges --parents ${pick(30)} -- f0`, "any order");
});

historyTest("A path combines with the other limits as in Git", "right", async (history) => {
  const { agree, pick, random } = history;
  for (let round = 0; round < (IS_SOAK ? 200 : 15); round++) {
    const tip = pick(25);
    const limits = [
      "--ancestry-path",
      `--ancestry-path=${pick()}`,
      `--since=${1_500_000_000 + random(3000)}`,
      `--until=${1_500_001_500 + random(2500)}`,
      "--grep=[1-5]$",
      "--max-count=4",
      "--skip=1",
      "--merges",
      "--no-merges",
      "--first-parent",
      "--full-history",
      "--topo-order",
      "--reverse",
      "--parents",
    ].filter(() => random(5) === 0);

    // With `--first-parent`, Git loses a merge whose first parent alone is outside the range. With
    // `--parents` too and no range, it may show a commit that it does not show without them.
    const ranges = limits.includes("--first-parent")
      ? [...limits.includes("--parents") ? [] : [tip], `${tip}~${1 + random(6)}..${tip}`]
      : [tip, `${pick()}..${tip}`, `${pick()}..${tip}`, `${pick()}...${tip}`];
    const command = ["rev-list", "log --format=%H"][random(2)];
    await agree([command, ...limits, ranges[random(ranges.length)], `-- f${random(2)}`].join(" "));
  }

  await agree(`rev-list --boundary ${pick()}..${pick(30)} -- f0`, "any order");
  await agree(`rev-list --cherry-mark --left-right ${pick(20)}...${pick(30)} -- f1`);
  await agree(`rev-list --simplify-merges ${pick()}..${pick(30)} -- f0`, "any order");
});

compare("`--ancestry-path` passes commits that leave the path alone", [
  `sh git init -qb main; for f in f g f; do echo x >>$f; git add .; git commit -qm $f; done`,
  "log --oneline --ancestry-path main~2..main -- f",
]);

compare("`--full-history` hides a merge that equals a parent far outside the range", [
  `sh on() { year=$1; shift; GIT_COMMITTER_DATE="$year-06-01 12:00 +0000" git "$@"; }
  git init -qb main; echo 1 >f; git add f; on 2019 commit -qm root
  git checkout -qb side; on 2020 commit -qm empty --allow-empty; echo 2 >f; on 2021 commit -qam f
  on 2022 commit -qm tip --allow-empty
  git checkout -q main; on 2023 merge -q --no-ff -s ours --no-edit side~`,
  "log --oneline --full-history side..main -- f",
  "log --oneline --full-history side...main -- f",
  "log --oneline --simplify-merges side..main -- f",
]);

compare("Commits after `--until` play no part in the order", [
  `sh on() { year=$1; shift; GIT_COMMITTER_DATE="$year-06-01 12:00 +0000" git "$@"; }
  git init -qb main; on 2019 commit -qm root --allow-empty
  git checkout -qb side; on 2020 commit -qm side --allow-empty
  git checkout -q main; on 2021 commit -qm main --allow-empty; on 2023 merge -q --no-edit side`,
  ...["topo", "date", "author-date"].map((by) => `log --oneline --until=2022-01-01 --${by}-order`),
]);

compare("An empty reflog has no value for a date", [
  "sh git init -qb main; git commit -qm one --allow-empty; git reflog expire --expire=all --all",
  ...["main@{0}", "main@{1}", "main@{now}", "@{1.day.ago}"].map((name) => `rev-parse ${name}`),
]);

compare("`--since` hides a merge that only brings in an older change to the path", [
  `sh on() { year=$1; shift; GIT_COMMITTER_DATE="$year-06-01 12:00 +0000" git "$@"; }
  git init -qb main; echo 1 >f; git add f; on 2019 commit -qm root
  git checkout -qb side; echo 2 >f; on 2020 commit -qam side
  git checkout -q main; on 2022 commit -qm main --allow-empty; on 2023 merge -q --no-edit side`,
  "log --oneline --since=2022-01-01 -- f",
  "log --oneline --since=2020-01-01 -- f",
]);

historyTest("Merge bases and ranges do not depend on clocks", "wrong", async (history) => {
  const { agree, git, ours, pick } = history;
  for (let round = 0; round < 5; round++) {
    const [a, b, c] = [pick(), pick(), pick()];
    await agree(`merge-base --all ${a} ${b}`, "any order");
    await agree(`merge-base --all ${a} ${b} ${c}`, "any order");
    await agree(`merge-base --independent ${a} ${b} ${c}`, "any order");
    await agree(`branch --contains ${a}`);

    // Git's own `a..b` can be wrong here.
    const excluded = await git(`rev-list ${a}`);
    const range = (await git(`rev-list ${b}`)).filter((id) => !excluded.includes(id));
    assertEquals((await ours(`rev-list ${a}..${b}`)).sort(), range.sort());
  }
});

historyTest("`describe` and `name-rev` find the nearest tags", "right", async (history) => {
  const { agree, git, ours, pick } = history;
  for (let round = 0; round < 4; round++) {
    const commit = pick();
    await agree(`describe --always --first-parent ${commit}`);
    const counts = [];
    for (const tag of await git(`tag --merged ${commit}`)) {
      counts.push({ tag, count: (await git(`rev-list ${tag}..${commit}`)).length });
    }
    const least = Math.min(...counts.map(({ count }) => count));
    const best = counts.filter(({ count }) => count === least).map(({ tag }) => `${tag}-${least}`);
    const [found] = await ours(`describe --long ${commit}`);
    assert(found === undefined ? best.length === 0 : best.includes(found.replace(/-g.*/, "")));

    const release = (lines: string[]) => lines[0]?.replace(/[~^].*/, "");
    const contains = `describe --contains ${commit}`;
    assertEquals(release(await ours(contains)), release(await git(contains)));
  }

  const named = (await ours("name-rev --all")).map((line) => line.split(" "));
  assertEquals(named.length, COMMITS);
  const meant = await git(`rev-parse ${named.map(([, name]) => name).join(" ")}`);
  assertEquals(meant, named.map(([id]) => id));
});

historyTest("`bisect` finds the first bad commit", "right", async (history) => {
  const { agree, git, ours, pick, random } = history;
  const tip = pick(30);
  const [good] = await git(`rev-list --max-parents=0 ${tip}`);
  const suspects = await git(`rev-list ${good}..${tip}`);
  if (suspects.length === 0) return;
  await agree(`rev-list --bisect-all ${good}..${tip}`);

  const culprit = suspects[random(suspects.length)]!;
  const broken = await git(`branch --format=%(objectname) --contains ${culprit}`);
  const untestable = suspects.filter(() => random(6) === 0);
  let said = await ours(`bisect start --no-checkout ${tip} ${good}`);
  for (let step = 0; said[0]!.startsWith("Bisecting"); step++) {
    assert(step <= 8 + 2 * untestable.length, "too many steps");
    const [id] = await git("rev-parse BISECT_HEAD");
    const state = untestable.includes(id!) ? "skip" : broken.includes(id!) ? "bad" : "good";
    said = await ours(`bisect ${state}`);
  }

  // Git goes on from our files, and comes to the same end.
  const conclusion = (lines: string[]) =>
    lines.flatMap((line) => /^\w{40}/.exec(line) ?? []).sort();
  assert(conclusion(said).includes(culprit));
  assertEquals(conclusion(await git("bisect next")), conclusion(said));
});
